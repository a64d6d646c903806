//! What all steps know about this host.

use super::EngineSettings;
use crate::logs::{Logs, Witness};
use netguard_daemon::metrics::DropCounters;
use netguard_evidence::WatchedInterfaces;
use std::{net::IpAddr, sync::Arc};
use tokio::sync::watch;

/// The logs, connections and addresses of this host. Clones share them.
#[derive(Debug, Clone)]
pub(super) struct Host {
    pub(super) logs: Logs,
    pub(super) witness: Arc<Witness>,
    pub(super) watched: watch::Receiver<WatchedInterfaces>,
    pub(super) dropped: DropCounters,
    /// Whether the lines are those of saved logs, for which there are no packets.
    pub(super) is_replay: bool,
    /// Returns the addresses that this host has in tunnels.
    pub(super) tunnel_addresses: fn() -> Vec<IpAddr>,
}

impl Host {
    pub(super) fn new(settings: &EngineSettings) -> Self {
        Self {
            logs: settings.logs.clone(),
            witness: settings.witness.clone(),
            watched: settings.watched.clone(),
            dropped: settings.dropped.clone(),
            is_replay: false,
            tunnel_addresses,
        }
    }

    /// Returns a watched address of this host, if possible of the same family as `source`, and loopback only if it has no other.
    pub(super) fn own_address(&self, source: IpAddr) -> Option<IpAddr> {
        let watched = self.watched.borrow();
        let addresses = watched.monitored.addresses.iter().copied();
        addresses.min_by_key(|address| (address.is_loopback(), address.is_ipv4() != source.is_ipv4()))
    }

    /// Whether an address is one of this host.
    pub(super) fn is_own(&self, address: IpAddr) -> bool {
        address.is_loopback()
            || self.witness.is_own(address)
            || self.watched.borrow().monitored.addresses.contains(&address)
    }

    pub(super) fn is_on_link(&self, address: IpAddr) -> bool {
        self.watched.borrow().monitored.networks.iter().any(|network| network.contains(address))
    }

    /// Whether the operator has declared an address as a proxy.
    pub(super) fn is_listed(&self, address: IpAddr) -> bool {
        self.witness.proxies().is_listed(address)
    }
}

/// Linux marks the interfaces of WireGuard, and the `tun` devices of OpenVPN and Tailscale, as point-to-point.
fn tunnel_addresses() -> Vec<IpAddr> {
    let tunnels = pnet_datalink::interfaces().into_iter().filter(|found| found.is_point_to_point());
    tunnels.flat_map(|found| found.ips).map(|network| network.ip()).collect()
}
