//! Lets the entries that a leader appends share one sync.
//!
//! openraft appends a leader's entries one by one, and waits for each. So they are reported as stored at once, and synced
//! when the first of them is read for a follower or committed.
//!
//! Invariant: no entry is sent, committed or applied before it is durable here. A follower always syncs before it answers.

use crate::store::{Batch, Log, StoreError};
use std::sync::Arc;
use tokio::sync::Mutex;

/// Clones share their state.
#[derive(Debug, Clone, Default)]
pub(super) struct SharedSync {
    /// The first entry that may not be durable. It is locked during the sync, in which a write would block its thread.
    first_unsynced: Arc<Mutex<Option<u64>>>,
}

impl SharedSync {
    /// Writes a batch without a sync.
    pub(super) async fn write(&self, log: &Log, batch: Batch) -> Result<(), StoreError> {
        let mut first = self.first_unsynced.lock().await;
        *first = batch.entries.iter().map(|(index, _)| *index).chain(*first).min();
        log.write(batch)
    }

    /// Returns when the entries up to `index` are durable.
    pub(super) async fn sync_to(&self, log: &Log, index: u64) -> Result<(), StoreError> {
        let mut first = self.first_unsynced.lock().await;
        if first.is_some_and(|first| first <= index) {
            log.sync().await?;
            *first = None;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::StoreKind;

    #[tokio::test]
    async fn the_sync_for_one_entry_serves_all_that_were_written() {
        let dir = tempfile::tempdir().unwrap();
        let (log, shared) = (Log::open(StoreKind::Redb, dir.path(), "test").unwrap(), SharedSync::default());
        for index in 10..60 {
            shared.write(&log, Batch { entries: vec![(index, vec![1])], ..Batch::default() }).await.unwrap();
        }
        shared.sync_to(&log, 9).await.unwrap();
        assert!(log.syncs().slowest().is_zero(), "nothing was synced");

        shared.sync_to(&log, 10).await.unwrap();
        assert!(!log.syncs().slowest().is_zero());
        assert_eq!(*shared.first_unsynced.lock().await, None);
    }
}
