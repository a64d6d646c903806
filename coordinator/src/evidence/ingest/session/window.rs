//! Limits the evidence that waits for the judges.
//!
//! Invariant: at most [`MAX_BATCHES`] and [`MAX_BYTES`] of one sensor wait, and all sensors share one limit. Beyond that, a
//! batch waits unread in the network.

use crate::evidence::routing::PendingAck;
use netguard_core::evidence::EvidenceRecord;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// With one batch per 100 ms these are about 25 s, much longer than it takes to detect a failed owner.
const MAX_BATCHES: usize = 256;
/// Size after decoding, enough for about 5,000 records, which are several of the largest batches that sensors send. A
/// larger batch has to wait until it is the only one.
pub(in crate::evidence::ingest) const MAX_BYTES: usize = 4 << 20;

/// The credit that a batch has cost, and what becomes of its valid records.
#[derive(Debug, Default)]
pub(super) struct BatchOutcome {
    pub(super) sequence: u64,
    pub(super) cost: u64,
    pub(super) judged: u64,
    pub(super) quarantined: u64,
    pub(super) network_not_accepted: u64,
}

/// A batch that waits for its acknowledgements.
#[derive(Debug)]
pub(super) struct PendingBatch {
    pub(super) outcome: BatchOutcome,
    pub(super) pending_acks: Vec<PendingAck>,
    /// The memory reserved for it, which is released when all owners have accepted their sub-batches.
    pub(super) permits: [OwnedSemaphorePermit; 2],
}

/// The memory of one sensor.
#[derive(Debug)]
pub(super) struct PendingWindow {
    batches: mpsc::Sender<Box<PendingBatch>>,
    own: Arc<Semaphore>,
    shared: Arc<Semaphore>,
}

/// A reservation for one batch.
#[derive(Debug)]
pub(super) struct Reservation<'a> {
    slot: mpsc::Permit<'a, Box<PendingBatch>>,
    permits: [OwnedSemaphorePermit; 2],
}

impl PendingWindow {
    /// Returns the window, and the receiver from which batches come in the order in which they were added.
    pub(super) fn new(shared: Arc<Semaphore>) -> (Self, mpsc::Receiver<Box<PendingBatch>>) {
        let (batches, pending) = mpsc::channel(MAX_BATCHES);
        (Self { batches, own: Arc::new(Semaphore::new(MAX_BYTES)), shared }, pending)
    }

    /// Whether most of the sensor's memory is taken by evidence that waits for the judges.
    pub(super) fn is_full(&self) -> bool {
        self.own.available_permits() < MAX_BYTES / 2
    }

    /// Waits for the memory for a batch with this number of records and encoded bytes. Returns `None` if the stream has
    /// ended.
    pub(super) async fn reserve(&self, records: usize, encoded_bytes: usize) -> Option<Reservation<'_>> {
        // The variable part of a record takes at most twice its encoded size in memory.
        let bytes = records * size_of::<EvidenceRecord>() + 2 * encoded_bytes;
        let bytes = u32::try_from(bytes.min(MAX_BYTES)).unwrap_or(u32::MAX);
        let own = self.own.clone().acquire_many_owned(bytes).await.ok()?;
        let shared = self.shared.clone().acquire_many_owned(bytes).await.ok()?;
        Some(Reservation { slot: self.batches.reserve().await.ok()?, permits: [own, shared] })
    }
}

impl Reservation<'_> {
    pub(super) fn add(self, outcome: BatchOutcome, pending_acks: Vec<PendingAck>) {
        self.slot.send(Box::new(PendingBatch { outcome, pending_acks, permits: self.permits }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::time::timeout;

    const PATIENCE: Duration = Duration::from_secs(300);

    #[tokio::test(start_paused = true)]
    async fn a_sensor_has_a_bounded_number_of_batches_and_bytes_waiting() {
        let shared = Arc::new(Semaphore::new(128 << 20));
        let (window, mut pending) = PendingWindow::new(shared.clone());
        for _ in 0..MAX_BATCHES {
            window.reserve(1, 100).await.unwrap().add(BatchOutcome::default(), Vec::new());
        }
        assert!(timeout(PATIENCE, window.reserve(1, 100)).await.is_err(), "too many batches");
        while pending.try_recv().is_ok() {}

        let mut reserved = 0;
        assert!(!window.is_full());
        while let Ok(Some(place)) = timeout(PATIENCE, window.reserve(256, 64 << 10)).await {
            place.add(BatchOutcome::default(), Vec::new());
            reserved += 1;
        }
        assert!(window.is_full());
        assert!((8..16).contains(&reserved), "{reserved} large batches");
        let (other, _others) = PendingWindow::new(shared.clone());
        assert!(other.reserve(256, 64 << 10).await.is_some(), "another sensor has memory of its own");
        while pending.try_recv().is_ok() {}
        assert!(
            window.reserve(8_192, 4 << 20).await.is_some(),
            "the largest message fits if it is the only one"
        );
        assert_eq!(shared.available_permits(), 128 << 20);
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_waits_as_long_as_it_takes() {
        let shared = Arc::new(Semaphore::new(0));
        let (window, _pending) = PendingWindow::new(shared.clone());
        let release = async {
            tokio::time::sleep(PATIENCE).await;
            shared.add_permits(MAX_BYTES);
        };
        assert!(tokio::join!(window.reserve(1, 100), release).0.is_some());
    }
}
