//! A time of day that does not jump.
//!
//! It is the wall clock's, until [`follow`] names a better source: coordinators and responders use the time on
//! which the majority of the coordinators agrees.

use rustix::time::{ClockId, clock_gettime};
use std::{
    sync::atomic::{AtomicI64, Ordering},
    time::{Duration, SystemTime},
};

/// Value of [`AHEAD`] before it is set.
const UNKNOWN: i64 = i64::MIN;
/// Microseconds by which the time of day is ahead of [`steady`].
static AHEAD: AtomicI64 = AtomicI64::new(UNKNOWN);

/// Microseconds that [`skip`] has added to the clocks.
#[cfg(feature = "testing")]
static SKIPPED: AtomicI64 = AtomicI64::new(0);

/// Advances the clocks of this process as a suspension of the machine does, so that a measurement covers days in minutes.
#[cfg(feature = "testing")]
pub fn skip(time: Duration) {
    SKIPPED.fetch_add(i64::try_from(time.as_micros()).unwrap_or_default(), Ordering::Relaxed);
}

#[cfg(feature = "testing")]
fn skipped() -> i64 {
    SKIPPED.load(Ordering::Relaxed)
}

#[cfg(not(feature = "testing"))]
const fn skipped() -> i64 {
    0
}

/// Returns the microseconds since a moment before this machine's start, including suspended time. Nobody can set
/// this clock.
#[must_use]
pub fn steady() -> i64 {
    let now = clock_gettime(ClockId::Boottime);
    now.tv_sec.saturating_mul(1_000_000).saturating_add(now.tv_nsec / 1_000 + skipped())
}

/// Returns for how long this machine was suspended since its start. [`steady`] is ahead of its timers by this time.
#[must_use]
pub fn suspended() -> Duration {
    let timers = clock_gettime(ClockId::Monotonic);
    let timers = timers.tv_sec.saturating_mul(1_000_000).saturating_add(timers.tv_nsec / 1_000);
    Duration::from_micros(u64::try_from(steady().saturating_sub(timers)).unwrap_or_default())
}

/// Returns the microseconds since the Unix epoch by this machine's wall clock, whether that is right or wrong.
#[must_use]
pub fn wall() -> i64 {
    let micros = |duration: Duration| i64::try_from(duration.as_micros()).unwrap_or(i64::MAX);
    match SystemTime::now().duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => micros(since).saturating_add(skipped()),
        Err(before) => micros(before.duration()).saturating_neg(),
    }
}

/// Returns the time of day. Before the Unix epoch, it returns the epoch.
#[must_use]
pub fn now() -> SystemTime {
    let micros = match AHEAD.load(Ordering::Relaxed) {
        UNKNOWN => wall(),
        ahead => steady().saturating_add(ahead),
    };
    SystemTime::UNIX_EPOCH + Duration::from_micros(u64::try_from(micros).unwrap_or_default())
}

/// Sets how many microseconds the time of day is ahead of [`steady`].
pub fn follow(ahead: i64) {
    AHEAD.store(ahead, Ordering::Relaxed);
}
