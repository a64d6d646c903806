//! Distinguishes public addresses from private ones.

use std::net::{IpAddr, Ipv6Addr};

/// Returns whether an address is reachable from the Internet: not private (RFC 1918, RFC 4193), shared (RFC
/// 6598), link-local or loopback.
pub fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let [first, second, ..] = address.octets();
            let is_shared = first == 100 && second & 0xc0 == 64;
            !(address.is_private() || address.is_loopback() || address.is_link_local() || is_shared)
        }
        IpAddr::V6(address) => {
            !(address.is_unique_local() || address.is_unicast_link_local() || address == Ipv6Addr::LOCALHOST)
        }
    }
}
