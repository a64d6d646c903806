//! Enrols agents that run in the coordinator's own process, by commands to the ledger instead of calls.

use crate::{api::enroll::timestamp, single_host::own_agents};
use anyhow::Context;
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus, setup};
use netguard_core::{
    identity::{Role, SpiffeId},
    trace::TraceParent,
};
use netguard_daemon::identity::{Identity, JoinToken};
use netguard_ledger::{Actor, Applied, Command, DecoyCommand, Outcome, RequestId, TokenId};
use time::OffsetDateTime;

/// Lifetime of the token, which is used immediately after it was created.
const TOKEN_TTL_SECONDS: u64 = 60;

pub(crate) async fn issue_identity(
    consensus: &Consensus,
    ring: &KeyRing,
    node: &Node,
    role: Role,
    id: &str,
) -> anyhow::Result<Identity> {
    anyhow::ensure!(role.is_agent(), "only agents share a coordinator's process");
    let signing = ring.signing(&consensus.ledger());
    let identity =
        setup::agent_identity(&signing, &node.cluster, role, id, consensus.ledger().generation(id))?;
    let identity = setup::trusting_all(identity, &ring.set());
    let certificate_expires_at = timestamp(OffsetDateTime::from(identity.not_after));
    consensus.ensure_linearizable().await?;
    if consensus.ledger().agent(role, id).is_some() {
        let renewed = Command::Renewed { role, agent: id.to_owned(), certificate_expires_at };
        commit(consensus, node, renewed).await?.outcome.context("the registry refused to renew the agent")?;
        return Ok(identity);
    }
    let token = JoinToken::generate(ring.presented().agents.spki_sha256())
        .context("the operating system returned no random numbers")?;
    let create = Command::TokenCreate {
        id: TokenId(token.id),
        secret_sha256: token.secret_hash(),
        role,
        name: Some(id.to_owned()),
        ttl_seconds: TOKEN_TTL_SECONDS,
    };
    commit(consensus, node, create).await?.outcome.context("the registry refused the token")?;
    let enrol = Command::Enrol {
        token: TokenId(token.id),
        secret_sha256: token.secret_hash(),
        agent: id.to_owned(),
        certificate_expires_at,
    };
    let outcome =
        commit(consensus, node, enrol).await?.outcome.context("the registry refused to enrol the agent")?;
    anyhow::ensure!(matches!(outcome, Outcome::Enrolled { .. }), "the registry did not enrol the agent");
    Ok(identity)
}

pub(crate) async fn remove_decoy(consensus: &Consensus, node: &Node) -> anyhow::Result<()> {
    consensus.ensure_linearizable().await?;
    let own = own_agents(&consensus.ledger()).find(|it| it.role == Role::Decoy).map(|it| it.id.clone());
    if let Some(decoy) = own {
        commit(consensus, node, Command::Decoy(Box::new(DecoyCommand::Remove { decoy }))).await?.outcome?;
    }
    Ok(())
}

pub(crate) async fn commit(consensus: &Consensus, node: &Node, command: Command) -> anyhow::Result<Applied> {
    let actor = Actor::Identity(SpiffeId {
        cluster: node.cluster.clone(),
        role: Role::Coordinator,
        id: node.node_id.to_string(),
    });
    Ok(consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await?)
}
