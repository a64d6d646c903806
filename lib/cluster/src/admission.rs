//! Lets a new coordinator add itself to the cluster, and a member change its address, with its own certificate.
//!
//! Invariant: a coordinator that is no member can add only itself, and only if it has spent a token for that.

use crate::{
    authority::{AuthorityError, read_public, write_public},
    node::{HostPort, Node},
    raft::Consensus,
};
use netguard_core::identity::{Role, SpiffeId};
use netguard_daemon::{BoxFuture, backoff::Backoff, client, identity::Identity};
use netguard_ledger::Actor;
use netguard_proto::{
    PEER_SERVER_NAME,
    peer::{
        ChangeMembershipRequest, ChangeMembershipResponse, change_membership_request::Of,
        cluster_service_client::ClusterServiceClient,
    },
    v1::AddCoordinatorRequest,
};
use std::{fs, path::Path, sync::Arc, time::Duration};
use tokio::sync::watch;
use tonic::Status;

/// The file with the members' addresses, one a line. It exists until this coordinator is a voter.
pub(crate) const FILE: &str = "joining";
/// The file with the address at which some other member is now. It exists until the cluster has recorded the address of this one.
const SEED_FILE: &str = "seed";
/// Shortest and longest pause between attempts.
const PAUSES: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(10));
/// Longest pause between two requests for a new address, for which an admin waits.
const ANNOUNCE_PAUSE: Duration = Duration::from_secs(2);

/// Stores the addresses at which the coordinator will request its membership.
pub(crate) fn prepare(data_dir: &Path, peers: &[String]) -> Result<(), AuthorityError> {
    Ok(write_public(&data_dir.join(FILE), peers.join("\n").as_bytes())?)
}

/// Requests membership until this coordinator is a voter, if it has joined for that. `identity` is that for peers.
pub fn request(
    consensus: Consensus,
    node: Node,
    identity: watch::Receiver<Arc<Identity>>,
    data_dir: &Path,
) -> BoxFuture<'static, ()> {
    let file = data_dir.join(FILE);
    Box::pin(async move {
        let Ok(peers) = read_public(&file) else { return };
        let mut backoff = Backoff::between(PAUSES.0, PAUSES.1);
        for peer in peers.lines().cycle() {
            if consensus.cluster().borrow().voters.contains(&node.node_id) {
                break;
            }
            let identity = identity.borrow().clone();
            if let Err(error) = request_at(peer, &identity, &node).await {
                tracing::warn!(peer, "this coordinator is not a member yet, trying again: {error:#}");
            }
            backoff.wait().await;
        }
        // The next start removes a file that remains.
        let _ = fs::remove_file(file);
    })
}

/// Stores the address of another member that has moved, for the next start of the coordinator in `data_dir`.
///
/// Errors: those of the file system.
pub fn store_seed(data_dir: &Path, peer: &HostPort) -> Result<(), AuthorityError> {
    Ok(write_public(&data_dir.join(SEED_FILE), peer.to_string().as_bytes())?)
}

/// Requests that the cluster uses the addresses of `node`, until it does. A member can dial the others before they can dial it.
pub fn announce(
    consensus: Consensus,
    node: Node,
    identity: watch::Receiver<Arc<Identity>>,
    data_dir: &Path,
) -> BoxFuture<'static, ()> {
    let seed_file = data_dir.join(SEED_FILE);
    Box::pin(async move {
        let wanted = (node.advertise_peers.to_string(), node.advertise_agents.to_string());
        let search = consensus.address_search();
        search.begin(wanted.0.clone(), read_public(&seed_file).ok());
        let mut backoff = Backoff::between(PAUSES.0, ANNOUNCE_PAUSE);
        for attempt in 0_usize.. {
            backoff.wait().await;
            let view = consensus.cluster().borrow().clone();
            match view.addresses.get(&node.node_id) {
                Some(known) if *known != wanted => {}
                Some(_) if view.leader.is_some() => break,
                _ => continue,
            }
            // The request goes to members that answer, of which each passes it on to the leader.
            let live = view.addresses.iter().filter(|(id, _)| view.live.contains(id));
            let peers: Vec<_> = live
                .map(
                    |(id, (peer, _))| {
                        if *id == node.node_id { wanted.0.clone() } else { search.resolve(*id, peer) }
                    },
                )
                .collect();
            let Some(peer) = peers.get(attempt % peers.len().max(1)) else { continue };
            let identity = identity.borrow().clone();
            if view.leader.is_none() && *peer == wanted.0 {
                continue;
            }
            if let Err(error) = request_at(peer, &identity, &node).await {
                tracing::warn!(peer, "the cluster does not use the new address yet: {error:#}");
            }
        }
        search.forget_seed();
        // There is usually none.
        let _ = fs::remove_file(seed_file);
    })
}

async fn request_at(peer: &str, identity: &Identity, node: &Node) -> anyhow::Result<()> {
    let add = AddCoordinatorRequest {
        id: node.node_id,
        peer_address: node.advertise_peers.to_string(),
        agent_address: node.advertise_agents.to_string(),
    };
    let request = ChangeMembershipRequest {
        of: Some(Of::Add(add)),
        actor: identity.spiffe.uri.clone(),
        person: Vec::new(),
    };
    let channel = client::connect(identity, peer, PEER_SERVER_NAME).await?;
    let answer = ClusterServiceClient::new(channel).change_membership(request).await;
    answer.map(drop).map_err(|status| anyhow::anyhow!(status.message().to_owned()))
}

/// Returns the addresses in a request with which a coordinator that has spent a token adds itself.
#[must_use]
pub fn own_request(
    consensus: &Consensus,
    caller: &SpiffeId,
    request: &ChangeMembershipRequest,
) -> Option<AddCoordinatorRequest> {
    let Some(Of::Add(add)) = &request.of else { return None };
    let ledger = consensus.ledger();
    let enrolled = ledger.agent(Role::Coordinator, &caller.id)?;
    let is_own = enrolled.node_id == Some(add.id) && request.actor == caller.to_string();
    let is_member = consensus.cluster().borrow().addresses.contains_key(&add.id);
    (is_own && (is_member || enrolled.applicant.is_some())).then(|| add.clone())
}

/// Carries out such a request, on any member.
///
/// Errors: the reason why the coordinator was not added.
pub async fn grant(
    consensus: &Consensus,
    caller: SpiffeId,
    add: AddCoordinatorRequest,
) -> Result<ChangeMembershipResponse, Status> {
    let added =
        consensus.add_member(Actor::Identity(caller), add.id, add.peer_address, add.agent_address).await;
    let log_index = added.map_err(|error| Status::failed_precondition(error.to_string()))?;
    Ok(ChangeMembershipResponse { log_index })
}
