//! The quantities that sensors count, and what each of them proves.

use serde::{Deserialize, Serialize};

macro_rules! facts {
    ($($(#[$doc:meta])* $variant:ident = $name:literal),* $(,)?) => {
        /// A quantity that a sensor counts about a subject in a window. On the wire a fact is identified by its name.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Fact { $($(#[$doc])* $variant),* }

        impl Fact {
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }

            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $($name => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

facts! {
    /// Connection attempts: a first SYN, a first UDP datagram, an ICMP echo request.
    Attempt = "attempt",
    /// TCP handshakes completed with the right sequence numbers in both directions.
    Handshake = "handshake",
    /// SYN-ACKs that were not acknowledged before the timeout or the source's RST (a SYN scan of an open port).
    HalfOpen = "half_open",
    /// Attempts answered with RST or ICMP unreachable: the port is closed.
    Refused = "refused",
    /// Attempts that were not answered before the timeout.
    Silent = "silent",
    /// Completed connections that either side ended by RST.
    Reset = "reset",
    /// Completed connections that ended before the source sent any payload (a connect scan of an open port).
    EmptySession = "empty_session",
    /// Completed connections in which both sides sent payload.
    PayloadSession = "payload_session",
    /// Probes that no TCP stack sends: NULL, XMAS, SYN+FIN, and FIN without a connection.
    StealthProbe = "stealth_probe",
    /// First UDP datagrams.
    UdpAttempt = "udp_attempt",
    /// ICMP echo requests.
    IcmpEcho = "icmp_echo",
    /// Packets and bytes (IP length) from the source, or to the service.
    Packet = "packet",
    Byte = "byte",
    /// For a service: bare SYNs to it, SYN-ACKs from it, and handshakes completed with it.
    ServiceSyn = "service_syn",
    ServiceSynAck = "service_syn_ack",
    ServiceHandshake = "service_handshake",
    /// For a monitored host, over UDP: first datagrams to it, those it answered, further datagrams of flows that it
    /// does not answer, and unsolicited answers. Over TCP: connections that excuse stray segments, and unsolicited
    /// answers.
    HostDatagram = "host_datagram",
    HostAnswer = "host_answer",
    HostUnanswered = "host_onward",
    HostUnsolicited = "host_unasked",
    /// ICMP messages to a monitored host.
    HostIcmp = "host_icmp",
    /// Echo requests without an answer, and ARP requests.
    SilentEcho = "silent_echo",
    ArpRequest = "arp_request",
    /// Web attacks in unencrypted requests, each over a connection that proves its source.
    WebSqli = "web_sqli",
    WebXss = "web_xss",
    WebPathTraversal = "web_path_traversal",
    WebRce = "web_rce",
    WebScan = "web_scan",
    /// For a monitored host: regular connections to one peer, names queried under one domain, and echo requests that
    /// carry data.
    BeaconCall = "beacon_call",
    TunnelName = "tunnel_name",
    TunnelEcho = "tunnel_echo",
    /// For a monitored host: TCP segments that belong to no connection.
    HostStray = "host_stray",
    /// For a monitored host: fragments after the first one of datagrams that were never completed.
    HostLaterFragment = "host_part",
    /// For an address of the link: claims by another MAC address than that of its owner, see
    /// `Accumulator::observe_arp`.
    HostClaim = "host_claim",
    /// IP protocols that failed, each counted once, except those with ports and ICMP.
    ProtocolProbe = "protocol_probe",
    /// For a monitored host, far beyond its usual traffic: MiB sent out openly, KiB sent out in DNS and pings, and
    /// windows in which several measures of its traffic were far out.
    Upload = "upload",
    HiddenUpload = "hidden_upload",
    UnusualWindow = "unusual_window",
    /// Refused logins over proven connections. Its objects are the endpoints that refused.
    RefusedLogin = "refused_login",
    /// Refused logins over HTTP, with other credentials each time; and user names tried over unencrypted protocols,
    /// which are its objects.
    WebLogin = "web_login",
    RefusedUser = "refused_user",
    /// A client's requests to a web service beyond ten times the usual number; and its connections that are slowed
    /// down on purpose.
    ExchangeFlood = "exchange_flood",
    SlowConnection = "held_connection",
    /// For a web service: both facts for all its clients together.
    ServiceExchange = "service_exchange",
    ServiceSlowConnection = "service_held",
    /// Connections that only identify the service on a port. Its objects are the ports.
    ServiceProbe = "service_probe",
    /// For a monitored host: everything that reached it, extrapolated from samples.
    LoadPacket = "load_packet",
    LoadKilobyte = "load_kilobyte",
    LoadSyn = "load_syn",
    LoadFlow = "load_flow",
    /// For a monitored host: first fragments of datagrams that were never completed, and all fragments of other
    /// incomplete packets.
    HostFragment = "host_fragment",
    /// For a monitored host, over UDP: first datagrams that it does not answer and that many hosts send from the same
    /// port.
    HostSamePort = "host_alike",
    /// Ports and hosts to which an FTP server was ordered to connect and which are not its client's: its objects.
    FtpBounce = "ftp_bounce",
    /// Web attacks in unencrypted requests whose source is not proven: only one direction of the connection is seen,
    /// or only a proxy names the client.
    UnprovenSqli = "unproven_web_sqli",
    UnprovenXss = "unproven_web_xss",
    UnprovenPathTraversal = "unproven_web_path_traversal",
    UnprovenRce = "unproven_web_rce",
    UnprovenScan = "unproven_web_scan",
    /// Refused logins from a log whose lines other hosts or local users may have written, though the source did
    /// connect to the service. They count without proof, and lead to a throttle at most.
    LoggedLogin = "logged_login",
    /// Refused logins that only a log names: no connection of the source to this host was seen.
    UnprovenLogin = "unproven_login",
    /// Logins to websites that were refused, as access logs show them.
    RefusedRequest = "refused_request",
    /// Requests in access logs that attempt an attack. Its objects are the requests.
    LoggedAttack = "logged_attack",
    /// For a monitored host: contacts with what a feed lists. It is not standalone, so that no score has it.
    ListedContact = "listed_contact",
    /// Has only objects: 10 bits of a digest of each user name that a log shows as refused. That is too little to find
    /// a password that was typed in its place.
    LoggedUser = "logged_user",
    /// Connections to decoys. Its objects are the decoys.
    DecoyContact = "decoy_contact",
    /// Passwords, commands, writes and requests at decoys, except those that a browser sends by itself.
    DecoyAct = "decoy_act",
    /// Uses of a honeytoken's login or key by a proven source.
    Honeytoken = "honeytoken",
    /// The client of a decoy is in the fleet's own networks. Only coordinators add it to a record.
    OwnNetwork = "own_network",
    /// Hours that the active model finds unusual; the record's `peer` says why. It is not standalone, so no rule measures it.
    UnusualHour = "unusual_hour",
    /// Refused logins that neither a typing error nor an outdated password explains, with and without proof of their
    /// source. The objects keep packets and logs from counting one twice.
    Guess = "guess",
    UnprovenGuess = "unproven_guess",
    /// A source's first refusal at a service that has never accepted it. Its objects are the endpoints.
    FirstRefusal = "first_refusal",
    /// The same, or a first connection that ended after the negotiation. Checks do that too, so it brings no proof.
    FirstFailedLogin = "first_failed_login",
    /// Withdraws one of these endpoints: the source has logged in there, or checks it regularly.
    ExcusedEndpoint = "excused_endpoint",
    /// Connections without payload that prove no scan without the next fact.
    UnrelatedHandshake = "unrelated_handshake",
    /// The touched endpoints of the record were found by a scan, so they prove its source.
    ScanHandshake = "scan_handshake",
    /// The source's standing at the sensor. A record with nothing but `User` announces a user.
    Visitor = "visitor",
    User = "user",
    /// The number of other visitors and users in the source's IPv4 /24.
    KnownNeighbours = "known_neighbours",
    /// The source is a host of the fleet. Only coordinators add it to a record.
    Member = "member",
    /// Nothing judges these four. Spools of 0.4.0 hold them, and `logs explain` prints the last two names.
    StrangerName = "stranger_name",
    StrangerMinute = "stranger_minute",
    StrangerProbe = "stranger_probe",
    MissingScript = "missing_script",
    /// A password was accepted after guesses.
    GuessedLogin = "guessed_login",
/// A stranger only posts to one path, which is not known as a login. The sample of its log names the path.
UnknownLogin = "unknown_login",
/// Its objects say when an attacked port last answered the source. Coordinators take them out before a record is judged.
Answered = "answered",
    /// The sensor reports what its hosts do as signs.
    Sign = "sign",
    /// Logins that followed a refusal.
    AcceptedLogin = "accepted_login",
    /// The host lists the source as a proxy, or for a service one of its busy clients.
    DeclaredProxy = "declared_proxy",
    /// The source is not public, and the host has served it, or it checks a port on a timer. A record with nothing else
    /// announces that.
    Served = "served",
    /// The record is about a website whose ordinary visitors mostly come through such sources.
    Gateway = "gateway",
    /// Requests among the evidence that a page of another site can have made a browser send.
    PageRequest = "page_request",
    /// The source is a pod on the sensor's node, and the record has the sign of its scan. If the node's runtime has recorded the
    /// pod, `peer` is `NAMESPACE/POD`, and the sign's `name` its uid.
    PodScan = "pod_scan",
    /// For a node: its own failed attempts in the fleet's networks, without those of its pods. Its objects are the endpoints.
    NodeFailure = "node_failure",
}

impl Fact {
    /// Facts that are sufficient evidence of a detection kind by themselves.
    pub const STANDALONE: [Self; 39] = [
        Self::AcceptedLogin,
        Self::WebSqli,
        Self::WebXss,
        Self::WebPathTraversal,
        Self::WebRce,
        Self::WebScan,
        Self::BeaconCall,
        Self::TunnelName,
        Self::TunnelEcho,
        Self::Upload,
        Self::HiddenUpload,
        Self::UnusualWindow,
        Self::RefusedLogin,
        Self::WebLogin,
        Self::RefusedUser,
        Self::ExchangeFlood,
        Self::SlowConnection,
        Self::ServiceExchange,
        Self::ServiceSlowConnection,
        Self::ServiceProbe,
        Self::LoadPacket,
        Self::LoadKilobyte,
        Self::LoadSyn,
        Self::LoadFlow,
        Self::FtpBounce,
        Self::UnprovenSqli,
        Self::UnprovenXss,
        Self::UnprovenPathTraversal,
        Self::UnprovenRce,
        Self::UnprovenScan,
        Self::LoggedLogin,
        Self::UnprovenLogin,
        Self::RefusedRequest,
        Self::LoggedAttack,
        Self::Guess,
        Self::UnprovenGuess,
        Self::FirstRefusal,
        Self::FirstFailedLogin,
        Self::ExcusedEndpoint,
    ];

    /// Facts that count different objects: repeating the same request across the fleet adds no evidence.
    pub const COUNTED_BY_OBJECT: [Self; 11] = [
        Self::WebScan,
        Self::RefusedLogin,
        Self::RefusedUser,
        Self::ServiceProbe,
        Self::FtpBounce,
        Self::UnprovenScan,
        Self::LoggedAttack,
        Self::Guess,
        Self::UnprovenGuess,
        Self::FirstRefusal,
        Self::FirstFailedLogin,
    ];

    /// Whether the fact is kept for a day.
    #[must_use]
    pub const fn is_daily(self) -> bool {
        matches!(
            self,
            Self::UnprovenGuess | Self::FirstRefusal | Self::FirstFailedLogin | Self::ExcusedEndpoint
        )
    }

    /// Returns the fact that counts a web attack whose source is not proven. `None` for facts that count only with
    /// proof.
    #[must_use]
    pub const fn as_unproven(self) -> Option<Self> {
        Some(match self {
            Self::WebSqli => Self::UnprovenSqli,
            Self::WebXss => Self::UnprovenXss,
            Self::WebPathTraversal => Self::UnprovenPathTraversal,
            Self::WebRce => Self::UnprovenRce,
            Self::WebScan => Self::UnprovenScan,
            _ => return None,
        })
    }

    /// Whether anybody can cause this fact in the name of another source.
    #[must_use]
    pub const fn is_unproven(self) -> bool {
        matches!(
            self,
            Self::UnprovenSqli
                | Self::UnprovenXss
                | Self::UnprovenPathTraversal
                | Self::UnprovenRce
                | Self::UnprovenScan
                | Self::UnprovenLogin
        )
    }

    /// Whether the fact counts although its record has no proof.
    #[must_use]
    pub const fn needs_no_proof(self) -> bool {
        self.is_unproven()
            || self.is_outbound()
            || self.is_load()
            || matches!(
                self,
                Self::AcceptedLogin
                    | Self::LoggedLogin
                    | Self::UnprovenGuess
                    | Self::FirstFailedLogin
                    | Self::ExcusedEndpoint
            )
    }

    /// Whether the fact measures load, from clients and attackers alike.
    #[must_use]
    pub const fn is_load(self) -> bool {
        matches!(self, Self::LoadPacket | Self::LoadKilobyte | Self::LoadSyn | Self::LoadFlow)
    }

    /// Whether the fact is about what a monitored host does, not about what reaches it.
    #[must_use]
    pub const fn is_outbound(self) -> bool {
        matches!(
            self,
            Self::BeaconCall
                | Self::TunnelName
                | Self::TunnelEcho
                | Self::Upload
                | Self::HiddenUpload
                | Self::UnusualWindow
        )
    }
}
