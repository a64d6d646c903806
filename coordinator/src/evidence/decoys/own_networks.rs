//! The networks from which the client of a decoy may be a colleague.

use netguard_core::net::Prefix;
use netguard_ledger::Ledger;
use std::net::IpAddr;

/// The addresses that are not [public](netguard_core::net::is_public).
const PRIVATE: [&str; 9] = [
    "10.0.0.0/8",
    "100.64.0.0/10",
    "127.0.0.0/8",
    "169.254.0.0/16",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "::1/128",
    "fc00::/7",
    "fe80::/10",
];

/// Private addresses, the accepted networks of sensors, and the hosts of the policy's groups. Sorted, without overlaps.
#[derive(Debug)]
pub(crate) struct OwnNetworks(Vec<Prefix>);

impl OwnNetworks {
    pub(super) fn of(ledger: &Ledger) -> Self {
        let mut all: Vec<Prefix> = PRIVATE.iter().filter_map(|network| network.parse().ok()).collect();
        let places = ledger.agents().filter(|it| it.revoked.is_none()).filter_map(|it| it.place.as_ref());
        all.extend(places.flat_map(|place| place.pinned.networks.iter().chain(&place.learned.networks)));
        all.extend(ledger.policy().groups.values().flat_map(|group| &group.hosts));
        all.sort_unstable_by_key(|network| (network.address(), network.prefix_len()));
        all.dedup_by(|later, wider| wider.contains(later.address()));
        Self(all)
    }

    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        let place = self.0.partition_point(|network| network.last_address() < address);
        self.0.get(place).is_some_and(|network| network.contains(address))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Prefix> {
        self.0.iter().copied()
    }
}
