//! Agents that are connected to this coordinator, and what they report about themselves. All of it is lost with the
//! process.
//!
//! Invariants: an agent has at most one stream of a kind here, and a newer one replaces the older; the table is
//! bounded; it is not replicated, so that a question about the whole cluster is sent to every live coordinator.

mod components;
mod connection;
mod fan_out;
mod history;
mod report;
mod reputation;
mod state;
mod stopped;

pub(crate) use components::COMPONENT_ROLE;
pub use components::{ComponentCondition, Components};
pub use connection::{ConnectingAgent, Connection};
pub use fan_out::{ClusterAgents, DecisionEffect};
pub(crate) use fan_out::{query_peers, query_peers_within};
pub(crate) use report::MAX_NOT_EFFECTIVE;
pub use report::{Report, ReportChanges};
pub use reputation::QuarantineChange;
pub use stopped::Increase;

use crate::{enforcement::last_requests::LastRequests, history::History, pipeline_metrics::PipelineMetrics};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    identity::Role,
    shard::NodeId,
};
use netguard_proto::{
    convert::{AgentStatus, Condition},
    peer,
};
use state::AgentState;
use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// The most agents remembered here, connected or not: four times the 10,000 that one coordinator is designed for.
const MAX_AGENTS: usize = 40_000;
/// How long a disconnected agent is remembered.
const FORGET_DISCONNECTED_AFTER: Duration = Duration::from_secs(24 * 3600);

/// The agents of this coordinator. Clones share the same table.
#[derive(Debug, Clone)]
pub struct Agents {
    table: Arc<Mutex<AgentTable>>,
    node: NodeId,
    metrics: PipelineMetrics,
    bouncers: LastRequests,
    components: Components,
    history: History,
}

#[derive(Debug, Default)]
struct AgentTable {
    agents: HashMap<(Role, String), AgentState>,
    connections: u64,
}

impl Agents {
    #[must_use]
    pub fn new(node: NodeId, metrics: PipelineMetrics) -> Self {
        let (table, bouncers, history) = (Arc::default(), LastRequests::default(), History::in_memory());
        Self { table, node, metrics, bouncers, components: Components::default(), history }
    }

    /// Reports the history of this coordinator's events with its agents, while it needs attention.
    #[must_use]
    pub fn with_history(self, history: History) -> Self {
        Self { history, ..self }
    }

    /// Returns the number of agents of a role that are connected here.
    #[must_use]
    pub fn connected_count(&self, role: Role) -> usize {
        self.table().agents.iter().filter(|((r, _), agent)| *r == role && agent.connection.is_some()).count()
    }

    /// Returns the number of responders connected here that report everything up to `revision` as enforced.
    #[must_use]
    pub fn up_to_date_responder_count(&self, revision: u64) -> usize {
        let table = self.table();
        let responders = table.agents.iter().filter(|((role, _), _)| *role == Role::Responder);
        responders.filter(|(_, agent)| agent.connection.is_some() && agent.enforces_up_to(revision)).count()
    }

    /// Returns the bouncers that sent requests to this coordinator.
    #[must_use]
    pub fn bouncers(&self) -> &LastRequests {
        &self.bouncers
    }

    /// Returns the conditions that relays and other programs have reported to this coordinator.
    #[must_use]
    pub fn components(&self) -> &Components {
        &self.components
    }

    /// Describes the agents and bouncers that were in contact with this coordinator.
    fn describe_all(&self) -> Vec<AgentStatus> {
        let mut agents = self.bouncers.describe_all(self.node);
        agents.extend(self.table().agents.iter().map(|(key, agent)| agent.describe(key, self.node)));
        agents.extend(self.components.describe_all());
        let own: Vec<_> = self.history.condition().into_iter().chain(self.history.short_disk()).collect();
        if !own.is_empty() {
            agents.push(self.describe_self(own));
        }
        agents
    }

    /// Describes this coordinator like an agent that has conditions.
    fn describe_self(&self, explained: Vec<Condition>) -> AgentStatus {
        AgentStatus {
            id: format!("coordinator-{}", self.node),
            role: Role::Coordinator.name().to_owned(),
            connected: true,
            last_seen: now(),
            coordinator: self.node,
            conditions: explained.iter().map(|condition| condition.name.clone()).collect(),
            explained,
            ..AgentStatus::default()
        }
    }

    /// Returns what this coordinator reports to the others. The caller fills in the revision and its own address.
    #[must_use]
    pub fn local_state(&self, counts_only: bool) -> peer::LocalState {
        let connected = |role| u32::try_from(self.connected_count(role)).unwrap_or(u32::MAX);
        let agents = if counts_only { Vec::new() } else { self.describe_all() };
        peer::LocalState {
            node: self.node,
            agents: agents.into_iter().map(Into::into).collect(),
            sensors_connected: connected(Role::Sensor),
            responders_connected: connected(Role::Responder),
            ..peer::LocalState::default()
        }
    }

    /// Returns the state of a decision, last changed at `revision`, on each responder that reported to this
    /// coordinator.
    #[must_use]
    pub fn effects(
        &self,
        decision: DecisionId,
        target: Option<(Verb, Target)>,
        revision: u64,
    ) -> Vec<DecisionEffect> {
        let table = self.table();
        let responders = table.agents.iter().filter(|((role, _), _)| *role == Role::Responder);
        responders.map(|((_, id), agent)| agent.effect(id, decision, target, revision)).collect()
    }

    /// Returns the packets and bytes that the decisions stopped, summed over the responders connected here.
    #[must_use]
    pub fn stopped(&self, decisions: &HashSet<DecisionId>) -> Vec<netguard_proto::convert::Stopped> {
        let table = self.table();
        let connected = table.agents.values().filter(|agent| agent.connection.is_some());
        stopped::sum_by_decision(connected.flat_map(|agent| agent.stopped.of_decisions(decisions)))
    }

    /// Returns the same for the decisions that stopped the most packets.
    #[must_use]
    pub fn most_stopped(&self) -> Vec<netguard_proto::convert::Stopped> {
        let table = self.table();
        let connected = table.agents.values().filter(|agent| agent.connection.is_some());
        let all: Vec<_> = connected.flat_map(|agent| agent.stopped.all()).collect();
        drop(table);
        stopped::most(all)
    }

    fn table(&self) -> MutexGuard<'_, AgentTable> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AgentTable {
    /// Removes agents that disconnected long ago. If the table is still full, removes those that disconnected first.
    fn evict_disconnected(&mut self) {
        if self.agents.len() < MAX_AGENTS {
            return;
        }
        let long_ago = now().saturating_sub(FORGET_DISCONNECTED_AFTER);
        self.agents.retain(|_, agent| agent.connection.is_some() || agent.last_seen > long_ago);
        while self.agents.len() >= MAX_AGENTS {
            let away = self.agents.iter().filter(|(_, agent)| agent.connection.is_none());
            let Some(key) = away.min_by_key(|(_, agent)| agent.last_seen).map(|(key, _)| key.clone()) else {
                return;
            };
            self.agents.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests;
