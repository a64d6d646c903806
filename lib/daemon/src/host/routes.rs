//! Finds the gateways in the routing tables of the kernel.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The flag of a route that goes through a gateway: RTF_GATEWAY in linux/route.h.
const ROUTE_OVER_GATEWAY: u32 = 0x0002;

/// Parses `/proc/net/route`: `Iface Destination Gateway Flags …`, with addresses in hex, in the host's byte order.
pub fn gateways_v4(text: &str) -> Vec<IpAddr> {
    text.lines()
        .skip(1)
        .filter_map(|line| {
            let mut fields = line.split_ascii_whitespace().skip(2);
            let gateway = u32::from_str_radix(fields.next()?, 16).ok()?;
            let flags = u32::from_str_radix(fields.next()?, 16).ok()?;
            let over_gateway = flags & ROUTE_OVER_GATEWAY != 0 && gateway != 0;
            over_gateway.then(|| IpAddr::V4(Ipv4Addr::from(gateway.to_ne_bytes())))
        })
        .collect()
}

/// Parses `/proc/net/ipv6_route`: destination and its length, source and its length, next hop, metric, two counters,
/// flags, device.
pub fn gateways_v6(text: &str) -> Vec<IpAddr> {
    text.lines()
        .filter_map(|line| {
            let mut fields = line.split_ascii_whitespace().skip(4);
            let next_hop = parse_hex_v6(fields.next()?)?;
            let flags = u32::from_str_radix(fields.nth(3)?, 16).ok()?;
            let over_gateway = flags & ROUTE_OVER_GATEWAY != 0 && !next_hop.is_unspecified();
            over_gateway.then_some(IpAddr::V6(next_hop))
        })
        .collect()
}

/// Parses an address of 32 hex digits.
pub fn parse_hex_v6(text: &str) -> Option<Ipv6Addr> {
    if text.len() != 32 || text.starts_with('+') {
        return None;
    }
    u128::from_str_radix(text, 16).ok().map(Ipv6Addr::from)
}
