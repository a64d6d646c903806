//! Timestamps. The core never reads a clock: callers pass the time in.

mod civil;
mod eve;
mod seconds;

pub use civil::{CivilTime, access_log_time, month_from_name, parse_iso_time};
pub use eve::{eve_time, parse_eve_time};
pub use seconds::parse_seconds;

use serde::{Deserialize, Serialize};
use std::time::{Duration, SystemTime};

/// A point in time, in microseconds since the Unix epoch (UTC).
///
/// Capture files have microseconds too, and 64 bits of them last until the year 586,000.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Timestamp(
    /// Only for the stored formats, which have to restore any value.
    #[doc(hidden)]
    pub u64,
);

impl Timestamp {
    /// 9999-12-31T23:59:59Z. Anything later comes from a broken clock or a hostile sender.
    pub const MAX_SANE: Self = Self(253_402_300_799_000_000);

    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000))
    }

    #[must_use]
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    #[must_use]
    pub const fn as_secs(self) -> u64 {
        self.0 / 1_000_000
    }

    /// Returns the time `duration` later, at most the largest timestamp.
    #[must_use]
    #[inline]
    pub fn saturating_add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(saturating_micros(duration)))
    }

    /// Returns the time `micros` microseconds later, at most the largest timestamp.
    #[inline]
    pub const fn saturating_add_micros(self, micros: u64) -> Self {
        Self(self.0.saturating_add(micros))
    }

    /// Returns the time `duration` earlier, at least the epoch.
    #[must_use]
    #[inline]
    pub fn saturating_sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(saturating_micros(duration)))
    }

    /// Returns the time that passed since `earlier`, or zero if `earlier` is not before this.
    #[must_use]
    #[inline]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

impl From<SystemTime> for Timestamp {
    /// Converts a time that a caller has read from a clock. One before the epoch becomes the epoch.
    fn from(time: SystemTime) -> Self {
        Self(saturating_micros(time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()))
    }
}

/// Formats a duration in days, hours, minutes and seconds without spaces: 90 seconds are `1m30s`, 2,592,000
/// seconds are `30d`.
#[must_use]
pub fn format_duration(seconds: u64) -> String {
    if seconds == 0 {
        return "0s".to_owned();
    }
    let units = [("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1)];
    let mut rest = seconds;
    let parts = units.map(|(unit, size)| {
        let count = rest / size;
        rest %= size;
        if count == 0 { String::new() } else { format!("{count}{unit}") }
    });
    parts.concat()
}

/// Formats a duration for people, rounded to the largest unit of which there are at least two: `15m`, `36h`,
/// `365d`.
#[must_use]
pub fn format_rounded(duration: Duration) -> String {
    let seconds = duration.saturating_add(Duration::from_millis(500)).as_secs();
    let unit = [86_400, 3_600, 60].into_iter().find(|unit| seconds >= 2 * unit).unwrap_or(1);
    format_duration(seconds.saturating_add(unit / 2) / unit * unit)
}

/// Returns the duration in microseconds, at most [`u64::MAX`].
#[inline]
pub fn saturating_micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
