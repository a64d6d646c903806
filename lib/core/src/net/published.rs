//! The published ranges of content delivery networks and search engines.

use super::{Prefix, canonical};
use std::{net::IpAddr, sync::LazyLock};

/// From the MISP project's warning lists (CC0, <https://github.com/MISP/misp-warninglists>): `cloudflare` of 2025-12-23,
/// and `fastly` and the networks of `akamai` from /16 and /32 up, of 2024-04-22. Akamai's 172.232.0.0/13 is left out,
/// since it has rented servers.
pub const CDN_RANGES: &str = "
    103.21.244.0/22 103.22.200.0/22 103.31.4.0/22 104.16.0.0/13 104.24.0.0/14 108.162.192.0/18 131.0.72.0/22
    141.101.64.0/18 162.158.0.0/15 172.64.0.0/13 173.245.48.0/20 188.114.96.0/20 190.93.240.0/20
    197.234.240.0/22 198.41.128.0/17 2400:cb00::/32 2405:8100::/32 2405:b500::/32 2606:4700::/32
    2803:f800::/32 2a06:98c0::/29 2c0f:f248::/32

    103.244.50.0/24 103.245.222.0/23 103.245.224.0/24 104.156.80.0/20 146.75.0.0/16 151.101.0.0/16
    157.52.64.0/18 167.82.0.0/17 167.82.128.0/20 167.82.160.0/20 167.82.224.0/20 172.111.64.0/18
    185.31.16.0/22 199.232.0.0/16 199.27.72.0/21 23.235.32.0/20 2a04:4e40::/32 2a04:4e42::/32 43.249.72.0/22

    104.64.0.0/10 118.214.0.0/16 172.224.0.0/13 173.222.0.0/15 184.24.0.0/13 184.50.0.0/15 184.84.0.0/14
    2.16.0.0/13 2001:4878::/32 23.0.0.0/12 23.192.0.0/11 23.32.0.0/11 23.64.0.0/14 23.72.0.0/13
    2405:9600::/32 2600:1400::/24 2a02:26f0::/29 69.192.0.0/16 72.246.0.0/15 88.221.0.0/16 92.122.0.0/15
    95.100.0.0/15 96.16.0.0/15 96.6.0.0/15";

/// The ranges of Googlebot, Bingbot and Applebot in which nobody can rent a server, as their operators publish them.
const CRAWLER_RANGES: &str = "
    66.249.64.0/19 192.178.5.0/27 192.178.6.0/27 2001:4860:4801::/48
    13.66.139.0/24 13.66.144.0/24 40.77.167.0/24 40.77.188.0/22 40.77.202.0/24 52.167.144.0/24 65.55.210.0/24
    157.55.39.0/24 199.30.24.0/23 207.46.13.0/24
    17.22.237.0/24 17.22.245.0/24 17.22.253.0/24 17.241.75.0/24 17.241.219.0/24 17.241.227.0/24 17.246.15.0/24
    17.246.19.0/24 17.246.23.0/24";

/// Whose published range has an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Publisher {
    Cdn,
    SearchEngine,
}

/// The first and the last address of each range. They are sorted, and do not overlap.
static RANGES: LazyLock<Vec<(IpAddr, IpAddr, Publisher)>> = LazyLock::new(|| {
    let mut ranges = Vec::new();
    for (text, publisher) in [(CDN_RANGES, Publisher::Cdn), (CRAWLER_RANGES, Publisher::SearchEngine)] {
        let prefixes = text.split_whitespace().flat_map(str::parse::<Prefix>);
        ranges.extend(prefixes.map(|prefix| (prefix.address(), prefix.last_address(), publisher)));
    }
    ranges.sort_unstable();
    ranges
});

impl Publisher {
    #[must_use]
    pub fn of(address: IpAddr) -> Option<Self> {
        let address = canonical(address);
        let (first, _, publisher) = RANGES.get(RANGES.partition_point(|(_, last, _)| *last < address))?;
        (*first <= address).then_some(*publisher)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_ranges_are_valid_and_apart() {
        assert_eq!(
            RANGES.len(),
            CDN_RANGES.split_whitespace().chain(CRAWLER_RANGES.split_whitespace()).count()
        );
        assert!(RANGES.windows(2).all(|pair| pair[0].1 < pair[1].0));
        let found = ["162.159.255.255", "162.160.0.0", "::ffff:66.249.64.0"]
            .map(|it| Publisher::of(it.parse().unwrap()));
        assert_eq!(found, [Some(Publisher::Cdn), None, Some(Publisher::SearchEngine)]);
    }
}
