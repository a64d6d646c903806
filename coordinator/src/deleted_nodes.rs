//! Records which Kubernetes nodes were deleted, so that their agents are not reported as missing.
//!
//! Invariant: a host that is connected, that is still a node, or that never was one, does not count as deleted.

use crate::enforcement::agents::Agents;
use netguard_cluster::raft::Consensus;
use netguard_core::{identity::Role, trace::TraceParent};
use netguard_kubernetes::ClusterMap;
use netguard_ledger::{Actor, Agent, Command, Ledger, RequestId};
use std::{collections::BTreeSet, time::Duration};
use tokio::{sync::watch, time::sleep};

/// The time between two comparisons of the ledger with the map.
const INTERVAL: Duration = Duration::from_secs(5);

/// Runs in every coordinator, since a new leader has to know which hosts were nodes.
pub(crate) async fn follow(map: watch::Receiver<ClusterMap>, consensus: Consensus, agents: Agents) {
    let mut seen = BTreeSet::new();
    loop {
        // The pause lets the map get every node whose agent is in this ledger.
        let ledger = consensus.ledger();
        sleep(INTERVAL).await;
        let map = map.borrow().clone();
        if !map.is_complete() || map.fault().is_some() {
            continue;
        }
        let nodes: BTreeSet<String> = map.nodes().map(|node| node.name.clone()).collect();
        let of_nodes = ledger.agents().filter(|agent| {
            Agent::NODE_ROLES.contains(&agent.role)
                && (nodes.contains(&agent.id) || seen.contains(&agent.id) || joined_as_pod(&ledger, agent))
        });
        seen = of_nodes.map(|agent| agent.id.clone()).collect();
        let is_leader = consensus.cluster().borrow().leader == Some(consensus.node_id());
        if is_leader {
            record(&consensus, &agents, &seen, &nodes).await;
        }
    }
}

/// Whether a coordinator made the agent's join token. The ledger keeps only the newest tokens.
pub(crate) fn joined_as_pod(ledger: &Ledger, agent: &Agent) -> bool {
    let token = agent.token.and_then(|id| ledger.token(id));
    let coordinators = format!("spiffe://{}/{}/", ledger.cluster(), Role::Coordinator);
    token.is_some_and(|token| token.created_by.starts_with(&coordinators))
}

async fn record(consensus: &Consensus, agents: &Agents, seen: &BTreeSet<String>, nodes: &BTreeSet<String>) {
    let ledger = consensus.ledger();
    let departed = ledger.departed_agents().filter(|agent| !agent.ephemeral);
    let recorded: BTreeSet<&String> = departed.map(|agent| &agent.id).collect();
    if seen.is_subset(nodes) && recorded.is_empty() {
        return;
    }
    let live = agents.fleet(consensus).await;
    let connected: BTreeSet<&String> = live.connected().map(|it| &it.id).collect();
    let exists = |host: &String| nodes.contains(host) || connected.contains(host);
    let deleted = seen.iter().filter(|host| !exists(host));
    let changed: Vec<&String> = deleted.chain(recorded.into_iter().filter(|host| exists(host))).collect();
    for host in changed {
        let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
        let command = Command::HostDeleted { host: host.clone(), deleted: !exists(host) };
        if let Err(error) = consensus.propose(id, actor, TraceParent::default(), command).await {
            return tracing::info!(%error, "deleted nodes are recorded later");
        }
    }
}
