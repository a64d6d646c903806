//! Gives a problem that many hosts of a large fleet share one alert about the cluster.
//!
//! Invariant: that alert stays open while a host has the problem and no alert of its own.

use super::standing::warning;
use netguard_core::{
    alert::{
        ABSENCE, AGENT_GONE, AgentState, Alert, AlertChange, AlertNews, Alerts, Basis, Concern,
        FIREWALL_CHANGED, NOT_EFFECTIVE, Problem, StandingCondition,
    },
    identity::Role,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use netguard_proto::hosts::SMALL_FLEET;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The most open alerts of one kind about single hosts.
const MAX_SINGLE_ALERTS: usize = 10;
/// Time in which the event about a problem gives its host an alert.
const PATIENCE: Duration = Duration::from_secs(10);

pub(super) fn is_large(ledger: &Ledger) -> bool {
    let enrolled = |role| ledger.agents_of(role).filter(|row| row.revoked.is_none());
    [Role::Sensor, Role::Responder].into_iter().any(|role| enrolled(role).nth(SMALL_FLEET as usize).is_some())
}

/// Replaces the changes that would open too many alerts of a kind with one about the cluster. Channels for some
/// hosts or groups do not get that one, so each of the `routed` names keeps an alert.
pub(super) fn fold(
    changes: Vec<AlertChange>,
    alerts: &Alerts,
    routed: &[&str],
    now: Timestamp,
) -> Vec<AlertChange> {
    let is_open =
        |kind: &str, concern: &Concern| alerts.about(kind, concern).is_some_and(|it| it.is_open(now));
    let opens = |change: &AlertChange| match (&change.concern, &change.news) {
        (Concern::Host(host), AlertNews::Seen(seen)) => {
            (seen.basis == Basis::Condition || change.kind == FIREWALL_CHANGED)
                && !host.starts_with("coordinator-")
                && !is_open(&change.kind, &change.concern)
        }
        _ => false,
    };
    let mut counts = BTreeMap::<String, usize>::new();
    for AlertChange { kind, .. } in changes.iter().filter(|change| opens(change)) {
        let is_single = |it: &&Alert| it.kind == *kind && it.concern != Concern::Cluster && it.is_open(now);
        *counts.entry(kind.clone()).or_insert_with(|| alerts.iter().filter(is_single).count()) += 1;
    }
    let (folded, mut kept): (Vec<_>, Vec<_>) =
        changes.into_iter().partition(|it| counts.get(&it.kind) > Some(&MAX_SINGLE_ALERTS) && opens(it));
    for name in routed {
        let within: BTreeMap<_, _> =
            folded.iter().filter(|it| it.concern.is_within(name)).map(|it| (&it.kind, it)).collect();
        let has_alert = |kind: &str| {
            alerts.iter().any(|it| it.kind == kind && it.concern.is_within(name) && it.is_open(now))
        };
        kept.extend(within.into_values().filter(|it| !has_alert(&it.kind)).cloned());
    }
    let examples: BTreeMap<_, _> = folded.into_iter().map(|it| (it.kind, (it.concern, it.news))).collect();
    for (kind, (host, news)) in examples {
        if let AlertNews::Seen(mut seen) = news
            && (seen.basis != Basis::Condition || !is_open(&kind, &Concern::Cluster))
        {
            seen.summary = format!("many hosts, such as {host}: {}", meaning(&kind));
            kept.push(AlertChange { kind, concern: Concern::Cluster, news: AlertNews::Seen(seen) });
        }
    }
    kept
}

/// Returns a condition of the cluster for each problem that a host has without an alert of its own.
pub(super) fn conditions(
    agents: &[AgentState],
    alerts: &Alerts,
    since: Timestamp,
    now: Timestamp,
) -> Vec<StandingCondition> {
    let mut hosts = BTreeMap::<&str, BTreeSet<&String>>::new();
    // A new leader does not know since when some hosts are away, and must not end their alert.
    let has_alert = alerts.about(AGENT_GONE, &Concern::Cluster).is_some_and(|alert| alert.is_open(now));
    let since = if has_alert { Timestamp::default() } else { since };
    for agent in agents {
        let is_gone = !agent.is_connected && now.since(agent.last_seen.unwrap_or(since)) >= ABSENCE;
        let reported = agent.conditions.iter().map(String::as_str).filter(|_| agent.is_connected);
        for kind in reported.chain(is_gone.then_some(AGENT_GONE)) {
            hosts.entry(kind).or_default().insert(&agent.host);
        }
    }
    let is_known = |alert: &Alert| alert.ended.as_ref().is_none_or(|end| end.resolved.is_some());
    let found = hosts.into_iter().filter_map(|(kind, hosts)| {
        let example = hosts
            .iter()
            .find(|host| !alerts.about(kind, &Concern::Host((**host).clone())).is_some_and(is_known))?;
        let summary = format!(
            "{} of the hosts, such as {example}: {} (`netguard hosts --problem {kind}`)",
            hosts.len(),
            meaning(kind)
        );
        // The alert changes when the number of hosts has doubled or halved.
        let size = hosts.len().ilog2().to_string();
        Some(StandingCondition { patience: PATIENCE, ..warning(kind, Concern::Cluster, &size, summary) })
    });
    found.collect()
}

/// Ends the alerts about the cluster whose kinds [`netguard_core::alert::StandingConditions`] does not end.
pub(super) fn ended(found: &[StandingCondition], alerts: &Alerts, now: Timestamp) -> Vec<AlertChange> {
    let known =
        [AGENT_GONE, NOT_EFFECTIVE].into_iter().filter_map(|kind| alerts.about(kind, &Concern::Cluster));
    let over = known.filter(|alert| alert.is_open(now) && found.iter().all(|it| it.kind != alert.kind));
    over.map(|it| AlertChange { kind: it.kind.clone(), concern: Concern::Cluster, news: AlertNews::Over })
        .collect()
}

fn meaning(kind: &str) -> &str {
    Problem::of_kind(kind).map_or(kind, |problem| problem.meaning)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::alert::{StandingConditions, compare};

    #[test]
    fn three_thousand_hosts_with_one_problem_have_one_alert_and_the_last_few_their_own() {
        let since = Timestamp::from_secs(1_000);
        let (mut alerts, mut standing, mut now) = (Alerts::default(), StandingConditions::new(since), since);
        let mut open_with = |away: u32, blind: u32| {
            let agent = |number| AgentState {
                host: format!("web-{number}"),
                name: format!("sensor web-{number}"),
                is_connected: number >= away,
                last_seen: Some(since),
                conditions: Vec::from_iter((number < blind).then(|| "capture.blind".to_owned())),
                is_effective: true,
            };
            let agents: Vec<_> = (0..4_000).map(agent).collect();
            for _ in 0..2 {
                now = now.saturating_add(ABSENCE);
                let found = conditions(&agents, &alerts, since, now);
                let changes = [
                    compare(&alerts, &agents, since, now),
                    standing.changes(&alerts, &found, now),
                    ended(&found, &alerts, now),
                ];
                for change in fold(changes.concat(), &alerts, &["web-3500"], now) {
                    alerts.record(&change, now);
                }
            }
            let open = alerts.iter().filter(|alert| alert.is_open(now));
            open.map(|it| format!("{} {}", it.kind, it.summary.split(':').next().unwrap()))
                .collect::<Vec<_>>()
        };
        assert_eq!(open_with(3_000, 0), ["agent_gone 3000 of the hosts, such as web-0"]);
        assert_eq!(
            open_with(4_000, 0)[1..],
            ["agent_gone sensor web-3500 is not connected any more"],
            "it has a channel"
        );
        assert_eq!(open_with(1, 0), ["agent_gone sensor web-0 is not connected any more"]);
        assert_eq!(
            open_with(0, 3_000),
            ["capture.blind 3000 of the hosts, such as web-0"],
            "without any event"
        );
        assert_eq!(open_with(0, 0), [""; 0]);
    }
}
