//! The published ranges of content delivery networks and search engines.

use super::AddressSet;
use crate::time::Timestamp;
use std::{net::IpAddr, sync::LazyLock};

/// The CDNs have the ranges that they publish for their edges, with their dates in seconds since 1970. That of Cloudflare is from
/// the MISP project's warning lists (CC0, <https://github.com/MISP/misp-warninglists>).
/// Of the crawlers there are the ranges in which nobody can rent a server, as their operators publish them.
#[rustfmt::skip]
const COPIES: [(&str, Publisher, Option<u64>, &str); 6] = [
    ("cloudflare", Publisher::Cdn, Some(1_766_448_000), "
        103.21.244.0/22 103.22.200.0/22 103.31.4.0/22 104.16.0.0/13 104.24.0.0/14 108.162.192.0/18
        131.0.72.0/22 141.101.64.0/18 162.158.0.0/15 172.64.0.0/13 173.245.48.0/20 188.114.96.0/20
        190.93.240.0/20 197.234.240.0/22 198.41.128.0/17 2400:cb00::/32 2405:8100::/32 2405:b500::/32
        2606:4700::/32 2803:f800::/32 2a06:98c0::/29 2c0f:f248::/32"),
    ("fastly", Publisher::Cdn, Some(1_785_542_400), "
        103.244.50.0/24 103.245.222.0/23 103.245.224.0/24 104.156.80.0/20 146.75.0.0/17 151.101.0.0/16
        157.52.64.0/18 167.82.0.0/17 167.82.128.0/20 167.82.160.0/20 167.82.224.0/20 172.111.64.0/18
        185.31.16.0/22 199.232.0.0/16 199.27.72.0/21 23.235.32.0/20 2a04:4e40::/32 2a04:4e42::/32
        43.249.72.0/22 140.248.64.0/18 140.248.128.0/17"),
    // Akamai rents out servers in its networks. The name stays valid for the policies that have it.
    ("akamai", Publisher::Cdn, None, ""),
    ("googlebot", Publisher::SearchEngine, None, "
        66.249.64.0/19 192.178.5.0/27 192.178.6.0/27 2001:4860:4801::/48"),
    ("bingbot", Publisher::SearchEngine, None, "
        13.66.139.0/24 13.66.144.0/24 40.77.167.0/24 40.77.188.0/22 40.77.202.0/24 52.167.144.0/24
        65.55.210.0/24 157.55.39.0/24 199.30.24.0/23 207.46.13.0/24"),
    ("applebot", Publisher::SearchEngine, None, "
        17.22.237.0/24 17.22.245.0/24 17.22.253.0/24 17.241.75.0/24 17.241.219.0/24 17.241.227.0/24
        17.246.15.0/24 17.246.19.0/24 17.246.23.0/24"),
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
            COPIES.map(|(name, publisher, date, prefixes)| PublishedList {
                name,
                publisher,
                copied_at: date.map(Timestamp::from_secs),
                addresses: AddressSet::of(prefixes),
            })
        });
        ALL.iter()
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
        for (name, _, _, prefixes) in COPIES {
            for prefix in prefixes.split_whitespace() {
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
