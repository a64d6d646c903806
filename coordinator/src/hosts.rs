//! Finds the hosts on which coordinators run, and those that need an upgrade.

use netguard_cluster::{node::HostPort, raft::ClusterView};
use netguard_core::net::Prefix;
use netguard_ledger::Ledger;

/// Returns the name that `netguard init` or `join` has recorded, or else the one that follows from the coordinator's address.
pub(crate) fn of_coordinator(ledger: &Ledger, view: &ClusterView, node: u64) -> Option<String> {
    if let Some(recorded) = ledger.host_of_coordinator(node) {
        return Some(recorded.to_owned());
    }
    let advertised: HostPort = view.addresses.get(&node)?.0.parse().ok()?;
    let Some(address) = advertised.address() else {
        return netguard_client::machine::agent_name(advertised.host());
    };
    let mut owners = ledger.hosts_within(Prefix::host(address));
    owners
        .next()
        .filter(|_| !address.is_loopback() && owners.next().is_none())
        .map(|(_, name)| name.to_owned())
}

/// Returns whether agents of this version know no scoped blocks, no holes and no new names.
pub(crate) fn is_old_release(version: &str) -> bool {
    ["0.1.", "0.2.", "0.3."].iter().any(|old| version.starts_with(old))
}
