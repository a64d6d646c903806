//! Shortens timeouts while a flood fills the flow table.

use netguard_core::time::Timestamp;
use std::time::Duration;

/// For how long the embryonic flows must stay below half of their limit before an emergency ends. This way a flood
/// that comes in waves is one emergency.
const CALM_PERIOD: Duration = Duration::from_secs(10);

/// Whether the number of embryonic flows exceeds its limit.
///
/// An emergency begins when a flow that still waits for an answer is evicted, and ends after [`CALM_PERIOD`].
/// Timeouts are shorter while it lasts, see [`super::Timeouts`].
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Emergency {
    is_on: bool,
    /// Since when less than half of the limit is used.
    calm_since: Option<Timestamp>,
}

impl Emergency {
    pub(super) fn is_on(&self) -> bool {
        self.is_on
    }

    /// Notes that a pending flow was evicted. Returns whether that began an emergency.
    pub(super) fn on_eviction(&mut self) -> bool {
        self.calm_since = None;
        !std::mem::replace(&mut self.is_on, true)
    }

    /// Updates the state with the number of embryonic flows and its limit. Returns whether the emergency ended.
    pub(super) fn update(&mut self, embryonic: usize, limit: usize, now: Timestamp) -> bool {
        if !self.is_on || embryonic * 2 > limit {
            self.calm_since = None;
            return false;
        }
        let since = *self.calm_since.get_or_insert(now);
        self.is_on = now.since(since) < CALM_PERIOD;
        !self.is_on
    }
}
