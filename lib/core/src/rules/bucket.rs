//! Leaky buckets, by which some rules count.

use crate::logs::LeakyBucket;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Largest capacity of a bucket. The largest one in CrowdSec's hub is 1,000.
const MAX_CAPACITY: u32 = 10_000;
/// Longest time in which a full bucket becomes empty. Judges store the matches for this time.
const MAX_LIFETIME: Duration = Duration::from_secs(86_400);

/// A leaky bucket by which a rule counts, as CrowdSec's scenarios do. All hosts share the bucket of a source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BucketSettings {
    /// Number of matches that the bucket can contain. One more is an attack.
    pub capacity: u32,
    /// Interval in milliseconds at which the bucket loses a match.
    pub leak_ms: u64,
}

impl BucketSettings {
    #[must_use]
    pub const fn bucket(self) -> LeakyBucket {
        LeakyBucket { capacity: self.capacity, leak: Duration::from_millis(self.leak_ms) }
    }

    /// Returns the number of simultaneous matches that are an attack.
    #[must_use]
    pub const fn threshold(self) -> u64 {
        self.capacity as u64 + 1
    }

    /// Returns the time in seconds after which the bucket is certainly empty, rounded up.
    #[must_use]
    pub fn window_seconds(self) -> u64 {
        let lifetime = self.bucket().lifetime();
        lifetime.as_secs() + u64::from(lifetime.subsec_nanos() > 0)
    }

    pub(super) fn is_valid(self) -> bool {
        self.leak_ms > 0 && self.capacity <= MAX_CAPACITY && self.bucket().lifetime() <= MAX_LIFETIME
    }

    /// Returns the bucket for an operator's settings. The rule then detects `threshold` matches within `window`,
    /// like any other kind.
    pub fn with_settings(self, threshold: u64, window: Duration) -> LeakyBucket {
        if threshold == self.threshold() && window == Duration::from_secs(self.window_seconds()) {
            return self.bucket();
        }
        let threshold = u32::try_from(threshold).unwrap_or(u32::MAX).max(1);
        LeakyBucket { capacity: threshold - 1, leak: window / threshold }
    }
}

/// Describes the interval at which a bucket loses a match: `500 ms`, `10 s` or `15 min`.
pub fn describe_leak(leak: Duration) -> String {
    match leak.as_secs() {
        _ if leak.subsec_millis() > 0 => format!("{} ms", leak.as_millis()),
        seconds if seconds >= 120 && seconds.is_multiple_of(60) => format!("{} min", seconds / 60),
        seconds => format!("{seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operator_sets_threshold_and_window_of_a_bucket() {
        let crawling = BucketSettings { capacity: 40, leak_ms: 500 };
        assert_eq!((crawling.threshold(), crawling.window_seconds()), (41, 21));
        let bucket = |threshold, seconds| {
            let bucket = crawling.with_settings(threshold, Duration::from_secs(seconds));
            (bucket.capacity, bucket.leak.as_millis())
        };
        assert_eq!(bucket(41, 21), (40, 500), "nothing is set");
        assert_eq!(bucket(84, 21), (83, 250));
        assert_eq!(bucket(41, 41), (40, 1_000));
    }

    #[test]
    fn a_leak_is_described_in_few_words() {
        let texts =
            [500, 1_000, 10_500, 90_000, 900_000].map(|millis| describe_leak(Duration::from_millis(millis)));
        assert_eq!(texts, ["500 ms", "1 s", "10500 ms", "90 s", "15 min"]);
    }
}
