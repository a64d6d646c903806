//! Describes what each kind of detection misses.

use crate::kind::Kind;

/// Returns which traffic a kind misses or takes for something else, and what to use in addition.
#[must_use]
pub const fn blind_spots(kind: Kind) -> &'static str {
    match kind {
        Kind::SynFlood => {
            "The slow variant misses floods of a service that answers no SYN, since it has no half-open \
             connections. Behind a proxy that completes handshakes, only a sensor on the proxy's host sees \
             the flood. Where the sensor does not see the service's answers, a flood counts half, and not at \
             all if it also sends data in its connections."
        }
        Kind::UdpFlood => {
            "Protocols that only go one way (logs, metrics, media) look like small floods, so floods of them \
             are reported only from the upper threshold on. Where a sensor sees only one direction, one \
             datagram in ten counts. A flood that the service answers is not detected by this detection: see \
             `amplification` and `http_flood`. Nor is one at a closed port, as long as the kernel refuses half of it (net.ipv4.icmp_msgs_per_sec), since the \
             clients of a service that is down look the same. A single source that sends to one port of a multicast group \
             is taken for a stream, and one that sends packets inside a tunnel for a tunnel."
        }
        Kind::IcmpFlood => "Floods of a few hundred messages a second, which affect only very small hosts.",
        Kind::Amplification => {
            "Where a sensor sees only one direction (asymmetric routing, a mirror port), most responses are \
             ordinary, so one in ten counts, and of a flow from the port of QUIC, TURN or IPsec only the \
             first 64. Where only some requests leave by another path, ordinary responses may look like an \
             attack: watch all uplinks. The first second after the sensor's start, when it does not know yet \
             which requests were sent."
        }
        Kind::TcpReflection => "As for `amplification`: hosts whose requests leave by another path.",
        Kind::HttpFlood => {
            "Web services on unusual ports, and HTTP/3. Requests are counted by the timing of both \
             directions, also inside TLS, so requests that HTTP/2 sends all at once count as one. Floods in \
             which all clients together send less than ten times the baseline number of requests."
        }
        Kind::SlowHttp => {
            "Connections in which nothing is sent. Over HTTPS, half a request looks like a long poll: it counts \
             only on the usual ports, and after a short late piece or three of any size. Without \
             `application: on`, so does every request but the head of a connection's first one."
        }
        Kind::DhcpFlood => {
            "Network segments without a sensor. Switches with DHCP snooping stop such floods before they \
             reach the server."
        }
        Kind::PortScan => {
            "Scans of less than 60 ports a day from one address, or of more if as many of its connections \
             succeed. Scans in which each port is tried from another address, at a rate below that of the \
             unsolicited packets that every public address gets. Scans of open ports that connect as a \
             client would. Bounce scans through an FTP server that uses TLS."
        }
        Kind::PortSweep => {
            "Fleets of less than three hosts. Sweeps of one or two ports on a few hosts that try less than one \
             an hour, or whose source has as many successful connections. Sources that know which hosts \
             answer, since their connections do not fail: see `service_probe`. Bare ACKs without an answer \
             look like the end of older connections unless many hosts get them from one port, and are \
             reported a minute later. Sweeps over UDP where a sensor sees only one direction. Outgoing \
             sweeps of the Internet on the ports of peer-to-peer programs, or on another user port for each host."
        }
        Kind::HostSweep => {
            "Networks where every address answers, or where a router answers for the missing ones. Where a \
             sensor sees only one direction, nothing shows who answers a ping, so none counts."
        }
        Kind::ArpScan => {
            "Network segments without a sensor. Scans that request an address every few seconds, which \
             looks like a router's traffic, or fewer than 20 a second in random order."
        }
        Kind::ProtocolScan => {
            "Hosts whose firewall drops unknown protocols before the capture point of a tunnel."
        }
        Kind::ServiceProbe => "Probes that use the service's own protocol as its clients do.",
        Kind::BruteForce => {
            "Encrypted logins are recognised by the size of their sessions. Where refused and accepted \
             logins have the same size (POP3, LDAP, SMTP over TLS), only the service's own log shows the \
             difference. That also holds for SSH passwords of the size \
             of a key if the server refuses them without delay. SIP and MQTT over TLS or WebSocket, and RDP \
             without network level authentication. Hidden passwords for a single account, if they come as \
             slowly and regularly as the retries of a program. One guess an hour from each of many \
             addresses."
        }
        Kind::PasswordSpray => {
            "User names are known only from logs and unencrypted logins. A single quick round of \
             negotiations without a login looks like `ssh-keyscan`."
        }
        Kind::WebSqli | Kind::WebXss | Kind::WebPathTraversal | Kind::WebRce => {
            "HTTPS, unless the sensor reads the access log, is behind the proxy that decrypts it, or watches \
             `lo` if that proxy is on the same host. A body's bytes past the first 8,192, uploaded files, and fields that \
             look like prose. SQL, scripts and paths in cookies and other headers. Attacks in an encoding that only one application decodes."
        }
        Kind::WebAttack => "Bodies of requests, which no access log has. Servers whose logs are not read.",
        Kind::WebScan => {
            "HTTPS, as above. Scanners that identify themselves as a browser and request only pages that \
             exist."
        }
        Kind::Beacon => {
            "Calls less than once an hour, or with more jitter than a quarter of their interval. Within a \
             connection that stays open: silences of less than 11 s or more than 10 min, and check-ins of \
             up to 148 bytes. Plain timers inside the network, unless they call an address without a name within \
             one connection."
        }
        Kind::DnsTunnel => {
            "DNS over HTTPS or TLS. Tunnels that use only a few short names a day. Downloads of less than 2,000 \
             bytes. Uploads that imitate a load test or a search list."
        }
        Kind::IcmpTunnel => "Tunnels whose echo replies repeat the data of the request, always at one size.",
        Kind::Exfiltration => {
            "Amounts of data that the host usually sends, to addresses to which it usually sends data. \
             Hosts that have been watched for less than a week."
        }
        Kind::ArpSpoof => {
            "Network segments without a sensor, and hosts that take over an address once and keep it. \
             Spoofing hosts whose claims only one of the two sides receives, if they were not seen \
             requesting the address."
        }
        Kind::Anomaly => {
            "Unusual traffic that was there before the baseline was learned, and traffic that grows more \
             slowly than the baseline adapts."
        }
        Kind::Intel => {
            "Connections that began before the entry arrived. Names in encrypted DNS \
             and in QUIC, and URLs in TLS. UDP from a port below 32768 or to a port from 32768 on, which looks \
             like a service that answers, unless the peer's port is below 1024 and the host's is not."
        }
        Kind::Decoy => "Attackers that go straight to a real service, or come through a trusted proxy.",
        Kind::GuessedLogin => {
            "Logins to websites and databases, and a password that another address has guessed."
        }
        Kind::UnknownLogin => "Guessers that also load pages, and all but the first at a path.",
        Kind::Compromised => {
            "Calls to a control server, tunnels and spam, which are only listed for review. Mining inside TLS, and mail through a relay."
        }
        Kind::MemberAttack => "Attacks on hosts without a sensor.",
        Kind::DecoyContact => "Scans that complete no handshake, and UDP.",
        Kind::Honeytoken => "Secrets that are used outside the fleet, or encrypted and in no log.",
        Kind::Model => {
            "Addresses with fewer than 8 flows and less than 1 MiB in a minute, a single unusual minute, and \
             behaviour that was common while the model learned. Everything before a version is active."
        }
        Kind::Rule(_) => "",
    }
}
