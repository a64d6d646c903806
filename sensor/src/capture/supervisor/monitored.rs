//! Determines the monitored addresses and networks: those of the captured interfaces, of the bridges that they belong
//! to, and configured ones.

use crate::capture::{
    live::{LiveError, find_interface},
    selection::InterfaceSelection,
};
use netguard_core::{evidence::MonitoredAddresses, net::Prefix};
use pnet_datalink::NetworkInterface;
use std::{collections::BTreeMap, path::Path};

/// Returns the addresses of the interfaces that are selected now, and the networks attached to them.
///
/// Errors: [`LiveError::NoInterface`] if a named interface does not exist, [`LiveError::Selection`].
pub fn monitored_addresses(entries: &[&str]) -> Result<MonitoredAddresses, LiveError> {
    let entries: Vec<_> = entries.iter().map(|entry| (*entry).to_owned()).collect();
    let selection = InterfaceSelection::new(&entries)?.among(&pnet_datalink::interfaces());
    for name in selection.names() {
        find_interface(name)?;
    }
    let mut monitored = MonitoredAddresses::default();
    for interface in pnet_datalink::interfaces() {
        if selection.selects(&interface.name, interface.is_loopback()) {
            add(&mut monitored, &interface);
        }
    }
    Ok(monitored)
}

fn add(monitored: &mut MonitoredAddresses, interface: &NetworkInterface) {
    for network in &interface.ips {
        monitored.addresses.insert(network.ip());
        let prefix = Prefix::containing(network.ip(), network.prefix());
        // Networks repeat: every interface has fe80::/64.
        if !monitored.networks.contains(&prefix) {
            monitored.networks.push(prefix);
        }
    }
}

/// Tracks the addresses of the captured interfaces.
#[derive(Debug)]
pub(super) struct MonitoredAddressTracker {
    /// Configured networks behind the interfaces, besides those attached to them: for example containers with a route
    /// for each address.
    configured: Vec<Prefix>,
    /// The last addresses of the interfaces that are kept while they are absent.
    last_known: BTreeMap<String, MonitoredAddresses>,
}

impl MonitoredAddressTracker {
    pub(super) fn new(configured: Vec<Prefix>) -> Self {
        Self { configured, last_known: BTreeMap::new() }
    }

    /// Returns the addresses of the interfaces for which `is_watched` holds, and the last addresses of absent ones for
    /// which `is_kept` held.
    pub(super) fn update(
        &mut self,
        present: &[NetworkInterface],
        is_watched: impl Fn(&str) -> bool,
        is_kept: impl Fn(&str) -> bool,
    ) -> MonitoredAddresses {
        let mut monitored = MonitoredAddresses::default();
        for interface in present.iter().filter(|found| is_watched(&found.name)) {
            let mut current = MonitoredAddresses::default();
            add(&mut current, interface);
            // A port of a bridge has no addresses; the bridge has them.
            let bridge = bridge_or_bond(&interface.name);
            if let Some(bridge) = bridge.and_then(|bridge| present.iter().find(|found| found.name == bridge))
            {
                add(&mut current, bridge);
            }
            merge(&mut monitored, &current);
            if is_kept(&interface.name) && !current.networks.is_empty() {
                self.last_known.insert(interface.name.clone(), current);
            }
        }
        for (_, kept) in self.last_known.iter().filter(|(name, _)| !is_watched(name)) {
            merge(&mut monitored, kept);
        }
        for prefix in &self.configured {
            if !monitored.networks.contains(prefix) {
                monitored.networks.push(*prefix);
            }
        }
        monitored
    }
}

fn merge(monitored: &mut MonitoredAddresses, other: &MonitoredAddresses) {
    monitored.addresses.extend(&other.addresses);
    for prefix in &other.networks {
        if !monitored.networks.contains(prefix) {
            monitored.networks.push(*prefix);
        }
    }
}

/// Returns the bridge or bond that an interface belongs to.
pub(crate) fn bridge_or_bond(name: &str) -> Option<String> {
    let target = std::fs::read_link(Path::new("/sys/class/net").join(name).join("master")).ok()?;
    Some(target.file_name()?.to_string_lossy().into_owned())
}
