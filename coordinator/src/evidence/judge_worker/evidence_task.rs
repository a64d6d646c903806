//! The progress of a sub-batch, which is judged in several turns so that a long one does not delay others.

use crate::evidence::sub_batch::SubBatch;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// A sub-batch that waits for the judge, or is partially judged.
#[derive(Debug)]
pub(super) struct EvidenceTask {
    pub(super) sub_batch: Arc<SubBatch>,
    /// The number of records judged so far.
    pub(super) judged_count: usize,
    pub(super) has_decided: bool,
    pub(super) accept: oneshot::Sender<()>,
    /// The permit that limits the sub-batches that wait.
    _permit: OwnedSemaphorePermit,
}

impl EvidenceTask {
    pub(super) fn new(
        sub_batch: Arc<SubBatch>,
        accept: oneshot::Sender<()>,
        permit: OwnedSemaphorePermit,
    ) -> Self {
        Self { sub_batch, judged_count: 0, has_decided: false, accept, _permit: permit }
    }

    pub(super) fn sensor(&self) -> &Arc<str> {
        &self.sub_batch.sensor
    }
}
