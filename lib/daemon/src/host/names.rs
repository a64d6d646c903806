//! Resolves the names of hosts that must not be blocked, and remembers their addresses.

use super::Server;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout},
};

/// Longest wait for all names together.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of addresses that are remembered of one name. The name of a pool resolves to other addresses each
/// time, while a time daemon stays with the first ones it got. But anybody can join a pool, so not all addresses
/// are remembered.
const MAX_ADDRESSES: usize = 16;
/// Maximum number of names: several times as many as anybody configures.
const MAX_NAMES: usize = 64;

/// Returns the addresses of each of `names` (`host:port`) that resolves in time.
pub async fn resolve_all(names: impl IntoIterator<Item = String>) -> BTreeMap<String, Vec<IpAddr>> {
    let mut lookups = JoinSet::new();
    for name in names {
        lookups.spawn(async move {
            let addresses = timeout(TIMEOUT, tokio::net::lookup_host(name.as_str())).await.ok()?.ok()?;
            let addresses = addresses.map(|address| address.ip().to_canonical()).collect();
            Some((name, addresses))
        });
    }
    lookups.join_all().await.into_iter().flatten().collect()
}

/// Names that are resolved regularly, with their latest addresses.
#[derive(Debug, Clone)]
pub struct NameCache {
    names: BTreeMap<String, CachedName>,
    /// How long the addresses of a name are used before it is resolved again. A name without addresses is resolved
    /// every time.
    max_age: Duration,
}

#[derive(Debug, Clone)]
struct CachedName {
    /// Newest last.
    addresses: Vec<IpAddr>,
    refresh_at: Instant,
}

impl NameCache {
    /// Creates an empty cache. `max_age` is how long the addresses of a name are used.
    #[must_use]
    pub fn refreshed_every(max_age: Duration) -> Self {
        Self { names: BTreeMap::new(), max_age }
    }

    /// Returns the addresses of these servers, each with its reason and name. All other names are forgotten.
    pub async fn resolve(&mut self, servers: &BTreeSet<(Server, &'static str)>) -> Vec<(IpAddr, String)> {
        let names = servers.iter().filter_map(|(server, _)| match server {
            Server::Name(name) => Some(name.as_str()),
            Server::Address(_) => None,
        });
        self.refresh(&names.collect()).await;
        let mut found = Vec::new();
        for (server, why) in servers {
            match server {
                Server::Address(address) => found.push((*address, (*why).to_owned())),
                Server::Name(name) => {
                    found.extend(
                        self.addresses(name).iter().map(|address| (*address, format!("{why} {name}"))),
                    );
                }
            }
        }
        found
    }

    /// Resolves names that are new or due, and forgets those that are not in `wanted`.
    async fn refresh(&mut self, wanted: &BTreeSet<&str>) {
        self.names.retain(|name, _| wanted.contains(name.as_str()));
        let now = Instant::now();
        let due = wanted
            .iter()
            .take(MAX_NAMES)
            .filter(|name| self.names.get(**name).is_none_or(|known| known.refresh_at <= now))
            // The lookup needs a port, but only the addresses are used.
            .map(|name| format!("{name}:0"));
        for (name, addresses) in resolve_all(due).await {
            let name = name.strip_suffix(":0").unwrap_or(&name);
            self.add(name.to_owned(), &addresses, now + self.max_age);
        }
    }

    fn add(&mut self, name: String, addresses: &[IpAddr], again: Instant) {
        let known = self.names.entry(name).or_insert(CachedName { addresses: Vec::new(), refresh_at: again });
        known.refresh_at = again;
        known.addresses.retain(|address| !addresses.contains(address));
        known.addresses.extend(addresses);
        let old = known.addresses.len().saturating_sub(MAX_ADDRESSES);
        known.addresses.drain(..old);
    }

    fn addresses(&self, name: &str) -> &[IpAddr] {
        self.names.get(name).map(|known| known.addresses.as_slice()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_name_keeps_its_latest_addresses_until_it_is_not_needed() {
        let mut names = NameCache::refreshed_every(Duration::from_secs(600));
        names.refresh(&BTreeSet::from(["localhost"])).await;
        assert!(names.addresses("localhost").iter().any(IpAddr::is_loopback));

        let address = |last: u8| IpAddr::from([192, 0, 2, last]);
        for last in 0..20 {
            names.add("pool".to_owned(), &[address(last)], Instant::now());
        }
        names.add("pool".to_owned(), &[address(5)], Instant::now());
        let kept: Vec<_> = (5..20).filter(|last| *last != 5).map(address).chain([address(5)]).collect();
        assert_eq!(names.addresses("pool")[1..], kept);
        assert_eq!(names.addresses("pool")[0], address(4));

        names.refresh(&BTreeSet::new()).await;
        assert_eq!(names.addresses("pool"), [] as [IpAddr; 0]);
    }

    #[tokio::test]
    async fn a_name_keeps_its_addresses_until_it_is_resolved_again() {
        let mut names = NameCache::refreshed_every(Duration::from_secs(600));
        let (one, other) = (IpAddr::from([192, 0, 2, 1]), IpAddr::from([192, 0, 2, 2]));
        let servers = BTreeSet::from([
            (Server::Address(other), "DHCP server"),
            (Server::Name("localhost".to_owned()), "time server"),
        ]);
        let now = Instant::now();
        names.add("localhost".to_owned(), &[one], now + Duration::from_secs(600));
        let found = [(other, "DHCP server".to_owned()), (one, "time server localhost".to_owned())];
        assert_eq!(names.resolve(&servers).await, found);

        names.add("localhost".to_owned(), &[one], now);
        let again = names.resolve(&servers).await;
        assert_eq!(again[..2], found);
        assert!(again.len() > 2 && again[2..].iter().all(|(address, _)| address.is_loopback()), "{again:?}");
    }
}
