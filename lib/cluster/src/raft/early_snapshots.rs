//! Makes a snapshot when repeating the log would take longer than loading the decisions in force.
//!
//! Raft counts only entries, and one entry of an import or of an expiry changes a thousand decisions.

use super::configuration::TypeConfig;
use openraft::Raft;
use std::sync::Arc;
use tokio::sync::Notify;

/// Fewer changes are repeated within a tenth of a second.
const MIN_CHANGES: usize = 10_000;

/// The changes that a start would have to repeat.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    changes: usize,
    is_large: Arc<Notify>,
}

impl Backlog {
    /// Counts the changes of applied entries, after which this number of decisions is in force.
    pub(super) fn add(&mut self, changes: usize, decisions: usize) {
        self.changes += changes;
        if self.changes >= decisions.max(MIN_CHANGES) {
            self.is_large.notify_one();
        }
    }

    pub(super) const fn clear(&mut self) {
        self.changes = 0;
    }

    pub(super) fn signal(&self) -> Arc<Notify> {
        Arc::clone(&self.is_large)
    }
}

/// Requests a snapshot at each signal, until Raft stops. Raft ignores a request while it builds one, and the next entry repeats it.
pub(super) async fn request_at(signal: Arc<Notify>, raft: Raft<TypeConfig>) {
    loop {
        signal.notified().await;
        if raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}
