//! Reads records in their order: from memory, and older ones from the disk.

use super::{History, record::Record, segments::OpenSegment};
use netguard_cluster::store::run_blocking;

/// The most records that are read from memory at once.
const MAX_READ: usize = 256;

/// One reader of the history. It needs memory for one block, however many records it has to read.
#[derive(Debug)]
pub(crate) struct HistoryReader {
    history: History,
    /// The number of the next record.
    next: u64,
    open: Option<OpenSegment>,
}

/// The result of a read.
#[derive(Debug, Default)]
pub(crate) struct ReadRecords {
    /// Number of records that are missing before the first one.
    pub(crate) lost: u64,
    pub(crate) records: Vec<Record>,
}

impl HistoryReader {
    pub(super) fn new(history: History, next: u64, open: Option<OpenSegment>) -> Self {
        Self { history, next, open }
    }

    /// Returns the number of the next record.
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// Continues with record `next`, unless the reader is there or beyond it.
    pub(crate) fn skip_to(&mut self, next: u64) {
        self.next = self.next.max(next);
    }

    /// Returns the next records, or nothing if all were read.
    pub(crate) async fn read(&mut self) -> ReadRecords {
        let first_in_memory = match self.history.recent.read(self.next, MAX_READ) {
            Ok(records) => {
                self.next += records.len() as u64;
                self.open = None;
                return ReadRecords { lost: 0, records };
            }
            Err(first) => first,
        };
        if let Some(found) = self.read_from_disk(first_in_memory).await {
            return found;
        }
        let lost = first_in_memory - self.next;
        self.next = first_in_memory;
        ReadRecords { lost, records: Vec::new() }
    }

    /// Returns the next records on the disk, or `None` if there are none before those in memory.
    async fn read_from_disk(&mut self, first_in_memory: u64) -> Option<ReadRecords> {
        let segments = self.history.disk.as_ref()?.segments.clone();
        let (next, mut open) = (self.next, self.open.take());
        let read = run_blocking(move || (segments.read(next, &mut open), open));
        // An error means that the runtime stops.
        let (records, open) = read.await.ok()?;
        let records = records?;
        let ((first, _), (last, _)) = (records.first()?, records.last()?);
        if *first > first_in_memory {
            return None;
        }
        let lost = first - self.next;
        (self.next, self.open) = (last + 1, open);
        Some(ReadRecords { lost, records: records.into_iter().map(|(_, record)| record).collect() })
    }
}
