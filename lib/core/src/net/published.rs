//! The published ranges of content delivery networks and search engines.

use super::AddressSet;
use crate::time::Timestamp;
use std::{net::IpAddr, sync::LazyLock};

/// The ranges that each operator publishes, below a line with their date in seconds since 1970. `scripts/release/renew-lists.sh`
/// writes these files.
const COPIES: [(&str, Publisher, &str); 6] = [
    ("cloudflare", Publisher::Cdn, include_str!("published/cloudflare.txt")),
    ("fastly", Publisher::Cdn, include_str!("published/fastly.txt")),
    // Akamai rents out servers in its networks. The name stays valid for the policies that have it.
    ("akamai", Publisher::Cdn, ""),
    ("googlebot", Publisher::SearchEngine, include_str!("published/googlebot.txt")),
    ("bingbot", Publisher::SearchEngine, include_str!("published/bingbot.txt")),
    ("applebot", Publisher::SearchEngine, include_str!("published/applebot.txt")),
];

/// Whose published range has an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Publisher {
    Cdn,
    SearchEngine,
}

/// The built-in copy of a list. It serves until a feed has its name.
#[derive(Debug)]
pub struct PublishedList {
    pub name: &'static str,
    pub publisher: Publisher,
    pub copied_at: Option<Timestamp>,
    pub addresses: AddressSet,
}

impl PublishedList {
    pub fn all() -> impl Iterator<Item = &'static Self> {
        static ALL: LazyLock<[PublishedList; COPIES.len()]> = LazyLock::new(|| {
            COPIES.map(|(name, publisher, file)| {
                let (date, prefixes) = file.split_once('\n').unwrap_or_default();
                let copied_at = date.parse().ok().map(Timestamp::from_secs);
                PublishedList { name, publisher, copied_at, addresses: AddressSet::of(prefixes) }
            })
        });
        ALL.iter()
    }

    /// Returns `None` for a list without addresses.
    #[must_use]
    pub fn age_in_days(&self, now: Timestamp) -> Option<u64> {
        self.copied_at.map(|at| now.since(at).as_secs() / 86_400)
    }

    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        Self::all().find(|list| list.name == name)
    }

    #[must_use]
    pub fn with(address: IpAddr) -> Option<&'static Self> {
        Self::all().find(|list| list.addresses.contains(address))
    }
}

impl Publisher {
    #[must_use]
    pub fn of(address: IpAddr) -> Option<Self> {
        PublishedList::with(address).map(|list| list.publisher)
    }

    #[must_use]
    pub fn addresses(self) -> AddressSet {
        PublishedList::all()
            .filter(|list| list.publisher == self)
            .flat_map(|list| list.addresses.prefixes())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rented_servers_and_exits_of_private_relay_are_no_edges() {
        let name = |address: &str| PublishedList::with(address.parse().unwrap()).map(|list| list.name);
        assert_eq!(["104.64.0.9", "104.105.0.9", "172.224.0.9", "146.75.128.9"].map(name), [None; 4]);
        assert_eq!(["140.248.64.9", "140.248.128.9", "146.75.0.9"].map(name), [Some("fastly"); 3]);
    }

    #[test]
    fn all_ranges_are_valid_and_apart() {
        for (name, _, file) in COPIES {
            assert_eq!(PublishedList::named(name).unwrap().copied_at.is_none(), file.is_empty());
            for prefix in file.lines().skip(1) {
                let lists =
                    PublishedList::all().filter(|list| list.addresses.overlaps(prefix.parse().unwrap()));
                assert_eq!(lists.map(|list| list.name).collect::<Vec<_>>(), [name]);
            }
        }
        let found = ["162.159.255.255", "162.160.0.0", "::ffff:66.249.64.0"]
            .map(|it| Publisher::of(it.parse().unwrap()));
        assert_eq!(found, [Some(Publisher::Cdn), None, Some(Publisher::SearchEngine)]);
    }
}
