//! A node of the Raft cluster: gives access to its state, and stops it. `start.rs` starts it.

use super::{
    agent_counts::AgentCounts,
    applied_ledger::AppliedLedger,
    clock::{ClockDifferences, ClusterClock},
    configuration::{MAX_RAFT_MESSAGE_BYTES, TypeConfig},
    leader_contact::LeaderContact,
    log_at_start::LogAtStart,
    peer_channels::{ChannelUse, PeerChannels},
    peer_guard::PeerGuard,
    rollback_detector::RollbackDetector,
    server::RaftRpc,
    types::{AppliedEvent, AppliedPoint, ClusterView, RevisionChanges},
    writer::CommandWriter,
};
use crate::store::SyncTimes;
use netguard_core::{shard::NodeId, time::Timestamp};
use netguard_daemon::{
    BoxFuture,
    metrics::prometheus_client::metrics::{counter::Counter, histogram::Histogram},
};
use netguard_ledger::Ledger;
use netguard_proto::peer::raft_service_server::RaftServiceServer;
use openraft::{Raft, error::Fatal};
use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{sync::watch, time::timeout};
use tokio_util::{
    sync::{CancellationToken, DropGuard},
    task::TaskTracker,
};
use tonic::{Extensions, Status, transport::Channel};

/// One node of the Raft cluster. Clones are handles to the same node, which [`Consensus::shutdown`] stops.
#[derive(Clone)]
pub struct Consensus {
    pub(super) inner: Arc<Inner>,
}

pub(super) struct Inner {
    pub(super) spilling_log: Option<crate::store::Log>,
    pub(super) node_id: NodeId,
    pub(super) cluster: String,
    pub(super) raft: Raft<TypeConfig>,
    pub(super) published: Arc<AppliedLedger>,
    pub(super) peers: Arc<PeerChannels>,
    /// Locked while the voters change, so that each change starts from the result of the one before.
    pub(super) membership_lock: tokio::sync::Mutex<()>,
    pub(super) peer_guard: Arc<PeerGuard>,
    pub(super) rollback_detector: Arc<RollbackDetector>,
    pub(super) log_at_start: LogAtStart,
    /// Whether this node has applied everything that was acknowledged before it started.
    pub(super) caught_up: AtomicBool,
    pub(super) newest_version: u16,
    pub(super) view: watch::Receiver<ClusterView>,
    pub(super) failovers: Histogram,
    pub(super) leader_changes: Counter,
    pub(super) isolated: watch::Receiver<bool>,
    pub(super) agent_counts: AgentCounts,
    pub(super) contact: Arc<LeaderContact>,
    pub(super) clock: Arc<ClusterClock>,
    pub(super) writer: CommandWriter,
    pub(super) syncs: SyncTimes,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
    pub(super) _stop_when_dropped: DropGuard,
}

impl fmt::Debug for Consensus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Consensus")
            .field("node_id", &self.inner.node_id)
            .field("cluster", &self.inner.cluster)
            .finish_non_exhaustive()
    }
}

impl Consensus {
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.inner.node_id
    }

    /// Returns the ledger as applied on this node, in O(1).
    #[must_use]
    pub fn ledger(&self) -> Arc<Ledger> {
        self.inner.published.ledger()
    }

    /// Returns a receiver that is notified when log entries were applied or a snapshot was installed.
    #[must_use]
    pub fn applied(&self) -> watch::Receiver<AppliedPoint> {
        self.inner.published.applied()
    }

    /// Returns every revision after `revision` without a gap. `None` means that `revision` is too old or belongs to
    /// another ledger: the caller has to take a snapshot.
    #[must_use]
    pub fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>> {
        self.inner.published.changes_after(revision)
    }

    /// Returns when a revision was committed, by the cluster's clock. `None` if that was too long ago.
    #[must_use]
    pub fn committed_at(&self, revision: u64) -> Option<Timestamp> {
        self.inner.published.committed_at(revision)
    }

    /// Returns every command after `log_index`, or `None` if that is too old.
    #[must_use]
    pub fn log_events_after(&self, log_index: u64) -> Option<Vec<Arc<AppliedEvent>>> {
        self.inner.published.log_events_after(log_index)
    }

    /// Returns the lowest log index for which [`Self::log_events_after`] returns the commands.
    pub fn events_begin_after(&self) -> u64 {
        self.inner.published.events_begin_after()
    }

    /// Returns the log index of the newest snapshot that waits until the events before it are durable. None waits
    /// before [`Self::release_snapshots`] was called for the first time.
    pub fn waiting_snapshots(&self) -> watch::Receiver<u64> {
        self.inner.published.recorded_events.waiting()
    }

    /// Lets snapshots up to a log index continue, because the events before it are durable.
    pub fn release_snapshots(&self, log_index: u64) {
        self.inner.published.recorded_events.release(log_index);
    }

    /// Lets each step of a large change wait until `accepted` has reached its log index.
    pub fn pace_steps_by(&self, accepted: watch::Receiver<u64>) {
        self.inner.published.recorded_events.accepted.get_or_init(|| accepted);
    }

    /// Returns the index up to which this node has purged its log.
    #[cfg(any(test, feature = "testing"))]
    pub fn purged_to(&self) -> u64 {
        self.inner.raft.metrics().borrow().purged.map_or(0, |log_id| log_id.index)
    }

    /// Returns the last term in which this node has saved a vote.
    #[cfg(feature = "simulation")]
    pub fn saved_term(&self) -> u64 {
        self.inner.raft.metrics().borrow().vote.leader_id().term
    }

    /// Returns how often this node has started.
    pub fn start_count(&self) -> u32 {
        self.inner.rollback_detector.start_count()
    }

    /// Returns the members, the leader and the live members, as this node sees them.
    #[must_use]
    pub fn cluster(&self) -> watch::Receiver<ClusterView> {
        self.inner.view.clone()
    }

    /// Returns the seconds without a leader before each time that this node became the leader.
    #[must_use]
    pub fn failovers(&self) -> &Histogram {
        &self.inner.failovers
    }

    /// Counts how often this node followed another leader, or the same one in another term.
    #[must_use]
    pub fn leader_changes(&self) -> &Counter {
        &self.inner.leader_changes
    }

    /// Returns the seconds that the disk takes to make log entries durable.
    #[must_use]
    pub fn sync_durations(&self) -> &Histogram {
        &self.inner.syncs.durations
    }

    /// Returns the cluster's time, as far as this node knows it.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.inner.clock.now()
    }

    /// Returns by how many microseconds [`Self::now`] is ahead of [`netguard_daemon::clock::steady`].
    #[must_use]
    pub fn time_ahead(&self) -> i64 {
        self.inner.clock.ahead()
    }

    /// Returns the time that decides which decisions in `ledger` have ended. This node must have applied that ledger.
    /// `None` while this node does not know the time.
    #[must_use]
    pub fn time_for_ledger(&self, ledger: &Ledger) -> Option<Timestamp> {
        self.inner.clock.time_for_ledger(ledger)
    }

    /// Returns how far the members' clocks differ.
    #[must_use]
    pub fn clock_differences(&self) -> ClockDifferences {
        self.inner.clock.differences()
    }

    /// Returns whether this node has been cut off from the majority for some seconds, so that its data may be outdated.
    /// Never true for the only member of a cluster.
    #[must_use]
    pub fn isolated(&self) -> watch::Receiver<bool> {
        self.inner.isolated.clone()
    }

    #[must_use]
    pub fn agent_counts(&self) -> &AgentCounts {
        &self.inner.agent_counts
    }

    /// Connects to the other members again, with the new identity of this node. Calls in progress go on.
    pub(crate) fn reconnect_peers(&self) {
        self.inner.peers.drop_all();
    }

    /// Returns a channel to another member's peers' listener, or `None` if the node is not a member.
    #[must_use]
    pub fn peer_channel(&self, id: NodeId) -> Option<Channel> {
        self.channel_for(ChannelUse::Requests, id)
    }

    pub(crate) fn evidence_channel(&self, id: NodeId) -> Option<Channel> {
        self.channel_for(ChannelUse::Evidence, id)
    }

    fn channel_for(&self, purpose: ChannelUse, id: NodeId) -> Option<Channel> {
        let address = {
            let metrics = self.inner.raft.metrics();
            let metrics = metrics.borrow();
            let (_, member) = metrics.membership_config.nodes().find(|(node, _)| **node == id)?;
            member.peer.clone()
        };
        self.inner.peers.channel(id, &address, purpose).ok()
    }

    /// Returns the search for members that have moved.
    pub(crate) fn address_search(&self) -> &super::address_search::AddressSearch {
        &self.inner.peers.search
    }

    /// Returns the gRPC service for the peers' listener.
    #[must_use]
    pub fn raft_service(&self) -> RaftServiceServer<RaftRpc> {
        let service = RaftRpc {
            node_id: self.inner.node_id,
            cluster: self.inner.cluster.clone(),
            raft: self.inner.raft.clone(),
            peer_guard: Arc::clone(&self.inner.peer_guard),
            rollback_detector: Arc::clone(&self.inner.rollback_detector),
            newest_version: self.inner.newest_version,
            published: Arc::clone(&self.inner.published),
            agent_counts: self.inner.agent_counts.clone(),
            contact: Arc::clone(&self.inner.contact),
            clock: Arc::clone(&self.inner.clock),
            peers: Arc::clone(&self.inner.peers),
        };
        RaftServiceServer::new(service)
            .max_decoding_message_size(MAX_RAFT_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_RAFT_MESSAGE_BYTES)
    }

    /// Returns the coordinator that called the peers' listener. It must have a certificate of this cluster and be a
    /// member.
    ///
    /// Errors: `UNAUTHENTICATED` without a certificate, `PERMISSION_DENIED` for any other caller.
    pub fn check_peer(&self, extensions: &Extensions) -> Result<NodeId, Status> {
        let node = self.inner.peer_guard.certified_coordinator(extensions)?;
        self.inner.peer_guard.check_member(node)?;
        Ok(node)
    }

    /// Resolves with the reason when the consensus on this node has failed: the process must exit then. Never resolves
    /// after [`Self::shutdown`].
    pub fn wait_for_failure(&self) -> BoxFuture<'_, String> {
        Box::pin(async move {
            let mut metrics = self.inner.raft.metrics();
            let reason = {
                let failed = tokio::select! {
                    failed = metrics.wait_for(|m| m.running_state.is_err()) => failed,
                    gone_back = self.inner.rollback_detector.wait_for_rollback() => return gone_back.to_string(),
                };
                match failed.map(|metrics| metrics.running_state.clone()) {
                    Ok(Err(Fatal::Stopped)) | Err(_) if self.inner.stop.is_cancelled() => None,
                    Ok(Err(fatal)) => Some(fatal.to_string()),
                    Ok(Ok(())) | Err(_) => Some("Raft has stopped".to_owned()),
                }
            };
            match reason {
                Some(reason) => reason,
                None => std::future::pending().await,
            }
        })
    }

    /// Hands the leadership over to another member, and waits for at most `patience` until one is elected. Until then
    /// this node remains the leader, so that commands are still accepted.
    pub fn hand_over_leadership(&self, patience: Duration) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut view = self.cluster();
            let node = self.inner.node_id;
            // The live members include this node, whose vote counts as long as it runs.
            let is_alone =
                |view: &ClusterView| view.live.len() * 2 <= view.voters.len() || view.voters.len() < 2;
            let now = view.borrow().clone();
            if now.leader != Some(node) || is_alone(&now) {
                return;
            }
            // Without heartbeats the others stand for election as soon as this leader's lease has ended.
            self.inner.contact.is_handing_over.store(true, Ordering::Relaxed);
            self.inner.raft.runtime_config().heartbeat(false);
            let follows =
                |view: &ClusterView| view.leader.is_some_and(|leader| leader != node) || is_alone(view);
            match timeout(patience, view.wait_for(follows)).await {
                Ok(Ok(view)) => {
                    tracing::info!(leader = view.leader, "handed the leadership over to another coordinator")
                }
                _ => tracing::info!("no other coordinator took the leadership over yet"),
            }
            self.inner.raft.runtime_config().heartbeat(true);
            self.inner.contact.is_handing_over.store(false, Ordering::Relaxed);
        })
    }

    /// Stops this node. Acknowledged commands are durable.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.inner.stop.cancel();
            if let Err(error) = self.inner.raft.shutdown().await {
                tracing::warn!(%error, "Raft did not stop cleanly");
            }
            self.inner.tasks.wait().await;
            // A single host may still have the log in memory, from a time when its disk was full.
            if let Some(log) = &self.inner.spilling_log
                && let Err(error) = log.sync().await
            {
                tracing::warn!(%error, "cannot store the latest changes");
            }
        })
    }

    pub(super) fn stop_reason(&self) -> Option<String> {
        let failure =
            self.inner.raft.metrics().borrow().running_state.as_ref().err().map(ToString::to_string);
        failure.or_else(|| Some(self.inner.rollback_detector.found()?.to_string()))
    }
}
