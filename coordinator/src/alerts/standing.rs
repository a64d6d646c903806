//! Lists the problems of the status that no event reports, for their alerts.

use crate::{
    conditions::{
        DECISIONS_FULL, EVIDENCE_IGNORED, HostCondition, ServiceStates, of_components, of_decoy, of_ledger,
    },
    content::IncompletePack,
    enforcement::agents::Fleet,
};
use netguard_cluster::raft::ClockDifferences;
use netguard_core::{
    alert::{Concern, Problem, StandingCondition},
    event::Severity,
    identity::Role,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use netguard_proto::convert::{AgentStatus, Condition};
use std::time::Duration;

/// Time for which a relay may be away, a channel may fail, or a clock may be wrong: a restart or a correction takes less.
const PATIENCE: Duration = Duration::from_secs(60);

pub(super) fn warning(kind: &str, concern: Concern, component: &str, summary: String) -> StandingCondition {
    StandingCondition {
        kind: kind.to_owned(),
        concern,
        component: component.to_owned(),
        severity: Severity::Warning,
        summary,
        patience: Duration::ZERO,
    }
}

/// Returns the conditions of relays, of their outputs and channels, and of the list of decisions.
pub(super) fn of_cluster(
    ledger: &Ledger,
    fleet: &Fleet,
    may_have_relay: bool,
    now: Timestamp,
) -> Vec<StandingCondition> {
    let convert = |found: &HostCondition| {
        let (Condition { name, what }, component) = (&found.condition, found.named.join(", "));
        warning(name, Concern::Cluster, &component, format!("{component}: {what}"))
    };
    let reported = of_components(fleet);
    let derived = of_ledger(ledger, &reported, may_have_relay, now);
    let derived = derived.iter().map(convert).map(|found| {
        if !found.kind.starts_with("decisions.") {
            return StandingCondition { patience: PATIENCE, ..found };
        }
        let severity = if found.kind == DECISIONS_FULL { Severity::Error } else { Severity::Warning };
        // It is the same list while the number of its decisions changes.
        StandingCondition { severity, component: String::new(), ..found }
    });
    reported.iter().map(convert).chain(derived).collect()
}

/// Returns the conditions of exposed Services. A summary has no room for their values.
pub(super) fn of_services(states: ServiceStates) -> impl Iterator<Item = StandingCondition> {
    states.conditions.into_iter().map(|found| {
        let (kind, service) = (found.condition.name, found.named.join(", "));
        let summary = format!("{service}: {}", Problem::describe(&kind));
        StandingCondition { patience: PATIENCE, ..warning(&kind, Concern::Cluster, &service, summary) }
    })
}

/// Returns the conditions of a connected agent or coordinator, except those that sensors and responders report as events.
pub(super) fn of_host(agent: &AgentStatus) -> Vec<StandingCondition> {
    let host = || Concern::Host(agent.id.clone());
    let mut found: Vec<_> =
        of_decoy(agent).into_iter().map(|it| warning(&it.name, host(), "", it.what)).collect();
    if agent.role == Role::Coordinator.name() {
        found.extend(agent.explained.iter().map(|it| warning(&it.name, host(), "", it.what.clone())));
    }
    // No event reports two machines at different coordinators.
    let copied = agent.explained.iter().filter(|it| it.name == netguard_core::alert::IDENTITY_COPIED);
    found.extend(copied.map(|it| warning(&it.name, host(), "", it.what.clone())));
    if !agent.quarantined_for.is_empty() {
        found.push(warning(EVIDENCE_IGNORED, host(), "", Problem::describe(EVIDENCE_IGNORED)));
    }
    for log in &agent.logs {
        let Some(kind) = log.condition() else { continue };
        let meaning = Problem::of_kind(&kind).map_or(kind.as_str(), |problem| problem.meaning);
        let remedy = if log.remedy.is_empty() { String::new() } else { format!(" ({})", log.remedy) };
        let why = if log.why.is_empty() { meaning } else { log.why.as_str() };
        found.push(warning(&kind, host(), &log.log, format!("the log {}: {why}{remedy}", log.log)));
    }
    found
}

pub(super) fn of_pack(pack: &IncompletePack) -> StandingCondition {
    let IncompletePack { name, off, example } = pack;
    let summary = format!("parsers or rules that are off in the pack {name}: {off}, such as {example}");
    warning("pack.incomplete", Concern::Cluster, name, summary)
}

/// Returns the conditions of the clocks of a cluster with this number of voters.
pub(super) fn of_clocks(clocks: &ClockDifferences, voters: usize) -> Vec<StandingCondition> {
    let off = |concern, summary: &str| StandingCondition {
        patience: PATIENCE,
        ..warning("clock.off", concern, "", summary.to_owned())
    };
    if !clocks.has_majority && clocks.ahead.len() * 2 > voters {
        return vec![off(Concern::Cluster, "the clocks of the coordinators differ, and no majority agrees")];
    }
    let nodes = clocks.ahead.keys().filter(|node| clocks.is_off(**node));
    nodes
        .map(|node| off(Concern::Host(format!("coordinator-{node}")), "the clock of the host is wrong"))
        .collect()
}
