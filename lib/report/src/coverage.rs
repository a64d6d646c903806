//! The times for which all events are known.

use std::ops::Range;

/// The most gaps that are remembered. Beyond that, the two oldest ones count as one.
const MAX_GAPS: usize = 256;

/// Something that an answer lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Omission {
    /// The history has no events before this time, although there were some.
    Before(u64),
    /// The index had no room for the events before this time.
    NoRoomBefore(u64),
    Gap(Range<u64>),
    /// There are more hosts, services or kinds than can be numbered.
    Names,
}

/// When a history begins, and where it has gaps.
#[derive(Debug, Default)]
pub struct Coverage {
    /// The time of the earliest event.
    pub first_at: Option<u64>,
    /// The time of the event that was added last.
    pub last_at: u64,
    /// Events before this time were deleted.
    pub deleted_before: u64,
    /// Events before this time were never stored, although the cluster existed.
    pub unrecorded_before: u64,
    gaps: Vec<Range<u64>>,
}

impl Coverage {
    /// Records that there is an event of any type at this time.
    pub fn observe(&mut self, at: u64) {
        self.first_at = Some(self.first_at.map_or(at, |first| first.min(at)));
        self.last_at = at;
    }

    /// Records that events between two times, both inclusive, are missing.
    pub fn add_gap(&mut self, one: u64, other: u64) {
        let gap = one.min(other)..one.max(other).saturating_add(1);
        match self.gaps.last_mut().filter(|last| overlap(last, &gap)) {
            Some(last) => *last = union(last, &gap),
            None => self.gaps.push(gap),
        }
        if self.gaps.len() > MAX_GAPS {
            let oldest = self.gaps.remove(0);
            if let Some(next) = self.gaps.first_mut() {
                *next = union(&oldest, next);
            }
        }
    }

    /// Returns when the history begins, or `None` if it is empty.
    #[must_use]
    pub fn begins_at(&self) -> Option<u64> {
        self.first_at.map(|first| first.max(self.missing_before()))
    }

    pub(crate) fn missing_before(&self) -> u64 {
        self.deleted_before.max(self.unrecorded_before)
    }

    pub(crate) fn gaps_in(&self, period: &Range<u64>) -> Vec<Range<u64>> {
        self.gaps.iter().filter(|gap| overlap(gap, period)).cloned().collect()
    }
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

fn union(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.min(other.start)..one.end.max(other.end)
}
