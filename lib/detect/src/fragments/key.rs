//! Finds the datagram of a fragment.

use crate::packet::{Fragment, Header, Tunnel};
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// Identifies the datagram that a fragment belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct DatagramKey {
    source: IpAddr,
    destination: IpAddr,
    /// IPv4 identifications are unique per protocol (RFC 791 section 3.2). In IPv6 the protocol is only taken
    /// from the first fragment (RFC 8200 section 4.5), so it is not part of the key.
    protocol: Option<Protocol>,
    identification: u32,
    /// The same addresses can mean different hosts in another VLAN or tunnel.
    vlan: Option<u16>,
    tunnel: Option<Tunnel>,
}

impl DatagramKey {
    pub(super) fn from_fragment(header: &Header, fragment: &Fragment) -> Self {
        Self {
            source: header.source,
            destination: header.destination,
            protocol: (!fragment.ipv6).then_some(header.protocol),
            identification: fragment.identification,
            vlan: header.vlan,
            tunnel: header.tunnel,
        }
    }
}
