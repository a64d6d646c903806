//! Tracks which conditions of a sensor were reported as events.
//!
//! Invariant: the events match the sensor's conditions, unless those change more often than [`MAX_CHANGES`] times per
//! [`PERIOD`]. The batches of the next periods then report the difference.

use netguard_core::{event::ConditionAction, time::Timestamp};
use std::{collections::BTreeSet, time::Duration};

/// The most changes reported per [`PERIOD`]. Sensors delay their changes, so that a condition changes less than once in
/// ten seconds.
const MAX_CHANGES: usize = 16;
const PERIOD: Duration = Duration::from_secs(60);

/// The name of a condition, and how it changed.
pub(super) type ConditionChange = (String, ConditionAction);

/// The conditions of one stream.
#[derive(Debug, Default)]
pub(super) struct ReportedConditions {
    reported: BTreeSet<String>,
    changes_at_hello: Vec<ConditionChange>,
    /// Number of changes that can still be reported in this period.
    left: usize,
    /// When this period began.
    since: Timestamp,
}

impl ReportedConditions {
    /// Compares the conditions in a hello with those that the sensor had when it was last connected here.
    pub(super) fn at_hello(now: &BTreeSet<String>, before: &BTreeSet<String>) -> Self {
        let first = changes(before, now, ConditionAction::Holds);
        Self {
            reported: now.clone(),
            changes_at_hello: first,
            left: MAX_CHANGES,
            since: Timestamp::default(),
        }
    }

    pub(super) const fn reported(&self) -> &BTreeSet<String> {
        &self.reported
    }

    /// Returns the changes that the hello contained.
    pub(super) fn changes_at_hello(&self) -> &[ConditionChange] {
        &self.changes_at_hello
    }

    /// Compares the conditions in a batch with the reported ones. Returns the changes to report now.
    pub(super) fn update(&mut self, current: &BTreeSet<String>, at: Timestamp) -> Vec<ConditionChange> {
        if *current == self.reported {
            return Vec::new();
        }
        if at.since(self.since) >= PERIOD {
            (self.left, self.since) = (MAX_CHANGES, at);
        }
        let mut changed = changes(&self.reported, current, ConditionAction::Begins);
        changed.truncate(self.left);
        self.left -= changed.len();
        for (name, action) in &changed {
            match action {
                ConditionAction::Ends => self.reported.remove(name),
                _ => self.reported.insert(name.clone()),
            };
        }
        changed
    }
}

/// Returns the conditions that ended, and those that are new, with the action for these.
fn changes(
    before: &BTreeSet<String>,
    now: &BTreeSet<String>,
    action: ConditionAction,
) -> Vec<ConditionChange> {
    let ended = before.difference(now).map(|name| (name.clone(), ConditionAction::Ends));
    ended.chain(now.difference(before).map(|name| (name.clone(), action))).collect()
}

#[cfg(test)]
mod tests {
    use super::{
        ConditionAction::{Begins, Ends, Holds},
        *,
    };

    fn set(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    fn list_of(list: &[(&str, ConditionAction)]) -> Vec<ConditionChange> {
        list.iter().map(|(name, action)| ((*name).to_owned(), *action)).collect()
    }

    #[test]
    fn each_change_is_reported_once_also_after_a_reconnect() {
        let at = Timestamp::from_secs;
        let mut stream = ReportedConditions::at_hello(&set(&["flow.emergency"]), &set(&["capture.blind"]));
        assert_eq!(stream.changes_at_hello(), list_of(&[("capture.blind", Ends), ("flow.emergency", Holds)]));
        assert_eq!(stream.update(&set(&["flow.emergency"]), at(100)), []);
        let both = set(&["capture.blind", "flow.emergency"]);
        assert_eq!(stream.update(&both, at(101)), list_of(&[("capture.blind", Begins)]));
        assert_eq!(stream.update(&both, at(102)), []);
        assert_eq!(stream.update(&set(&["capture.blind"]), at(103)), list_of(&[("flow.emergency", Ends)]));
        assert_eq!(ReportedConditions::at_hello(&both, &both).changes_at_hello(), []);
    }

    #[test]
    fn changes_are_limited_and_the_final_state_is_reported() {
        let mut stream = ReportedConditions::at_hello(&set(&[]), &set(&[]));
        let at = |millis: u64| Timestamp::from_micros(1_000_000_000 + millis * 1_000);
        let reported: usize = (0..1_001_u64)
            .map(|n| stream.update(&if n % 2 == 0 { set(&["a.b"]) } else { set(&[]) }, at(n)).len())
            .sum();
        assert_eq!(reported, 16);
        assert_eq!(stream.update(&set(&["a.b"]), at(61_000)), list_of(&[("a.b", Begins)]));
    }

    #[test]
    fn more_changes_at_once_than_the_limit_are_reported_in_several_periods() {
        let mut stream = ReportedConditions::at_hello(&set(&[]), &set(&[]));
        let all: BTreeSet<String> = (0..20).map(|number| format!("stage.{number}")).collect();
        let reported =
            [100, 101, 160, 161].map(|seconds| stream.update(&all, Timestamp::from_secs(seconds)).len());
        assert_eq!(reported, [16, 0, 4, 0]);
    }
}
