//! Clients of the other coordinators.

use super::raft::Consensus;
use netguard_core::shard::NodeId;
use netguard_proto::{MAX_MESSAGE_BYTES, peer};

/// The largest response accepted from another coordinator: 40,000 agents with a few hundred bytes each, losses
/// included.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

pub type PeerClient = peer::cluster_service_client::ClusterServiceClient;

/// Returns a client for another coordinator, if it is a member.
pub fn peer_client(consensus: &Consensus, node: NodeId) -> Option<PeerClient> {
    Some(
        PeerClient::new(consensus.peer_channel(node)?)
            .max_decoding_message_size(MAX_RESPONSE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES),
    )
}

/// Returns a client with a connection of its own, so that neither proposals nor events wait for evidence.
pub fn evidence_client(consensus: &Consensus, node: NodeId) -> Option<PeerClient> {
    Some(PeerClient::new(consensus.evidence_channel(node)?).max_encoding_message_size(MAX_MESSAGE_BYTES))
}
