//! One token bucket.

use super::algorithm;
use std::time::{Duration, Instant};

/// The size of a bucket, and how fast it is refilled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    /// The number of tokens that can be spent at once.
    pub burst: u64,
    /// The time in which an empty bucket regains all of them, one after the other.
    pub period: Duration,
}

impl Rate {
    /// Returns the time in which a bucket regains a number of tokens.
    fn refill_time(self, tokens: u64) -> Duration {
        let nanos = self.period.as_nanos().saturating_mul(tokens.into()) / u128::from(self.burst.max(1));
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }
}

/// The tokens that are left of a [`Rate`].
#[derive(Debug, Clone, Copy)]
pub struct TokenBucket {
    rate: Rate,
    full_at: Instant,
}

impl TokenBucket {
    #[must_use]
    pub const fn full(rate: Rate, now: Instant) -> Self {
        Self { rate, full_at: now }
    }

    /// Returns whether all tokens are left, so that a new bucket would allow as much.
    #[must_use]
    pub fn is_full(&self, now: Instant) -> bool {
        self.full_at <= now
    }

    /// Checks whether a number of tokens is left, without spending them.
    ///
    /// Errors: the time to wait for them. It is the whole period for more tokens than the bucket can hold.
    pub fn check(&self, tokens: u64, now: Instant) -> Result<(), Duration> {
        if tokens > self.rate.burst {
            return Err(self.rate.period);
        }
        let used = self.full_at.saturating_duration_since(now);
        algorithm::check(used, self.rate.refill_time(tokens), self.rate.period)
    }

    /// Spends tokens, even if they are not left. Later events then have to wait longer.
    pub fn spend(&mut self, tokens: u64, now: Instant) {
        self.full_at = self.full_at.max(now) + self.rate.refill_time(tokens);
    }

    /// Spends tokens if all of them are left.
    ///
    /// Errors: as for [`Self::check`].
    pub fn try_spend(&mut self, tokens: u64, now: Instant) -> Result<(), Duration> {
        self.check(tokens, now)?;
        self.spend(tokens, now);
        Ok(())
    }

    /// Takes back one token that was spent.
    pub fn refund(&mut self) {
        self.full_at = self.full_at.checked_sub(self.rate.refill_time(1)).unwrap_or(self.full_at);
    }
}

#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "only the clock can make an `Instant`")]
mod tests {
    use super::*;

    const RATE: Rate = Rate { burst: 7, period: Duration::from_secs(70) };

    fn spend_all(bucket: &mut TokenBucket, now: Instant) -> usize {
        (0..1_000).filter(|_| bucket.try_spend(1, now).is_ok()).count()
    }

    #[test]
    fn a_burst_is_followed_by_the_rate_and_a_pause_saves_no_more_than_a_burst() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(RATE, start);
        assert_eq!(spend_all(&mut bucket, start), 7);
        assert_eq!(bucket.check(1, start), Err(Duration::from_secs(10)));
        assert_eq!(spend_all(&mut bucket, start + Duration::from_secs(25)), 2);
        assert_eq!(spend_all(&mut bucket, start + Duration::from_secs(3_600)), 7);
    }

    #[test]
    fn a_burst_is_exact_if_it_does_not_divide_the_period() {
        let now = Instant::now();
        for burst in [0, 1, 3, 300] {
            let mut bucket = TokenBucket::full(Rate { burst, period: Duration::from_secs(8) }, now);
            assert_eq!(spend_all(&mut bucket, now) as u64, burst);
        }
    }

    #[test]
    fn several_tokens_are_spent_together_or_not_at_all() {
        let now = Instant::now();
        let mut bucket = TokenBucket::full(RATE, now);
        assert_eq!(bucket.try_spend(8, now), Err(RATE.period));
        assert_eq!(bucket.try_spend(5, now), Ok(()));
        assert_eq!(bucket.try_spend(5, now), Err(Duration::from_secs(30)));
        assert_eq!(spend_all(&mut bucket, now), 2);
    }

    #[test]
    fn spending_more_than_is_left_delays_the_next_token() {
        let now = Instant::now();
        let mut bucket = TokenBucket::full(RATE, now);
        bucket.spend(9, now);
        assert_eq!(bucket.check(1, now), Err(Duration::from_secs(30)));
    }

    #[test]
    fn refunds_never_exceed_the_burst() {
        let now = Instant::now();
        let mut bucket = TokenBucket::full(RATE, now);
        bucket.spend(1, now);
        bucket.refund();
        bucket.refund();
        assert!(bucket.is_full(now));
        assert_eq!(spend_all(&mut bucket, now), 7);
    }
}
