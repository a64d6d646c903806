//! Fills a leaky bucket with stored matches, and finds when it was fullest.

use super::compact_time::CompactTime;
use netguard_core::logs::{BucketLevel, LeakyBucket};
use std::collections::BTreeSet;

/// How full a bucket was, and with what.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Filled {
    /// Matches in the bucket, rounded up; one more than its capacity if it overflowed.
    pub(super) level: u64,
    /// All matches since the bucket was empty, including those that leaked.
    pub(super) matches: u64,
    /// The first and the last of them.
    pub(super) first: CompactTime,
    pub(super) last: CompactTime,
}

/// Matches that are poured into a bucket in the order of time.
#[derive(Debug)]
pub(super) struct BucketFilling {
    bucket: LeakyBucket,
    since: CompactTime,
    level: BucketLevel,
    current: Filled,
    fullest: Option<Filled>,
}

impl BucketFilling {
    pub(super) fn new(bucket: LeakyBucket, since: CompactTime) -> Self {
        let current = Filled { level: 0, matches: 0, first: CompactTime::NEVER, last: CompactTime::NEVER };
        Self { bucket, since, level: BucketLevel::default(), current, fullest: None }
    }

    /// Adds matches of one second. Returns whether the bucket overflowed, which empties it.
    pub(super) fn add(&mut self, second: CompactTime, count: u32) -> bool {
        if count == 0 {
            return false;
        }
        let at = second.begin();
        if self.level.is_empty(at) {
            self.current = Filled { matches: 0, first: second, ..self.current };
        }
        let overflowed = self.bucket.add_cells(&mut self.level, [(at.as_secs(), count)]).is_some();
        let level =
            if overflowed { u64::from(self.bucket.capacity) + 1 } else { self.bucket.fill(self.level, at) };
        let matches = self.current.matches.saturating_add(count.into());
        self.current = Filled { level, matches, last: second, ..self.current };
        // Of several equal ones the latest counts, because it is the reason for a decision.
        if second >= self.since && self.fullest.is_none_or(|fullest| level >= fullest.level) {
            self.fullest = Some(self.current);
        }
        overflowed
    }

    /// Returns the state in which the bucket was fullest from the given time on. `None` if nothing was added since.
    pub(super) const fn fullest(&self) -> Option<Filled> {
        self.fullest
    }
}

/// As [`BucketFilling`], for a rule that counts distinct values: each counts once while the bucket exists, which
/// ends when it overflows, or its lifetime after the last value that counted.
#[derive(Debug)]
pub(super) struct DistinctFilling {
    filling: BucketFilling,
    known: BTreeSet<u64>,
    last: CompactTime,
}

impl DistinctFilling {
    pub(super) fn new(bucket: LeakyBucket, since: CompactTime) -> Self {
        Self { filling: BucketFilling::new(bucket, since), known: BTreeSet::new(), last: CompactTime::NEVER }
    }

    pub(super) fn add(&mut self, second: CompactTime, value: u64) {
        if second.begin().since(self.last.begin()) >= self.filling.bucket.lifetime() {
            self.known.clear();
        }
        if self.known.insert(value) {
            self.last = second;
            if self.filling.add(second, 1) {
                self.known.clear();
            }
        }
    }

    pub(super) const fn fullest(&self) -> Option<Filled> {
        self.filling.fullest()
    }
}
