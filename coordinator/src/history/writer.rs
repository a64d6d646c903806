//! The thread that writes the history to the disk.
//!
//! Invariant: no other part of the coordinator waits for it, except snapshots of the ledger, for a limited time.

use super::{journal::Journal, metrics::HistoryMetrics, recent::Recent, segments::Segments};
use crate::coalesce::wait_for_more;
use netguard_cluster::wall_clock;
use netguard_core::{shard::NodeId, time::Timestamp};
use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// The pause after a write, in which further records are collected for the next one.
const SYNC_INTERVAL: Duration = Duration::from_millis(10);
/// The pause after a slow write, as a multiple of its duration. So the Raft log has the disk nine tenths of the time.
const PAUSE_FACTOR: u32 = 9;
/// Maximum pause. During this time, memory can hold the records of 150,000 events a second.
const MAX_SYNC_INTERVAL: Duration = Duration::from_millis(200);
/// The pause after an error.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const CLEAN_UP_INTERVAL: Duration = Duration::from_secs(60);
/// The most records taken from memory at once, while those who add events wait.
const MAX_TAKEN: usize = 256;

#[derive(Debug)]
pub(super) struct Writer {
    pub(super) journal: Journal,
    pub(super) recent: Arc<Recent>,
    pub(super) segments: Arc<Segments>,
    /// The number of the newest durable record.
    pub(super) durable: watch::Sender<u64>,
    pub(super) metrics: HistoryMetrics,
    pub(super) node: NodeId,
    /// Whether the last write failed.
    pub(super) is_failing: Arc<AtomicBool>,
}

impl Writer {
    /// Writes until all senders of `wake` were dropped.
    pub(super) fn run(mut self, wake: &Receiver<()>) {
        crate::thread_priority::lower();
        self.clean_up(wall_clock::now());
        let mut cleaned_up = Instant::now();
        loop {
            // A thread that pauses because of an error tries again without a new event.
            let patience = if self.is_failing() { Duration::ZERO } else { CLEAN_UP_INTERVAL };
            let is_open = !matches!(wake.recv_timeout(patience), Err(RecvTimeoutError::Disconnected));
            let began = Instant::now();
            self.write();
            if !is_open {
                return;
            }
            let pause = (began.elapsed() * PAUSE_FACTOR).clamp(SYNC_INTERVAL, MAX_SYNC_INTERVAL);
            if cleaned_up.elapsed() >= CLEAN_UP_INTERVAL {
                self.clean_up(wall_clock::now());
                cleaned_up = Instant::now();
            }
            wait_for_more(if self.is_failing() { RETRY_INTERVAL } else { pause });
        }
    }

    fn is_failing(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed)
    }

    /// Writes all records that are not on the disk yet, or as many as possible.
    pub(super) fn write(&mut self) {
        loop {
            let has_all = !self.journal.is_full() && self.take_records();
            match self.make_durable() {
                Ok(()) if has_all => return,
                Ok(()) => {}
                Err(error) => return self.report(&error),
            }
        }
    }

    /// Takes records from memory until a block is full. Returns whether there are no more.
    fn take_records(&mut self) -> bool {
        while !self.journal.is_full() {
            match self.recent.read(self.journal.next(), MAX_TAKEN) {
                Ok(records) if records.is_empty() => return true,
                Ok(records) => {
                    for record in &records {
                        if !self.journal.add(record) {
                            self.metrics.dropped.count("history", "too_long");
                        }
                        self.metrics.events.inc();
                        if self.journal.is_full() {
                            break;
                        }
                    }
                }
                Err(first) => {
                    if let Err(error) = self.skip_to(first) {
                        self.report(&error);
                        return true;
                    }
                }
            }
        }
        false
    }

    /// Continues with record `first`, because memory was full and earlier records were removed before they could be
    /// written.
    fn skip_to(&mut self, first: u64) -> io::Result<()> {
        let lost = first - self.journal.next();
        let stored = self.journal.skip_to(first)?;
        self.publish(stored);
        self.metrics.dropped.count_many("history", "too_slow", lost);
        tracing::warn!(
            events = lost,
            "events are missing in the history, because the disk could not be written or was too slow"
        );
        Ok(())
    }

    /// Makes all taken records durable. If the disk is full, deletes the oldest records.
    fn make_durable(&mut self) -> io::Result<()> {
        loop {
            let error = match self.journal.flush() {
                Ok(stored) => {
                    self.publish(stored);
                    if self.is_failing.swap(false, Ordering::Relaxed) {
                        tracing::info!("the history of events is written again");
                    }
                    return Ok(());
                }
                Err(error) => error,
            };
            if !is_full(&error) || !self.journal.delete_oldest()? {
                return Err(error);
            }
            self.metrics.dropped.count("history", "segment_disk_full");
        }
    }

    /// Publishes the number of durable records. Records before number `stored` are in segments.
    fn publish(&mut self, stored: Option<u64>) {
        self.durable.send_replace(self.journal.next() - 1);
        if let Some(stored) = stored {
            self.recent.trim(stored);
            self.metrics.bytes.set(i64::try_from(self.segments.bytes()).unwrap_or(i64::MAX));
        }
    }

    /// Deletes records that exceed the maximum age or size.
    pub(super) fn clean_up(&mut self, now: Timestamp) {
        match self.journal.clean_up(now) {
            Ok(None) => {}
            Ok(stored) => self.publish(stored),
            Err(error) => self.report(&error),
        }
        if let Some(oldest) = self.segments.start() {
            self.recent.forget_replaced(&oldest.before, self.node);
        }
        self.metrics.bytes.set(i64::try_from(self.segments.bytes()).unwrap_or(i64::MAX));
    }

    /// Logs the first error of several in a row.
    fn report(&mut self, error: &io::Error) {
        if !self.is_failing.swap(true, Ordering::Relaxed) {
            tracing::warn!(%error, "cannot write the history of events: check the disk. Decisions do not depend on it");
        }
    }
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
