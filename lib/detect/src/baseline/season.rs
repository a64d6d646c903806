//! Learns the usual peak of each hour of the week.

use super::level::Level;
use serde::{Deserialize, Serialize};

const HOURS: u64 = 168;
const ROW: usize = 28;
/// Highest level that an hour can have, in doublings.
const MAX_LEVEL: u8 = 15;

/// The peak level for each hour of the week in whole doublings, stored in half a byte each.
///
/// A lookup also considers the neighbouring hours and the same hours of the previous day, because jobs run
/// late, and clocks change in spring and autumn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Season([[u8; ROW]; 3]);

/// An hour of the week, beginning with Thursday like the Unix epoch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HourOfWeek(u8);

impl HourOfWeek {
    pub(super) fn of(at: netguard_core::time::Timestamp) -> Self {
        Self(u8::try_from(at.as_secs() / 3600 % HOURS).unwrap_or(0))
    }

    fn before(self, hours: u64) -> Self {
        Self(u8::try_from((u64::from(self.0) + HOURS - hours) % HOURS).unwrap_or(0))
    }
}

impl Season {
    /// Returns the usual peak at an hour.
    pub(super) fn usual_at(&self, hour: HourOfWeek) -> u8 {
        let candidates = [HOURS - 1, 0, 1, 23, 24, 25];
        candidates.into_iter().map(|hours| self.get(hour.before(hours))).max().unwrap_or(0)
    }

    /// Learns the peak of an hour. After a week of observation (`is_trained`), only half of an excess is
    /// learned, so that a new job becomes usual after some repetitions, but not after one.
    pub(super) fn learn(&mut self, hour: HourOfWeek, peak: Level, is_trained: bool) {
        let peak = peak.doublings().min(MAX_LEVEL);
        let (known, usual) = (self.get(hour), self.usual_at(hour));
        let learnt = if !is_trained {
            known.max(peak)
        } else if peak > usual {
            usual + (peak - usual).div_ceil(2)
        } else {
            peak.max(known.saturating_sub(1))
        };
        self.set(hour, learnt);
    }

    fn get(&self, HourOfWeek(hour): HourOfWeek) -> u8 {
        let (place, shift) = place(hour);
        self.0.as_flattened().get(place).map_or(0, |pair| pair >> shift & MAX_LEVEL)
    }

    fn set(&mut self, HourOfWeek(hour): HourOfWeek, doublings: u8) {
        let (place, shift) = place(hour);
        if let Some(pair) = self.0.as_flattened_mut().get_mut(place) {
            *pair = *pair & !(MAX_LEVEL << shift) | doublings << shift;
        }
    }
}

fn place(hour: u8) -> (usize, u8) {
    (usize::from(hour / 2), hour % 2 * 4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_hour_is_stored_separately() {
        let mut season = Season::default();
        for hour in 0..168 {
            season.set(HourOfWeek(hour), hour % 16);
        }
        assert!((0..168).all(|hour| season.get(HourOfWeek(hour)) == hour % 16));
    }

    #[test]
    fn a_new_nightly_job_becomes_usual_after_a_few_nights() {
        let mut season = Season::default();
        let job = Level(12 * Level::DOUBLING);
        let nights = (0..7).map(|night| HourOfWeek(night * 24 + 2));
        let usual: Vec<_> = nights
            .map(|hour| {
                let usual = season.usual_at(hour);
                season.learn(hour, job, true);
                usual
            })
            .collect();
        assert_eq!(usual, [0, 6, 9, 11, 12, 12, 12]);
    }
}
