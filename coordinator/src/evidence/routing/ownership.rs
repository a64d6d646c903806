//! The live coordinators, which share the ownership of the subjects, and the times at which sensors have to send
//! evidence again.

use netguard_cluster::raft::Consensus;
use netguard_core::shard::NodeId;
use std::{sync::Arc, time::Duration};
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;

/// How long the live set must stay unchanged before sensors are requested to send evidence again. A restart of all
/// coordinators, or a node that fails repeatedly, then counts as one change.
const SETTLE_FOR: Duration = Duration::from_millis(250);
/// The longest wait for a live set that keeps changing.
const MAX_SETTLE: Duration = Duration::from_secs(2);

/// The live coordinators, as seen by this one. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Ownership {
    live: watch::Receiver<Arc<[NodeId]>>,
    handovers: watch::Receiver<u64>,
}

impl Ownership {
    /// Observes the cluster's live set until `stop`.
    pub(crate) fn observe(consensus: &Consensus, stop: CancellationToken) -> Self {
        let mut cluster = consensus.cluster();
        let first: Arc<[NodeId]> = cluster.borrow_and_update().live.clone().into();
        let (live_sender, live) = watch::channel(first);
        let sender = live_sender.clone();
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            while cluster.changed().await.is_ok() {
                let now: Arc<[NodeId]> = cluster.borrow_and_update().live.clone().into();
                sender.send_if_modified(|before| {
                    let changed = *before != now;
                    *before = now;
                    changed
                });
            }
        }));
        let handed_over = count_handovers(live_sender.subscribe(), stop);
        Self { live, handovers: handed_over }
    }

    /// Returns the live coordinators.
    #[must_use]
    pub fn live(&self) -> Arc<[NodeId]> {
        self.live.borrow().clone()
    }

    /// Waits until the live set changes, for at most `limit`.
    pub(crate) async fn changed_within(&self, limit: Duration) {
        let mut live = self.live.clone();
        live.mark_unchanged();
        // The caller continues in both cases.
        drop(tokio::time::timeout(limit, live.changed()).await);
    }

    /// Returns a counter that changes after subjects have moved to other owners and the live set has settled.
    pub(crate) fn handovers(&self) -> watch::Receiver<u64> {
        self.handovers.clone()
    }
}

/// Counts the changes of the live set, each one after it has settled.
fn count_handovers(
    mut live: watch::Receiver<Arc<[NodeId]>>,
    stop: CancellationToken,
) -> watch::Receiver<u64> {
    let (sender, receiver) = watch::channel(0);
    live.mark_unchanged();
    tokio::spawn(stop.run_until_cancelled_owned(async move {
        while live.changed().await.is_ok() {
            let deadline = Instant::now() + MAX_SETTLE;
            while Instant::now() < deadline
                && tokio::time::timeout(SETTLE_FOR, live.changed()).await.is_ok_and(|change| change.is_ok())
            {
            }
            sender.send_modify(|count| *count += 1);
        }
    }));
    receiver
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn changes_in_quick_succession_count_as_one_handover() {
        let (sender, live) = watch::channel(Arc::from([1, 2, 3]));
        let mut handed_over = count_handovers(live, CancellationToken::new());
        for set in [&[1u64, 2][..], &[1], &[1, 3]] {
            sender.send(Arc::from(set)).unwrap();
            tokio::time::advance(Duration::from_millis(100)).await;
        }
        handed_over.changed().await.unwrap();
        assert_eq!(*handed_over.borrow_and_update(), 1);
        sender.send(Arc::from([1, 2, 3])).unwrap();
        handed_over.changed().await.unwrap();
        assert_eq!(*handed_over.borrow_and_update(), 2);
    }
}
