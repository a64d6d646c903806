//! Recognises source addresses that no packet can really have.

use std::net::IpAddr;

/// Returns the counter name for a packet whose source address cannot identify a host: an address in a
/// built-in never-block prefix (see [`netguard_core::net::builtin_never_block`]), or the destination's own address (a
/// LAND packet). Returns `None` for a valid source.
#[must_use]
#[inline]
pub fn martian_reason(source: IpAddr, destination: IpAddr) -> Option<&'static str> {
    if source == destination {
        return Some("martian.land");
    }
    match source {
        IpAddr::V4(address) => match address.octets() {
            [0, ..] => Some("martian.this_network"),
            [127, ..] => Some("martian.loopback"),
            [169, 254, ..] => Some("martian.link_local"),
            [224..=239, ..] => Some("martian.multicast"),
            [255, 255, 255, 255] => Some("martian.broadcast"),
            _ => None,
        },
        IpAddr::V6(address) => match address.segments() {
            [0, 0, 0, 0, 0, 0, 0, 0] => Some("martian.this_network"),
            [0, 0, 0, 0, 0, 0, 0, 1] => Some("martian.loopback"),
            [first, ..] if first & 0xffc0 == 0xfe80 => Some("martian.link_local"),
            [first, ..] if first & 0xff00 == 0xff00 => Some("martian.multicast"),
            _ => None,
        },
    }
}

/// Returns whether [`martian_reason`] may reject this source for the address itself. `source` is in the form
/// of [`netguard_core::net::address_to_number`]. This check runs for every SYN of a flood, so it is fast and has false
/// positives, but no false negatives.
#[inline]
pub(crate) fn may_be_martian(source: u128) -> bool {
    #[expect(clippy::cast_possible_truncation, reason = "halves, and a byte")]
    let (high, low, first) = ((source >> 64) as u64, source as u64, (source >> 24) as u8);
    if high == 0 && low >> 32 == 0xffff {
        first >= 224 || first == 127 || first == 169 || first == 0
    } else {
        high >> 56 >= 0xfe || high >> 48 == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::net::address_to_number;
    use std::net::{Ipv4Addr, Ipv6Addr};

    #[test]
    fn every_rejected_source_is_found_by_the_quick_check() {
        let v4 = (0..=u16::MAX).flat_map(|start| {
            let [a, b] = start.to_be_bytes();
            [[a, b, 0, 1], [a, b, 255, 255]].map(|octets| IpAddr::from(Ipv4Addr::from(octets)))
        });
        let v6 = (0..=u16::MAX).flat_map(|start| {
            [0, 1, 2].map(|last| IpAddr::from(Ipv6Addr::new(start, 0, 0, 0, 0, 0, 0, last)))
        });
        let (mut rejected, mut candidates, mut all) = (0, 0, 0);
        for source in v4.chain(v6) {
            let is_rejected = martian_reason(source, IpAddr::from([192, 0, 2, 1])).is_some();
            let is_suspect = may_be_martian(address_to_number(source));
            assert!(is_suspect || !is_rejected, "{source}");
            rejected += u32::from(is_rejected);
            candidates += u32::from(is_suspect);
            all += 1;
        }
        assert!(rejected > 0 && candidates < all / 10, "{rejected} {candidates} {all}");
    }
}
