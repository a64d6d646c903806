//! The pace of an output: its number of requests in flight, and its pause after a setback.

use super::{progress::shortened, queue::Setback};
use netguard_client::backoff::Backoff;
use netguard_core::output::OutputActivity;
use std::time::Duration;
use tokio::time::Instant;

/// Shortest and longest bound of the random wait after a failed request.
const RETRY_DELAYS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(60));
/// The longest pause that a target can request.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// Interval at which a paused output tries again.
const PAUSED_INTERVAL: Duration = Duration::from_secs(60);

/// The pace of one output. It begins with one request in flight. Each success allows one more; a setback reduces
/// the number to one.
#[derive(Debug)]
pub(super) struct Pace {
    backoff: Backoff,
    resume_at: Option<Instant>,
    allowed: usize,
    max_in_flight: usize,
    /// Maximum number of events in the next batch.
    max_events: usize,
    activity: OutputActivity,
}

impl Pace {
    pub(super) fn new(max_in_flight: usize) -> Self {
        let backoff = Backoff::between(RETRY_DELAYS.0, RETRY_DELAYS.1);
        let max_in_flight = max_in_flight.max(1);
        Self {
            backoff,
            resume_at: None,
            allowed: 1,
            max_in_flight,
            max_events: usize::MAX,
            activity: OutputActivity::Sending,
        }
    }

    pub(super) fn activity(&self) -> &OutputActivity {
        &self.activity
    }

    /// Returns the number of requests that may be in flight.
    pub(super) fn allowed(&self) -> usize {
        self.allowed
    }

    /// Returns the maximum number of events in the next batch. Each request that fails completely halves it, so that
    /// attempts at an unavailable target cost little, and an event that makes a target fail is soon sent alone.
    pub(super) fn max_events(&self) -> usize {
        self.max_events
    }

    /// Adapts to a request with `sent` events, of which some were `accepted` and others have to be sent again.
    pub(super) fn adapt(&mut self, sent: usize, accepted: u64) {
        if accepted == 0 {
            self.max_events = self.max_events.min(sent / 2).max(1);
        } else {
            // The target works, so it does not have to wait longer each time.
            self.backoff.reset();
        }
    }

    /// Returns when the output may send again after a setback.
    pub(super) fn resume_at(&self) -> Option<Instant> {
        self.resume_at
    }

    pub(super) fn may_send(&self, in_flight: usize, now: Instant) -> bool {
        in_flight < self.allowed && self.resume_at.is_none_or(|at| at <= now)
    }

    /// Records that all events of a request were delivered or refused.
    pub(super) fn succeed(&mut self, now: Instant) {
        if self.resume_at.is_some_and(|at| at > now) {
            // This request was sent before the setback.
            return;
        }
        self.resume_at = None;
        self.allowed = (self.allowed + 1).min(self.max_in_flight);
        self.max_events = self.max_events.saturating_mul(2);
        self.backoff.reset();
        self.activity = OutputActivity::Sending;
    }

    /// Records that events have to be sent again.
    pub(super) fn set_back(&mut self, setback: Setback, now: Instant) {
        self.allowed = 1;
        let is_waiting = self.resume_at.is_some_and(|at| at > now);
        let wait = match &setback {
            Setback::Pause(_) => PAUSED_INTERVAL,
            Setback::Retry { after: Some(after), .. } => (*after).min(MAX_RETRY_AFTER),
            // Several requests that fail together are one setback.
            Setback::Retry { after: None, .. } if is_waiting => Duration::ZERO,
            Setback::Retry { after: None, .. } => self.backoff.next_delay(),
        };
        self.resume_at = self.resume_at.max(Some(now + wait));
        self.activity = match setback {
            Setback::Pause(why) => OutputActivity::Paused { why: shortened(&why) },
            Setback::Retry { why, .. } => OutputActivity::Waiting { why: shortened(&why) },
        };
    }

    /// Tries again immediately, on request of an admin.
    pub(super) fn resume(&mut self) {
        self.resume_at = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn retry(after: Option<u64>) -> Setback {
        Setback::Retry { after: after.map(Duration::from_secs), why: "busy".to_owned() }
    }

    #[tokio::test(start_paused = true)]
    async fn requests_in_flight_grow_with_success_and_fall_to_one_after_a_setback() {
        let (mut pace, now) = (Pace::new(4), Instant::now());
        assert!(pace.may_send(0, now) && !pace.may_send(1, now));
        for _ in 0..10 {
            pace.succeed(now);
        }
        assert!(pace.may_send(3, now) && !pace.may_send(4, now));
        pace.set_back(retry(None), now);
        assert_eq!((pace.allowed(), pace.activity().why()), (1, "busy"));
        assert!(!pace.may_send(0, now) && pace.may_send(0, now + RETRY_DELAYS.0));
        // Another request was in flight when this one failed.
        pace.succeed(now);
        assert_eq!(pace.allowed(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn batches_become_smaller_while_all_of_their_events_fail() {
        let (mut pace, now) = (Pace::new(4), Instant::now());
        let mut sizes = Vec::new();
        for _ in 0..4 {
            pace.adapt(pace.max_events().min(10), 0);
            sizes.push(pace.max_events());
        }
        pace.adapt(1, 1);
        sizes.push(pace.max_events());
        for _ in 0..3 {
            pace.succeed(now);
            sizes.push(pace.max_events());
        }
        assert_eq!(sizes, [5, 2, 1, 1, 1, 2, 4, 8]);
        pace.set_back(Setback::Pause("x".repeat(1 << 20)), now);
        assert!(pace.activity().why().len() < 1_000, "a target can answer with any text");
    }

    #[tokio::test(start_paused = true)]
    async fn the_target_decides_how_long_to_wait_up_to_an_hour() {
        let now = Instant::now();
        let wait = |setback| {
            let mut pace = Pace::new(1);
            pace.set_back(setback, now);
            pace.resume_at().unwrap() - now
        };
        assert_eq!(wait(retry(Some(120))), Duration::from_secs(120));
        assert_eq!(wait(retry(Some(1_000_000))), MAX_RETRY_AFTER);
        assert_eq!(wait(Setback::Pause("credentials".to_owned())), PAUSED_INTERVAL);
    }
}
