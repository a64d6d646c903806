//! Starts a node of the Raft cluster.

use super::{
    agent_counts::AgentCounts,
    clock::ClusterClock,
    configuration::{Member, configuration},
    consensus::{Consensus, Inner},
    early_snapshots, failover,
    leader_contact::LeaderContact,
    leader_tasks,
    liveness::{ClusterMonitor, check_for_rollback},
    log_at_start::LogAtStart,
    membership_changes,
    network::Network,
    open_store::OpenStore,
    peer_channels::PeerChannels,
    peer_guard::PeerGuard,
    rollback_detector::RollbackDetector,
    runtime::CLUSTER,
    types::{ClusterView, ProposeError, RaftSettings, Rollback},
    writer::CommandWriter,
};
use crate::{
    store::{self, Log, Snapshots, StoreError},
    unfit::{Cause, Unfit},
};
use anyhow::Context as _;
use netguard_core::{net::NeverBlockEntry, trace::TraceParent};
use netguard_daemon::{
    BoxFuture,
    metrics::prometheus_client::metrics::{counter::Counter, histogram::Histogram},
};
use netguard_ledger::{Actor, Command, Outcome, RequestId};
use openraft::{
    ChangeMembers, Raft, StorageHelper,
    error::{InitializeError, RaftError},
};
use std::{
    collections::BTreeMap,
    fmt::Display,
    path::Path,
    sync::{Arc, atomic::AtomicBool},
};
use tokio::{
    sync::{Mutex, watch},
    task::JoinError,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

impl Consensus {
    /// Opens the store and starts the node. Must be called in a tokio runtime.
    ///
    /// Errors: the store cannot be opened, or the settings are not valid. What makes the data directory [`Unfit`] is recorded there.
    pub async fn start(settings: RaftSettings) -> anyhow::Result<Self> {
        let data_dir = settings.data_dir.clone();
        // Only other coordinators show these causes, and they may be down now.
        let is_lasting = |unfit: &Unfit| matches!(unfit.cause, Cause::Replaced | Cause::Reverted);
        if let Some(unfit) = Unfit::recorded(&data_dir).filter(is_lasting) {
            return Err(unfit.into());
        }
        let consensus = Self::open_and_start(settings).await.inspect_err(|error| {
            if let Some(unfit) = find_unfit(error, &data_dir) {
                unfit.record(&data_dir);
            }
        })?;
        Unfit::forget(&data_dir);
        let (detector, stop) = (Arc::clone(&consensus.inner.rollback_detector), consensus.inner.stop.clone());
        consensus.inner.tasks.spawn(async move {
            tokio::select! {
                biased;
                found = detector.wait_for_rollback() => Unfit::from(&found).record(&data_dir),
                () = stop.cancelled() => {}
            }
        });
        Ok(consensus)
    }

    async fn open_and_start(settings: RaftSettings) -> anyhow::Result<Self> {
        let (is_alone, kind, dir) = (settings.is_alone, settings.store, settings.data_dir.join("raft"));
        let owner = format!("{}/{}", settings.cluster, settings.node_id);
        let opened = tokio::task::spawn_blocking(move || -> anyhow::Result<_> {
            let log = Log::open_for(is_alone, kind, &dir, &owner)?;
            let mut snapshots = Snapshots::open(&dir.join("snapshots"))?;
            snapshots.waits_for_space = is_alone;
            OpenStore::load(log, snapshots)
        });
        let store = opened.await.context("opening the store")??;
        Self::start_with(settings, store).await
    }

    /// Starts the node with a store that is already open.
    ///
    /// Errors: the settings are not valid, or the store is older than what other members remember of this node.
    pub fn start_with(settings: RaftSettings, store: OpenStore) -> BoxFuture<'static, anyhow::Result<Self>> {
        Box::pin(async move {
            let RaftSettings { node_id, cluster, peers, timing, clock, is_alone, .. } = settings;
            let configuration = configuration(&cluster, timing)?;
            let OpenStore { store, mut log, mut machine } = store;
            log.share_syncs(node_id);
            let syncs = store.syncs().clone();
            let spilling_log = is_alone.then(|| store.clone());
            let log_at_start = LogAtStart::read(&store, &mut log).await?;
            let published = machine.published();
            let large_backlog = machine.backlog.signal();
            let peers = Arc::new(PeerChannels::new(peers));
            let rollback_detector = RollbackDetector::open(store, Arc::clone(&published)).await?;
            let network = Network {
                cluster: cluster.clone(),
                node_id,
                peers: Arc::clone(&peers),
                rollback_detector: Arc::clone(&rollback_detector),
                published: Arc::clone(&published),
            };
            let membership = StorageHelper::new(&mut log, &mut machine).get_membership().await?;
            let others = membership.effective().nodes().filter(|(id, _)| **id != node_id);
            let others = others.map(|(id, member)| (*id, member.peer.clone()));
            check_for_rollback(&network, others, timing.ping_timeout()).await?;
            let contact = Arc::new(LeaderContact::new());
            let (view_sender, view) = watch::channel(ClusterView { node_id, ..ClusterView::default() });
            let raft = CLUSTER
                .scope(Some(view.clone()), Raft::new(node_id, configuration, network.clone(), log, machine))
                .await
                .context("Raft cannot start")?;

            let clock = Arc::new(ClusterClock::new(node_id, clock));
            let writer =
                CommandWriter::new(node_id, raft.clone(), Arc::clone(&clock), syncs.clone(), log_at_start);
            let peer_guard = Arc::new(PeerGuard::new(cluster.clone(), raft.metrics()));
            let (failovers, leader_changes) = (Histogram::new(failover::BUCKETS), Counter::default());
            let (isolated_sender, isolated) = watch::channel(false);
            let agent_counts = AgentCounts::default();
            let monitor = ClusterMonitor {
                network,
                raft: raft.clone(),
                peer_guard: Arc::clone(&peer_guard),
                view: view_sender,
                // After this time followers that receive nothing stand for election themselves.
                quorum_timeout: timing.election_max * 2,
                failovers: failovers.clone(),
                leader_changes: leader_changes.clone(),
                isolated: isolated_sender,
                agent_counts: agent_counts.clone(),
                contact: Arc::clone(&contact),
                syncs: syncs.clone(),
                clock: Arc::clone(&clock),
                writer: writer.clone(),
                published: Arc::clone(&published),
                timing,
            };
            let stop = CancellationToken::new();
            let tasks = start_tasks(monitor, view.clone(), &stop);
            let snapshots = early_snapshots::request_at(large_backlog, raft.clone());
            tasks.spawn(stop.clone().run_until_cancelled_owned(snapshots));
            let inner = Inner {
                spilling_log,
                node_id,
                cluster,
                raft,
                published,
                peers,
                membership_lock: Mutex::default(),
                peer_guard,
                rollback_detector,
                log_at_start,
                caught_up: AtomicBool::new(false),
                newest_version: timing.newest_version,
                view,
                failovers,
                leader_changes,
                isolated,
                agent_counts,
                contact,
                clock,
                writer,
                syncs,
                tasks,
                _stop_when_dropped: stop.clone().drop_guard(),
                stop,
            };
            Ok(Self { inner: Arc::new(inner) })
        })
    }

    /// Gives this node other addresses if it is the only member, so that no other node can still have the old ones.
    ///
    /// Errors: the change cannot be committed.
    pub fn move_only_member(&self, peer: String, agent: String) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let (raft, own, moved) = (&self.inner.raft, self.inner.node_id, Member { peer, agent });
            let members = raft.with_raft_state(|state| state.membership_state.effective().clone()).await?;
            if members.nodes().count() == 1 && members.get_node(&own).is_some_and(|known| *known != moved) {
                let change = ChangeMembers::SetNodes(BTreeMap::from([(own, moved)]));
                raft.change_membership(change, false).await.context("the new address cannot be stored")?;
            }
            Ok(())
        })
    }

    /// Makes this node the first member of a new cluster. Steps that are already done are skipped.
    ///
    /// Errors: see [`ProposeError`].
    pub fn initialise(
        &self,
        own_peer_address: String,
        agent_address: String,
        never_block: Vec<NeverBlockEntry>,
    ) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            let stopped = |error: &dyn Display| ProposeError::Stopped(error.to_string());
            let member = Member { peer: own_peer_address, agent: agent_address };
            // Checked first, because openraft logs an error if the cluster is already initialised, as after every restart.
            if !self.inner.raft.is_initialized().await.map_err(|error| stopped(&error))? {
                match self.inner.raft.initialize(BTreeMap::from([(self.inner.node_id, member)])).await {
                    Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
                    Err(error) => return Err(stopped(&error)),
                }
            } else if self.inner.raft.metrics().borrow().membership_config.voter_ids().count() > 1 {
                // The cluster has several members, so it was initialised, and the others may not be running yet.
                return Ok(());
            }
            let command = Command::Initialise { cluster: self.inner.cluster.clone(), never_block };
            let actor = Actor::Leader(self.inner.node_id);
            let propose = |command| {
                self.propose(RequestId(rand::random()), actor.clone(), TraceParent::default(), command)
            };
            let is_new = propose(command).await?.outcome == Ok(Outcome::Done);
            if is_new && self.inner.newest_version > self.ledger().version() {
                // There is no other member yet that could run an older program.
                propose(Command::RaiseVersion { to: self.inner.newest_version }).await?;
            }
            Ok(())
        })
    }
}

/// Returns what the error of a start says about the data directory.
fn find_unfit(error: &anyhow::Error, data_dir: &Path) -> Option<Unfit> {
    if let Some(found) = error.downcast_ref::<Rollback>() {
        return Some(found.into());
    }
    let log = data_dir.join("raft");
    let is_damaged = match error.downcast_ref::<StoreError>() {
        Some(StoreError::Open { .. }) => !store::is_in_use(&log).unwrap_or(true),
        Some(StoreError::Lost { .. } | StoreError::Damaged { .. } | StoreError::Read(_)) => true,
        Some(_) => false,
        // The libraries of the store panic at some damaged files.
        None => error.downcast_ref::<JoinError>().is_some_and(JoinError::is_panic),
    };
    let why = format!("{} is damaged: {error:#}", log.display());
    is_damaged.then_some(Unfit { cause: Cause::DamagedData, why })
}

/// Starts the tasks that a node runs until `stop`.
fn start_tasks(
    monitor: ClusterMonitor,
    view: watch::Receiver<ClusterView>,
    stop: &CancellationToken,
) -> TaskTracker {
    let (node_id, raft, writer) = (monitor.network.node_id, monitor.raft.clone(), monitor.writer.clone());
    let (published, clock) = (Arc::clone(&monitor.published), Arc::clone(&monitor.clock));
    let expiry = leader_tasks::expire_decisions(
        node_id,
        raft.clone(),
        Arc::clone(&published),
        Arc::clone(&clock),
        writer.clone(),
    );
    let upgrade = leader_tasks::raise_version(
        node_id,
        writer.clone(),
        Arc::clone(&published),
        view,
        monitor.timing.raise_version_after,
    );
    let membership = membership_changes::finish_changes(node_id, raft.clone());
    let pruning = leader_tasks::prune_agents(node_id, raft, published, clock, writer);
    let tasks = TaskTracker::new();
    tasks.spawn(stop.clone().run_until_cancelled_owned(monitor.run()));
    tasks.spawn(stop.clone().run_until_cancelled_owned(expiry));
    tasks.spawn(stop.clone().run_until_cancelled_owned(upgrade));
    tasks.spawn(stop.clone().run_until_cancelled_owned(membership));
    tasks.spawn(stop.clone().run_until_cancelled_owned(pruning));
    tasks.close();
    tasks
}
