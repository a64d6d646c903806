//! The live coordinators, which share the ownership of the subjects, and the times at which sensors have to send
//! evidence again.

use netguard_cluster::raft::Consensus;
use netguard_core::shard::NodeId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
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
    live: watch::Sender<Arc<[NodeId]>>,
    handovers: watch::Receiver<u64>,
    owners: watch::Sender<Arc<[(NodeId, u64)]>>,
    incarnations: Arc<Mutex<BTreeMap<NodeId, u64>>>,
}

impl Ownership {
    /// Observes the cluster's live set until `stop`.
    pub(crate) fn observe(consensus: &Consensus, stop: CancellationToken) -> Self {
        let mut cluster = consensus.cluster();
        let ownership = Self::new(&cluster.borrow_and_update().live, stop.clone());
        let observed = ownership.clone();
        tokio::spawn(stop.run_until_cancelled_owned(async move {
            while cluster.changed().await.is_ok() {
                observed.set_live(&cluster.borrow_and_update().live);
            }
        }));
        ownership
    }

    fn new(live: &[NodeId], stop: CancellationToken) -> Self {
        let owners = watch::Sender::new(live.iter().map(|node| (*node, 0)).collect());
        let (live, changes) = watch::channel(live.into());
        Self { live, handovers: count_handovers(changes, stop), owners, incarnations: Arc::default() }
    }

    fn set_live(&self, now: &[NodeId]) {
        if *self.live() != *now {
            self.live.send_replace(now.into());
            self.update_owners(None);
        }
    }

    /// Records the random number that a coordinator chose when it started.
    pub(crate) fn record_incarnation(&self, node: NodeId, incarnation: u64) {
        self.update_owners(Some((node, incarnation)));
    }

    fn update_owners(&self, learned: Option<(NodeId, u64)>) {
        let mut known = self.incarnations.lock().unwrap_or_else(PoisonError::into_inner);
        known.extend(learned);
        let now: Arc<[_]> =
            self.live().iter().map(|node| (*node, known.get(node).copied().unwrap_or(0))).collect();
        if *self.owners.borrow() != now {
            self.owners.send_replace(now);
        }
    }

    /// Counts a handover for a restart that was too quick to change the live set.
    pub(crate) fn record_restart(&self) {
        self.live.send_modify(|_| {});
    }

    /// Returns the live coordinators with their incarnations, which are 0 until they are known.
    #[must_use]
    pub fn owners(&self) -> watch::Receiver<Arc<[(NodeId, u64)]>> {
        self.owners.subscribe()
    }

    /// Returns the live coordinators.
    #[must_use]
    pub fn live(&self) -> Arc<[NodeId]> {
        self.live.borrow().clone()
    }

    /// Waits until the live set changes, for about `limit` at most.
    pub(crate) async fn changed_within(&self, limit: Duration) {
        let mut live = self.live.subscribe();
        // The caller continues in both cases.
        drop(tokio::time::timeout_at(netguard_daemon::ticks::after(limit), live.changed()).await);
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
    async fn the_owners_change_only_with_the_live_set_or_an_incarnation() {
        let ownership = Ownership::new(&[1, 2, 3], CancellationToken::new());
        let mut owners = ownership.owners();
        ownership.record_incarnation(2, 7);
        ownership.set_live(&[1, 2]);
        assert_eq!(**owners.borrow_and_update(), [(1, 0), (2, 7)]);
        ownership.record_incarnation(2, 7);
        ownership.set_live(&[1, 2]);
        assert!(!owners.has_changed().unwrap());
    }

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
