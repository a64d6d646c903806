//! The history of a simulated machine. The records that were written survive a power cut, and the others are lost.

use super::{
    Disk, History, HistoryConfig,
    recent::{MAX_UNWRITTEN, Recent},
    record::Record,
    segments::Place,
};
use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc::sync_channel},
    time::Duration,
};
use tokio::{sync::watch, time::sleep};

/// The most records written at once.
const MAX_WRITTEN: usize = 256;

/// The records on the disk of a simulated machine. Clones are handles to the same disk.
#[derive(Debug, Clone, Default)]
pub(crate) struct StoredRecords(Arc<Mutex<Vec<Record>>>);

impl StoredRecords {
    fn records(&self) -> MutexGuard<'_, Vec<Record>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl History {
    /// Opens the history with the stored records, and stores new ones in a task of the current runtime. `write_delay`
    /// returns the time that the next write takes.
    pub(crate) fn simulated(
        stored: StoredRecords,
        write_delay: impl Fn() -> Duration + Send + 'static,
    ) -> Self {
        let (start, records) = (Place { next: 1, ..Place::default() }, stored.records().clone());
        let recent = Arc::new(Recent::new(start, records, MAX_UNWRITTEN));
        let (durable_sender, durable) = watch::channel(*recent.newest().borrow());
        tokio::spawn(write(Arc::clone(&recent), stored, durable_sender, write_delay));
        // The task notices new records itself, and all of them stay in memory.
        let (wake, _) = sync_channel(1);
        let config = HistoryConfig::default();
        let disk = Disk {
            segments: Arc::default(),
            keep: config.keep.0,
            max_size: config.max_bytes(),
            wake,
            durable,
        };
        Self { recent, disk: Some(disk), is_failing: Arc::default(), data_dir: None }
    }
}

/// Writes all records until the power is cut.
async fn write(
    recent: Arc<Recent>,
    stored: StoredRecords,
    durable: watch::Sender<u64>,
    write_delay: impl Fn() -> Duration + Send + 'static,
) {
    let mut newest = recent.newest();
    loop {
        newest.mark_unchanged();
        let next = *durable.borrow() + 1;
        let records = recent.read(next, MAX_WRITTEN).unwrap_or_default();
        if records.is_empty() {
            if newest.changed().await.is_err() {
                return;
            }
            continue;
        }
        let delay = write_delay();
        sleep(delay).await;
        let written = records.len() as u64;
        stored.records().extend(records);
        durable.send_modify(|newest| *newest += written);
    }
}
