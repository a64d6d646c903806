//! Measures how long syncs take.

use netguard_daemon::metrics::prometheus_client::metrics::histogram::Histogram;
use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::time::Instant;

/// Upper bounds of the histogram's buckets in seconds: from a good SSD to a disk that stalls.
const BUCKETS: [f64; 11] = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0, 5.0];
/// Time for which a slow sync counts as an indication of what the disk may do again.
const SLOWEST_WINDOW: Duration = Duration::from_secs(60);
/// Each sync changes the usual duration by one part in this many.
const USUAL_OF: u64 = 8;

/// Records how long the disk takes to make the log durable. Clones share their records.
#[derive(Debug, Clone)]
pub(crate) struct SyncTimes {
    pub(crate) durations: Histogram,
    slowest: Arc<Mutex<Option<(Duration, Instant)>>>,
    usual_micros: Arc<AtomicU64>,
    /// An additional duration of each sync, set by tests.
    #[cfg(test)]
    pub(crate) stall: Arc<Mutex<Duration>>,
}

impl Default for SyncTimes {
    fn default() -> Self {
        Self {
            durations: Histogram::new(BUCKETS),
            slowest: Arc::default(),
            usual_micros: Arc::default(),
            #[cfg(test)]
            stall: Arc::default(),
        }
    }
}

impl SyncTimes {
    pub(super) fn record(&self, duration: Duration) {
        self.durations.observe(duration.as_secs_f64());
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX) / USUAL_OF;
        // Only the thread that syncs writes this.
        let others = self.usual_micros.load(Relaxed) / USUAL_OF * (USUAL_OF - 1);
        self.usual_micros.store(others + micros, Relaxed);
        let mut slowest = self.slowest.lock().unwrap_or_else(PoisonError::into_inner);
        if slowest.is_none_or(|(slowest, at)| duration >= slowest || at.elapsed() > SLOWEST_WINDOW) {
            *slowest = Some((duration, Instant::now()));
        }
    }

    #[cfg(test)]
    #[allow(clippy::disallowed_methods, reason = "it simulates a slow disk")]
    pub(super) fn stall(&self) {
        let stall = *self.stall.lock().unwrap();
        std::thread::sleep(stall);
    }

    /// Returns the average duration of the latest syncs.
    pub(crate) fn usual(&self) -> Duration {
        Duration::from_micros(self.usual_micros.load(Relaxed))
    }

    /// Returns the duration of the slowest sync of the last minute.
    pub(crate) fn slowest(&self) -> Duration {
        let slowest = *self.slowest.lock().unwrap_or_else(PoisonError::into_inner);
        slowest
            .filter(|(_, at)| at.elapsed() <= SLOWEST_WINDOW)
            .map_or(Duration::ZERO, |(slowest, _)| slowest)
    }
}
