//! Requests to all live coordinators at the same time, each with a timeout of a second.

use super::processes;
use super::{Agents, stopped};
use crate::enforcement::last_requests;
use netguard_client::pacing::SMALL_FLEET;
use netguard_cluster::wall_clock;
use netguard_cluster::{
    peer_client::{PeerClient, peer_client},
    raft::Consensus,
};
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    identity::Role,
    shard::NodeId,
    time::Timestamp,
};
use netguard_proto::{
    convert::{self, AgentStatus},
    peer, v1,
};
use std::{
    collections::{BTreeMap, HashSet},
    time::Duration,
};
use tokio::task::JoinSet;

/// How long a coordinator may take to respond. It responds from memory.
pub(super) const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// The most names in a request. For more, all agents are requested.
const MAX_NAMES: usize = 10_000;

/// The state of a decision on one responder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DecisionEffect {
    pub responder: String,
    pub effective: bool,
    pub effective_at: Option<Timestamp>,
    pub why_not: String,
    pub connected: bool,
    pub last_seen: Timestamp,
    /// Packets and bytes that the decision stopped.
    pub stopped: (u64, u64),
}

impl DecisionEffect {
    /// Returns the effect for a responder that has not connected since the coordinators started.
    pub(super) fn never_connected(responder: String) -> Self {
        Self {
            responder,
            effective: false,
            effective_at: None,
            why_not: "never connected since the coordinators started".to_owned(),
            connected: false,
            last_seen: Timestamp::default(),
            stopped: (0, 0),
        }
    }

    /// Marks the effect as unknown if the responder is disconnected: its rules may have changed since its last report.
    pub(super) fn with_absence(mut self) -> Self {
        if !self.connected && !self.effective {
            self.why_not = format!("not connected; its last report: {}", self.why_not);
        } else if !self.connected {
            (self.effective, self.effective_at) = (false, None);
            "not connected; it had the rule before".clone_into(&mut self.why_not);
        }
        self
    }

    /// Merges what two coordinators know about the same responder: the later report counts, with the earliest known
    /// start.
    fn merge(&mut self, other: Self) {
        let (newer, older) = if (self.connected, self.last_seen) >= (other.connected, other.last_seen) {
            (self.clone(), other)
        } else {
            (other, self.clone())
        };
        let first = [newer.effective_at, older.effective_at].into_iter().flatten().min();
        *self = Self { effective_at: if newer.effective { first } else { None }, ..newer };
    }
}

impl From<DecisionEffect> for v1::HostEffect {
    fn from(effect: DecisionEffect) -> Self {
        Self {
            responder: effect.responder,
            effective: effect.effective,
            effective_at: convert::wire_time(effect.effective_at),
            why_not: effect.why_not,
            disconnected: !effect.connected,
            packets: effect.stopped.0,
            bytes: effect.stopped.1,
        }
    }
}

impl From<DecisionEffect> for peer::ResponderEffect {
    fn from(effect: DecisionEffect) -> Self {
        let (connected, last_seen) = (effect.connected, effect.last_seen.as_micros());
        Self { effect: Some(effect.into()), connected, last_seen }
    }
}

/// What all coordinators know about their agents.
#[derive(Debug, Clone, Default)]
pub struct ClusterAgents {
    /// By role name and id, as reported by the coordinator that was in contact last.
    pub agents: BTreeMap<(String, String), AgentStatus>,
    /// Coordinators that did not respond in time. What only they know is missing.
    pub silent: Vec<NodeId>,
    /// Whether the fleet is so large that a dead connection lasts for minutes.
    is_large: bool,
}

impl ClusterAgents {
    fn add(&mut self, agents: impl IntoIterator<Item = AgentStatus>) {
        for agent in agents {
            let key = (agent.role.clone(), agent.id.clone());
            let Some(known) = self.agents.remove(&key) else {
                self.agents.insert(key, agent);
                continue;
            };
            let is_newer = (agent.connected, agent.last_seen) > (known.connected, known.last_seen);
            let (newer, older) = if is_newer { (agent, known) } else { (known, agent) };
            let marked =
                older.connected.then(|| processes::beside(&newer, &older, self.is_large, wall_clock::now()));
            self.agents.insert(key, marked.flatten().unwrap_or(newer));
        }
    }

    /// Returns the last request of a bouncer.
    #[must_use]
    pub fn bouncer(&self, name: &str) -> Option<&AgentStatus> {
        self.agents.get(&(last_requests::ROLE.to_owned(), name.to_owned()))
    }

    /// Returns the number of agents of a role that are connected to any coordinator.
    #[must_use]
    pub fn connected_count(&self, role: Role) -> usize {
        self.agents.iter().filter(|((r, _), agent)| r == role.name() && agent.connected).count()
    }
}

impl Agents {
    /// Requests all agents of every live coordinator, with all details.
    #[cfg(test)]
    pub(crate) async fn query_agents(&self, consensus: &Consensus) -> ClusterAgents {
        self.query(consensus, peer::GetLocalStateRequest::default()).await
    }

    /// Requests the agents of one role. The result can contain others.
    pub(crate) async fn query_role(&self, consensus: &Consensus, role: &str) -> ClusterAgents {
        self.query(
            consensus,
            peer::GetLocalStateRequest { roles: vec![role.to_owned()], ..Default::default() },
        )
        .await
    }

    /// Requests the agents with these roles and names. The result can contain others.
    pub(crate) async fn query_named(
        &self,
        consensus: &Consensus,
        roles: &[Role],
        mut names: Vec<String>,
    ) -> ClusterAgents {
        if names.is_empty() {
            return ClusterAgents::default();
        }
        names.sort_unstable();
        names.dedup();
        if names.len() > MAX_NAMES {
            names.clear();
        }
        let roles = roles.iter().map(|role| role.name().to_owned()).collect();
        self.query(consensus, peer::GetLocalStateRequest { roles, names, ..Default::default() }).await
    }

    /// Requests the canaries of some rollouts. If one needs new canaries, the outlines of all other connected agents are added.
    pub(crate) async fn query_canaries(
        &self,
        consensus: &Consensus,
        role: Role,
        canaries: Vec<Vec<String>>,
    ) -> Vec<AgentStatus> {
        let mut found = self.query_named(consensus, &[role], canaries.concat()).await.agents;
        let (ledger, key) = (consensus.ledger(), |id: &str| (role.name().to_owned(), id.to_owned()));
        let stays = |id: &String| {
            found.get(&key(id)).is_some_and(|it| it.connected)
                && ledger.agent(role, id).is_some_and(|row| row.revoked.is_none() && row.left_at.is_none())
        };
        if canaries.iter().any(|names| names.is_empty() || !names.iter().all(stays)) {
            for agent in self.fleet(consensus).await.connected_as(role) {
                found.entry(key(&agent.id)).or_insert_with(|| agent.clone());
            }
        }
        found.into_values().collect()
    }

    async fn query(&self, consensus: &Consensus, request: peer::GetLocalStateRequest) -> ClusterAgents {
        let is_large = consensus.ledger().agent_count() > SMALL_FLEET as usize;
        let mut cluster = ClusterAgents { is_large, ..ClusterAgents::default() };
        cluster.add(self.describe(&request));
        let responses = query_peers(consensus, |mut client| {
            let request = request.clone();
            async move { client.get_local_state(request).await }
        });
        for (node, state) in responses.await {
            match state {
                Some(state) => cluster.add(state.agents.into_iter().map(AgentStatus::from)),
                None => cluster.silent.push(node),
            }
        }
        cluster
    }

    /// Requests the effect of a decision from every live coordinator. The result has all registered responders, sorted
    /// by name, including those that no coordinator has been in contact with.
    pub async fn query_effects(
        &self,
        consensus: &Consensus,
        decision: DecisionId,
        target: (Verb, Target),
        revision: u64,
    ) -> Vec<DecisionEffect> {
        let mut merged: BTreeMap<String, DecisionEffect> = BTreeMap::new();
        let mut add = |effect: DecisionEffect| match merged.get_mut(&effect.responder) {
            Some(known) => known.merge(effect),
            None => {
                merged.insert(effect.responder.clone(), effect);
            }
        };
        self.effects(decision, Some(target), revision).into_iter().for_each(&mut add);
        let request = peer::GetEffectsRequest {
            decision_id: decision.0.to_be_bytes().to_vec(),
            revision,
            brief: false,
        };
        let responses = query_peers(consensus, move |mut client| {
            let request = request.clone();
            async move { client.get_effects(request).await }
        });
        for (_, response) in responses.await {
            let effects = response.map(|response| response.effects).unwrap_or_default();
            effects.into_iter().filter_map(effect_from_wire).for_each(&mut add);
        }
        let ledger = consensus.ledger();
        let enrolled =
            ledger.agents().filter(|agent| agent.role == Role::Responder && agent.revoked.is_none());
        enrolled
            .map(|agent| match merged.remove(&agent.id) {
                Some(effect) => effect.with_absence(),
                None => DecisionEffect::never_connected(agent.id.clone()),
            })
            .collect()
    }

    /// Requests from every live coordinator what these decisions stopped on the responders connected there. Each
    /// responder is connected to one coordinator, so nothing is counted twice. What a silent coordinator knows is
    /// missing.
    pub async fn query_stopped(
        &self,
        consensus: &Consensus,
        decisions: &HashSet<DecisionId>,
    ) -> Vec<convert::Stopped> {
        let decision_ids = decisions.iter().map(|id| id.0.to_be_bytes().to_vec()).collect();
        let remote = stopped_at_peers(consensus, peer::GetStoppedRequest { decision_ids, most: false }).await;
        stopped::sum_by_decision(self.stopped(decisions).into_iter().chain(remote))
    }

    /// Returns the totals of the decisions that stopped the most packets, from all coordinators.
    pub(crate) async fn query_most_stopped(&self, consensus: &Consensus) -> Vec<convert::Stopped> {
        let request = peer::GetStoppedRequest { decision_ids: Vec::new(), most: true };
        let remote = stopped_at_peers(consensus, request).await;
        stopped::sum_by_decision(self.most_stopped().into_iter().chain(remote))
    }

    /// Requests the number of connected sensors from every live coordinator. Those that do not respond count as 0.
    pub(crate) async fn query_sensor_count(&self, consensus: &Consensus) -> usize {
        let states = self.query_counts_by_role(consensus).await;
        states.iter().filter_map(|(_, state)| state.as_ref()).map(|it| it.sensors_connected as usize).sum()
    }

    /// Requests the number of sensors and responders of every live coordinator. `None`: it did not respond.
    pub async fn query_counts(&self, consensus: &Consensus) -> Vec<(NodeId, Option<usize>)> {
        let sum =
            |it: peer::LocalState| it.sensors_connected.saturating_add(it.responders_connected) as usize;
        self.query_counts_by_role(consensus).await.into_iter().map(|(node, it)| (node, it.map(sum))).collect()
    }

    async fn query_counts_by_role(&self, consensus: &Consensus) -> Vec<(NodeId, Option<peer::LocalState>)> {
        let mut states = query_peers(consensus, |mut client| async move {
            client
                .get_local_state(peer::GetLocalStateRequest { counts_only: true, ..Default::default() })
                .await
        })
        .await;
        states.push((self.node, Some(self.local_state(true))));
        states
    }
}

async fn stopped_at_peers(consensus: &Consensus, request: peer::GetStoppedRequest) -> Vec<convert::Stopped> {
    let responses = query_peers(consensus, move |mut client| {
        let request = request.clone();
        async move { client.get_stopped(request).await }
    });
    let remote = responses.await.into_iter().filter_map(|(_, response)| response);
    remote
        .flat_map(|response| response.stopped)
        .filter_map(|wire| convert::Stopped::try_from(wire).ok())
        .collect()
}

pub(super) fn effect_from_wire(wire: peer::ResponderEffect) -> Option<DecisionEffect> {
    let effect = wire.effect?;
    Some(DecisionEffect {
        responder: convert::name("effect.responder", effect.responder).ok()?,
        effective: effect.effective,
        effective_at: convert::optional_time("effect.effective_at", effect.effective_at).ok()?,
        why_not: convert::text("effect.why_not", effect.why_not).ok()?,
        connected: wire.connected,
        last_seen: Timestamp::from_micros(wire.last_seen),
        stopped: (effect.packets, effect.bytes),
    })
}

/// Sends the same request to all live peers at once. `None`: the peer did not respond in time.
pub(crate) async fn query_peers<A, F, R>(consensus: &Consensus, request: F) -> Vec<(NodeId, Option<A>)>
where
    A: Send + 'static,
    F: Fn(PeerClient) -> R,
    R: Future<Output = Result<tonic::Response<A>, tonic::Status>> + Send + 'static,
{
    query_peers_within(consensus, PEER_TIMEOUT, request).await
}

/// Sends the same request to all live peers at once, with a timeout of its own.
pub(crate) async fn query_peers_within<A, F, R>(
    consensus: &Consensus,
    timeout: Duration,
    request: F,
) -> Vec<(NodeId, Option<A>)>
where
    A: Send + 'static,
    F: Fn(PeerClient) -> R,
    R: Future<Output = Result<tonic::Response<A>, tonic::Status>> + Send + 'static,
{
    let (own, live) = {
        let receiver = consensus.cluster();
        let view = receiver.borrow();
        (view.node_id, view.live.clone())
    };
    let mut requests = JoinSet::new();
    for node in live.into_iter().filter(|node| *node != own) {
        let response = peer_client(consensus, node).map(&request);
        requests.spawn(async move {
            let Some(response) = response else { return (node, None) };
            let response = tokio::time::timeout(timeout, response).await;
            (node, response.ok().and_then(Result::ok).map(tonic::Response::into_inner))
        });
    }
    requests.join_all().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_keeps_the_latest_report_and_the_earliest_start() {
        let at = Timestamp::from_secs;
        let effect = |connected, last_seen, effective, since: Option<u64>| DecisionEffect {
            responder: "r".into(),
            effective,
            effective_at: since.map(at),
            why_not: String::new(),
            connected,
            last_seen: at(last_seen),
            stopped: (0, 0),
        };
        let mut moved = effect(false, 10, true, Some(5));
        moved.merge(effect(true, 9, true, Some(9)));
        assert_eq!(moved, effect(true, 9, true, Some(5)));
        let mut lost = effect(false, 10, true, Some(5));
        lost.merge(effect(true, 20, false, None));
        assert_eq!(lost, effect(true, 20, false, None));
    }
}
