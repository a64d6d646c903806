//! Sets that the rules themselves fill, from the packets that pass.

/// Size of most of these sets. If one is full, throttled sources lose connections and returning clients have
/// to answer `synproxy` again. Other clients are not affected.
const DYNAMIC_SET_SIZE: u32 = 65_536;

/// Name and declaration of each set.
const DYNAMIC_SETS: &[(&str, &str)] = &[
    // Sources that completed a handshake in the last hour, because they were sent data over an open
    // connection.
    ("proven4", "type ipv4_addr; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
    ("proven6", "type ipv6_addr; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
    // The services that sent them this data.
    ("served4", "type ipv4_addr . inet_service; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
    ("served6", "type ipv6_addr . inet_service; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
    // Those that were renewed a moment ago, so that further segments cost one lookup and write nothing.
    ("just_served4", "type ipv4_addr . inet_service; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("just_served6", "type ipv6_addr . inet_service; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("served_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    ("served_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    // Dropped connection attempts of throttled sources. A TCP stack repeats the same SYN after 1, 3 and 7 s
    // (RFC 6298 section 5), a scanner hardly ever does.
    (
        "dropped_syn4",
        "type ipv4_addr . inet_service . inet_service; flags dynamic, timeout; timeout 10s; gc-interval 3s;",
    ),
    (
        "dropped_syn6",
        "type ipv6_addr . inet_service . inet_service; flags dynamic, timeout; timeout 10s; gc-interval 3s;",
    ),
    ("retry_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    ("retry_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    // Rates of throttled sources. IPv6 is counted per /64, since one host can use all its addresses.
    ("rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    ("rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10m; gc-interval 1m;"),
    // Rates of sources that send datagrams to shielded services.
    ("udp_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("udp_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    // Rates of ICMP messages and of new TCP connections to hosts under a flood.
    ("icmp_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("icmp_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("connection_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 1m; gc-interval 10s;"),
    ("connection_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 1m; gc-interval 10s;"),
    // The same rates before DNAT.
    ("early_udp_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("early_udp_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 10s; gc-interval 3s;"),
    ("early_connection_rate4", "type ipv4_addr; flags dynamic, timeout; timeout 1m; gc-interval 10s;"),
    ("early_connection_rate6", "type ipv6_addr; flags dynamic, timeout; timeout 1m; gc-interval 10s;"),
    ("sent4_other", "type ipv4_addr . inet_proto; flags dynamic, timeout; timeout 3m; gc-interval 10s;"),
    ("sent6_other", "type ipv6_addr . inet_proto; flags dynamic, timeout; timeout 3m; gc-interval 10s;"),
];

/// Sources whose first datagram to a shielded service was just dropped. They are remembered for longer than a
/// usual client waits before it repeats (resolv.conf(5): 5 s; QUIC, RFC 9002 section 6.2: 1 s; SIP, RFC 3261
/// section 17.1: 0.5 s).
const UDP_SEEN_ONCE_SETS: &[(&str, &str)] = &[
    ("udp_seen_once4", "type ipv4_addr; flags dynamic, timeout; timeout 6s;"),
    ("udp_seen_once6", "type ipv6_addr; flags dynamic, timeout; timeout 6s;"),
];

/// The sources of SYNs that were addressed to a shielded service before DNAT. An entry is needed only until its
/// packet reaches `forward`. A mark on the packet would do the same, but routing rules and network plugins own the
/// marks.
const SHIELDED_SYN_SETS: &[(&str, &str)] = &[
    ("shielded_syn4", "type ipv4_addr . inet_service; flags dynamic, timeout; timeout 1s;"),
    ("shielded_syn6", "type ipv6_addr . inet_service; flags dynamic, timeout; timeout 1s;"),
];

/// Sources that repeated a dropped packet. Forged sources are admitted by chance: 120 a second in a flood of
/// 300,000 packets a second from random IPv4 addresses (the flood's rate, times the number of remembered
/// sources, divided by 2³²).
const UDP_ADMITTED_SETS: &[(&str, &str)] = &[
    ("udp_admitted4", "type ipv4_addr; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
    ("udp_admitted6", "type ipv6_addr; flags dynamic, timeout; timeout 1h; gc-interval 1m;"),
];

/// What this host sent recently, so that replies are recognised: to throttled sources, and to any destination
/// while unsolicited replies are being dropped. A resolver sends thousands of queries a second, each from
/// another port.
const SENT_SETS: &[(&str, &str)] = &[
    (
        "sent4",
        "type ipv4_addr . inet_proto . inet_service . inet_service; flags dynamic, timeout; timeout 3m; gc-interval 10s;",
    ),
    (
        "sent6",
        "type ipv6_addr . inet_proto . inet_service . inet_service; flags dynamic, timeout; timeout 3m; gc-interval 10s;",
    ),
];

/// The addresses whose packets blocks have stopped lately. Only the counters of their blocks have to be read.
pub(in crate::backend::nftables) const STOPPED_SETS: &[(&str, &str)] = &[
    ("stopped4", "type ipv4_addr; flags dynamic, timeout; timeout 30s; gc-interval 10s;"),
    ("stopped6", "type ipv6_addr; flags dynamic, timeout; timeout 30s; gc-interval 10s;"),
];
const STOPPED_SET_SIZE: u32 = 4_096;

/// Returns the name and declaration of each set; `seen_once` is the number of first datagrams that are
/// remembered at a time.
pub(super) fn dynamic_sets(seen_once: u32) -> impl Iterator<Item = (&'static str, String)> {
    let sized = |sets: &'static [(&'static str, &'static str)], size: u32| {
        sets.iter().map(move |(name, declaration)| (*name, format!("{declaration} size {size};")))
    };
    sized(DYNAMIC_SETS, DYNAMIC_SET_SIZE)
        .chain(sized(UDP_SEEN_ONCE_SETS, seen_once))
        .chain(sized(SHIELDED_SYN_SETS, seen_once))
        .chain(sized(STOPPED_SETS, STOPPED_SET_SIZE))
        .chain(sized(SENT_SETS, seen_once))
        .chain(sized(UDP_ADMITTED_SETS, (seen_once / 4).max(1)))
}
