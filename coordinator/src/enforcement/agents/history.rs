//! When each revision became effective on a responder.

use netguard_core::time::Timestamp;
use std::collections::VecDeque;

/// The most entries for a responder, of 16 bytes each. They cover a few minutes at the cap of 600 automatic decisions a
/// minute, and days at a usual rate.
const MAX_STEPS: usize = 4_096;
/// The same in a large fleet, where the events have the times of older decisions.
const MAX_STEPS_IN_LARGE_FLEET: usize = 16;

/// A bounded, ascending list of revisions with the time at which each became effective.
#[derive(Debug, Clone, Default)]
pub(super) struct EffectiveHistory {
    steps: VecDeque<(u64, Timestamp)>,
    /// The highest revision that was removed from the list. For this and lower ones the time is unknown.
    forgotten: u64,
}

impl EffectiveHistory {
    /// Records a report. Returns false if the revision is not higher than the last one.
    pub(super) fn record(&mut self, revision: u64, at: Timestamp) -> bool {
        if revision <= self.latest() {
            return false;
        }
        self.steps.push_back((revision, at));
        self.keep_newest(MAX_STEPS);
        true
    }

    /// Frees all but the few steps that a responder of a large fleet has.
    pub(super) fn shorten(&mut self) {
        self.keep_newest(MAX_STEPS_IN_LARGE_FLEET);
        self.steps.shrink_to(2 * MAX_STEPS_IN_LARGE_FLEET);
    }

    fn keep_newest(&mut self, most: usize) {
        while self.steps.len() > most {
            if let Some((revision, _)) = self.steps.pop_front() {
                self.forgotten = revision;
            }
        }
    }

    /// Returns the highest effective revision; 0 before the first report.
    pub(super) fn latest(&self) -> u64 {
        self.steps.back().map_or(self.forgotten, |(revision, _)| *revision)
    }

    /// Returns `None` if the revision is not effective yet, and `Some(None)` if it is, but the time is unknown.
    pub(super) fn effective_since(&self, revision: u64) -> Option<Option<Timestamp>> {
        if revision > self.latest() {
            return None;
        }
        if revision <= self.forgotten {
            return Some(None);
        }
        let first = self.steps.partition_point(|(step, _)| *step < revision);
        Some(self.steps.get(first).map(|(_, at)| *at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revision_is_effective_since_the_first_report_that_covers_it() {
        let at = Timestamp::from_secs;
        let mut history = EffectiveHistory::default();
        assert_eq!(history.effective_since(1), None);
        assert!(history.record(5, at(10)) && history.record(9, at(20)));
        assert!(!history.record(9, at(30)), "a repeated report changes nothing");
        assert!(!history.record(2, at(30)), "a late report changes nothing");
        assert_eq!(history.effective_since(5), Some(Some(at(10))));
        assert_eq!(history.effective_since(6), Some(Some(at(20))));
        assert_eq!(history.effective_since(10), None);
    }

    #[test]
    fn old_revisions_stay_effective_without_a_time() {
        let mut history = EffectiveHistory::default();
        for revision in 1..=u64::try_from(MAX_STEPS).unwrap() + 3 {
            history.record(revision, Timestamp::from_secs(revision));
        }
        assert_eq!(history.steps.len(), MAX_STEPS);
        assert_eq!(history.effective_since(3), Some(None));
        assert_eq!(history.effective_since(4), Some(Some(Timestamp::from_secs(4))));
        history.shorten();
        assert_eq!((history.steps.len(), history.effective_since(4)), (16, Some(None)));
    }
}
