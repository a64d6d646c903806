//! A token bucket for each key.

use super::bucket::{Rate, TokenBucket};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// From this number of keys on, full buckets are removed before another key is added.
const CLEAN_UP_AT: usize = 1_024;

/// Buckets of the same rate, by key. Only full ones are forgotten, so unknown clients must not be able to choose keys.
#[derive(Debug)]
pub struct TokenBuckets<K> {
    rate: Rate,
    buckets: BTreeMap<K, TokenBucket>,
}

impl<K: Ord> TokenBuckets<K> {
    #[must_use]
    pub const fn new(rate: Rate) -> Self {
        Self { rate, buckets: BTreeMap::new() }
    }

    /// Checks whether a key has a token left, without remembering the key.
    ///
    /// Errors: the time to wait for one.
    pub fn check(&self, key: &K, now: Instant) -> Result<(), Duration> {
        self.buckets.get(key).unwrap_or(&TokenBucket::full(self.rate, now)).check(1, now)
    }

    /// Returns the bucket of a key. That of a new key is full.
    pub fn bucket(&mut self, key: K, now: Instant) -> &mut TokenBucket {
        if self.buckets.len() >= CLEAN_UP_AT && !self.buckets.contains_key(&key) {
            self.buckets.retain(|_, bucket| !bucket.is_full(now));
        }
        self.buckets.entry(key).or_insert(TokenBucket::full(self.rate, now))
    }
}

#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "only the clock can make an `Instant`")]
mod tests {
    use super::*;

    const RATE: Rate = Rate { burst: 2, period: Duration::from_secs(60) };

    #[test]
    fn only_keys_with_a_full_bucket_are_forgotten() {
        let start = Instant::now();
        let mut buckets = TokenBuckets::new(RATE);
        for key in 0..CLEAN_UP_AT {
            buckets.bucket(key, start).spend(1, start);
        }
        buckets.bucket(7, start).spend(2, start);
        let later = start + Duration::from_secs(30);
        buckets.bucket(CLEAN_UP_AT, later).spend(1, later);
        assert_eq!(buckets.check(&7, later), Err(Duration::from_secs(30)));
        assert_eq!(buckets.check(&8, later), Ok(()));
        assert_eq!(Vec::from_iter(buckets.buckets.into_keys()), [7, CLEAN_UP_AT]);
    }
}
