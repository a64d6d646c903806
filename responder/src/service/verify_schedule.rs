//! Schedules the verification of the whole firewall: soon after a change, regularly otherwise, and never so
//! often that verifying takes up all the time.

use std::time::Duration;
use tokio::time::Instant;

/// Minimum time between the starts of two verifications, however often other programs change their rules.
const MIN_INTERVAL: Duration = Duration::from_millis(250);
/// Verifications may follow each other without a pause until they have taken this long in total. Occasional
/// changes are therefore repaired at once, even if one verification takes long (a million elements, a busy
/// machine).
const MAX_CONTINUOUS: Duration = Duration::from_secs(3);
/// Time beyond this is followed by a pause that is this many times as long, so that constant changes use at
/// most a fifth of one core.
const PAUSE_FACTOR: u32 = 4;
/// Interval of verifications without a noticed change.
const REGULAR_INTERVAL: Duration = Duration::from_secs(30);
/// The same for a firewall that finds changes without reading all its elements.
const LONGEST_INTERVAL: Duration = Duration::from_secs(600);
/// A regular verification is also followed by a pause of this many times its duration, so that it uses at
/// most a hundredth of one core.
const REGULAR_PAUSE_FACTOR: u32 = 100;
/// Maximum time until the next attempt after the firewall refused its elements. The first one comes soon,
/// since another program may have written at the same moment. The time then doubles with each attempt.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct VerifySchedule {
    /// Earliest time of the next verification.
    not_before: Instant,
    /// Time of the next verification without a noticed change.
    next: Instant,
    is_change_noticed: bool,
    /// After a failure: how long to wait if the next attempt fails too.
    retry_delay: Option<Duration>,
    /// Time spent on verifications, reduced by the pauses since; and when it was last updated.
    time_spent: Duration,
    updated_at: Instant,
}

impl VerifySchedule {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            not_before: now,
            next: now + REGULAR_INTERVAL,
            is_change_noticed: false,
            retry_delay: None,
            time_spent: Duration::ZERO,
            updated_at: now,
        }
    }

    /// Records that another program changed the firewall.
    pub(super) fn change_noticed(&mut self) {
        self.is_change_noticed = true;
    }

    /// Whether a noticed change is waiting to be verified.
    pub(super) fn is_change_waiting(&self) -> bool {
        self.is_change_noticed
    }

    /// Returns when to verify next.
    pub(super) fn due(&self) -> Instant {
        if self.is_change_noticed { self.not_before } else { self.next }
    }

    /// Whether the last attempt succeeded, so that the next verification is a regular one.
    pub(super) fn is_healthy(&self) -> bool {
        self.retry_delay.is_none()
    }

    /// Leaves out a regular verification, unless the last one is too long ago. Returns whether it does.
    pub(super) fn skip(&mut self, now: Instant) -> bool {
        let can_wait =
            !self.is_change_noticed && self.is_healthy() && now < self.updated_at + LONGEST_INTERVAL;
        if can_wait {
            self.next = now + REGULAR_INTERVAL;
        }
        can_wait
    }

    /// Records that the firewall refused a change. It is tried again soon.
    pub(super) fn failed(&mut self, now: Instant) {
        self.next = self.next.min(now + self.next_retry_delay());
    }

    /// Records a verification from `began` until `now`. `held`: whether the firewall is in the wanted state.
    pub(super) fn verified(&mut self, began: Instant, now: Instant, held: bool) {
        let recovered = began.saturating_duration_since(self.updated_at) / PAUSE_FACTOR;
        let took = now.saturating_duration_since(began);
        self.time_spent = self.time_spent.saturating_sub(recovered) + took;
        self.updated_at = now;
        let beyond = self.time_spent.saturating_sub(MAX_CONTINUOUS);
        self.not_before = (began + MIN_INTERVAL).max(now + beyond * PAUSE_FACTOR);
        self.is_change_noticed = false;
        if held {
            self.retry_delay = None;
            self.next = now + REGULAR_INTERVAL.max(took * REGULAR_PAUSE_FACTOR);
        } else {
            // A firewall that cannot be repaired is not verified more often when another program keeps
            // changing it.
            self.next = self.not_before.max(now + self.next_retry_delay());
            self.not_before = self.next;
        }
    }

    /// Records a failure. Returns how long to wait before the next attempt.
    fn next_retry_delay(&mut self) -> Duration {
        let wait = self.retry_delay.unwrap_or(MIN_INTERVAL);
        self.retry_delay = Some((wait * 2).min(MAX_RETRY_DELAY));
        wait
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_verified_at_once_and_frequent_changes_at_intervals() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut schedule = VerifySchedule::new(start);
        assert_eq!(schedule.due(), at(30_000));
        schedule.change_noticed();
        assert_eq!(schedule.due(), start);
        schedule.verified(at(10), at(12), true);
        schedule.change_noticed();
        assert_eq!(schedule.due(), at(260));
    }

    #[test]
    fn slow_verifications_are_followed_by_pauses() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut schedule = VerifySchedule::new(start);
        // Each verification takes a second, and another program changes something during each.
        let mut begins = Vec::new();
        let mut now = start;
        for _ in 0..6 {
            schedule.change_noticed();
            let began = schedule.due().max(now);
            begins.push(began.saturating_duration_since(start).as_millis());
            now = began + Duration::from_secs(1);
            schedule.verified(began, now, true);
        }
        assert_eq!(begins, [0, 1_000, 2_000, 3_000, 8_000, 13_000]);
        assert_eq!(
            schedule.is_healthy().then_some(schedule.next),
            Some(now + Duration::from_secs(100)),
            "the regular interval depends on the duration"
        );
        // Time without verifications reduces the time spent.
        schedule.verified(at(60_000), at(60_001), true);
        schedule.change_noticed();
        assert_eq!(schedule.due(), at(60_250));
    }

    #[test]
    fn after_failures_the_interval_grows_and_changes_do_not_shorten_it() {
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        let mut schedule = VerifySchedule::new(start);
        let mut now = 0;
        for wait in [250, 500, 1_000, 2_000, 2_000, 2_000] {
            schedule.verified(at(now), at(now), false);
            assert!(!schedule.is_healthy());
            now += wait;
            assert_eq!(schedule.due(), at(now));
            schedule.change_noticed();
            assert_eq!(schedule.due(), at(now));
        }
        schedule.verified(at(now), at(now), true);
        assert!(schedule.is_healthy());
        // A refused change brings the next verification forward.
        schedule.failed(at(now + 100));
        assert_eq!((schedule.due(), schedule.is_healthy()), (at(now + 350), false));
        for _ in 0..40 {
            schedule.failed(at(now + 100));
        }
        assert_eq!(schedule.due(), at(now + 350));
    }
}
