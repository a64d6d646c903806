//! Names the hosts that are missing, and the open alerts that are critical or about a compromised host.

use super::spared::spared_attackers;
use crate::{conditions::HostCondition, enforcement::agents::Fleet};
use netguard_core::{
    alert::{AGENT_GONE, Alert},
    event::Severity,
    kind::Kind,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use netguard_proto::{convert::Condition, json::LIST_PODS};
use std::collections::BTreeMap;

/// The most hosts in a line, and the most alerts.
const MAX_NAMED: usize = 10;

/// Groups the hosts by the roles that are not connected.
pub(super) fn absent(
    ledger: &Ledger,
    fleet: &Fleet,
    on_kubernetes: bool,
    now: Timestamp,
) -> Vec<HostCondition> {
    let mut roles: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for row in
        ledger.agents().filter(|row| row.role.is_on_host() && row.revoked.is_none() && !row.has_expired(now))
    {
        if !fleet.get(row.role, &row.id).is_some_and(|agent| agent.connected) {
            roles.entry(&row.id).or_default().push(row.role.name());
        }
    }
    let mut hosts: BTreeMap<Vec<&str>, Vec<&str>> = BTreeMap::new();
    roles.into_iter().for_each(|(host, roles)| hosts.entry(roles).or_default().push(host));
    let pods = if on_kubernetes {
        format!("on a node, see `{LIST_PODS}`. On another host, ")
    } else {
        String::new()
    };
    let state = if fleet.silent.is_empty() {
        format!(
            "not connected: {pods}`netguard status` there gives the remedy. If the machine is gone, use `netguard hosts replace` or `netguard hosts remove`"
        )
    } else {
        "in an unknown state, since a coordinator has not answered".to_owned()
    };
    let describe = |(roles, hosts): (Vec<&str>, Vec<&str>)| HostCondition {
        condition: Condition {
            name: AGENT_GONE.to_owned(),
            what: format!("{} {state}", roles.join(" and ")),
        },
        hosts: u32::try_from(hosts.len()).unwrap_or(u32::MAX),
        named: hosts.into_iter().take(MAX_NAMED).map(str::to_owned).collect(),
    };
    hosts.into_iter().map(describe).collect()
}

/// Describes them without their summaries, some of which viewers may not read.
pub(super) fn critical_alerts(ledger: &Ledger, now: Timestamp) -> Vec<String> {
    let open = ledger.alerts().iter().filter(|alert| {
        (alert.severity == Severity::Critical || alert.kind == Kind::Compromised.name()) && alert.is_open(now)
    });
    open.take(MAX_NAMED)
        .map(|Alert { id, kind, severity, .. }| {
            let critical = if *severity == Severity::Critical { "critical " } else { "" };
            format!("the {critical}alert {id} ({kind}) is open: see `netguard alerts show {id}`")
        })
        .chain(spared_attackers(ledger, now).into_iter().take(MAX_NAMED))
        .collect()
}
