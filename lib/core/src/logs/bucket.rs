//! The leaky bucket of CrowdSec's scenarios. It contains up to `capacity` events, and loses one in each interval
//! `leak`. If an event arrives when it is full, it overflows.
//!
//! The level is stored as the time at which the bucket will be empty, so the arithmetic is exact. An event
//! postpones that time by `leak`. The bucket overflows if it would then be more than `capacity` times `leak` away.

use crate::time::{Timestamp, saturating_micros};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeakyBucket {
    pub capacity: u32,
    pub leak: Duration,
}

/// The level of a bucket. By default, it is empty.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketLevel {
    empty_at: Timestamp,
}

impl BucketLevel {
    /// Whether the bucket is empty, so that it need not be stored.
    #[must_use]
    pub fn is_empty(self, now: Timestamp) -> bool {
        self.empty_at <= now
    }

    /// Returns the time at which the bucket will be empty.
    #[must_use]
    pub const fn empty_at(self) -> Timestamp {
        self.empty_at
    }
}

impl LeakyBucket {
    /// Adds an event. Returns true if the bucket overflows, which empties it. Events have to be added in the order
    /// of time.
    pub fn add(&self, level: &mut BucketLevel, at: Timestamp) -> bool {
        let empty_at = level.empty_at.max(at).saturating_add_micros(self.leak_micros());
        let overflows = micros(empty_at.since(at)) > self.full();
        level.empty_at = if overflows { Timestamp::default() } else { empty_at };
        overflows
    }

    /// Adds the numbers of events in consecutive seconds. Returns the second of the first overflow. The bucket is
    /// empty then, and the remaining events are not counted.
    ///
    /// The result depends only on the set of cells. If cells arrive late, they are sorted in, and all of them are
    /// added again.
    pub fn add_cells(
        &self,
        level: &mut BucketLevel,
        cells: impl IntoIterator<Item = (u64, u32)>,
    ) -> Option<u64> {
        for (second, count) in cells {
            let at = Timestamp::from_secs(second);
            let inflow = self.leak_micros().saturating_mul(count.into());
            let empty_at = level.empty_at.max(at).saturating_add_micros(inflow);
            if count > 0 && micros(empty_at.since(at)) > self.full() {
                *level = BucketLevel::default();
                return Some(second);
            }
            level.empty_at = empty_at;
        }
        None
    }

    /// Returns the number of events in the bucket, rounded up.
    #[must_use]
    pub fn fill(&self, level: BucketLevel, now: Timestamp) -> u64 {
        micros(level.empty_at.since(now)).div_ceil(self.leak_micros())
    }

    /// Returns how long the bucket exists after its last event, unless it overflows. In this time, one event more
    /// than its capacity leaks.
    #[must_use]
    pub fn lifetime(&self) -> Duration {
        self.leak.saturating_mul(self.capacity.saturating_add(1))
    }

    /// Returns the time that a full bucket takes to become empty, in microseconds.
    fn full(&self) -> u64 {
        self.leak_micros().saturating_mul(self.capacity.into())
    }

    /// Without a leak, only simultaneous events add up.
    fn leak_micros(&self) -> u64 {
        micros(self.leak).max(1)
    }
}

fn micros(duration: Duration) -> u64 {
    saturating_micros(duration)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SSH: LeakyBucket = LeakyBucket { capacity: 5, leak: Duration::from_secs(10) };

    fn overflows(bucket: LeakyBucket, millis: impl IntoIterator<Item = u64>) -> Vec<u64> {
        let mut level = BucketLevel::default();
        let start = 1_700_000_000_000;
        let add = |at: &u64| bucket.add(&mut level, Timestamp::from_micros((start + at) * 1_000));
        millis.into_iter().filter(add).collect()
    }

    #[test]
    fn the_event_that_finds_the_bucket_full_overflows_it() {
        assert_eq!(overflows(SSH, 0..6), [5], "the sixth of six quick ones");
        assert_eq!(overflows(SSH, 0..12), [5, 11], "it is empty afterwards");
        assert_eq!(
            overflows(SSH, (0..100).map(|event| event * 10_000)),
            [0_u64; 0],
            "one leaks before the next comes"
        );
        assert_eq!(overflows(SSH, [0, 0, 0, 0, 0, 9_999]), [9_999]);
        assert!(overflows(SSH, [0, 0, 0, 0, 0, 10_000]).is_empty());
        let trigger = LeakyBucket { capacity: 0, leak: Duration::from_secs(1) };
        assert_eq!(overflows(trigger, [7]), [7], "a bucket without capacity");
    }

    #[test]
    fn a_bucket_is_empty_once_everything_has_leaked() {
        let (mut level, at) = (BucketLevel::default(), Timestamp::from_secs(1_700_000_000));
        assert!(level.is_empty(at));
        assert!((0..3).all(|_| !SSH.add(&mut level, at)));
        let after = |seconds| at.saturating_add(Duration::from_secs(seconds));
        assert_eq!([0, 1, 10, 29, 30].map(|seconds| SSH.fill(level, after(seconds))), [3, 3, 2, 1, 0]);
        assert!(!level.is_empty(after(29)) && level.is_empty(after(30)));
        assert_eq!(SSH.lifetime(), Duration::from_secs(60));
    }

    proptest! {
        #[test]
        fn cells_overflow_where_single_events_do(
            gaps in prop::collection::vec((0_u64..30, 1_u32..4), 0..40),
            capacity in 0_u32..12,
            leak in 1_u64..20,
        ) {
            let bucket = LeakyBucket { capacity, leak: Duration::from_secs(leak) };
            let mut second = 1_700_000_000;
            let cells: Vec<_> = gaps.iter().map(|(gap, count)| { second += gap + 1; (second, *count) }).collect();
            let mut level = BucketLevel::default();
            let single = cells.iter().find(|(second, count)| {
                (0..*count).any(|_| bucket.add(&mut level, Timestamp::from_secs(*second)))
            });
            let mut together = BucketLevel::default();
            let found = bucket.add_cells(&mut together, cells.iter().copied());
            prop_assert_eq!(found, single.map(|(second, _)| *second));
            prop_assert_eq!(together, level);
        }
    }
}
