//! Raises and ends the alerts of conditions that no event reports, by comparing them with what exists now.

use super::{
    Alert, AlertChange, AlertNews, Alerts, Basis, Concern, Sighting,
    alerts::is_known_since,
    collect::MAX_SUMMARY,
    compare::{SETTLING_TIME, over},
    problem::BREAKER,
};
use crate::{escape::beginning, event::Severity, time::Timestamp};
use std::{collections::BTreeMap, mem, time::Duration};

/// A condition that exists now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StandingCondition {
    /// Its name, `stage.reason`.
    pub kind: String,
    pub concern: Concern,
    /// The output, log or pack that has it. All with the same kind and concern share an alert.
    pub component: String,
    pub severity: Severity,
    pub summary: String,
    /// Time for which it has to last before people are notified.
    pub patience: Duration,
}

/// The conditions of the last comparison.
#[derive(Debug)]
pub struct StandingConditions {
    started_at: Timestamp,
    /// By kind, concern and component.
    known: BTreeMap<(String, Concern, String), Known>,
}

#[derive(Debug, Clone, Copy)]
struct Known {
    since: Timestamp,
    /// Whether an alert includes it.
    is_reported: bool,
}

impl StandingConditions {
    #[must_use]
    pub const fn new(now: Timestamp) -> Self {
        Self { started_at: now, known: BTreeMap::new() }
    }

    /// Returns changes for conditions that have lasted long enough, and for those of the cluster that ended. An open alert
    /// changes only if another component gets its condition. [`super::compare`] ends the alerts of hosts.
    pub fn changes(
        &mut self,
        alerts: &Alerts,
        found: &[StandingCondition],
        now: Timestamp,
    ) -> Vec<AlertChange> {
        let before = mem::take(&mut self.known);
        // Until all components have reported to a new leader, it knows neither what is new nor what has ended.
        let is_settled = now.since(self.started_at) >= SETTLING_TIME;
        let mut groups: BTreeMap<(&str, &Concern), Vec<(&StandingCondition, Known)>> = BTreeMap::new();
        for condition in found {
            let StandingCondition { kind, concern, component, .. } = condition;
            let key = (kind.clone(), concern.clone(), component.clone());
            let is_reported =
                !is_settled && alerts.about(kind, concern).is_some_and(|alert| alert.is_open(now));
            let known = before.get(&key).copied().unwrap_or(Known { since: now, is_reported });
            let is_due = now.since(known.since) >= condition.patience;
            self.known.insert(key, Known { is_reported: known.is_reported || is_due, ..known });
            let group = groups.entry((kind.as_str(), concern)).or_default();
            if is_due {
                group.push((condition, known));
            }
        }
        let has_ended = |alert: &&Alert| {
            is_settled
                && alert.concern == Concern::Cluster
                && alert.basis == Basis::Condition
                // Other kinds, such as `events_expiring`, are ended by their own events.
                && (alert.kind.contains('.') || alert.kind == BREAKER)
                && alert.is_open(now)
                && !groups.contains_key(&(alert.kind.as_str(), &alert.concern))
        };
        let mut changes: Vec<_> = alerts.iter().filter(has_ended).map(over).collect();
        changes.extend(groups.values().filter_map(|group| raise(alerts, group, now)));
        changes
    }
}

/// Returns the change for the conditions that share an alert, unless people know all of them.
fn raise(alerts: &Alerts, group: &[(&StandingCondition, Known)], now: Timestamp) -> Option<AlertChange> {
    let (newest, known) = group.iter().max_by_key(|(_, known)| (!known.is_reported, known.since))?;
    let summary = match group.len() - 1 {
        0 => newest.summary.clone(),
        more => format!("(1 of {}) {}", more + 1, newest.summary),
    };
    let sighting = Sighting {
        severity: newest.severity,
        summary: beginning(&summary, MAX_SUMMARY).to_owned(),
        sources: 0,
        new_sources: 0,
        named_sources: Vec::new(),
        first_at: known.since,
        last_at: now,
        basis: Basis::Condition,
        ends_at: None,
        is_silenced: false,
    };
    let is_known =
        |alert: &Alert| if alert.is_open(now) { known.is_reported } else { is_known_since(alert, &sighting) };
    if alerts.about(&newest.kind, &newest.concern).is_some_and(is_known) {
        return None;
    }
    let news = AlertNews::Seen(sighting);
    Some(AlertChange { kind: newest.kind.clone(), concern: newest.concern.clone(), news })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alert::{AlertId, Verdict};

    struct Cluster(StandingConditions, Alerts);

    impl Cluster {
        fn new() -> Self {
            Self(StandingConditions::new(Timestamp::from_secs(0)), Alerts::default())
        }

        /// Compares at a time at which these outputs are paused. Returns the version and the summary of each open alert.
        fn compare(&mut self, seconds: u64, outputs: &[&str]) -> Vec<String> {
            let now = Timestamp::from_secs(seconds);
            let paused = |name: &&str| StandingCondition {
                kind: "output.paused".to_owned(),
                concern: Concern::Cluster,
                component: (*name).to_owned(),
                severity: Severity::Warning,
                summary: format!("{name} at {seconds}"),
                patience: Duration::from_secs(30),
            };
            let found: Vec<_> = outputs.iter().map(paused).collect();
            for change in self.0.changes(&self.1, &found, now) {
                self.1.record(&change, now);
            }
            let open = self.1.iter().filter(|alert| alert.is_open(now));
            open.map(|alert| format!("{}: {}", alert.version, alert.summary)).collect()
        }
    }

    #[test]
    fn a_lasting_condition_is_one_alert_that_changes_with_a_new_component_and_ends_with_the_last() {
        let mut cluster = Cluster::new();
        assert!(cluster.compare(100, &["a"]).is_empty());
        assert!(cluster.compare(115, &[]).is_empty());
        assert!(cluster.compare(130, &["a"]).is_empty(), "it has begun again");
        assert_eq!(cluster.compare(160, &["a"]), ["1: a at 160"]);
        assert_eq!(cluster.compare(175, &["a", "b"]), ["1: a at 160"]);
        assert_eq!(cluster.compare(205, &["a", "b"]), ["2: (1 of 2) b at 205"]);
        assert_eq!(cluster.compare(220, &["b"]), ["2: (1 of 2) b at 205"]);
        assert!(cluster.compare(235, &[]).is_empty());
    }

    #[test]
    fn an_open_alert_about_the_former_breaker_ends() {
        let mut cluster = Cluster::new();
        let condition = StandingCondition {
            kind: BREAKER.to_owned(),
            concern: Concern::Cluster,
            component: String::new(),
            severity: Severity::Error,
            summary: "open".to_owned(),
            patience: Duration::ZERO,
        };
        let now = Timestamp::from_secs(1);
        for change in cluster.0.changes(&cluster.1, &[condition], now) {
            cluster.1.record(&change, now);
        }
        assert_eq!(cluster.compare(2, &[]), ["1: open"]);
        assert!(cluster.compare(100, &[]).is_empty());
    }

    #[test]
    fn a_new_leader_neither_ends_nor_repeats_an_alert_and_a_resolved_one_stays_resolved() {
        let mut cluster = Cluster::new();
        cluster.compare(100, &["a"]);
        cluster.compare(130, &["a"]);
        cluster.0 = StandingConditions::new(Timestamp::from_secs(200));
        assert_eq!(cluster.compare(200, &[]), ["1: a at 130"]);
        assert_eq!(cluster.compare(205, &["a"]), ["1: a at 130"]);
        assert_eq!(cluster.compare(300, &["a"]), ["1: a at 130"]);
        cluster.1.resolve(AlertId(1), "alice", Verdict::Harmless, Timestamp::from_secs(310)).unwrap();
        assert!(cluster.compare(315, &["a"]).is_empty());
    }
}
