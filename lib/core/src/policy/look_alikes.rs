//! Describes the ordinary behaviour that looks most like each kind of detection.
//!
//! `loadtest/tests/fleet/innocents.rs` tests it with real clients.

use crate::kind::Kind;

/// Returns the ordinary behaviour that looks most like a kind, and what keeps it from a decision. Returns `None` for
/// kinds that have no row in the table.
pub(super) const fn look_alike(kind: Kind) -> Option<&'static str> {
    Some(match kind {
        Kind::SynFlood => {
            "Health checks, and connections that a browser, a pool or a load test opens in advance and never \
             uses. A check opens a few a second at most. The others use some of their connections; a pool that \
             has used none, and closes a hundred at once, looks like a flood."
        }
        Kind::UdpFlood => {
            "A busy name server, and logs, metrics or media that only go one way. Flows that the host \
             answers do not count, also with an error such as NXDOMAIN, and a stream keeps its few flows \
             and stays below 10,000 datagrams a second."
        }
        Kind::IcmpFlood => {
            "Monitoring that pings a host, and the errors that a busy server gets about clients that have \
             left. Both stay far below 1,000 messages a second; `ping -f` does not."
        }
        Kind::Amplification => {
            "A resolver that gets many responses, some of them late. A response to a request that the \
             sensor saw does not count, and late ones stay far below 100 a second."
        }
        Kind::TcpReflection => {
            "A proxy or crawler that opens many connections, and gets as many SYN-ACKs and resets. As many \
             responses as the host sends SYNs do not count."
        }
        Kind::HttpFlood => {
            "A load test (`wrk`), a new proxy, or a page that is suddenly popular. Nothing in the traffic \
             distinguishes them from a flood, so the detection is only reported by default; trust the sources of \
             load tests before you enforce it."
        }
        Kind::SlowHttp => {
            "Browsers and proxies that keep idle connections, and downloads over a poor link. A connection \
             counts only while it is slower than 500 bytes a second in the middle of a request or response, \
             and a browser opens 6, not 25."
        }
        Kind::DhcpFlood => {
            "All hosts of a link start at once after a power cut. Those of a /24 stay below the threshold, \
             and the detection is only reported by default."
        }
        Kind::PortScan => {
            "Health checks of services that are down, and passive FTP through a firewall that drops its \
             data ports. A port counts once however often it is tried, and not at all if the source has been \
             connected to it. A load balancer that checks 15 ports which were never open looks like a \
             scanner: add it to the trusted sources."
        }
        Kind::PortSweep => {
            "Monitoring, `ansible` or `ssh-keyscan` that visit every host, file sharing with stale peers, \
             and browsing over a slow link. Connections that succeed do not count, nor do the ports of peers, \
             and hosts on the Internet get 10 s to answer. Nor do hosts count that the source has worked with or \
             checked three times. But a source that finds a port closed on 25 other hosts looks like a scanner: add it \
             to the trusted sources."
        }
        Kind::HostSweep => {
            "Monitoring that pings every host. Only hosts that do not answer count, each once, so 25 have \
             to be down; an inventory that pings whole networks belongs among the trusted sources."
        }
        Kind::ArpScan => {
            "A router that takes over from another one, and requests all addresses in use at once. Hosts \
             with a sensor do not count, nor do the scattered requests of a large segment's router, and the \
             detection is only reported by default."
        }
        Kind::ProtocolScan => {
            "A tunnel or routing peer whose other end is down (GRE, ESP, OSPF, VRRP). It uses one or two \
             protocols, not 15."
        }
        Kind::ServiceProbe => {
            "A health check in another protocol than that of the port, such as HAProxy's `ssl-hello-chk` or \
             `mysql-check` against a web server. Only the payloads of scanners count, and the same payload \
             to the same port counts once."
        }
        Kind::BruteForce => {
            "Many short sessions that are accepted (`git fetch`, `rsync`, `ansible`, `pgbench -C`), SSH \
             keys that are offered and refused (`ssh-copy-id`), an expired session, and a web client with \
             an old password (`rclone`): none of them tries passwords one after the other, and none leads \
             to a decision. A program that a database refuses six times a minute, for an old password or a \
             missing user or database, looks like a guesser unless it was seen to log in to that account \
             before. So do ten devices behind one address that are all refused. Add application servers and load \
             balancers to the trusted sources."
        }
        Kind::PasswordSpray => {
            "A program that offers its SSH keys to every host (`ansible`, `ssh-copy-id`), and an office \
             behind one address in which users mistype. Keys do not count, and an office stays below 6 \
             endpoints in 10 min and 30 names in an hour."
        }
        Kind::WebSqli | Kind::WebXss | Kind::WebPathTraversal | Kind::WebRce => {
            "A search for the text of an attack, or a form into which a developer pastes code. Fields that \
             look like prose or a log are ignored, and since one request proves little, the detection is only \
             reported by default."
        }
        Kind::WebAttack => {
            "A proxy that forwards the attacks of one visitor among the requests of all others, and \
             somebody who pages through a search for the text of an attack. An address that may carry \
             the requests of others is [spared](standing.md#sources-that-are-spared), and requests that differ \
             only in their numbers count once."
        }
        Kind::WebScan => {
            "A browser on a page whose pictures are gone, and an owner who synchronises files such as \
             `.env` and `.git/config` over WebDAV (`rclone`). Only pages that scanners request count, and a \
             user's own files do not."
        }
        Kind::Beacon => {
            "Agents that poll for updates or send metrics by a timer. They are activity to review, and the detection is \
             only reported by default. An expected peer leads to no decision."
        }
        Kind::DnsTunnel => {
            "Mail servers and virus scanners that look up many long names under one domain. Policies (SPF, \
             DKIM, DMARC), blocklists, well-known antivirus services, search lists and load tests are left \
             out. The detection is only reported by default: mark other services as expected before you enforce it."
        }
        Kind::IcmpTunnel => {
            "Pings that search for the MTU of a path, and hosts that cut their replies to large pings. \
             Their replies repeat the request or are cut to one size, and the detection is only reported by \
             default."
        }
        Kind::Exfiltration => {
            "A backup (`rsync`, `rclone`). It joins the baseline after some runs; its first run to a new place \
             looks the same as theft, so the detection is only reported by default."
        }
        Kind::ArpSpoof => {
            "A standby that takes over an address (keepalived), and Linux' bonding. They announce a move a \
             few times and then stop, and the detection is only reported by default."
        }
        Kind::Anomaly => {
            "A release, a migration or a sale. What returns at the same hour of the week joins the baseline; a \
             single event does not, so the detection is only reported by default."
        }
        Kind::Intel => {
            "A resolver, a proxy or a mail server that acts for its clients, and a harmless site on a listed \
             address. So the detection only raises alerts; a suppression exempts such a host."
        }
        Kind::Decoy => {
            "A colleague who logs in at the wrong address, and your own scanner. The first password from the \
             fleet's networks only throttles, and `trusted.scanners` are exempt."
        }
        Kind::GuessedLogin => "A person at a new address who remembers the password at the sixth connection.",
        Kind::UnknownLogin => "A program that only delivers data. Paths with `hook` or `inbox` are left out.",
        Kind::Compromised => {
            "A scan, a load test or a miner that you started. Mark its owner or peer as expected."
        }
        Kind::MemberAttack => {
            "A job with an outdated password, a scan that you started there, or a proxy that you have not declared."
        }
        Kind::DecoyContact => {
            "A mistyped address, a browser, a search engine and monitoring. Contacts only throttle, and \
             `trusted.crawlers` and `trusted.monitoring` are exempt."
        }
        Kind::Honeytoken => {
            "A mail scanner that opens a link, and a scanner for secrets that tries what it finds. Links only \
             raise an alert, and `trusted.scanners` are not blocked."
        }
        Kind::Model => {
            "Anything that the fleet does for the first time: a new backup, a migration, a load test. So the detection \
             keeps a budget of alerts and never blocks; a suppression exempts an address."
        }
        Kind::Rule(_) => return None,
    })
}
