//! Limits how often something may happen: some times at once, and then at a rate.

use std::time::{Duration, Instant};

/// Number of attempts that are allowed at once, and number added per second.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rate {
    pub(crate) burst: f64,
    pub(crate) per_second: f64,
}

/// The attempts that are left.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bucket {
    rate: Rate,
    tokens: f64,
    at: Instant,
}

impl Bucket {
    pub(crate) const fn full(rate: Rate, at: Instant) -> Self {
        Self { rate, tokens: rate.burst, at }
    }

    /// Returns whether an attempt is allowed now.
    pub(crate) fn has_attempt(&mut self, now: Instant) -> bool {
        self.refill(now);
        self.tokens >= 1.0
    }

    /// Returns whether all attempts are left now, so that a new bucket would allow as many.
    pub(crate) fn is_full(&mut self, now: Instant) -> bool {
        self.refill(now);
        self.tokens >= self.rate.burst
    }

    fn refill(&mut self, now: Instant) {
        let elapsed = now.saturating_duration_since(self.at).as_secs_f64();
        self.tokens = elapsed.mul_add(self.rate.per_second, self.tokens).min(self.rate.burst);
        self.at = now;
    }

    /// Counts an attempt that [`Self::has_attempt`] allowed.
    pub(crate) fn spend(&mut self) {
        self.tokens -= 1.0;
    }

    /// Takes back an attempt that was counted.
    pub(crate) fn refund(&mut self) {
        self.tokens = (self.tokens + 1.0).min(self.rate.burst);
    }

    /// Counts several attempts if all of them are allowed now, and returns whether they are.
    pub(crate) fn try_spend(&mut self, attempts: f64, now: Instant) -> bool {
        self.refill(now);
        let fits = self.tokens >= attempts;
        if fits {
            self.tokens -= attempts;
        }
        fits
    }

    /// Returns how long it takes until the next attempt is allowed, as far as [`Self::has_attempt`] saw.
    pub(crate) fn wait(&self) -> Duration {
        Duration::from_secs_f64(((1.0 - self.tokens) / self.rate.per_second).max(0.0))
    }
}
