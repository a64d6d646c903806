//! Follows the cluster's time, so that decisions end on time even if this host's wall clock is wrong.
//!
//! Each push carries the time at which the coordinator sent it. Network delay can only make that time too early, so
//! the largest offset from the local steady clock within a window is the most accurate one. Between pushes the
//! steady clock (`CLOCK_BOOTTIME`) counts on: it cannot be set, and includes the time for which the host is
//! suspended.

use super::Service;
use crate::{backend::Backend, clock::now};
use netguard_core::time::{Timestamp, format_rounded};
use netguard_daemon::clock;
use netguard_proto::{convert::ClusterTime, v1};
use std::time::Duration;

/// Length of a measuring window in microseconds. Coordinators push at least every 10 s, so each window has a sample.
const WINDOW: i64 = 15_000_000;
/// Largest change of the time after which the firewall need not be read again: smaller errors of a timeout are
/// tolerated.
const STEP: Duration = Duration::from_secs(1);
/// Largest error of the wall clock that is not reported. Hosts with time synchronisation stay far below it.
const TOLERANCE: Duration = Duration::from_secs(5);

/// Estimates by how many microseconds the cluster's time is ahead of the local steady clock.
#[derive(Debug, Default)]
pub(super) struct ClockOffset {
    /// Largest offset in the current window.
    current: Option<i64>,
    /// Largest offset in the window before.
    previous: Option<i64>,
    /// When the current window began, by the steady clock.
    since: i64,
    /// Identifies the last setting of the cluster's clock. Offsets from before it are discarded.
    set_at: u64,
}

impl ClockOffset {
    /// Takes the time of a push that was received at `came_at` by the steady clock. Returns the new estimate.
    fn observe(&mut self, time: ClusterTime, came_at: i64) -> i64 {
        if self.set_at != time.set_at {
            *self = Self { set_at: time.set_at, ..Self::default() };
        }
        if came_at.saturating_sub(self.since) >= WINDOW {
            (self.previous, self.current, self.since) = (self.current, None, came_at);
        }
        let ahead = i64::try_from(time.at.as_micros()).unwrap_or(i64::MAX).saturating_sub(came_at);
        let current = self.current.map_or(ahead, |current| current.max(ahead));
        self.current = Some(current);
        self.previous.map_or(current, |previous| previous.max(current))
    }
}

impl<B: Backend> Service<B> {
    /// Follows the time that came with a push. If that changes the time by
    /// more than [`STEP`], the firewall is read again and its timeouts are corrected.
    pub(super) async fn follow_time(&mut self, time: v1::ClusterTime, came_at: i64) {
        if !self.follows_time {
            return;
        }
        let Ok(time) = ClusterTime::try_from(time) else {
            self.dropped.count("subscription", "time_malformed");
            return;
        };
        let before = now();
        clock::follow(self.clock_offset.observe(time, came_at));
        let after = now();
        if after.since(before).max(before.since(after)) <= STEP {
            return;
        }
        tracing::info!(
            before = before.as_micros(),
            after = after.as_micros(),
            "decisions end by the cluster's time from now on"
        );
        if let Some(file) = &self.known_peers_file {
            // With the wrong time, peers may have been dropped as too old.
            self.enforcer.peer_protection.peers.restore(after, file.load());
        }
        if let Err(error) = self.enforcer.survey(after).await {
            // The next transaction fails for the same reason, and reports it.
            tracing::debug!(%error, "the firewall cannot be read again");
        }
        self.enforcer.mark_all_changed();
    }
}

/// Describes the error of a wall clock, as "15m ahead". Returns `None` if it is at most [`TOLERANCE`], or half of
/// that for a clock that was off before, so that the report does not flap.
pub(super) fn off_by(wall: i64, right: Timestamp, was_off: bool) -> Option<String> {
    let ahead = wall.saturating_sub(i64::try_from(right.as_micros()).unwrap_or(i64::MAX));
    let apart = Duration::from_micros(ahead.unsigned_abs());
    let direction = if ahead > 0 { "ahead" } else { "behind" };
    let tolerance = if was_off { TOLERANCE / 2 } else { TOLERANCE };
    (apart > tolerance).then(|| format!("{} {direction}", format_rounded(apart)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000;

    /// Observes a push from a cluster whose time is `ahead` seconds ahead of the steady clock, sent `at` and
    /// delayed by `took` seconds. Returns the estimate in seconds.
    fn push(offset: &mut ClockOffset, set_at: u64, ahead: i64, (at, took): (i64, i64)) -> i64 {
        let sent = u64::try_from((ahead + at) * SECOND).unwrap();
        offset.observe(ClusterTime { at: Timestamp::from_micros(sent), set_at }, (at + took) * SECOND)
            / SECOND
    }

    #[test]
    fn the_push_with_the_least_delay_gives_the_time() {
        let mut offset = ClockOffset::default();
        assert_eq!(push(&mut offset, 0, 1_000_000, (0, 4)), 999_996);
        assert_eq!(push(&mut offset, 0, 1_000_000, (5, 0)), 1_000_000);
        for at in (10..100).step_by(10) {
            let took = if at % 20 == 0 { 0 } else { 9 };
            assert_eq!(push(&mut offset, 0, 1_000_000, (at, took)), 1_000_000, "after {at} s");
        }
        // The host was suspended for an hour: the push that waited for it is old.
        assert_eq!(push(&mut offset, 0, 1_000_000, (100, 0)), 1_000_000);
        assert_eq!(push(&mut offset, 0, 1_000_000, (101, 3_599)), 1_000_000);
        assert_eq!(push(&mut offset, 0, 1_000_000, (3_701, 0)), 1_000_000);
    }

    #[test]
    fn a_cluster_clock_that_is_set_or_slewed_is_followed() {
        let mut offset = ClockOffset::default();
        assert_eq!(push(&mut offset, 0, 1_000_000, (0, 0)), 1_000_000);
        assert_eq!(push(&mut offset, 7, 1_003_600, (1, 0)), 1_003_600, "set forward");
        assert_eq!(push(&mut offset, 9, 1_000_000, (2, 0)), 1_000_000, "set back");
        // Slewed back: a single earlier time may be a delayed push; only when all of a window agree is it followed.
        assert_eq!(push(&mut offset, 9, 999_998, (10, 0)), 1_000_000);
        for at in [20, 30, 40] {
            push(&mut offset, 9, 999_998, (at, 0));
        }
        assert_eq!(push(&mut offset, 9, 999_998, (50, 0)), 999_998);
    }

    #[test]
    fn a_wall_clock_that_is_off_by_more_than_a_few_seconds_is_described() {
        let right = Timestamp::from_secs(1_800_000_000);
        let off = |seconds: i64, was_off| off_by((1_800_000_000 + seconds) * SECOND, right, was_off);
        assert_eq!((off(5, false), off(-5, false), off(2, true)), (None, None, None));
        assert_eq!(off(4, true).as_deref(), Some("4s ahead"), "not right yet");
        assert_eq!(off(900, false).as_deref(), Some("15m ahead"));
        assert_eq!(off(-3_600, false).as_deref(), Some("1h behind"));
        assert_eq!(off(-901, false).as_deref(), Some("15m behind"));
        assert_eq!(off(365 * 86_400 + 7_000, false).as_deref(), Some("365d ahead"));
        assert_eq!(off(-1_800_000_000, false).as_deref(), Some("20833d behind"));
    }
}
