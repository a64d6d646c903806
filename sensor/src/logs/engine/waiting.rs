//! Findings whose source is not known from packets yet. The packets may be processed a little later than the line,
//! so these findings are judged again after a short delay.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// Longest time from the arrival of a packet until a capture thread has processed it, on a busy host.
const DELAY: Duration = crate::capture::MAX_HANDOVER_DELAY.saturating_add(Duration::from_millis(50));
/// Most findings that wait. If a flood of forged lines exceeds it, the oldest are judged at once.
const MAX_WAITING: usize = 4_096;

/// Delayed items, in the order in which they are due.
#[derive(Debug)]
pub(super) struct Waiting<T>(VecDeque<Delayed<T>>);

#[derive(Debug)]
struct Delayed<T> {
    due: Instant,
    /// The number of the batch that the item came from.
    batch: u64,
    finding: T,
}

impl<T> Default for Waiting<T> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<T> Waiting<T> {
    /// Adds a finding. If there are too many, returns the oldest one.
    pub(super) fn add(&mut self, finding: T, batch: u64, now: Instant) -> Option<T> {
        self.0.push_back(Delayed { due: now + DELAY, batch, finding });
        if self.0.len() > MAX_WAITING { self.0.pop_front().map(|oldest| oldest.finding) } else { None }
    }

    /// Returns a finding that is due at `now`, or any finding without a time.
    pub(super) fn take_due(&mut self, now: Option<Instant>) -> Option<T> {
        let due = self.next_due()?;
        if now.is_some_and(|now| due > now) {
            return None;
        }
        self.0.pop_front().map(|first| first.finding)
    }

    /// Returns the first matching finding before it is due.
    pub(super) fn take_early(&mut self, matches: impl Fn(&T) -> bool) -> Option<T> {
        Some(self.0.remove(self.0.iter().position(|it| matches(&it.finding))?)?.finding)
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.0.front().map(|first| first.due)
    }

    /// Returns the first batch that has findings here.
    pub(super) fn first_batch(&self) -> Option<u64> {
        self.0.front().map(|first| first.batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_is_due_after_the_delay_or_when_there_are_too_many() {
        let (mut waiting, now) = (Waiting::default(), Instant::now());
        assert_eq!([1, 2].map(|finding| waiting.add(finding, 7, now)), [None, None]);
        assert_eq!((waiting.take_due(Some(now)), waiting.next_due()), (None, Some(now + DELAY)));
        assert_eq!((waiting.take_due(Some(now + DELAY)), waiting.first_batch()), (Some(1), Some(7)));
        let displaced = (0..=MAX_WAITING).filter_map(|finding| waiting.add(finding, 8, now));
        assert_eq!(displaced.collect::<Vec<_>>(), [2, 0]);
    }
}
