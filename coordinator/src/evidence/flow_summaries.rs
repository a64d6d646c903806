//! Summaries of the flows that sensors reported to this coordinator. They are in memory only.
//!
//! Invariants: memory is limited to [`MAX_BYTES`], and the oldest windows lose their detail first, which is counted; each sensor
//! has a limit that it is informed of, and windows beyond it are dropped; summaries are never evidence. Results are
//! separate for each sensor, so that a flow that two sensors saw is not counted twice.

mod coarse;
mod query;

pub use query::{FlowQuery, FlowQueryResult};

use crate::pipeline_metrics::PipelineMetrics;
use coarse::CoarseWindows;
use netguard_core::{
    rate::{Rate, TokenBucket},
    time::Timestamp,
};
use netguard_proto::convert::{FlowEntry, FlowWindow};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// Memory for windows, which is enough for about 300,000 conversations.
pub const MAX_BYTES: usize = 64 << 20;
/// The maximum age of a window.
pub const MAX_AGE: Duration = Duration::from_secs(24 * 3_600);
/// The most encoded bytes that a single sensor may send per second: 400 conversations every 10 s.
pub const MAX_RATE_PER_SENSOR: u32 = 4_096;
/// The least that a sensor may send. A smaller window would have too few conversations to be useful.
const MIN_RATE_PER_SENSOR: u32 = 256;
/// What all sensors together may send per second. An hour of it fits into [`MAX_BYTES`], since decoded windows take
/// about twice their encoded size. With more than 36 busy sensors older windows keep only their largest conversations.
const MAX_TOTAL_RATE: usize = 9_216;
/// A sensor that was disconnected for up to a minute may send its stored windows at once.
const BURST: Duration = Duration::from_secs(60);

/// A window of one sensor.
#[derive(Debug)]
struct StoredWindow {
    sensor: Arc<str>,
    window: FlowWindow,
    bytes: usize,
}

impl StoredWindow {
    fn new(sensor: Arc<str>, window: FlowWindow) -> Arc<Self> {
        let services: usize = window.entries.iter().map(|entry| entry.service.len()).sum();
        let bytes = size_of::<Self>() + window.entries.len() * size_of::<FlowEntry>() + services;
        Arc::new(Self { sensor, window, bytes })
    }
}

#[derive(Debug, Default)]
struct WindowStore {
    coarse: CoarseWindows,
    windows: VecDeque<Arc<StoredWindow>>,
    bytes: usize,
}

/// The stored summaries. Clones share the same memory.
#[derive(Debug, Clone)]
pub struct FlowSummaries {
    store: Arc<Mutex<WindowStore>>,
    max_bytes: usize,
    metrics: PipelineMetrics,
}

impl FlowSummaries {
    #[must_use]
    pub fn new(metrics: PipelineMetrics) -> Self {
        Self { store: Arc::default(), max_bytes: MAX_BYTES, metrics }
    }

    pub(crate) fn with_max_bytes(self, max_bytes: usize) -> Self {
        Self { max_bytes, ..self }
    }

    /// Returns how many encoded bytes each of `sensors` sensors may send per second.
    #[must_use]
    pub fn rate_per_sensor(sensors: usize) -> u32 {
        let share = MAX_TOTAL_RATE.saturating_mul(4) / sensors.max(1);
        u32::try_from(share).unwrap_or(u32::MAX).clamp(MIN_RATE_PER_SENSOR, MAX_RATE_PER_SENSOR)
    }

    /// Stores a window, and removes the oldest ones if they are too old or if there is no space left.
    pub fn add_window(&self, sensor: Arc<str>, window: FlowWindow, now: Timestamp) {
        let stored = StoredWindow::new(sensor, window);
        let mut held = self.lock_store();
        held.bytes += stored.bytes;
        held.windows.push_back(stored);
        let mut dropped = 0;
        while let Some(oldest) = held.windows.front().cloned() {
            let is_expired = now.since(oldest.window.end) > MAX_AGE;
            if !is_expired && held.bytes + held.coarse.bytes <= self.max_bytes {
                break;
            }
            dropped += u64::from(!is_expired);
            held.bytes -= oldest.bytes;
            held.windows.pop_front();
            held.coarse.add(&oldest);
            held.coarse.trim(self.max_bytes / 4 * 3, now);
        }
        held.coarse.trim(self.max_bytes, now);
        self.metrics
            .flow_summary_bytes
            .set(i64::try_from(held.bytes + held.coarse.bytes).unwrap_or(i64::MAX));
        drop(held);
        if dropped > 0 {
            self.metrics.count_dropped("flows", "window_full", dropped);
        }
    }

    /// Calls `visit` for each conversation since a time. This can take long, like a query.
    pub(super) fn for_each_since(&self, since: Timestamp, visit: impl FnMut(&FlowEntry)) {
        let windows = self.windows();
        windows
            .iter()
            .filter(|kept| kept.window.end >= since)
            .flat_map(|kept| &kept.window.entries)
            .for_each(visit);
    }

    /// Returns the current windows, without copying their contents.
    fn windows(&self) -> Vec<Arc<StoredWindow>> {
        let held = self.lock_store();
        held.coarse.windows().chain(&held.windows).cloned().collect()
    }

    fn lock_store(&self) -> MutexGuard<'_, WindowStore> {
        self.store.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Limits what one stream may send: a token bucket that fills at one and a half times the sensor's limit, since clocks
/// differ and windows can arrive a little early.
#[derive(Debug)]
pub struct ByteBudget(TokenBucket);

impl ByteBudget {
    #[must_use]
    pub fn new(bytes_per_second: u32) -> Self {
        let burst = u64::from(bytes_per_second) * BURST.as_secs() * 3 / 2;
        Self(TokenBucket::full(Rate { burst, period: BURST }, Instant::now().into_std()))
    }

    /// Whether `bytes` may be accepted now. If so, they are counted.
    pub fn try_consume(&mut self, bytes: usize) -> bool {
        self.0.try_spend(bytes as u64, Instant::now().into_std()).is_ok()
    }
}

#[cfg(test)]
mod tests;
