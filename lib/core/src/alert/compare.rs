//! Compares the alerts with the current state, since some problems begin or end without an event.

use super::{
    Alert, AlertChange, AlertNews, Alerts, Basis, Concern, Sighting,
    alerts::is_known_since,
    collect::strongest_kind,
    problem::{AGENT_GONE, EVENTS_EXPIRING, NOT_EFFECTIVE},
};
use crate::{decision::Decision, event::Severity, time::Timestamp};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Time after which people are notified of an absent agent. A restart of its host takes less.
pub const ABSENCE: Duration = Duration::from_secs(5 * 60);
/// Time for which a problem that an event has just reported is not compared.
pub(super) const SETTLING_TIME: Duration = Duration::from_secs(10);
/// Most outputs that an alert about expiring events names.
const MAX_NAMED_OUTPUTS: usize = 3;

/// The state of an agent, or of another coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentState {
    /// The name of its host.
    pub host: String,
    /// A name for people, such as `sensor web-1`.
    pub name: String,
    pub is_connected: bool,
    /// When it was last connected, if that is known. People are not notified of an agent that has just
    /// disconnected.
    pub last_seen: Option<Timestamp>,
    /// The names of its conditions.
    pub conditions: Vec<String>,
    /// Whether it enforces all decisions, as far as it has reported.
    pub is_effective: bool,
}

/// Returns changes for agents that were away for [`ABSENCE`], and for problems of agents that ended. `agents` are
/// all enrolled agents. No absence counts from before `since`: a lost coordinator may have seen the agent until then.
#[must_use]
pub fn compare(alerts: &Alerts, agents: &[AgentState], since: Timestamp, now: Timestamp) -> Vec<AlertChange> {
    let mut by_host: BTreeMap<&str, Vec<&AgentState>> = BTreeMap::new();
    for agent in agents {
        by_host.entry(&agent.host).or_default().push(agent);
    }
    let absent = by_host.iter().filter_map(|(host, agents)| absence(alerts, host, agents, since, now));
    let is_over = |alert: &&Alert| match &alert.concern {
        Concern::Host(host) if alert.basis == Basis::Condition && alert.is_open(now) => {
            let agents = by_host.get(host.as_str());
            now.since(alert.last_at) >= SETTLING_TIME
                && agents.is_none_or(|agents| has_ended(&alert.kind, agents))
        }
        _ => false,
    };
    absent.chain(alerts.iter().filter(is_over).map(over)).collect()
}

/// Returns the change for a host with an agent that was away for too long, unless there is an alert already.
fn absence(
    alerts: &Alerts,
    host: &str,
    agents: &[&AgentState],
    since: Timestamp,
    now: Timestamp,
) -> Option<AlertChange> {
    let left_at = |agent: &AgentState| agent.last_seen.unwrap_or_default().max(since);
    let is_away = |agent: &&&AgentState| !agent.is_connected && now.since(left_at(agent)) >= ABSENCE;
    let agent = agents.iter().filter(is_away).min_by_key(|agent| left_at(agent))?;
    let sighting = Sighting {
        severity: Severity::Warning,
        summary: format!("{} is not connected any more", agent.name),
        sources: 0,
        new_sources: 0,
        named_sources: Vec::new(),
        // Zero if the time is unknown, so that an alert that a person has resolved stays resolved.
        first_at: agent.last_seen.unwrap_or_default(),
        last_at: now,
        basis: Basis::Condition,
        ends_at: None,
        is_silenced: false,
    };
    let concern = Concern::Host(host.to_owned());
    let known = alerts.about(AGENT_GONE, &concern);
    if known.is_some_and(|alert| alert.is_open(now) || is_known_since(alert, &sighting)) {
        return None;
    }
    let sighting = Sighting { first_at: left_at(agent), ..sighting };
    Some(AlertChange { kind: AGENT_GONE.to_owned(), concern, news: AlertNews::Seen(sighting) })
}

/// Returns whether no agent of a host has a problem of this kind any more. The state of an absent agent is unknown.
fn has_ended(kind: &str, agents: &[&AgentState]) -> bool {
    agents.iter().all(|agent| {
        agent.is_connected
            && match kind {
                AGENT_GONE => true,
                NOT_EFFECTIVE => agent.is_effective,
                condition => !agent.conditions.iter().any(|name| name == condition),
            }
    })
}

/// Returns the change if events that outputs have not sent are deleted soon, or if that is no longer the case.
/// `outputs` contains the names, each with the time of its oldest such event.
#[must_use]
pub fn expiring(alerts: &Alerts, outputs: &[(String, Timestamp)], now: Timestamp) -> Option<AlertChange> {
    let known = alerts.about(EVENTS_EXPIRING, &Concern::Cluster);
    let open = known.filter(|alert| alert.is_open(now));
    let Some(oldest) = outputs.iter().map(|(_, oldest)| *oldest).min() else { return open.map(over) };
    let named: Vec<_> = outputs.iter().map(|(name, _)| name.as_str()).take(MAX_NAMED_OUTPUTS).collect();
    let sighting = Sighting {
        severity: Severity::Warning,
        summary: format!(
            "events are deleted soon that {} of the outputs could not send: {}",
            outputs.len(),
            named.join(", ")
        ),
        sources: 0,
        new_sources: 0,
        named_sources: Vec::new(),
        // An alert that a person has resolved stays resolved while the same events wait.
        first_at: oldest,
        last_at: now,
        basis: Basis::Condition,
        ends_at: None,
        is_silenced: false,
    };
    if open.is_some() || known.is_some_and(|alert| is_known_since(alert, &sighting)) {
        return None;
    }
    let news = AlertNews::Seen(Sighting { first_at: now, ..sighting });
    Some(AlertChange { kind: EVENTS_EXPIRING.to_owned(), concern: Concern::Cluster, news })
}

/// Returns changes for alerts whose decisions have all ended before their time.
#[must_use]
pub fn lifted<'a>(
    alerts: &Alerts,
    decisions: impl Iterator<Item = &'a Decision>,
    now: Timestamp,
) -> Vec<AlertChange> {
    let is_open = |alert: &&Alert| alert.basis == Basis::Decisions && alert.is_open(now);
    let key = |alert: &Alert| (alert.kind.clone(), alert.concern.clone());
    let mut without: BTreeMap<(String, Concern), &Alert> =
        alerts.iter().filter(is_open).map(|alert| (key(alert), alert)).collect();
    let kinds: BTreeSet<&str> = without.values().map(|alert| alert.kind.as_str()).collect();
    for decision in decisions {
        if without.is_empty() {
            break;
        }
        let parts = decision.score.parts.iter().map(|part| (part.kind.name(), part.points_milli));
        let kind = strongest_kind(parts, decision.kinds.first().map(|kind| kind.name()));
        if let Some(kind) = kind.filter(|kind| kinds.contains(kind)) {
            without.remove(&(kind.to_owned(), Concern::of_hosts(&decision.sensors)));
        }
    }
    without.into_values().map(over).collect()
}

pub(super) fn over(alert: &Alert) -> AlertChange {
    AlertChange { kind: alert.kind.clone(), concern: alert.concern.clone(), news: AlertNews::Over }
}
