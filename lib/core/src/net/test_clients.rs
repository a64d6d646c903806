//! The addresses from which `netguard services --test` connects to the services of its own host.
//!
//! No real client has them: 192.0.0.0/24 is reserved for the IETF (RFC 6890), and 100::/64 is discarded (RFC 6666).

use super::Prefix;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The interface through which they connect. Sensors never capture it.
pub const INTERFACE: &str = "veth-netguard";
/// Number of addresses in each IP version.
pub const COUNT: u8 = 64;

/// Returns the addresses with a number below [`COUNT`], IPv4 first.
#[must_use]
pub fn numbered(number: u8) -> [IpAddr; 2] {
    let number = number % COUNT;
    [
        Ipv4Addr::new(192, 0, 0, 64 + number).into(),
        Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0x6e67, number.into()).into(),
    ]
}

/// Returns the networks of all addresses, IPv4 first.
#[must_use]
pub fn networks() -> [Prefix; 2] {
    let [ipv4, ipv6] = numbered(0);
    [Prefix::containing(ipv4, 26), Prefix::containing(ipv6, 122)]
}

#[must_use]
pub fn contains(address: IpAddr) -> bool {
    networks().iter().any(|network| network.contains(address))
}
