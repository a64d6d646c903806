//! Subjects: what evidence is about.

mod name;
mod text;

pub use name::{BadSubjectName, MAX_SUBJECT_NAME, SubjectName};
pub use text::{BadSubject, NoService};

use crate::net::{Prefix, Protocol};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// What a piece of evidence is about. The owning coordinator is chosen by it.
///
/// Addresses are canonical: IPv4-mapped IPv6 addresses are converted to IPv4 (see [`crate::net::canonical`]).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Subject {
    /// A remote address, as the source of the traffic.
    Source(IpAddr),
    /// A service of ours, as the target of the traffic. Used where source addresses may be spoofed.
    Service(Service),
    /// A remote network, as the source of the traffic. Never a single address.
    Network(Prefix),
    /// A user account, by its name. The same name on several hosts is one account.
    Account(SubjectName),
    /// A host of ours, by its name.
    Host(SubjectName),
}

/// A service of ours: the address, protocol and port at which it is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Service {
    pub address: IpAddr,
    pub protocol: Protocol,
    pub port: u16,
}

impl From<Prefix> for Subject {
    fn from(prefix: Prefix) -> Self {
        if prefix.is_host() { Self::Source(prefix.address()) } else { Self::Network(prefix) }
    }
}

impl Subject {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_parsed_from_its_text() {
        for text in ["tcp/192.0.2.1:443", "udp/[2001:db8::1]:53", "ip/192.0.2.1:0", "ip-47/192.0.2.1:0"] {
            assert_eq!(text.parse::<Service>().map(|service| service.to_string()), Ok(text.to_owned()));
        }
        for bad in
            ["", "192.0.2.1:443", "tcp/192.0.2.1", "tcp/2001:db8::1:53", "quic/192.0.2.1:443", "ip-256/::1"]
        {
            assert_eq!(bad.parse::<Service>(), Err(NoService), "{bad}");
        }
    }
}
