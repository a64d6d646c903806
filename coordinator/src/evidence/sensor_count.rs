//! The number of sensors in the cluster, for thresholds that depend on it.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::time::Instant;

/// How long the largest number counts. When sensors reconnect after a coordinator has failed, their number seems to
/// drop; a threshold that follows immediately would cause false alarms.
const REMEMBER_FOR: Duration = Duration::from_secs(60);
/// Up to this number of sensors, no evidence waits for that of others.
const SMALL_FLEET: usize = 100;
/// The wait for each further sensor, and the longest one. In it, 10,000 idle hosts send 25 records over each link.
const GATHER_PER_SENSOR: Duration = Duration::from_micros(10);
const MAX_GATHER: Duration = Duration::from_millis(20);

/// The number of sensors. Clones share the same values.
#[derive(Debug, Clone, Default)]
pub struct SensorCount {
    /// The last count, over all coordinators that responded.
    counted: Arc<AtomicUsize>,
    /// Decreasing numbers with their times. The first one is the largest of the last minute.
    recent_maxima: Arc<Mutex<VecDeque<(Instant, usize)>>>,
}

impl SensorCount {
    /// Records a count that this coordinator made.
    pub fn record_own(&self, sensors: usize) {
        self.counted.store(sensors, Ordering::Relaxed);
        self.record_from_peer(sensors);
    }

    /// Records a count that another coordinator made.
    pub fn record_from_peer(&self, sensors: usize) {
        let now = Instant::now();
        let mut maxima = self.recent_maxima.lock().unwrap_or_else(PoisonError::into_inner);
        while maxima.back().is_some_and(|(_, smaller)| *smaller <= sensors) {
            maxima.pop_back();
        }
        maxima.push_back((now, sensors));
        while maxima.front().is_some_and(|(at, _)| now.duration_since(*at) > REMEMBER_FOR) {
            maxima.pop_front();
        }
    }

    /// Returns the last count, to send it to other coordinators. They find the largest of the last minute themselves.
    #[must_use]
    pub fn last_count(&self) -> usize {
        self.counted.load(Ordering::Relaxed)
    }

    /// Returns how long to gather evidence after some was passed on, so that one wake-up serves many sensors.
    pub(crate) fn gather_for(&self) -> Duration {
        let further = u32::try_from(self.last_count().saturating_sub(SMALL_FLEET)).unwrap_or(u32::MAX);
        GATHER_PER_SENSOR.saturating_mul(further).min(MAX_GATHER)
    }

    /// Returns the number of sensors to use for thresholds: the largest of the last minute.
    #[must_use]
    pub fn recent_maximum(&self) -> usize {
        let maxima = self.recent_maxima.lock().unwrap_or_else(PoisonError::into_inner);
        maxima.front().map_or(0, |(_, sensors)| *sensors)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_fleets_gather_evidence() {
        let count = SensorCount::default();
        for (sensors, millis) in [(100, 0), (1_000, 9), (10_000, 20)] {
            count.record_own(sensors);
            assert_eq!(count.gather_for(), Duration::from_millis(millis));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_number_of_sensors_decreases_only_after_a_minute() {
        let count = SensorCount::default();
        count.record_own(4);
        count.record_from_peer(9);
        count.record_own(2);
        assert_eq!((count.recent_maximum(), count.last_count()), (9, 2));
        tokio::time::advance(REMEMBER_FOR + Duration::from_secs(1)).await;
        count.record_own(3);
        assert_eq!(count.recent_maximum(), 3);
    }
}
