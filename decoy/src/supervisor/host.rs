//! Reads the addresses, the gateways and the limits of the decoy's host.

use netguard_core::net::Prefix;
use netguard_daemon::host::{Files, gateways_v4, gateways_v6};
use netguard_evidence::WatchedInterfaces;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::net::IpAddr;

/// Most open sessions. The worker's memory is sized for them.
const MAX_SESSIONS: u64 = 10_000;

/// Returns the addresses at which clients can reach a listener.
pub(crate) fn interfaces() -> WatchedInterfaces {
    let mut watched = WatchedInterfaces::default();
    for network in pnet_datalink::interfaces().into_iter().flat_map(|interface| interface.ips) {
        watched.monitored.addresses.insert(network.ip());
        watched.monitored.networks.push(Prefix::host(network.ip()));
    }
    watched.monitored.networks.sort_unstable();
    watched.monitored.networks.dedup();
    watched
}

pub(super) fn gateways() -> Vec<IpAddr> {
    let files = Files::with_root("/");
    [gateways_v4(&files.network_table("route")), gateways_v6(&files.network_table("ipv6_route"))].concat()
}

/// Raises the limit of open files as far as needed and allowed, and returns the number of sessions that leave half of them to
/// the rest of the process.
pub(super) fn reserve_sessions() -> usize {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(u64::MAX).min(2 * MAX_SESSIONS);
    let files = match current {
        Some(low)
            if low < wanted
                && setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum }).is_err() =>
        {
            low
        }
        _ => wanted,
    };
    usize::try_from(files / 2).unwrap_or(1)
}
