//! Lets a task sleep until the ledger or the cluster changes.

use super::{
    consensus::Consensus,
    types::{AppliedPoint, ClusterView},
};
use netguard_daemon::ticks;
use std::time::Duration;
use tokio::sync::watch;

/// The changes that a task has not looked at yet.
#[derive(Debug)]
pub struct Changes {
    applied: watch::Receiver<AppliedPoint>,
    cluster: watch::Receiver<ClusterView>,
}

impl Consensus {
    /// Returns the changes from now on. The present state counts as the first one.
    #[must_use]
    pub fn changes(&self) -> Changes {
        let mut applied = self.applied();
        applied.mark_changed();
        Changes { applied, cluster: self.cluster() }
    }
}

impl Changes {
    /// Waits for a change since the last call, and for ever after the node has stopped.
    pub async fn next(&mut self) {
        tokio::select! {
            biased;
            Ok(()) = self.applied.changed() => self.cluster.mark_unchanged(),
            Ok(()) = self.cluster.changed() => {}
            else => std::future::pending().await,
        }
    }

    /// Waits for a change and for further ones during `gathering`, or for `longest` without any.
    pub async fn gather(&mut self, gathering: Duration, longest: Duration) {
        tokio::select! {
            biased;
            () = self.next() => ticks::pause(gathering).await,
            () = ticks::pause(longest) => {}
        }
    }
}
