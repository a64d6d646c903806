//! Adds a pod's coordinator to the cluster automatically, and removes it when its StatefulSet is scaled down.

use super::{KubernetesConfig, owner_dir, pod_setup::LEFT_MARKER, siblings::stateful_set};
use crate::{
    node::{Advertise, Node},
    raft::Consensus,
};
use anyhow::Context as _;
use netguard_daemon::{BoxFuture, backoff::Backoff, client, identity::Identity};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{AddCoordinatorRequest, RemoveCoordinatorRequest, admin_service_client::AdminServiceClient},
};
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::Instant;
use tonic::Code;

/// Shortest and longest pause between attempts. The first pause gives a member time to find its leader.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5));
/// Time for which a pod tries to leave. It is shorter than the time that Kubernetes gives the pod to stop.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(45);

async fn connect_admin(owner: &Path, address: &str) -> anyhow::Result<AdminServiceClient> {
    let identity = Identity::load(owner)?;
    Ok(AdminServiceClient::new(client::connect(&identity, address, COORDINATOR_SERVER_NAME).await?))
}

/// Requests membership from the cluster until this node is a voter. If this pod had another node id before it lost its
/// volume, that member is removed in the same step, since it has the same address. The request uses the owner's
/// identity of this pod, which the audit trail names.
pub fn become_member(
    consensus: Consensus,
    node: Node,
    kubernetes: KubernetesConfig,
    owner: PathBuf,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let cluster = consensus.cluster();
        let mut backoff = Backoff::between(PAUSES.0, PAUSES.1);
        tokio::time::sleep(PAUSES.0).await;
        while !cluster.borrow().voters.contains(&node.node_id) {
            let request = AddCoordinatorRequest {
                id: node.node_id,
                peer_address: node.advertise_peers.to_string(),
                agent_address: node.advertise_agents.to_string(),
            };
            let answered = async {
                let mut admin = connect_admin(&owner, &kubernetes.server.to_string()).await?;
                let answer = admin.add_coordinator(request).await;
                answer.map_err(|status| anyhow::anyhow!(status.message().to_owned()))
            };
            match answered.await {
                Ok(answer) => tracing::info!("{}", answer.into_inner().outcome),
                Err(error) => tracing::info!("this coordinator is not a member yet, trying again: {error:#}"),
            }
            backoff.wait().await;
        }
    })
}

/// Removes this pod's coordinator from the cluster before the pod stops, if the StatefulSet was scaled down below it.
/// Changes nothing at a restart, at an upgrade, or when everything is uninstalled. Returns a description of what was
/// done.
///
/// Errors: the cluster did not remove it in time. It is still a member then, and a dead one.
pub fn leave<'a>(
    data_dir: &'a Path,
    advertise: &'a Advertise,
    kubernetes: &'a KubernetesConfig,
) -> BoxFuture<'a, anyhow::Result<String>> {
    Box::pin(async move {
        let node = Node::load(data_dir)?;
        let peers = advertise.peers.as_ref().unwrap_or(&node.advertise_peers);
        let agents = advertise.agents.as_ref().unwrap_or(&node.advertise_agents);
        let ordinal = kubernetes.ordinal(peers).context("advertise.peers is not a pod of the StatefulSet")?;
        let api = super::client(kubernetes)?;
        let Some(set) = stateful_set(&api, kubernetes).await? else {
            return Ok("the StatefulSet does not exist any more: nothing to do".to_owned());
        };
        let replicas = set.replicas;
        if ordinal < replicas || replicas == 0 || set.is_being_deleted {
            return Ok(format!("coordinator {} remains a member", node.node_id));
        }
        let started = Instant::now();
        let mut backoff = Backoff::between(PAUSES.0, PAUSES.1);
        // Tries the remaining coordinators one after the other. Each of them forwards the request to the leader.
        for remaining in (0..replicas).cycle() {
            let address =
                kubernetes.sibling(agents, remaining).context("advertise.agents is not a pod's address")?;
            let answered = async {
                let mut admin = connect_admin(&owner_dir(data_dir), &address).await?;
                match admin.remove_coordinator(RemoveCoordinatorRequest { id: node.node_id }).await {
                    Ok(answer) => Ok(answer.into_inner().outcome),
                    Err(status) if status.code() == Code::NotFound => Ok("it was not a member".to_owned()),
                    Err(status) => Err(anyhow::anyhow!("{address}: {}", status.message())),
                }
            };
            match answered.await {
                Ok(outcome) => {
                    fs::write(data_dir.join(LEFT_MARKER), []).context("marking the volume as obsolete")?;
                    return Ok(outcome);
                }
                Err(error) if started.elapsed() > LEAVE_TIMEOUT => {
                    return Err(error.context(format!(
                    "this coordinator is still a member: run `netguard coordinators remove {}` on another host",
                    node.node_id
                )));
                }
                Err(error) => {
                    tracing::info!("this coordinator is still a member, trying again: {error:#}");
                    backoff.wait().await;
                }
            }
        }
        anyhow::bail!("no coordinator remains")
    })
}
