//! Receives Raft's messages from other members.

use super::{
    agent_counts::AgentCounts,
    applied_ledger::AppliedLedger,
    clock::ClusterClock,
    configuration::TypeConfig,
    leader_contact::LeaderContact,
    peer_channels::PeerChannels,
    peer_guard::PeerGuard,
    rollback_detector::RollbackDetector,
    stored::{self, PeerFailure, Versioned},
};
use crate::simulation::{PlantedFault, is_planted};
use netguard_core::shard::NodeId;
use netguard_ledger::{IDS_PER_INCARNATION, stored::EncodingError};
use netguard_proto::peer::{PingRequest, PingResponse, RaftMessage, raft_service_server::RaftService};
use openraft::{Raft, error::RaftError};
use std::{
    fmt,
    sync::{Arc, atomic::Ordering},
};
use tonic::{Request, Response, Status};

/// Receives Raft's messages from other members.
#[derive(Clone)]
pub struct RaftRpc {
    pub(super) node_id: NodeId,
    pub(super) cluster: String,
    pub(super) raft: Raft<TypeConfig>,
    pub(super) peer_guard: Arc<PeerGuard>,
    pub(super) rollback_detector: Arc<RollbackDetector>,
    pub(super) newest_version: u16,
    pub(super) published: Arc<AppliedLedger>,
    pub(super) agent_counts: AgentCounts,
    pub(super) contact: Arc<LeaderContact>,
    pub(super) clock: Arc<ClusterClock>,
    pub(super) peers: Arc<PeerChannels>,
}

impl fmt::Debug for RaftRpc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RaftRpc").field("node_id", &self.node_id).field("cluster", &self.cluster).finish()
    }
}

impl RaftRpc {
    /// Checks sender and receiver of a message about the log. A node that belongs to no cluster yet accepts it from any
    /// coordinator, since that is how a leader adds it.
    fn check_log_message(&self, request: &Request<RaftMessage>) -> Result<(), Status> {
        let message = request.get_ref();
        let node = self.peer_guard.verify_sender(request.extensions(), &message.cluster, message.from)?;
        self.check_receiver(message.to)?;
        if !self.peer_guard.has_no_cluster() {
            self.peer_guard.check_member(node)?;
        }
        self.check_has_reported(node)
    }

    /// Checks that a member has reported what it remembers of this node.
    ///
    /// Errors: `UNAVAILABLE` until then.
    fn check_has_reported(&self, node: NodeId) -> Result<(), Status> {
        if self.rollback_detector.has_reported(node) {
            return Ok(());
        }
        Err(Status::unavailable(format!(
            "node {} does not know yet what node {node} remembers of it",
            self.node_id
        )))
    }

    /// Returns the address of this member for agents, if `node` is of the cluster that a recovery has replaced by this one.
    fn address_as_successor_of(&self, node: NodeId) -> Option<String> {
        let is_earlier = node / IDS_PER_INCARNATION < self.node_id / IDS_PER_INCARNATION;
        if !is_earlier || self.peer_guard.check_member(node).is_ok() {
            return None;
        }
        let metrics = self.raft.metrics();
        let own = metrics.borrow().membership_config.membership().get_node(&self.node_id)?.agent.clone();
        Some(own)
    }

    /// Refuses a message for another node, such as a dead one that had this address before.
    fn check_receiver(&self, to: NodeId) -> Result<(), Status> {
        if to == self.node_id || is_planted(PlantedFault::AnswerForAnotherNode) {
            return Ok(());
        }
        Err(Status::failed_precondition(format!("this is node {}, not {to}", self.node_id)))
    }
}

/// Decodes a message. Returns it with its version, which the answer must have too.
fn decode<T: Versioned>(message: &RaftMessage) -> Result<(T, u16), Status> {
    stored::decode(&message.body).map_err(|error| match error {
        EncodingError::Newer { .. } => Status::failed_precondition(error.to_string()),
        _ => Status::invalid_argument(format!("not a Raft message: {error}")),
    })
}

fn encode_answer<T, E>(
    request: &RaftMessage,
    node_id: NodeId,
    version: u16,
    result: Result<T, RaftError<u64, E>>,
) -> Result<Response<RaftMessage>, Status>
where
    Result<T, PeerFailure>: Versioned,
    E: Into<PeerFailure>,
{
    let result = match result {
        Ok(answer) => Ok(answer),
        Err(RaftError::APIError(refused)) => Err(refused.into()),
        Err(RaftError::Fatal(fatal)) => return Err(Status::unavailable(fatal.to_string())),
    };
    let body = stored::encode(&result, version).map_err(|error| Status::internal(error.to_string()))?;
    Ok(Response::new(RaftMessage { cluster: request.cluster.clone(), from: node_id, to: request.from, body }))
}

impl RaftService for RaftRpc {
    async fn append_entries(&self, request: Request<RaftMessage>) -> Result<Response<RaftMessage>, Status> {
        self.check_log_message(&request)?;
        let message = request.get_ref();
        let (entries, version) = decode(message)?;
        let appended = self.raft.append_entries(entries).await;
        if let Ok(appended) = &appended {
            self.contact.on_append(appended);
        }
        encode_answer(message, self.node_id, version, appended)
    }

    async fn vote(&self, request: Request<RaftMessage>) -> Result<Response<RaftMessage>, Status> {
        let message = request.get_ref();
        let node = self.peer_guard.verify_sender(request.extensions(), &message.cluster, message.from)?;
        self.check_receiver(message.to)?;
        self.peer_guard.check_member(node)?;
        let (vote, version) = decode::<openraft::raft::VoteRequest<u64>>(message)?;
        if vote.vote.leader_id().voted_for() != Some(node) {
            return Err(Status::permission_denied(format!("node {node} requests votes for another node")));
        }
        self.check_has_reported(node)?;
        self.contact.on_vote_request(vote.vote.leader_id().term);
        encode_answer(message, self.node_id, version, self.raft.vote(vote).await)
    }

    async fn install_snapshot(&self, request: Request<RaftMessage>) -> Result<Response<RaftMessage>, Status> {
        self.check_log_message(&request)?;
        let message = request.get_ref();
        let (chunk, version) = decode(message)?;
        let installed = self.raft.install_snapshot(chunk).await;
        if installed.is_ok() {
            self.contact.on_snapshot();
        }
        encode_answer(message, self.node_id, version, installed)
    }

    async fn ping(&self, request: Request<PingRequest>) -> Result<Response<PingResponse>, Status> {
        let message = request.get_ref();
        let node = self.peer_guard.verify_sender(request.extensions(), &message.cluster, message.from)?;
        if let Some(replaced_at) = self.address_as_successor_of(node) {
            return Ok(Response::new(PingResponse {
                node: self.node_id,
                replaced_at,
                ..PingResponse::default()
            }));
        }
        self.check_receiver(message.to)?;
        if !message.replaced_at.is_empty() && node > self.node_id {
            self.rollback_detector.record_replacement(node, &message.replaced_at);
        }
        if !self.peer_guard.has_no_cluster() {
            self.peer_guard.check_member(node)?;
        }
        self.peers.search.note(node, &message.address);
        let remembered = self.rollback_detector.remembered(node);
        self.rollback_detector.record_start(node, message.start, message.run);
        // The result is not needed here: `Consensus::wait_for_failure` reports it.
        let _ = self.rollback_detector.check(node, message.remembered);
        let (term, leader, last_log, acknowledged) = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow();
            if let Err(stopped) = &metrics.running_state {
                return Err(Status::unavailable(stopped.to_string()));
            }
            let last_log = metrics.last_log_index.unwrap_or_default();
            let leader = metrics.current_leader.unwrap_or_default();
            (metrics.current_term, leader, last_log, metrics.millis_since_quorum_ack)
        };
        let silence = if leader == self.node_id {
            acknowledged.unwrap_or_default()
        } else {
            u64::try_from(self.contact.silence().as_millis()).unwrap_or(u64::MAX)
        };
        let configuration = self.peer_guard.own_members();
        let (wall_clock, cluster_time) = self.clock.current_times();
        Ok(Response::new(PingResponse {
            node: self.node_id,
            term,
            leader,
            applied: self.published.applied().borrow().log_index,
            configuration_index: configuration.configuration_index,
            members: configuration.members.into_iter().collect(),
            newest_version: self.newest_version.into(),
            leader_silence_ms: Some(silence),
            last_log,
            wall_clock: Some(wall_clock),
            cluster_time,
            clock_set_at: self.published.ledger().clock_set_at(),
            agents: self.agent_counts.get(self.node_id),
            steps_aside: self.contact.is_handing_over.load(Ordering::Relaxed),
            remembered,
            replaced_at: String::new(),
        }))
    }
}
