//! The clock for evidence. It never goes back.

use netguard_core::time::Timestamp;
use std::{
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

/// If the wall clock is at least this much ahead, this clock follows it. NTP corrects smaller differences
/// gradually.
const MIN_STEP_FORWARD: Duration = Duration::from_secs(1);
static START: OnceLock<(Instant, u64)> = OnceLock::new();
/// Microseconds by which the wall clock was set forward since the start.
static SET_FORWARD: AtomicU64 = AtomicU64::new(0);

/// Returns the current time for packets and batches: the wall clock at the start of the program, plus the time
/// since then. So if the wall clock is set back, no timeout is delayed. Coordinators convert the times to their own
/// clock, by the time at which a batch was sent.
#[must_use]
pub fn now() -> Timestamp {
    let (began, wall) = START.get_or_init(|| (Instant::now(), wall_micros()));
    let passed = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
    Timestamp::from_micros(wall.saturating_add(passed).saturating_add(SET_FORWARD.load(Ordering::Relaxed)))
}

/// Follows the wall clock if it was set forward. That often happens soon after boot on hosts without a battery for
/// their clock.
pub fn follow_wall_clock() {
    let wall = Timestamp::from_micros(wall_micros());
    let ahead = wall.since(now());
    if ahead >= MIN_STEP_FORWARD {
        SET_FORWARD.fetch_add(u64::try_from(ahead.as_micros()).unwrap_or(0), Ordering::Relaxed);
    }
}

/// Returns microseconds since 1970 by the host's wall clock, which may be set at any time.
#[must_use]
pub fn wall_micros() -> u64 {
    Timestamp::from(SystemTime::now()).as_micros()
}
