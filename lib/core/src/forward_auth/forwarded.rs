//! Finds the client's address in the header that a chain of proxies adds, such as `X-Forwarded-For`.
//!
//! Each proxy appends the address from which it received the request, so the list is read from its end. An
//! address can be relied on if the proxy that appended it is trusted, and the first address that is not a
//! trusted proxy is the client's. The entries before it can be forged by the client, so they are ignored.

use crate::net::{Prefix, canonical, parse_address};
use std::net::{IpAddr, Ipv4Addr};

/// Most addresses read from the header. No real chain of proxies is longer.
pub const MAX_HOPS: usize = 32;
/// Length of the longest address with a port: `[` IPv6 `]:65535`.
const MAX_ADDRESS_LEN: usize = 53;

/// Why the client's address cannot be determined. The proxy is trusted, so its configuration is the cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ClientAddressError {
    #[error("the proxy sent no client address: configure it to set the header")]
    Missing,
    #[error("the proxy's header is not a list of addresses: check what else writes to it")]
    Malformed,
    #[error("the header names too many trusted proxies: check which addresses are trusted")]
    TooManyHops,
}

impl ClientAddressError {
    /// Returns the name used in headers and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Missing => "no-client-address",
            Self::Malformed => "malformed-client-address",
            Self::TooManyHops => "too-many-proxies",
        }
    }
}

#[must_use]
pub fn is_trusted(address: IpAddr, trusted: &[Prefix]) -> bool {
    trusted.iter().any(|prefix| prefix.contains(address))
}

/// Returns the address of the client on whose behalf `peer` sends a request: `peer` itself if it is not
/// trusted, otherwise the one named by the header. `values` are the values of the header in the order
/// received. If all addresses are trusted, the first one is the client's.
///
/// Errors: see [`ClientAddressError`].
pub fn client_address<'a>(
    peer: IpAddr,
    values: impl DoubleEndedIterator<Item = &'a [u8]>,
    trusted: &[Prefix],
) -> Result<IpAddr, ClientAddressError> {
    client_behind(peer, values, |address| is_trusted(address, trusted))
}

/// As [`client_address`], with a function that recognises the trusted proxies.
pub fn client_behind<'a>(
    peer: IpAddr,
    values: impl DoubleEndedIterator<Item = &'a [u8]>,
    is_proxy: impl Fn(IpAddr) -> bool,
) -> Result<IpAddr, ClientAddressError> {
    let peer = canonical(peer);
    if !is_proxy(peer) {
        return Ok(peer);
    }
    let mut first = None;
    let hops = values.rev().flat_map(|value| value.rsplit(|byte| *byte == b','));
    for (number, hop) in hops.enumerate() {
        if number >= MAX_HOPS {
            return Err(ClientAddressError::TooManyHops);
        }
        let hop = hop.trim_ascii();
        // RFC 9110 section 5.6.1: a list may have empty elements.
        if hop.is_empty() {
            continue;
        }
        let address = parse_hop(hop).ok_or(ClientAddressError::Malformed)?;
        if !is_proxy(address) {
            return Ok(address);
        }
        first = Some(address);
    }
    first.ok_or(ClientAddressError::Missing)
}

/// Parses an address as proxies write it: IPv4 or IPv6, with an optional port. An IPv6 address may be in
/// brackets, and must be if it has a port.
fn parse_hop(text: &[u8]) -> Option<IpAddr> {
    // nginx writes this for a client at a Unix socket.
    if text == b"unix:" {
        return Some(Ipv4Addr::LOCALHOST.into());
    }
    if text.len() > MAX_ADDRESS_LEN {
        return None;
    }
    let text = std::str::from_utf8(text).ok()?;
    let (host, port) = match text.strip_prefix('[') {
        Some(rest) => {
            let (host, after) = rest.split_once(']')?;
            let port = if after.is_empty() { None } else { Some(after.strip_prefix(':')?) };
            (host.contains(':').then_some(host)?, port)
        }
        // More than one colon means an IPv6 address without brackets, which has no port.
        None => match text.split_once(':') {
            Some((host, port)) if !port.contains(':') => (host, Some(port)),
            _ => (text, None),
        },
    };
    let is_port = |port: &str| {
        (1..=5).contains(&port.len())
            && port.bytes().all(|byte| byte.is_ascii_digit())
            && port.parse::<u16>().is_ok()
    };
    if !port.is_none_or(is_port) {
        return None;
    }
    parse_address(host).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn trusted() -> Vec<Prefix> {
        ["127.0.0.0/8", "::1", "10.0.0.0/8", "fd00::/8"].map(|prefix| prefix.parse().unwrap()).into()
    }

    fn named(peer: &str, values: &[&str]) -> Result<String, ClientAddressError> {
        let values = values.iter().map(|value| value.as_bytes());
        client_address(peer.parse().unwrap(), values, &trusted()).map(|address| address.to_string())
    }

    #[test]
    fn the_last_address_that_is_not_trusted_is_the_client() {
        let resolve = |values: &[&str]| named("127.0.0.1", values);
        let client = |address: &str| Ok(address.to_owned());
        assert_eq!(resolve(&["203.0.113.7"]), client("203.0.113.7"));
        assert_eq!(resolve(&["198.51.100.1, 203.0.113.7"]), client("203.0.113.7"));
        assert_eq!(resolve(&["198.51.100.1, 203.0.113.7, 10.1.1.1"]), client("203.0.113.7"));
        assert_eq!(resolve(&["198.51.100.1", "203.0.113.7", "10.1.1.1, 10.1.1.2"]), client("203.0.113.7"));
        assert_eq!(resolve(&["10.3.3.3,10.1.1.1"]), client("10.3.3.3"));
        for (text, address) in [
            ("203.0.113.7:51234", "203.0.113.7"),
            ("2001:db8::7", "2001:db8::7"),
            ("[2001:db8::7]", "2001:db8::7"),
            ("[2001:db8::7]:443", "2001:db8::7"),
            ("::ffff:203.0.113.7", "203.0.113.7"),
            ("[::ffff:203.0.113.7]:1", "203.0.113.7"),
            (" \t203.0.113.7 , ,", "203.0.113.7"),
        ] {
            assert_eq!(resolve(&[text]), client(address), "{text:?}");
        }
    }

    #[test]
    fn headers_of_untrusted_peers_are_ignored() {
        assert_eq!(named("203.0.113.9", &["198.51.100.1"]), Ok("203.0.113.9".into()));
        assert_eq!(named("203.0.113.9", &["no address"]), Ok("203.0.113.9".into()));
        assert_eq!(named("::ffff:203.0.113.9", &["127.0.0.1"]), Ok("203.0.113.9".into()));
        // Addresses before the client's are ignored.
        assert_eq!(named("::1", &["<script>, 10.0.0.1, \u{1}, 203.0.113.9"]), Ok("203.0.113.9".into()));
    }

    #[test]
    fn missing_and_malformed_client_addresses_are_distinguished() {
        for absent in [&[][..], &[""], &[" , ,, "], &["", ""]] {
            assert_eq!(named("::1", absent), Err(ClientAddressError::Missing), "{absent:?}");
        }
        for bad in [
            "unknown",
            "_hidden",
            "010.0.0.1",
            "1.2.3",
            "1.2.3.4.5",
            "1.2.3.4:",
            "1.2.3.4:123456",
            "1.2.3.4:65536",
            "1.2.3.4:+1",
            "1.2.3.4/32",
            "fe80::1%eth0",
            "[2001:db8::7",
            "[2001:db8::7]443",
            "[1.2.3.4]",
            "[]",
            "2001:db8::7]:443",
            "1.2.3.4 5.6.7.8",
            "1.2.3.4;5.6.7.8",
            "\"1.2.3.4\"",
            "for=1.2.3.4",
            "203.0.113.7, 10.0.0.1, x",
        ] {
            assert_eq!(named("::1", &[bad]), Err(ClientAddressError::Malformed), "{bad:?}");
        }
        let long = "1".repeat(100_000);
        assert_eq!(named("::1", &[&long]), Err(ClientAddressError::Malformed));
        let proxies = vec!["10.0.0.1"; MAX_HOPS];
        assert_eq!(named("::1", &[&proxies.join(",")]), Ok("10.0.0.1".into()));
        assert_eq!(
            named("::1", &[&format!("203.0.113.7,{}", proxies.join(","))]),
            Err(ClientAddressError::TooManyHops)
        );
        assert_eq!(named("::1", &[&",".repeat(10_000)]), Err(ClientAddressError::TooManyHops));
    }

    proptest! {
        #[test]
        fn a_client_behind_trusted_proxies_cannot_forge_its_address(
            forged in proptest::collection::vec(any::<u8>(), 0..200),
            client in any::<u32>().prop_map(|bits| IpAddr::V4(bits.into())),
            behind in 0_usize..5,
        ) {
            prop_assume!(!is_trusted(client, &trusted()));
            // The header as the client sent it, the client's address as the first proxy appended it, and what
            // further proxies appended.
            let mut value = forged;
            value.extend(format!(", {client}").bytes());
            (0..behind).for_each(|number| value.extend(format!(", 10.0.0.{number}").bytes()));
            let named = super::client_address("127.0.0.1".parse().unwrap(), [value.as_slice()].into_iter(), &trusted());
            prop_assert_eq!(named, Ok(client));
        }
    }
}
