//! Measures how regular a series of intervals is.
//!
//! The median and the median absolute deviation are measures of RITA (activecm/rita, beacon analysis): missed
//! or additional calls do not change them. RITA's third measure, Bowley's skewness, is not used: for 15
//! intervals with even jitter it varies by ±0.3, while random ones have 0.26. The number of intervals near
//! the median distinguishes the two instead.

/// Number of intervals that are evaluated together. This many random intervals are all near their median at
/// most 3 times in 100,000 (simulated with exponential and log-normal intervals). RITA requires 23 calls in
/// version 4, and 4 with a history of hours in version 5.
pub(super) const WINDOW: usize = 15;

/// Shortest median interval. Programs at work and pages on a screen call more often; implants sleep for
/// seconds to hours.
const MIN_MEDIAN_MS: u32 = 2_000;

/// Maximum deviation of regular calls from the median, in thousandths of it. Even jitter of ±30 % has 150, of
/// ±50 % 250; random calls have 690.
const MAX_DEVIATION: u64 = 250;

/// Minimum number of three intervals that are within half the median of it. One of three may be longer
/// because of a missed call, or shorter because of an additional one. Of random calls, one in three is near.
const NEAR_OF_THREE: usize = 2;

/// Maximum deviation of a plain timer, in thousandths of its period and in milliseconds, whichever is more.
/// Scheduling, name resolution and the handshake cause it. The lowest jitter configured for implants, ±5 %,
/// has 25 thousandths.
const TIMER_DEVIATION: u64 = 20;
const TIMER_DEVIATION_MS: u64 = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rhythm {
    /// Constant intervals, as of any program with a timer.
    Timer {
        median_ms: u32,
    },
    /// Intervals spread evenly around a mean, to avoid the pattern of a timer.
    Jittered {
        median_ms: u32,
        /// No call was missed, and there were no additional ones.
        is_even: bool,
    },
    Irregular,
}

impl Rhythm {
    /// Determines the rhythm of the first [`WINDOW`] intervals, given in milliseconds and any order.
    pub(super) fn measure(intervals_ms: &[u32]) -> Self {
        let mut sorted = [0; WINDOW];
        let count = intervals_ms.len().min(WINDOW);
        let Some(sorted) = sorted.get_mut(..count) else { return Self::Irregular };
        sorted.copy_from_slice(intervals_ms.get(..count).unwrap_or_default());
        let median_ms = median(sorted);
        if median_ms < MIN_MEDIAN_MS {
            return Self::Irregular;
        }
        sorted.iter_mut().for_each(|interval| *interval = interval.abs_diff(median_ms));
        let near = sorted.iter().filter(|deviation| **deviation <= median_ms / 2).count();
        let (deviation, period) = (u64::from(median(sorted)), u64::from(median_ms));
        if near * 3 < count * NEAR_OF_THREE || deviation * 1_000 > period * MAX_DEVIATION {
            Self::Irregular
        } else if deviation <= (period * TIMER_DEVIATION / 1_000).max(TIMER_DEVIATION_MS) {
            Self::Timer { median_ms }
        } else {
            Self::Jittered { median_ms, is_even: near == count }
        }
    }
}

/// Returns the median, the lower one of two; 0 if there are no values.
pub(super) fn median(values: &mut [u32]) -> u32 {
    values.sort_unstable();
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missed_calls_and_jitter_do_not_hide_a_rhythm() {
        let timer = [60_000, 60_010, 59_990, 120_000, 60_000, 60_020, 60_000, 8_000];
        assert_eq!(Rhythm::measure(&timer), Rhythm::Timer { median_ms: 60_000 });
        let jittered = [42_000, 78_000, 55_000, 66_000, 120_000, 49_000, 71_000, 60_000];
        assert_eq!(Rhythm::measure(&jittered), Rhythm::Jittered { median_ms: 60_000, is_even: false });
        assert_eq!(Rhythm::measure(&[3_000, 90_000, 12_000, 700_000, 20_000, 5_000]), Rhythm::Irregular);
        assert_eq!(Rhythm::measure(&[1_000; 19]), Rhythm::Irregular, "a program at work");
        assert_eq!(Rhythm::measure(&[]), Rhythm::Irregular);
    }
}
