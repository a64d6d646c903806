//! What port numbers say about a service.

/// Ports below 1024 are system ports (RFC 6335).
pub const FIRST_USER_PORT: u16 = 1_024;

/// User ports that answer: a datagram from one of them to another user port is taken for an answer. All are known for
/// amplification (CISA alert TA14-017A and later ones): SQL Server Browser, SSDP, Apple Remote Desktop, STUN,
/// WS-Discovery, IKE behind NAT, mDNS, CoAP, Ubiquiti discovery, memcached, Quake, DVRs and BACnet.
pub const ANSWERING_PORTS: [u16; 13] =
    [1_434, 1_900, 3_283, 3_478, 3_702, 4_500, 5_353, 5_683, 10_001, 11_211, 27_960, 37_810, 47_808];

/// Ports whose datagrams to a system port other than their own are taken for reflected answers, since clients send
/// requests from user ports. QOTD, chargen, DNS, portmapper, NTP, NetBIOS names, SNMP, XDMCP, CLDAP, SLP, DTLS and
/// QUIC, RIP and IPMI; then those of [`ANSWERING_PORTS`] that no client gets as an ephemeral port, because they are
/// below 32768, where Linux begins. IKE's port 4500 is left out because it may also send requests.
pub const REFLECTING_PORTS: [u16; 23] = [
    17, 19, 53, 111, 123, 137, 161, 177, 389, 427, 443, 520, 623, 1_434, 1_900, 3_283, 3_478, 3_702, 5_353,
    5_683, 10_001, 11_211, 27_960,
];

/// Whether mostly programs log in on this port. They repeat an outdated password at regular intervals, slowly and for
/// days.
#[must_use]
pub const fn is_used_by_programs(port: u16) -> bool {
    matches!(port, 1433 | 3306 | 5432)
}
