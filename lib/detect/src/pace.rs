//! Measures how often and how regularly a source returns.

use netguard_core::time::Timestamp;
use std::time::Duration;

/// Recognises the visits of a program that runs on a timer.
#[derive(Debug, Default)]
pub(crate) struct Timer {
    pub(crate) last: Timestamp,
    pause_seconds: u64,
}

impl Timer {
    /// Notes a visit. Returns whether the pause before it was like the previous one, or whole minutes as under cron.
    pub(crate) fn is_regular(&mut self, at: Timestamp) -> bool {
        let pause = at.since(std::mem::replace(&mut self.last, at)).as_secs();
        let previous = std::mem::replace(&mut self.pause_seconds, pause);
        pause.abs_diff(previous) <= 1 + pause / 10 || pause > 30 && matches!(pause % 60, 0..=2 | 57..)
    }
}

/// A leaky bucket, as the time at which it is empty again.
#[derive(Debug, Default)]
pub(crate) struct Allowance(Timestamp);

impl Allowance {
    /// Notes an attempt, of which one is allowed in each `interval`. Returns whether attempts are ahead by more than `lead`.
    pub(crate) fn is_exceeded(&mut self, interval: Duration, lead: Duration, at: Timestamp) -> bool {
        self.0 = self.0.max(at).saturating_add(interval).min(at.saturating_add(lead * 2));
        self.0.since(at) > lead
    }
}
