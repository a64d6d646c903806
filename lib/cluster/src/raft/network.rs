//! Sends Raft's messages to other members.

use super::{
    applied_ledger::AppliedLedger,
    configuration::{MAX_RAFT_MESSAGE_BYTES, Member, TypeConfig},
    peer_channels::{ChannelUse, PeerChannels},
    rollback_detector::RollbackDetector,
    runtime::TIMEOUT_FACTOR,
    stored::{PeerFailure as Refusal, RefusedChunk, Versioned, decode, encode},
};
use netguard_core::shard::NodeId;
use netguard_proto::peer::{RaftMessage, raft_service_client::RaftServiceClient};
use openraft::{
    AnyError, RaftNetwork, RaftNetworkFactory,
    error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable},
    network::{Backoff, RPCOption},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
        VoteRequest, VoteResponse,
    },
};
use std::{sync::Arc, time::Duration};
use tonic::{Code, Response, Status};

/// Pause before a member that cannot be reached is tried again.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(100);

type RpcFailure<E> = RPCError<u64, Member, RaftError<u64, E>>;

/// Creates Raft's connections to other members.
#[derive(Debug, Clone)]
pub(super) struct Network {
    pub(super) cluster: String,
    pub(super) node_id: NodeId,
    pub(super) peers: Arc<PeerChannels>,
    pub(super) rollback_detector: Arc<RollbackDetector>,
    /// Contains the cluster's version, in which messages are written.
    pub(super) published: Arc<AppliedLedger>,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = PeerConnection;

    async fn new_client(&mut self, target: u64, node: &Member) -> PeerConnection {
        PeerConnection { network: self.clone(), target, address: node.peer.clone() }
    }
}

/// Sends Raft's messages to one member.
#[derive(Debug)]
pub(super) struct PeerConnection {
    network: Network,
    target: NodeId,
    address: String,
}

impl PeerConnection {
    async fn call<T, R, E, F>(&self, message: &T, option: &RPCOption, method: F) -> Result<R, RpcFailure<E>>
    where
        T: Versioned,
        Result<R, Refusal>: Versioned,
        E: std::error::Error + TryFrom<RefusedChunk>,
        F: AsyncFnOnce(
            &mut RaftServiceClient,
            tonic::Request<RaftMessage>,
        ) -> Result<Response<RaftMessage>, Status>,
    {
        let network = &self.network;
        if !network.rollback_detector.has_reported(self.target) {
            let status =
                Status::unavailable("the member has not reported yet what it remembers of this node");
            return Err(failure_of_status(&status));
        }
        let channel = network
            .peers
            .channel(self.target, &self.address, ChannelUse::Raft)
            .map_err(|error| RPCError::Unreachable(Unreachable::new(&AnyError::error(error))))?;
        let mut client = RaftServiceClient::new(channel)
            .max_decoding_message_size(MAX_RAFT_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_RAFT_MESSAGE_BYTES);
        let body = encode(message, network.published.version())
            .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
        let mut request = tonic::Request::new(RaftMessage {
            cluster: network.cluster.clone(),
            from: network.node_id,
            to: self.target,
            body,
        });
        request.set_timeout(option.hard_ttl() * TIMEOUT_FACTOR);
        let response =
            method(&mut client, request).await.map_err(|status| failure_of_status(&status))?.into_inner();
        if response.from != self.target {
            let other = format!("node {} answered instead of node {}", response.from, self.target);
            return Err(failure_of_status(&Status::failed_precondition(other)));
        }
        let (answer, _) = decode::<Result<R, Refusal>>(&response.body)
            .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
        answer.map_err(|refusal| {
            let refused =
                if let Refusal::Refused(refused) = refusal { E::try_from(refused).ok() } else { None };
            match refused {
                Some(error) => {
                    RPCError::RemoteError(RemoteError::new(self.target, RaftError::APIError(error)))
                }
                None => RPCError::Unreachable(Unreachable::new(&AnyError::error("the member has stopped"))),
            }
        })
    }
}

/// Converts a gRPC status. Every failure that an immediate retry would not solve becomes `Unreachable`, after which
/// Raft pauses.
fn failure_of_status<E: std::error::Error>(status: &Status) -> RpcFailure<E> {
    match status.code() {
        Code::Cancelled | Code::DeadlineExceeded => RPCError::Network(NetworkError::new(status)),
        _ => RPCError::Unreachable(Unreachable::new(status)),
    }
}

/// Returns whether a message is a heartbeat to a member that lacks committed entries, and may get a snapshot next.
///
/// A newer vote in the answer to such a heartbeat is not passed on. It would end openraft's task for this member, and
/// openraft 0.9 stops the whole node if it hands a snapshot to an ended task before it has read that task's report. The
/// leader learns of the vote from the answer to the entries or the snapshot, during which it hands over nothing else.
fn may_precede_snapshot(message: &AppendEntriesRequest<TypeConfig>) -> bool {
    message.entries.is_empty() && message.prev_log_id < message.leader_commit
}

impl RaftNetwork<TypeConfig> for PeerConnection {
    async fn append_entries(
        &mut self,
        message: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RpcFailure<openraft::error::Infallible>> {
        let answer = self
            .call(&message, &option, async |client, request| client.append_entries(request).await)
            .await?;
        if matches!(answer, AppendEntriesResponse::HigherVote(_)) && may_precede_snapshot(&message) {
            return Err(failure_of_status(&Status::cancelled("the member has a newer vote")));
        }
        Ok(answer)
    }

    async fn install_snapshot(
        &mut self,
        message: InstallSnapshotRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, RpcFailure<InstallSnapshotError>> {
        self.call(&message, &option, async |client, request| client.install_snapshot(request).await).await
    }

    async fn vote(
        &mut self,
        message: VoteRequest<u64>,
        option: RPCOption,
    ) -> Result<VoteResponse<u64>, RpcFailure<openraft::error::Infallible>> {
        self.call(&message, &option, async |client, request| client.vote(request).await).await
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(UNREACHABLE_PAUSE))
    }
}
