//! The networks and addresses of sensors, and an index of them by address.

use netguard_core::net::Prefix;
use rpds::RedBlackTreeSetSync;
use serde::Serialize;
use std::{collections::BTreeSet, net::IpAddr};

/// Maximum number of networks, and of addresses, of one host. A host has tens at most, and containers that are
/// routed one by one are represented by their common network.
pub const MAX_OWN_NETWORKS: usize = 256;

/// The networks and addresses of a host, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ReportedNetworks {
    pub networks: BTreeSet<Prefix>,
    pub addresses: BTreeSet<IpAddr>,
    /// Other hosts whose logs the sensor receives. Only in what a sensor reports: those that are not accepted yet
    /// count as networks.
    pub log_hosts: BTreeSet<IpAddr>,
}

impl ReportedNetworks {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.networks.is_empty() && self.addresses.is_empty() && self.log_hosts.is_empty()
    }

    /// Returns whether the set contains the network or a wider one.
    pub(super) fn covers(&self, network: &Prefix) -> bool {
        self.networks.iter().any(|known| is_within(network, known))
    }

    /// Returns the set without what exceeds the limits of the ledger.
    pub(super) fn truncated(mut self) -> Self {
        while self.networks.len() > MAX_OWN_NETWORKS {
            self.networks.pop_last();
        }
        for addresses in [&mut self.addresses, &mut self.log_hosts] {
            while addresses.len() > MAX_OWN_NETWORKS {
                addresses.pop_last();
            }
        }
        self
    }
}

pub(super) fn is_within(inner: &Prefix, outer: &Prefix) -> bool {
    outer.prefix_len() <= inner.prefix_len() && outer.contains(inner.address())
}

/// The networks and addresses of a sensor, and those that the cluster has not accepted yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SensorLocation {
    /// The address from which it last connected.
    pub from: IpAddr,
    /// Those that it reported first, and those that an admin has accepted since.
    pub pinned: ReportedNetworks,
    /// Those that it reported later, and that were accepted automatically.
    pub learned: ReportedNetworks,
    /// Those that it reports, and that have not been accepted yet.
    pub unconfirmed: ReportedNetworks,
}

impl SensorLocation {
    /// Returns whether the sensor may report evidence about an address.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        let mut networks = self.pinned.networks.iter().chain(&self.learned.networks);
        networks.any(|network| network.contains(address))
    }

    /// Iterates over the addresses of the sensor's host.
    fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        std::iter::once(self.from).chain(self.pinned.addresses.iter().chain(&self.learned.addresses).copied())
    }
}

/// The sensors by the addresses that they have, and by those from which they connect.
#[derive(Debug, Clone, Default)]
pub(crate) struct LocationIndex {
    pub(super) owners: RedBlackTreeSetSync<(IpAddr, String)>,
    connecting: RedBlackTreeSetSync<(IpAddr, String)>,
}

impl LocationIndex {
    pub(super) fn add(&mut self, sensor: &str, place: Option<&SensorLocation>) {
        let Some(place) = place else { return };
        place.addresses().for_each(|address| self.owners.insert_mut((address, sensor.to_owned())));
        self.connecting.insert_mut((place.from, sensor.to_owned()));
    }

    pub(super) fn remove(&mut self, sensor: &str, place: Option<&SensorLocation>) {
        let Some(place) = place else { return };
        for address in place.addresses() {
            self.owners.remove_mut(&(address, sensor.to_owned()));
        }
        self.connecting.remove_mut(&(place.from, sensor.to_owned()));
    }

    pub(super) fn owners_of(&self, address: IpAddr) -> impl Iterator<Item = &str> {
        // Names are not empty and contain no character after this one.
        let all = (address, String::new())..(address, "\u{7f}".to_owned());
        self.owners.range(all).map(|(_, id)| id.as_str())
    }

    pub(super) fn connecting_from(&self, network: &Prefix) -> impl Iterator<Item = &str> {
        let (first, last) = (network.address(), network.last_address());
        let all = (first, String::new())..(last, "\u{7f}".to_owned());
        self.connecting.range(all).map(|(_, id)| id.as_str())
    }
}
