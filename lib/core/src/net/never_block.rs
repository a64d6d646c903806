//! Prefixes that are never blocked, and which decisions overlap them.

use super::{Prefix, canonical, embedded_ipv4};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// A prefix that no decision may affect, and the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeverBlockEntry {
    pub prefix: Prefix,
    pub why: String,
}

/// A list of prefixes that must never be blocked or throttled. A decision that overlaps an entry is refused,
/// even if it is wider.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeverBlock {
    entries: Vec<NeverBlockEntry>,
}

impl NeverBlock {
    /// Creates a list of the built-in and the given entries.
    #[must_use]
    pub fn with_builtin(entries: impl IntoIterator<Item = NeverBlockEntry>) -> Self {
        Self { entries: builtin_never_block().into_iter().chain(entries).collect() }
    }

    /// Creates a list of only the given entries.
    #[must_use]
    pub fn with_only(entries: impl IntoIterator<Item = NeverBlockEntry>) -> Self {
        Self { entries: entries.into_iter().collect() }
    }

    #[must_use]
    pub fn entries(&self) -> &[NeverBlockEntry] {
        &self.entries
    }

    pub fn insert(&mut self, entry: NeverBlockEntry) {
        self.entries.push(entry);
    }

    /// Returns the first entry for exactly this prefix.
    #[must_use]
    pub fn get(&self, prefix: &Prefix) -> Option<&NeverBlockEntry> {
        self.entries.iter().find(|entry| entry.prefix == *prefix)
    }

    /// Returns the first entry that overlaps `prefix` or the IPv4 addresses embedded in it.
    #[must_use]
    pub fn find_overlap(&self, prefix: &Prefix) -> Option<&NeverBlockEntry> {
        let carried = embedded_ipv4_prefix(prefix);
        self.entries.iter().find(|entry| {
            entry.prefix.overlaps(prefix) || carried.is_some_and(|carried| entry.prefix.overlaps(&carried))
        })
    }

    /// Returns the first entry that contains `address` or the IPv4 address embedded in it.
    #[must_use]
    pub fn find_address(&self, address: IpAddr) -> Option<&NeverBlockEntry> {
        self.find_overlap(&Prefix::host(canonical(address)))
    }
}

/// Returns whether a never-block entry for `protected` forbids decisions about `source`.
pub fn is_protected_by(source: &Prefix, protected: &Prefix) -> bool {
    protected.overlaps(source)
        || embedded_ipv4_prefix(source).is_some_and(|carried| protected.overlaps(&carried))
}

/// Returns prefixes to search for decisions that a never-block entry for `protected` forbids: the source of
/// each such decision lies in one of them or contains one.
pub fn regions_protected_by(protected: &Prefix) -> impl Iterator<Item = Prefix> {
    let carriers =
        TRANSITION_PREFIXES.into_iter().map(|(first, len)| Prefix::containing(IpAddr::V6(first), len));
    std::iter::once(*protected).chain(carriers.filter(|_| protected.is_ipv4()))
}

/// Returns the IPv4 prefix embedded in a NAT64, 6to4 or Teredo prefix. A prefix that contains one of these
/// ranges, or a Teredo prefix that ends before the client's address, may embed any IPv4 address, so
/// `0.0.0.0/0` is returned for it.
pub(super) fn embedded_ipv4_prefix(prefix: &Prefix) -> Option<Prefix> {
    let IpAddr::V6(address) = prefix.address() else { return None };
    let (ipv4, offset) = match embedded_ipv4(address) {
        Some(ipv4) => (ipv4, if matches!(address.segments(), [0x2002, ..]) { 16 } else { 96 }),
        None if TRANSITION_PREFIXES.iter().any(|&(first, _)| prefix.contains(IpAddr::V6(first))) => {
            (Ipv4Addr::UNSPECIFIED, u8::MAX)
        }
        None => return None,
    };
    Some(Prefix::containing(IpAddr::V4(ipv4), prefix.prefix_len().saturating_sub(offset).min(32)))
}

/// First address and length of the NAT64, 6to4 and Teredo ranges (see [`embedded_ipv4`]).
const TRANSITION_PREFIXES: [(Ipv6Addr, u8); 3] = [
    (Ipv6Addr::new(0x64, 0xff9b, 0, 0, 0, 0, 0, 0), 96),
    (Ipv6Addr::new(0x2002, 0, 0, 0, 0, 0, 0, 0), 16),
    (Ipv6Addr::new(0x2001, 0, 0, 0, 0, 0, 0, 0), 32),
];

/// Returns the prefixes that are never blocked on any host of any cluster.
///
/// Sources: RFC 1122 and RFC 6890 (this host, loopback, link-local, broadcast), RFC 5771 and RFC 4291
/// (multicast).
#[must_use]
pub fn builtin_never_block() -> Vec<NeverBlockEntry> {
    [
        ("0.0.0.0/8", "this host on this network"),
        ("127.0.0.0/8", "loopback"),
        ("169.254.0.0/16", "link-local"),
        ("224.0.0.0/4", "multicast"),
        ("255.255.255.255", "broadcast"),
        ("::", "unspecified"),
        ("::1", "loopback"),
        ("fe80::/10", "link-local"),
        ("ff00::/8", "multicast"),
    ]
    .into_iter()
    .filter_map(|(prefix, why)| Some(NeverBlockEntry { prefix: prefix.parse().ok()?, why: why.to_owned() }))
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlap_is_found_in_every_form_of_an_address() {
        let set = NeverBlock::with_builtin([NeverBlockEntry {
            prefix: "10.0.0.1".parse().unwrap(),
            why: "gateway".into(),
        }]);
        for inside in [
            "10.0.0.1",
            "10.0.0.0/24",
            "0.0.0.0/0",
            "::ffff:10.0.0.1",
            "64:ff9b::a00:1",
            "64:ff9b::/96",
            "2002:a00:1::/48",
            "2002:a00:1:5::1",
            "2001:0:1:2:3:4:f5ff:fffe",
            "::/0",
            "64::/16",
            "2002::/15",
            "127.0.0.1",
            "ff02::1",
            "224.0.0.5",
        ] {
            assert!(set.find_overlap(&inside.parse().unwrap()).is_some(), "{inside}");
        }
        for outside in ["10.0.0.2", "192.0.2.0/24", "2001:db8::1", "64:ff9b::a00:2", "2002:a00:2::/48"] {
            assert!(set.find_overlap(&outside.parse().unwrap()).is_none(), "{outside}");
        }
        assert_eq!(builtin_never_block().len(), 9);
    }
}
