//! IP protocol numbers.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// An IP protocol number (IANA "Assigned Internet Protocol Numbers").
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Protocol(pub u8);

impl Protocol {
    /// Any protocol. 0 is the number of an IPv6 extension header (hop-by-hop options), so no packet has it as
    /// its protocol.
    pub const ANY: Self = Self(0);
    pub const ICMP: Self = Self(1);
    pub const TCP: Self = Self(6);
    pub const UDP: Self = Self(17);
    pub const ICMPV6: Self = Self(58);
    pub const SCTP: Self = Self(132);
    /// ARP, which is not an IP protocol. Evidence about it uses the number of NARP (RFC 1735), which is not
    /// in use, since firewalls need a number for every protocol.
    pub const ARP: Self = Self(54);

    /// The protocols that are shown by name. Others are shown by number, such as `ip-47`.
    const NAMES: [(Self, &'static str); 7] = [
        (Self::ANY, "ip"),
        (Self::ICMP, "icmp"),
        (Self::TCP, "tcp"),
        (Self::UDP, "udp"),
        (Self::ICMPV6, "icmpv6"),
        (Self::SCTP, "sctp"),
        (Self::ARP, "arp"),
    ];
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Self::NAMES.iter().find(|(protocol, _)| protocol == self) {
            Some((_, name)) => f.pad(name),
            None => write!(f, "ip-{}", self.0),
        }
    }
}

impl FromStr for Protocol {
    type Err = UnknownProtocol;

    /// Parses the text of [`fmt::Display`].
    fn from_str(text: &str) -> Result<Self, UnknownProtocol> {
        if let Some((protocol, _)) = Self::NAMES.iter().find(|(_, name)| *name == text) {
            return Ok(*protocol);
        }
        let number = text.strip_prefix("ip-").and_then(|number| number.parse().ok());
        number.map(Self).ok_or(UnknownProtocol)
    }
}

/// A text that names no IP protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown protocol: use tcp, udp, icmp, icmpv6, sctp, or ip- and a number")]
pub struct UnknownProtocol;
