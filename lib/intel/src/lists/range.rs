//! Converts ranges, netmasks and asterisks to prefixes.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// Returns whether a text is written like a source. It may still be one that must not be blocked.
pub(crate) fn is_source(text: &str) -> bool {
    let text = strip_decoration(text);
    let address = text.split(['/', '-', '–', '—']).next().unwrap_or_default().trim();
    address.parse::<IpAddr>().is_ok() || from_wildcard(&text).is_some()
}

/// Returns whether the addresses from the first to the last are exactly those of a prefix of this length.
pub(crate) fn is_prefix(first: &str, last: &str, length: &str) -> bool {
    let whole = prefixes(first, last).filter(|prefixes| prefixes.len() == 1);
    whole.is_some_and(|prefixes| prefixes.iter().all(|prefix| prefix.ends_with(&format!("/{length}"))))
}

/// Removes quotes and brackets around a source, the brackets with which reports keep an address from becoming a
/// link, and the port after an address.
pub(crate) fn strip_decoration(text: &str) -> String {
    let text =
        text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`' | ',' | '<' | '>'));
    let text = text.replace("[.]", ".").replace("[:]", ":");
    // `192.0.2.1:22` and `[2001:db8::1]:22`. Without brackets, the end of an IPv6 address is no port.
    if let Ok(endpoint) = text.parse::<SocketAddr>() {
        return endpoint.ip().to_string();
    }
    text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(&text).to_owned()
}

/// Completes the end of a range such as `203.0.113.10-20`.
pub(crate) fn complete_range_end(first: &str, last: &str) -> String {
    match (first.rsplit_once('.'), last.parse::<u8>()) {
        (Some((network, _)), Ok(_)) => format!("{network}.{last}"),
        _ => last.to_owned(),
    }
}

/// Converts `198.51.100.0/255.255.255.0` to a prefix with a length.
pub(crate) fn from_netmask(text: &str) -> Option<String> {
    let (address, mask) = text.split_once('/')?;
    let mask = mask.parse::<Ipv4Addr>().ok()?.to_bits();
    (mask.leading_ones() + mask.trailing_zeros() == 32).then(|| format!("{address}/{}", mask.leading_ones()))
}

pub(crate) fn is_mask(word: &str) -> bool {
    let mask = word.parse::<Ipv4Addr>().map(Ipv4Addr::to_bits);
    mask.is_ok_and(|mask| mask != 0 && mask.leading_ones() + mask.trailing_zeros() == 32)
}

/// Returns whether a word can be nothing but a netmask. `224.0.0.0` is also an address.
pub(crate) fn is_netmask(word: &str) -> bool {
    word.starts_with("255.") && is_mask(word)
}

/// Returns whether a number beside an IPv4 address is a prefix length that fits it. A count or a score does so only by chance.
pub(crate) fn is_length_of(address: &str, length: &str) -> bool {
    let (address, length) = (address.parse::<Ipv4Addr>(), length.trim_start_matches('/').parse::<u32>());
    address.ok().zip(length.ok()).is_some_and(|(address, length)| {
        (8..=32).contains(&length) && address.to_bits().trailing_zeros() >= 32 - length
    })
}

/// Converts `203.0.113.*` to a prefix.
pub(crate) fn from_wildcard(text: &str) -> Option<String> {
    let fixed = text.trim_end_matches(".*");
    let numbers: Vec<u8> = fixed.split('.').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    if fixed.len() == text.len() || text.split('.').count() != 4 {
        return None;
    }
    let zeros = ".0".repeat(4_usize.checked_sub(numbers.len())?);
    Some(format!("{fixed}{zeros}/{}", numbers.len() * 8))
}

/// Splits a range into the fewest prefixes. Returns `None` unless both ends are addresses of one family, in
/// ascending order.
pub(crate) fn prefixes(first: &str, last: &str) -> Option<Vec<String>> {
    let (bits, mut from, to) = match (first.parse().ok()?, last.parse().ok()?) {
        (IpAddr::V4(first), IpAddr::V4(last)) => {
            (32_u32, u128::from(first.to_bits()), u128::from(last.to_bits()))
        }
        (IpAddr::V6(first), IpAddr::V6(last)) => (128, first.to_bits(), last.to_bits()),
        _ => return None,
    };
    if from > to {
        return None;
    }
    let mut prefixes = Vec::new();
    // There are at most two prefixes of each length.
    loop {
        let aligned = from.trailing_zeros().min(bits);
        // The largest block that starts here and ends within the range.
        let free = (0..=aligned).rev().find(|free| match 1_u128.checked_shl(*free) {
            Some(size) => size - 1 <= to - from,
            None => to - from == u128::MAX,
        })?;
        let address = match bits {
            32 => IpAddr::V4(Ipv4Addr::from_bits(u32::try_from(from).ok()?)),
            _ => IpAddr::V6(Ipv6Addr::from_bits(from)),
        };
        prefixes.push(format!("{address}/{}", bits - free));
        let size = 1_u128.checked_shl(free).unwrap_or(0);
        match from.checked_add(size) {
            Some(next) if size > 0 && next <= to => from = next,
            _ => return Some(prefixes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::prefixes;

    #[test]
    fn a_range_becomes_the_fewest_prefixes() {
        let cut = |first, last| prefixes(first, last).map(|all| all.join(" "));
        assert_eq!(cut("192.0.2.0", "192.0.2.255").as_deref(), Some("192.0.2.0/24"));
        assert_eq!(cut("192.0.2.1", "192.0.2.4").as_deref(), Some("192.0.2.1/32 192.0.2.2/31 192.0.2.4/32"));
        assert_eq!(cut("0.0.0.0", "255.255.255.255").as_deref(), Some("0.0.0.0/0"));
        assert_eq!(cut("::", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff").as_deref(), Some("::/0"));
        assert_eq!(cut("ffff::", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff").as_deref(), Some("ffff::/16"));
        assert_eq!(cut("192.0.2.4", "192.0.2.1"), None);
        assert_eq!(cut("192.0.2.4", "::1"), None);
        assert_eq!(cut("x", "y"), None);
    }
}
