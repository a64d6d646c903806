//! The history of events: all events that this coordinator knows, in one order, in memory and on its disk.
//!
//! Invariants: adding an event never waits for the disk; nothing else depends on the history, so that a fault of
//! the disk costs old events and no decision; its size is limited in bytes and in age; readers need the same memory
//! however much there is.
//!
//! * `recent` has the newest records in memory; `writer` takes them from there to the disk
//! * `journal` writes blocks of records (`record`, `block`) to segments, and deletes old ones
//! * `segments` is what is on the disk, for the writer and all readers; `segment` parses one
//! * `reader` reads on from the disk where memory does not reach back
//! * `given` writes a whole history at once

mod block;
mod config;
pub(crate) mod cursor;
mod emitted;
mod given;
mod journal;
mod metrics;
mod reader;
mod recent;
mod record;
mod segment;
mod segments;
#[cfg(feature = "simulation")]
mod simulated;
#[cfg(test)]
mod tests;
mod volume;
mod writer;

pub use config::HistoryConfig;
pub use cursor::{Cursor, InvalidCursor};
pub(crate) use cursor::{LogPosition, WHOLE_ENTRY};
pub use emitted::EmittedEvent;
pub use given::write_history;
pub(crate) use reader::{HistoryReader, ReadRecords};
pub(crate) use record::{MAX_RECORD_BYTES, Record};
pub use segment::events_of_segment;
pub(crate) use segments::{Bookmark, Place};
#[cfg(feature = "simulation")]
pub(crate) use simulated::StoredRecords;

use anyhow::Context as _;
use config::DIRECTORY;
use journal::{Journal, Limits, Opened};
use metrics::HistoryMetrics;
use netguard_cluster::{store::run_blocking, wall_clock::now};
use netguard_core::{shard::NodeId, time::Timestamp};
use netguard_daemon::metrics::Metrics;
use netguard_proto::convert::Condition;
use recent::{MAX_RECENT, MAX_UNWRITTEN, Recent};
use segments::Segments;
use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{SyncSender, sync_channel},
    },
    time::Duration,
};
use tokio::{sync::watch, task::spawn_blocking};
pub(crate) use volume::Volume;
use writer::Writer;

/// People are notified when events that a reader still needs fill this share of the history's size, or are older
/// than this share of its time.
const ALARMING_SHARE: f64 = 0.8;

/// The events of this coordinator in one order. Clones share the same history, which is closed with the last one.
#[derive(Debug, Clone)]
pub struct History {
    recent: Arc<Recent>,
    disk: Option<Disk>,
    /// Whether the last write to the disk failed.
    is_failing: Arc<AtomicBool>,
    /// The coordinator's data directory, if it has one.
    data_dir: Option<PathBuf>,
}

#[derive(Debug, Clone)]
struct Disk {
    segments: Arc<Segments>,
    /// The largest age of events.
    keep: Duration,
    /// The largest size on the disk, in bytes.
    max_size: u64,
    /// Wakes the writer thread. One message is enough for any number of records.
    wake: SyncSender<()>,
    /// The number of the newest durable record.
    durable: watch::Receiver<u64>,
}

impl History {
    /// Opens the history of a node below its data directory. If that fails, logs the reason, and the node works
    /// without stored events.
    pub async fn open(config: HistoryConfig, data_dir: &Path, node: NodeId, metrics: &mut Metrics) -> Self {
        let metrics = HistoryMetrics::register(metrics);
        let place = Some(data_dir.to_owned());
        if config.max_bytes() == 0 {
            return Self { data_dir: place, ..Self::in_memory() };
        }
        let (dir, limits) = (data_dir.join(DIRECTORY), Limits { config, volume: Volume::of });
        let history = Self::open_dir(&dir, limits, node, metrics).await.unwrap_or_else(|error| {
            let dir = dir.display();
            tracing::warn!(%dir, error = format!("{error:#}"), "cannot store the history of events: check the directory and restart");
            Self { is_failing: Arc::new(true.into()), ..Self::in_memory() }
        });
        Self { data_dir: place, ..history }
    }

    /// Returns a history that has only the newest events.
    #[must_use]
    pub fn in_memory() -> Self {
        let start = Place { next: 1, ..Place::default() };
        let recent = Arc::new(Recent::new(start, Vec::new(), MAX_RECENT));
        Self { recent, disk: None, is_failing: Arc::default(), data_dir: None }
    }

    async fn open_dir(
        dir: &Path,
        limits: Limits,
        node: NodeId,
        metrics: HistoryMetrics,
    ) -> anyhow::Result<Self> {
        let (dir, dropped, keep) = (dir.to_owned(), metrics.dropped.clone(), limits.config.keep.0);
        let volume = dir.parent().and_then(|parent| Volume::of(parent).ok());
        let max_size = limits.config.max_bytes().min(volume.map_or(u64::MAX, |volume| volume.size / 2));
        let opened = spawn_blocking(move || Journal::open(&dir, limits, dropped)).await??;
        let Opened { journal, segments, start, records } = opened;
        let recent = Arc::new(Recent::new(start, records, MAX_UNWRITTEN));
        let (durable_sender, durable) = watch::channel(*recent.newest().borrow());
        let (wake, woken) = sync_channel(1);
        let writer = Writer {
            journal,
            recent: Arc::clone(&recent),
            segments: Arc::clone(&segments),
            durable: durable_sender,
            metrics,
            node,
            is_failing: Arc::default(),
        };
        let is_failing = Arc::clone(&writer.is_failing);
        std::thread::Builder::new()
            .name("history".to_owned())
            .spawn(move || writer.run(&woken))
            .context("no thread for the history: check the limit of processes (ulimit -u)")?;
        Ok(Self {
            recent,
            disk: Some(Disk { segments, keep, max_size, wake, durable }),
            is_failing,
            data_dir: None,
        })
    }

    /// Returns the largest size on the disk in bytes, and the largest age of events.
    pub(crate) fn capacity(&self) -> Option<(u64, Duration)> {
        self.disk.as_ref().map(|disk| (disk.max_size, disk.keep))
    }

    /// Returns whether events are stored on the disk.
    pub(crate) fn is_durable(&self) -> bool {
        self.disk.is_some()
    }

    /// Returns the condition that an operator has to resolve, if events cannot be written to the disk.
    pub(crate) fn condition(&self) -> Option<Condition> {
        let what = "events are not stored: check the disk of the coordinator, and its log for the reason";
        let condition = || Condition { name: "history.failing".to_owned(), what: what.to_owned() };
        self.is_failing.load(Ordering::Relaxed).then(condition)
    }

    /// Returns the condition that an operator has to resolve, if the disk of the coordinator is nearly full.
    pub(crate) fn short_disk(&self) -> Option<Condition> {
        let data_dir = self.data_dir.as_ref()?;
        let volume = Volume::of(data_dir).ok().filter(|volume| volume.is_short())?;
        let what = format!(
            "only {} MiB are free for {}, and on a full disk a coordinator stops, or a single host keeps changes only in memory: make space",
            volume.available >> 20,
            data_dir.display()
        );
        Some(Condition { name: "disk.short".to_owned(), what })
    }

    /// Adds the record that `make` returns for the current positions in all streams. Returns whether there was one.
    pub(crate) fn add(&self, make: impl FnOnce(&Cursor) -> Option<Record>) -> bool {
        let is_added = self.recent.add(make);
        if let Some(disk) = self.disk.as_ref().filter(|_| is_added) {
            // If the channel is full, the thread will wake up anyway.
            let _ = disk.wake.try_send(());
        }
        is_added
    }

    /// Returns whether events after a position are deleted soon. `oldest` is the time of the first of them.
    pub(crate) fn deletes_soon(&self, position: &Cursor, oldest: Timestamp) -> bool {
        self.disk.as_ref().is_some_and(|disk| {
            now().since(oldest) >= disk.keep.mul_f64(ALARMING_SHARE)
                || disk.segments.share_behind(position) >= ALARMING_SHARE
        })
    }

    /// Returns the number of the newest record. The receiver is notified of each new one.
    pub(crate) fn newest(&self) -> watch::Receiver<u64> {
        self.recent.newest()
    }

    /// Returns the place after all records.
    pub(crate) fn end(&self) -> Place {
        self.recent.end()
    }

    /// Returns the number of the oldest record, which is 1 until some are deleted.
    pub(crate) fn first(&self) -> u64 {
        let in_memory = self.recent.start().0.next;
        let on_disk = self.disk.as_ref().and_then(|disk| disk.segments.start());
        on_disk.map_or(in_memory, |start| start.next.min(in_memory))
    }

    /// Returns the coordinator's data directory, if events are stored below it.
    pub(crate) fn data_dir(&self) -> Option<&Path> {
        self.data_dir.as_deref().filter(|_| self.is_durable())
    }

    /// Returns when the oldest record was made, if there is one.
    pub(crate) fn begins_at(&self) -> Option<Timestamp> {
        let oldest = self.disk.as_ref().and_then(|disk| disk.segments.oldest());
        oldest.map(|(segment, _)| segment.recorded_at).or_else(|| self.recent.start().1)
    }

    /// Returns a reader whose first record has number `next`.
    pub(crate) fn reader(&self, next: u64) -> HistoryReader {
        HistoryReader::new(self.clone(), next, None)
    }

    pub(crate) fn reader_at(&self, bookmark: Bookmark) -> HistoryReader {
        HistoryReader::new(self.clone(), bookmark.place.next, bookmark.open)
    }

    /// Returns a place where `is_before` is true, as it is at all places before that one, and no more than a block
    /// before the last such place. `is_before` gets the positions in all streams, and when the next record was
    /// made.
    ///
    /// Errors: there is none. The oldest place in the history.
    pub(crate) async fn find(
        &self,
        is_before: impl Fn(&Cursor, Timestamp) -> bool + Send + 'static,
    ) -> Result<Place, Place> {
        let (start, recorded_at) = self.recent.start();
        if is_before(&start.before, recorded_at.unwrap_or_else(now)) {
            return Ok(start);
        }
        let Some(disk) = &self.disk else { return Err(start) };
        let segments = Arc::clone(&disk.segments);
        let found = run_blocking(move || segments.find(is_before).ok_or_else(|| segments.start()));
        match found.await {
            Ok(Ok(found)) => Ok(found),
            Ok(Err(Some(oldest))) => Err(oldest),
            Ok(Err(None)) | Err(_) => Err(start),
        }
    }

    /// Returns places that divide the records right before number `next`, oldest first: the first one in memory, or
    /// the blocks of one segment. There are none if the history begins there.
    pub(crate) async fn places_before(&self, next: u64) -> Vec<Bookmark> {
        let (start, _) = self.recent.start();
        if start.next < next {
            return vec![Bookmark { place: start, open: None }];
        }
        let Some(disk) = &self.disk else { return Vec::new() };
        let segments = Arc::clone(&disk.segments);
        // An error means that the runtime stops.
        run_blocking(move || segments.places_before(next)).await.unwrap_or_default()
    }

    /// Waits while the disk is far behind, for callers whose events are safe elsewhere meanwhile. A disk that has
    /// failed or hangs delays them by a second at most.
    pub(crate) async fn wait_for_room(&self) {
        let Some(disk) = &self.disk else { return };
        let (newest, most) = (*self.newest().borrow(), MAX_UNWRITTEN as u64);
        let is_behind = |durable: &u64| (most / 8..most).contains(&newest.saturating_sub(*durable));
        let mut durable = disk.durable.clone();
        let room = durable.wait_for(|durable| !is_behind(durable) || self.is_failing.load(Ordering::Relaxed));
        let _ = tokio::time::timeout(Duration::from_secs(1), room).await;
    }

    /// Waits until everything that was added is durable, or until the disk has failed.
    pub(crate) async fn flush(&self) {
        let Some(disk) = &self.disk else { return };
        let newest = *self.newest().borrow();
        // An error means that the thread has ended.
        let _ = disk.durable.clone().wait_for(|durable| *durable >= newest).await;
    }
}
