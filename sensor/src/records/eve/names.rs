//! Names in EVE events, spelled as by Suricata, so that rules and dashboards made for it work.

use netguard_core::net::Protocol;
use std::borrow::Cow;

/// IP protocols 0 to 143 of IANA's registry, in Suricata's spelling.
#[rustfmt::skip]
const PROTOCOLS: [&str; 144] = [
    "HOPOPT", "ICMP", "IGMP", "GGP", "IP-in-IP", "ST", "TCP", "CBT", "EGP", "IGP", "BBN-RCC-MON", "NVP-II",
    "PUP", "ARGUS", "EMCON", "XNET", "CHAOS", "UDP", "MUX", "DCN-MEAS", "HMP", "PRM", "XNS-IDP", "TRUNK-1",
    "TRUNK-2", "LEAF-1", "LEAF-2", "RDP", "IRTP", "ISO-TP4", "NETBLT", "MFE-NSP", "MERIT-INP", "DCCP", "3PC",
    "IDPR", "XTP", "DDP", "IDPR-CMTP", "TP++", "IL", "IPv6", "SDRP", "IPv6-Route", "IPv6-Frag", "IDRP", "RSVP",
    "GRE", "DSR", "BNA", "ESP", "AH", "I-NLSP", "SwIPe", "NARP", "MOBILE", "TLSP", "SKIP", "IPv6-ICMP",
    "IPv6-NoNxt", "IPv6-Opts", "Any", "CFTP", "Any", "SAT-EXPAK", "KRYPTOLAN", "RVD", "IPPC", "Any", "SAT-MON",
    "VISA", "IPCU", "CPNX", "CPHB", "WSN", "PVP", "BR-SAT-MON", "SUN-ND", "WB-MON", "WB-EXPAK", "ISO-IP",
    "VMTP", "SECURE-VMTP", "VINES", "TTP", "NSFNET-IGP", "DGP", "TCF", "EIGRP", "OSPF", "Sprite-RPC", "LARP",
    "MTP", "AX.25", "OS", "MICP", "SCC-SP", "ETHERIP", "ENCAP", "Any", "GMTP", "IFMP", "PNNI", "PIM", "ARIS",
    "SCPS", "QNX", "A/N", "IPComp", "SNP", "Compaq-Peer", "IPX-in-IP", "VRRP", "PGM", "Any", "L2TP", "DDX",
    "IATP", "STP", "SRP", "UTI", "SMP", "SM", "PTP", "IS-IS", "FIRE", "CRTP", "CRUDP", "SSCOPMCE", "IPLT",
    "SPS", "PIPE", "SCTP", "FC", "RSVP-E2E-IGNORE", "Mobility", "UDPLite", "MPLS-in-IP", "manet", "HIP",
    "Shim6", "WESP", "ROHC", "Ethernet",
];

/// Returns the name of an IP protocol, or its number with three digits if it has none.
pub(super) fn protocol_name(protocol: Protocol) -> Cow<'static, str> {
    match PROTOCOLS.get(usize::from(protocol.0)) {
        Some(name) => Cow::Borrowed(name),
        None => Cow::Owned(format!("{:03}", protocol.0)),
    }
}

/// Returns Suricata's name of an application protocol, or Zeek's where Suricata has none.
pub(super) fn app_proto(service: &'static str, protocol: Protocol) -> &'static str {
    match (service, protocol) {
        ("krb", _) => "krb5",
        ("ssl", _) => "tls",
        ("postgresql", _) => "pgsql",
        ("isakmp", _) => "ike",
        ("bittorrent", Protocol::UDP) => "bittorrent-dht",
        (other, _) => other,
    }
}

/// Returns the name of a DNS record type, or its number if it has none.
pub(super) fn record_type(kind: u16) -> String {
    let name = match kind {
        1 => "A",
        2 => "NS",
        3 => "MD",
        4 => "MF",
        5 => "CNAME",
        6 => "SOA",
        7 => "MB",
        8 => "MG",
        9 => "MR",
        10 => "NULL",
        11 => "WKS",
        12 => "PTR",
        13 => "HINFO",
        14 => "MINFO",
        15 => "MX",
        16 => "TXT",
        17 => "RP",
        18 => "AFSDB",
        19 => "X25",
        20 => "ISDN",
        21 => "RT",
        22 => "NSAP",
        23 => "NSAPPTR",
        24 => "SIG",
        25 => "KEY",
        26 => "PX",
        27 => "GPOS",
        28 => "AAAA",
        29 => "LOC",
        30 => "NXT",
        33 => "SRV",
        34 => "ATMA",
        35 => "NAPTR",
        36 => "KX",
        37 => "CERT",
        38 => "A6",
        39 => "DNAME",
        41 => "OPT",
        42 => "APL",
        43 => "DS",
        44 => "SSHFP",
        45 => "IPSECKEY",
        46 => "RRSIG",
        47 => "NSEC",
        48 => "DNSKEY",
        49 => "DHCID",
        50 => "NSEC3",
        51 => "NSEC3PARAM",
        52 => "TLSA",
        55 => "HIP",
        59 => "CDS",
        60 => "CDNSKEY",
        64 => "SVCB",
        65 => "HTTPS",
        99 => "SPF",
        249 => "TKEY",
        250 => "TSIG",
        252 => "AXFR",
        254 => "MAILA",
        255 => "ANY",
        256 => "URI",
        257 => "CAA",
        other => return other.to_string(),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn protocols_have_the_names_of_suricata() {
        let names = [1, 4, 6, 17, 41, 58, 89, 103, 112, 132, 136, 143, 144, 255]
            .map(|number| protocol_name(Protocol(number)));
        let expected = [
            "ICMP",
            "IP-in-IP",
            "TCP",
            "UDP",
            "IPv6",
            "IPv6-ICMP",
            "OSPF",
            "PIM",
            "VRRP",
            "SCTP",
            "UDPLite",
            "Ethernet",
            "144",
            "255",
        ];
        assert_eq!(names, expected);
    }

    #[test]
    fn dns_record_types_have_the_names_of_suricata_or_are_numbers() {
        let names = [1, 33, 44, 52, 59, 65, 256, 53, 65_280].map(record_type);
        assert_eq!(names, ["A", "SRV", "SSHFP", "TLSA", "CDS", "HTTPS", "URI", "53", "65280"]);
    }

    #[test]
    fn application_protocols_have_the_names_of_suricata() {
        use netguard_detect::application::ApplicationProtocol;
        for (service, protocol, name) in [
            (ApplicationProtocol::Postgresql, Protocol::TCP, "pgsql"),
            (ApplicationProtocol::Isakmp, Protocol::UDP, "ike"),
            (ApplicationProtocol::Kerberos, Protocol::TCP, "krb5"),
            (ApplicationProtocol::Tls, Protocol::TCP, "tls"),
            (ApplicationProtocol::Vnc, Protocol::TCP, "rfb"),
            (ApplicationProtocol::Bittorrent, Protocol::UDP, "bittorrent-dht"),
            (ApplicationProtocol::Bittorrent, Protocol::TCP, "bittorrent"),
            (ApplicationProtocol::Http, Protocol::TCP, "http"),
        ] {
            assert_eq!(app_proto(service.name(), protocol), name);
        }
    }
}
