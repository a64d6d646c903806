//! Converts overlapping sources to address ranges that do not overlap, for sets that store each address once.

use super::row::Row;
use std::{cmp::Reverse, net::IpAddr};

/// Adjacent addresses that are blocked for equally long.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AddressRange {
    first: u128,
    last: u128,
    pub(super) ttl_seconds: u64,
}

impl AddressRange {
    /// Returns `None` if the target is neither an address nor a prefix.
    pub(super) fn of(row: &Row) -> Option<Self> {
        let (address, length) = row
            .target
            .split_once('/')
            .map_or((row.target.as_str(), None), |(address, length)| (address, Some(length)));
        let (first, bits) = match address.parse().ok()? {
            IpAddr::V4(address) => (u128::from(address.to_bits()), 32_u32),
            IpAddr::V6(address) => (address.to_bits(), 128),
        };
        let free = bits.checked_sub(length.map_or(Ok(bits), str::parse).ok()?)?;
        let host_bits = 1_u128.checked_shl(free).map_or(u128::MAX, |size| size - 1);
        Some(Self { first, last: first | host_bits, ttl_seconds: row.ttl_seconds })
    }

    /// Formats the range in the syntax of `nft`.
    pub(super) fn to_nft(self, ipv4: bool) -> String {
        let address = |bits: u128| match u32::try_from(bits) {
            Ok(bits) if ipv4 => IpAddr::from(bits.to_be_bytes()),
            _ => IpAddr::from(bits.to_be_bytes()),
        };
        let (first, last) = (address(self.first), address(self.last));
        let size = self.last - self.first;
        let is_prefix = size & size.wrapping_add(1) == 0 && self.first & size == 0;
        match size {
            0 => first.to_string(),
            _ if is_prefix => format!("{first}/{}", if ipv4 { 32 } else { 128 } - size.count_ones()),
            _ => format!("{first}-{last}"),
        }
    }
}

/// Removes ranges that a wider one outlives, and splits wider ranges around those that outlive them.
pub(super) fn make_disjoint(mut spans: Vec<AddressRange>) -> Vec<AddressRange> {
    // Of two prefixes, one contains the other, or they do not overlap.
    spans.sort_unstable_by_key(|span| (span.first, Reverse(span.last), Reverse(span.ttl_seconds)));
    let mut apart = Vec::with_capacity(spans.len());
    // The wider ranges around the current one, each with the rest that is not written yet.
    let mut around: Vec<(AddressRange, Option<AddressRange>)> = Vec::new();
    for span in spans {
        while let Some((_, rest)) = around.pop_if(|(outer, _)| outer.last < span.first) {
            apart.extend(rest);
        }
        if let Some((outer, rest)) = around.last_mut() {
            if outer.ttl_seconds >= span.ttl_seconds {
                continue;
            }
            if let Some(before) = rest.filter(|rest| rest.first < span.first) {
                apart.push(AddressRange { last: span.first - 1, ..before });
            }
            *rest = (span.last < outer.last).then(|| AddressRange { first: span.last + 1, ..*outer });
        }
        around.push((span, Some(span)));
    }
    apart.extend(around.into_iter().filter_map(|(_, rest)| rest));
    apart
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(rows: &[(&str, u64)]) -> Vec<String> {
        let row = |(target, ttl_seconds): &(&str, u64)| Row {
            target: (*target).to_owned(),
            ttl_seconds: *ttl_seconds,
            reason: String::new(),
            origin: String::new(),
        };
        let mut spans =
            make_disjoint(rows.iter().map(|each| AddressRange::of(&row(each)).unwrap()).collect());
        spans.sort_unstable_by_key(|span| span.first);
        let ipv4 = !rows[0].0.contains(':');
        spans.into_iter().map(|span| format!("{} {}", span.to_nft(ipv4), span.ttl_seconds)).collect()
    }

    #[test]
    fn a_wider_range_is_split_around_those_that_outlive_it() {
        assert_eq!(shown(&[("198.51.100.7", 60), ("198.51.100.0/24", 3_600)]), ["198.51.100.0/24 3600"]);
        assert_eq!(
            shown(&[("198.51.100.0/24", 60), ("198.51.100.7", 3_600), ("198.51.100.8", 9)]),
            ["198.51.100.0-198.51.100.6 60", "198.51.100.7 3600", "198.51.100.8-198.51.100.255 60"]
        );
        assert_eq!(
            shown(&[
                ("10.0.0.0/8", 1),
                ("10.0.0.0/16", 2),
                ("10.0.0.1", 3),
                ("10.255.255.255", 9),
                ("10.0.0.2", 1)
            ]),
            [
                "10.0.0.0 2",
                "10.0.0.1 3",
                "10.0.0.2-10.0.255.255 2",
                "10.1.0.0-10.255.255.254 1",
                "10.255.255.255 9"
            ]
        );
        assert_eq!(shown(&[("198.51.100.0/25", 1), ("198.51.100.128/25", 2)]).len(), 2);
        assert_eq!(
            shown(&[("::/0", 1), ("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", 2)]),
            ["::-ffff:ffff:ffff:ffff:ffff:ffff:ffff:fffe 1", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 2"]
        );
    }
}
