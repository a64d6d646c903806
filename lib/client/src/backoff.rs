//! Waiting times between attempts: exponential backoff with full jitter.
//!
//! Invariant: when ten thousand agents lose the same coordinator, they do not all come back at the same moment.

use std::time::Duration;

/// Upper bound of the first wait.
pub const INITIAL: Duration = Duration::from_millis(100);
/// Maximum wait.
pub const LONGEST: Duration = Duration::from_secs(10);

/// Chooses each wait uniformly from `0..=bound`, and doubles the bound from [`INITIAL`] to [`LONGEST`] ("full
/// jitter", AWS Architecture Blog, 2015). A small minimum prevents a tight loop of attempts at a dead peer.
#[derive(Debug, Clone)]
pub struct Backoff {
    initial: Duration,
    longest: Duration,
    bound: Duration,
}

/// Minimum wait between two attempts.
const FLOOR: Duration = Duration::from_millis(10);

impl Backoff {
    #[must_use]
    pub fn new() -> Self {
        Self::between(INITIAL, LONGEST)
    }

    /// Creates a backoff with other bounds than the default ones.
    #[must_use]
    pub fn between(initial: Duration, longest: Duration) -> Self {
        Self { initial, longest, bound: initial.min(longest) }
    }

    /// Returns the next wait, and doubles the bound for the one after it.
    pub fn next_delay(&mut self) -> Duration {
        let bound = self.bound;
        self.bound = bound.saturating_mul(2).min(self.longest);
        bound.mul_f64(rand::random_range(0.0..=1.0)).max(FLOOR.min(self.longest))
    }

    /// Waits for [`next_delay`](Self::next_delay).
    pub async fn wait(&mut self) {
        tokio::time::sleep(self.next_delay()).await;
    }

    /// Starts again with the initial bound, after an attempt succeeded.
    pub fn reset(&mut self) {
        self.bound = self.initial.min(self.longest);
    }
}

impl Default for Backoff {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_up_to_the_maximum() {
        let mut backoff = Backoff::new();
        let mut bound = INITIAL;
        for _ in 0..40 {
            let wait = backoff.next_delay();
            assert!(wait >= FLOOR && wait <= bound, "{wait:?} with bound {bound:?}");
            bound = (bound * 2).min(LONGEST);
        }
        backoff.reset();
        assert!(backoff.next_delay() <= INITIAL);
    }

    #[test]
    fn two_agents_wait_for_different_times() {
        let (mut one, mut other) = (Backoff::new(), Backoff::new());
        let waits = |backoff: &mut Backoff| (0..20).map(|_| backoff.next_delay()).collect::<Vec<_>>();
        assert_ne!(waits(&mut one), waits(&mut other));
    }
}
