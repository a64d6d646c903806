//! The types that the rest of the coordinator uses to speak with the consensus.

use super::clock::MachineClock;
use crate::store::StoreKind;
use crate::unfit::{Cause, Unfit};
use netguard_core::{shard::NodeId, time::Timestamp, trace::TraceParent};
use netguard_ledger::{Applied, Change, NEWEST_VERSION, Request, stored::NeedsUpgrade};
use std::{
    collections::BTreeMap,
    fmt::Debug,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tonic::transport::Channel;

/// Opens channels to the peers' listeners of other coordinators.
pub trait PeerDialer: Debug + Send + Sync + 'static {
    /// Returns a channel over mutual TLS that verifies [`netguard_proto::PEER_SERVER_NAME`]. It connects on first use
    /// and reconnects after a failure. A new identity of this node takes effect on the next call.
    ///
    /// Errors: the address or this node's identity is not valid.
    fn dial(&self, node: NodeId, address: &str) -> anyhow::Result<Channel>;

    /// Returns such a channel that the other coordinator serves on the threads of Raft.
    fn dial_for_raft(&self, node: NodeId, address: &str) -> anyhow::Result<Channel> {
        self.dial(node, address)
    }
}

/// The settings with which a node takes part in the consensus.
#[derive(Debug, Clone)]
pub struct RaftSettings {
    pub node_id: NodeId,
    /// The cluster's name. Messages from other clusters are refused.
    pub cluster: String,
    /// The directory that contains the log and the snapshots, in `raft/`.
    pub data_dir: PathBuf,
    pub store: StoreKind,
    /// Whether no other node can rely on what this one has acknowledged, so that it may continue on a full disk.
    pub is_alone: bool,
    pub peers: Arc<dyn PeerDialer>,
    pub timing: Timing,
    pub clock: MachineClock,
}

/// Timeouts and intervals of the consensus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The leader sends a message at least every 1.5 heartbeats. An append may take up to 5 heartbeats.
    pub heartbeat: Duration,
    /// A request for a vote may take up to 5 times as long.
    pub election_min: Duration,
    /// The leader's lease: for this long after a message from it, no member votes for another one.
    pub election_max: Duration,
    /// Number of log entries between two snapshots. `None` means 5,000.
    pub snapshot_every: Option<u64>,
    /// Time for which every member has to support a newer version before the cluster switches to it by itself. Until
    /// then any coordinator can be downgraded.
    pub raise_version_after: Duration,
    /// The newest version that this node reports as supported. Tests set an older one to simulate an older program.
    pub newest_version: u16,
}

impl Default for Timing {
    /// Keeps the leader with up to 150 ms of latency each way between coordinators, and with disks that stall for half
    /// a second.
    fn default() -> Self {
        Self::of(Duration::from_millis(200), Duration::from_millis(600))
    }
}

impl Timing {
    #[must_use]
    pub fn of(heartbeat: Duration, election: Duration) -> Self {
        Self {
            heartbeat,
            election_min: election * 5 / 6,
            election_max: election,
            snapshot_every: None,
            raise_version_after: Duration::from_secs(3600),
            newest_version: NEWEST_VERSION,
        }
    }

    /// Returns the timeout of a ping: 2.5 heartbeats, at least 0.5 s.
    pub(super) fn ping_timeout(self) -> Duration {
        (self.heartbeat * 5 / 2).max(Duration::from_millis(500))
    }

    /// Returns the time for which a member counts as live after an answer. The owners of subjects are chosen among live
    /// members.
    pub(super) fn liveness_timeout(self) -> Duration {
        self.ping_timeout() * 2
    }
}

/// The position up to which this node has applied the log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct AppliedPoint {
    pub log_index: u64,
    pub revision: u64,
}

/// The changes for responders between one revision of the ledger and the one before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RevisionChanges {
    pub previous: u64,
    pub revision: u64,
    pub changes: Arc<[Change]>,
    pub trace: TraceParent,
    /// The ledger's clock when the revision was applied.
    pub committed_at: Timestamp,
    pub log_index: u64,
    /// The span of this node's first push of the revision, which is the parent of all responders' spans.
    pub pushed: OnceLock<TraceParent>,
}

/// A command in the log with its outcome, for the event stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedEvent {
    pub log_index: u64,
    /// The ledger's clock when the command was applied.
    pub at: Timestamp,
    pub request: Request,
    pub applied: Applied,
    pub changes: Arc<[Change]>,
    /// The version of the cluster after the command.
    pub version: u16,
    /// The mode of the policy before the command.
    pub mode_before: netguard_core::policy::Mode,
    /// Whether a responder that is not ephemeral sent the command. The ledger may no longer know it.
    pub is_by_lasting_responder: bool,
    pub own_blocks: Vec<super::own_blocks::OwnBlock>,
}

/// The cluster as this node sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClusterView {
    /// This node.
    pub node_id: NodeId,
    /// The leader, if a majority follows it.
    pub leader: Option<NodeId>,
    pub term: u64,
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// The address of every member for other coordinators, and that for agents.
    pub addresses: BTreeMap<NodeId, (String, String)>,
    /// This node and all members that answered within the last second, sorted.
    pub live: Vec<NodeId>,
    /// The log index that each member has acknowledged. Only the leader knows it.
    pub matched: BTreeMap<NodeId, u64>,
    /// The newest version that each member supports, by its last answer. Members that have never answered are missing.
    pub newest_versions: BTreeMap<NodeId, u16>,
}

impl ClusterView {
    /// Whether this node is the leader and the only member, so that it needs no heartbeats, pings or elections.
    pub(crate) fn leads_alone(&self) -> bool {
        self.leader == Some(self.node_id) && self.addresses.keys().eq([&self.node_id])
    }

    /// Returns the addresses of all members for agents, `host:port`.
    #[must_use]
    pub fn agent_addresses(&self) -> Vec<String> {
        self.addresses
            .values()
            .map(|(_, agents)| agents.clone())
            .filter(|address| !address.is_empty())
            .collect()
    }

    /// Returns the newest version that all members support, or `None` while one of them has never answered.
    #[must_use]
    pub fn common_version(&self) -> Option<u16> {
        let members = self.voters.iter().chain(&self.learners);
        let versions: Option<Vec<u16>> =
            members.map(|member| self.newest_versions.get(member).copied()).collect();
        versions?.into_iter().min()
    }
}

/// A coordinator that takes the place of another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replacement {
    /// The coordinator that is removed permanently.
    pub replaced: NodeId,
    pub id: NodeId,
    pub peer_address: String,
    pub agent_address: String,
    /// Whether to replace a coordinator that still runs.
    pub force: bool,
}

/// Why a command was not acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The command may or may not be applied: retry it with the same request id.
    #[error(
        "no leader acknowledged the command within {waited:?}: are a majority of the coordinators up and connected?"
    )]
    Unavailable { waited: Duration },
    #[error("the command takes {bytes} bytes, at most {limit} fit into one log entry")]
    TooLarge { bytes: usize, limit: usize },
    #[error(transparent)]
    NeedsUpgrade(#[from] NeedsUpgrade),
    #[error("this coordinator has stopped: {0}")]
    Stopped(String),
}

/// Why a linearizable read failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error(
        "no leader confirmed the read within {waited:?}: are a majority of the coordinators up and connected?"
    )]
    Unavailable { waited: Duration },
    #[error("this coordinator has stopped: {0}")]
    Stopped(String),
}

/// Why a membership change failed.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum MembershipError {
    #[error("node {0} is not a member")]
    NotMember(NodeId),
    #[error("node {0} is the last voter: a cluster needs one")]
    LastVoter(NodeId),
    #[error("node {id} is not enrolled in this cluster: join it with a token first")]
    NotEnrolled { id: NodeId },
    #[error("node {id} is already a member, at {address}, and does not answer at the new address")]
    AlreadyMember { id: NodeId, address: String },
    #[error("{0} is not a valid host:port")]
    Address(String),
    #[error("node {id} did not catch up within {waited:?}: is it running and reachable at {address}?")]
    NotCaughtUp { id: NodeId, address: String, waited: Duration },
    #[error("another membership change is in progress: try again when it is finished")]
    InProgress,
    #[error(
        "no leader made the change within {waited:?}: are a majority of the coordinators up and connected?"
    )]
    Unavailable { waited: Duration },
    #[error("this coordinator has stopped: {0}")]
    Stopped(String),
    // Coordinators of version 0.1 identify the variants above by their order.
    #[error(
        "coordinator {0} is running: stop it first, or add --force to replace it anyway, which excludes it for good"
    )]
    Alive(NodeId),
    #[error("coordinator {id} still answers at {address}: give the address of the new coordinator")]
    AddressTaken { id: NodeId, address: String },
    #[error(
        "the leader, coordinator {0}, runs an older version that does not support this change: upgrade it first"
    )]
    OlderLeader(NodeId),
    #[error(
        "coordinator {id} runs an older program that supports version {newest} at most, but this cluster uses version {spoken}: \
         upgrade that coordinator first"
    )]
    TooOld { id: NodeId, newest: u16, spoken: u16 },
}

/// The evidence that the cluster has a later state of a node than its data directory has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Rollback {
    #[error(
        "this data directory has gone back in time: its log ends at entry {here}, but coordinator {by} knows that this node \
         had all entries up to {known}"
    )]
    MissingEntries { by: NodeId, known: u64, here: u64 },
    #[error(
        "this data directory has gone back in time: it counts {here} starts of this node, but coordinator {by} knows of {known}"
    )]
    MissingStarts { by: NodeId, known: u64, here: u64 },
    #[error("a recovery has replaced this coordinator by coordinator {by} at {address}")]
    Replaced { by: NodeId, address: String },
}

impl From<&Rollback> for Unfit {
    fn from(found: &Rollback) -> Self {
        let cause = match found {
            Rollback::MissingEntries { .. } | Rollback::MissingStarts { .. } => Cause::Reverted,
            Rollback::Replaced { .. } => Cause::Replaced,
        };
        Self { cause, why: found.to_string() }
    }
}
