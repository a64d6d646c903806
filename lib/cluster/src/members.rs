//! Finds the hosts on which coordinators run.

use crate::node::HostPort;
use netguard_core::{net::Prefix, shard::NodeId};
use netguard_ledger::Ledger;
use std::collections::BTreeMap;

/// Returns the name that `netguard init` or `join` has recorded, or else the one that follows from the coordinator's address.
#[must_use]
pub fn host_of(
    ledger: &Ledger,
    addresses: &BTreeMap<NodeId, (String, String)>,
    node: NodeId,
) -> Option<String> {
    if let Some(recorded) = ledger.host_of_coordinator(node) {
        return Some(recorded.to_owned());
    }
    let advertised: HostPort = addresses.get(&node)?.0.parse().ok()?;
    let Some(address) = advertised.address() else {
        return netguard_daemon::machine::agent_name(advertised.host());
    };
    let mut owners = ledger.hosts_within(Prefix::host(address));
    owners
        .next()
        .filter(|_| !address.is_loopback() && owners.next().is_none())
        .map(|(_, name)| name.to_owned())
}
