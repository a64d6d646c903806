//! The live coordinators, which share the ownership of the subjects.

use netguard_cluster::raft::Consensus;
use netguard_core::shard::NodeId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// The live coordinators, as seen by this one. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Ownership {
    live: watch::Sender<Arc<[NodeId]>>,
    owners: watch::Sender<Arc<[(NodeId, u64)]>>,
    incarnations: Arc<Mutex<BTreeMap<NodeId, u64>>>,
}

impl Ownership {
    /// Observes the cluster's live set until `stop`.
    pub(crate) fn observe(consensus: &Consensus, stop: CancellationToken) -> Self {
        let mut cluster = consensus.cluster();
        let ownership = Self::new(&cluster.borrow_and_update().live);
        let observed = ownership.clone();
        tokio::spawn(stop.run_until_cancelled_owned(async move {
            while cluster.changed().await.is_ok() {
                observed.set_live(&cluster.borrow_and_update().live);
            }
        }));
        ownership
    }

    fn new(live: &[NodeId]) -> Self {
        let owners = watch::Sender::new(live.iter().map(|node| (*node, 0)).collect());
        Self { live: watch::Sender::new(live.into()), owners, incarnations: Arc::default() }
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

    /// Ends the waits of [`Self::changed_within`] after a restart that was too quick to change the live set.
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_owners_change_only_with_the_live_set_or_an_incarnation() {
        let ownership = Ownership::new(&[1, 2, 3]);
        let mut owners = ownership.owners();
        ownership.record_incarnation(2, 7);
        ownership.set_live(&[1, 2]);
        assert_eq!(**owners.borrow_and_update(), [(1, 0), (2, 7)]);
        ownership.record_incarnation(2, 7);
        ownership.set_live(&[1, 2]);
        assert!(!owners.has_changed().unwrap());
    }
}
