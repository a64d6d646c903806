//! The name of a single host, on which all roles run in the coordinator's process.
//!
//! Invariant: its agents have one name at a time. Those of former names are revoked, since the registry cannot rename
//! them, and are left out of lists.

use netguard_core::identity::{Role, SpiffeId};
use netguard_ledger::{Agent, Ledger};

/// The name of the cluster that `netguard run` creates.
pub const CLUSTER: &str = "standalone";
/// Stands for a single host, whatever its name is. It was the name of each one up to NetGuard 0.2.0.
pub const LOCAL: &str = "local";
/// The reason with which the agents of a former name are revoked.
pub(crate) const RENAMED: &str = "this host has another name now";

/// Returns the name of the host, if the cluster is a single one.
pub(crate) fn name(ledger: &Ledger) -> Option<&str> {
    let own = own_name(ledger)?;
    let mut sensors = ledger.agents().filter(|agent| agent.role == Role::Sensor && agent.revoked.is_none());
    sensors.all(|sensor| sensor.id == own).then_some(own)
}

/// Returns the name of the host that runs `netguard run`, also after others have joined it.
pub(crate) fn own_name(ledger: &Ledger) -> Option<&str> {
    if ledger.cluster() != CLUSTER {
        return None;
    }
    let sensors = own_agents(ledger).filter(|agent| agent.role == Role::Sensor);
    sensors.max_by_key(|sensor| sensor.enrolled_at).map(|sensor| sensor.id.as_str())
}

/// Returns the name of the host that a person or a setting means.
pub(crate) fn resolve(ledger: &Ledger, host: String) -> String {
    if host == LOCAL { own_name(ledger).map_or(host, str::to_owned) } else { host }
}

/// Returns whether an agent has a name that its host no longer has.
pub(crate) fn has_former_name(agent: &Agent) -> bool {
    agent.revoked.as_ref().is_some_and(|revocation| revocation.reason == RENAMED)
}

/// Returns the name of the single host, if it had this one before.
pub(crate) fn present_name<'a>(ledger: &'a Ledger, former: &str) -> Option<&'a str> {
    own_name(ledger).filter(|_| ledger.host_agents(former).any(has_former_name))
}

/// Iterates over the agents that a coordinator has enrolled for its own process, and that are not revoked.
pub(crate) fn own_agents(ledger: &Ledger) -> impl Iterator<Item = &Agent> {
    let is_own = move |agent: &Agent| {
        let token = agent.token.and_then(|token| ledger.token(token));
        let creator = token.and_then(|token| token.created_by.parse::<SpiffeId>().ok());
        agent.id == LOCAL || creator.is_some_and(|creator| creator.role == Role::Coordinator)
    };
    ledger.agents().filter(move |agent| agent.role.is_agent() && agent.revoked.is_none() && is_own(agent))
}
