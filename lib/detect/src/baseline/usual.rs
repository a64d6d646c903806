//! Learns the usual value of a measure.

use super::{DAY, HOUR, WEEK, level::Level};
use serde::{Deserialize, Serialize};

/// An outlier exceeds the mean by at least this number of mean deviations, and by at least [`MIN_OUTLIER`].
/// Brutlag's band is 2 to 3 deviations wide; less than four times the usual value is not worth an alert.
const MIN_OUTLIER_DEVIATIONS: i32 = 3;
const MIN_OUTLIER: i32 = 2 * Level::DOUBLING;
/// A window changes the mean as if its error had at most this number of deviations (2 in Gelper et al.), plus
/// a little, so that a constant value can change at all.
const MAX_STEP_DEVIATIONS: i32 = 2;
const MIN_STEP_LIMIT: i32 = Level::DOUBLING / 4;
/// The fast mean adapts within a day, the slow one within four weeks.
const FAST_WINDOWS: u32 = DAY;
const SLOW_WINDOWS: u32 = 4 * WEEK;
/// Drift that is reported: eight times the usual value of some weeks ago. A host with growing use reaches
/// this occasionally, and is reported once.
const MAX_DRIFT: i32 = 3 * Level::DOUBLING;

/// The usual value of one measure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct UsualLevel {
    mean: i32,
    deviation: i32,
    /// Follows the mean slowly, so that a gradual increase becomes visible as a difference.
    slow_mean: i32,
}

impl UsualLevel {
    pub(super) fn mean(&self) -> Level {
        Level(self.mean)
    }

    pub(super) fn slow_mean(&self) -> Level {
        Level(self.slow_mean)
    }

    pub(super) fn is_outlier(&self, level: Level) -> bool {
        level.0.saturating_sub(self.mean)
            > self.deviation.saturating_mul(MIN_OUTLIER_DEVIATIONS).max(MIN_OUTLIER)
    }

    pub(super) fn has_drifted(&self) -> bool {
        self.mean.saturating_sub(self.slow_mean) > MAX_DRIFT
    }

    /// Accepts the current mean as usual, which ends a drift.
    pub(super) fn accept_drift(&mut self) {
        self.slow_mean = self.mean;
    }

    /// Learns a window after `windows` others. The first ones have equal weight, so that none dominates.
    pub(super) fn learn(&mut self, level: Level, windows: u32) {
        let seen = windows.saturating_add(1);
        let error = level.0.saturating_sub(self.mean);
        let max_step =
            self.deviation.saturating_mul(MAX_STEP_DEVIATIONS).saturating_add(MIN_STEP_LIMIT).max(0);
        let error = if windows < HOUR { error } else { error.clamp(-max_step, max_step) };
        self.mean = self.mean.saturating_add(fraction(error, seen.min(FAST_WINDOWS)));
        let change = error.saturating_abs().saturating_sub(self.deviation);
        self.deviation = self.deviation.saturating_add(fraction(change, seen.min(FAST_WINDOWS)));
        self.slow_mean = self
            .slow_mean
            .saturating_add(fraction(self.mean.saturating_sub(self.slow_mean), seen.min(SLOW_WINDOWS)));
        if windows < WEEK {
            self.accept_drift();
        }
    }
}

fn fraction(change: i32, parts: u32) -> i32 {
    change / i32::try_from(parts.max(1)).unwrap_or(i32::MAX)
}
