//! The whole state of a cluster outside Raft: read from a running node for a backup or from the disk of a stopped
//! one, and written as the first state of a recovered cluster.

use super::{
    applied_ledger::AppliedLedger,
    configuration::{LogId, Member, Membership},
    consensus::Consensus,
    log::RaftLog,
    state_machine::StateMachine,
    stored::encode,
    types::ReadError,
};
use crate::{
    members,
    store::{Log, Snapshots, StoreKind, StoredSnapshot},
};
use anyhow::Context as _;
use netguard_core::{shard::NodeId, trace::TraceParent};
use netguard_daemon::BoxFuture;
use netguard_ledger::{Actor, Command, Ledger, Request, RequestId};
use openraft::{
    CommittedLeaderId, RaftLogReader as _, SnapshotMeta, Vote,
    storage::{RaftLogStorage as _, RaftStateMachine as _},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

/// Entries read from the log at once.
const READ_BATCH: u64 = 64;
/// Log indexes that a recovered cluster skips. The old cluster may have continued after this state was saved;
/// without the gap, readers that had seen those later entries would take new events for known ones.
const RECOVERY_INDEX_GAP: u64 = 100_000_000;

/// Everything that a cluster needs to be backed up or recovered.
#[derive(Debug, Clone)]
pub struct ClusterState {
    pub(crate) ledger: Ledger,
    /// The term of the last vote or log entry, whichever is later.
    pub(crate) term: u64,
    pub(crate) log_index: u64,
    pub(crate) voters: BTreeSet<NodeId>,
    /// The address of every member for other coordinators, and that for agents.
    pub(crate) addresses: BTreeMap<NodeId, (String, String)>,
}

impl Consensus {
    /// Returns the state with everything that any coordinator has acknowledged by now.
    ///
    /// Errors: see [`ReadError`].
    pub fn cluster_state(&self) -> BoxFuture<'_, Result<ClusterState, ReadError>> {
        Box::pin(async move {
            self.ensure_linearizable().await?;
            let log_index = self.applied().borrow().log_index;
            let view = self.cluster().borrow().clone();
            Ok(ClusterState {
                ledger: Ledger::clone(&self.ledger()),
                term: view.term,
                log_index,
                voters: view.voters.into_iter().collect(),
                addresses: view.addresses,
            })
        })
    }
}

impl ClusterState {
    /// Reads the state from the log and snapshot in `dir`. Entries that the node did not know to be committed are
    /// applied too: any of them may have been acknowledged.
    ///
    /// Errors: the log or snapshot cannot be opened, or entries are missing.
    pub(crate) async fn read(dir: &Path, owner: &str) -> anyhow::Result<Self> {
        let kind =
            StoreKind::existing_in(dir).with_context(|| format!("{} contains no log", dir.display()))?;
        let (log, snapshots) = open(kind, dir, owner)?;
        let mut machine = StateMachine::open(snapshots).context("the last snapshot cannot be used")?;
        let mut log = log;
        let last = log.get_log_state().await?.last_log_id;
        let vote = log.read_vote().await?.unwrap_or_default();
        let (applied, _) = machine.applied_state().await?;
        let mut next = applied.map_or(0, |log_id| log_id.index + 1);
        let end = last.max(applied).map_or(0, |log_id| log_id.index + 1);
        while next < end {
            let entries = log.try_get_log_entries(next..end.min(next + READ_BATCH)).await?;
            let whole = entries.iter().zip(next..).all(|(entry, index)| entry.log_id.index == index);
            anyhow::ensure!(
                whole && !entries.is_empty(),
                "log entry {next} is missing: use another disk or a backup"
            );
            next += entries.len() as u64;
            machine.apply(entries).await?;
        }
        let (applied, membership) = machine.applied_state().await?;
        let member = |(id, member): (&NodeId, &Member)| (*id, (member.peer.clone(), member.agent.clone()));
        Ok(Self {
            ledger: Ledger::clone(&machine.published().ledger()),
            term: vote.leader_id().term.max(applied.map_or(0, |log_id| log_id.leader_id.term)),
            log_index: applied.map_or(0, |log_id| log_id.index),
            voters: membership.voter_ids().collect(),
            addresses: membership.nodes().map(member).collect(),
        })
    }

    /// Writes the log and snapshot of the only member of a recovered cluster to `dir`, which must be empty. Returns the
    /// member's id.
    ///
    /// Errors: the disk cannot be written.
    pub(crate) async fn write_recovered(
        mut self,
        dir: &Path,
        kind: StoreKind,
        addresses: (String, String),
        reason: &str,
    ) -> anyhow::Result<NodeId> {
        let node_id = self.ledger.start_new_incarnation(RequestId(rand::random()), reason);
        let (log, snapshots) = open(kind, dir, &format!("{}/{node_id}", self.ledger.cluster()))?;
        self.write_to(log, &snapshots, node_id, addresses, reason).await?;
        Ok(node_id)
    }

    /// Writes the state to the empty store of the only member of a recovered cluster.
    async fn write_to(
        mut self,
        mut log: RaftLog,
        snapshots: &Snapshots,
        node_id: NodeId,
        (peer, agent): (String, String),
        reason: &str,
    ) -> anyhow::Result<()> {
        let lost =
            self.addresses.keys().filter_map(|id| members::host_of(&self.ledger, &self.addresses, *id));
        self.ledger.record_lost_coordinators(lost.collect());
        let (term, index) = (self.term + 1, self.log_index + RECOVERY_INDEX_GAP);
        let record = Request {
            id: RequestId(rand::random()),
            // The recovery does not advance the ledger's clock; the new leader's first command does.
            at: self.ledger.now(),
            actor: Actor::Leader(node_id),
            trace: TraceParent::default(),
            command: Command::MembershipChanged { what: reason.to_owned() },
        };
        self.ledger.apply(index, &record);
        let log_id = LogId::new(CommittedLeaderId::new(term, node_id), index);
        let nodes = BTreeMap::from([(node_id, Member { peer, agent })]);
        let membership = openraft::Membership::new(vec![BTreeSet::from([node_id])], nodes);
        let meta = SnapshotMeta {
            last_log_id: Some(log_id),
            last_membership: Membership::new(Some(log_id), membership),
            snapshot_id: log_id.to_string(),
        };
        let meta = encode(&meta, self.ledger.version())?;
        snapshots.save(index, &StoredSnapshot { meta, data: self.ledger.to_bytes()? })?;
        log.save_vote(&Vote::new(term, node_id)).await?;
        log.purge(log_id).await?;
        Ok(())
    }

    /// Writes the log and snapshot of a recovered cluster's only member to a simulated disk, which must be empty.
    /// `open` opens the log of the node with this owner. Returns the member's id.
    ///
    /// Errors: the disk cannot be written.
    #[cfg(feature = "simulation")]
    pub async fn write_to_simulated_disk(
        mut self,
        open: impl FnOnce(&str) -> anyhow::Result<(Log, Snapshots)>,
        addresses: (String, String),
    ) -> anyhow::Result<NodeId> {
        let reason = "restored from a backup";
        let node_id = self.ledger.start_new_incarnation(RequestId(rand::random()), reason);
        let (log, snapshots) = open(&format!("{}/{node_id}", self.ledger.cluster()))?;
        let log = raft_log(log, &snapshots);
        self.write_to(log, &snapshots, node_id, addresses, reason).await?;
        Ok(node_id)
    }
}

fn open(kind: StoreKind, dir: &Path, owner: &str) -> anyhow::Result<(RaftLog, Arc<Snapshots>)> {
    let log = Log::open(kind, dir, owner)?;
    let snapshots = Arc::new(Snapshots::open(&dir.join("snapshots"))?);
    Ok((raft_log(log, &snapshots), snapshots))
}

fn raft_log(log: Log, snapshots: &Snapshots) -> RaftLog {
    // The version only matters for appended entries, and none are appended here.
    RaftLog::new(log, snapshots.newest(), Arc::new(AppliedLedger::new(&Ledger::new(), 0)))
}
