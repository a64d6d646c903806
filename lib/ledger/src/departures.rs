//! Agents that have left: ephemeral ones, and those of hosts that their platform has deleted. Since version 5.
//!
//! Invariants: such an agent is in no list, count or limit of the registry, and owns no address. It keeps its identity
//! while its certificate can be renewed, so that leaving locks no host out and ends no revocation.

use super::{Agent, Ledger, Outcome, context::Context};
use netguard_core::{identity::Role, time::Timestamp};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

/// Maximum number of identities that are kept: 2,200 hosts a day with three agents, each for 15 days.
const MAX_DEPARTED: usize = 100_000;
/// Maximum number of identities that one departure drops, so that none takes long.
const MAX_DROPPED_AT_ONCE: usize = 16;

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Departed {
    pub(crate) agents: RedBlackTreeMapSync<(Role, String), Agent>,
    /// Sorted by when their last certificates expire.
    pub(crate) by_end: RedBlackTreeSetSync<(Timestamp, Role, String)>,
}

fn end_of(agent: &Agent) -> (Timestamp, Role, String) {
    (agent.certificate_expires_at, agent.role, agent.id.clone())
}

impl Departed {
    pub(super) fn index(&mut self) {
        self.by_end = self.agents.values().map(end_of).collect();
    }

    pub(super) fn insert(&mut self, agent: Agent) {
        self.by_end.insert_mut(end_of(&agent));
        self.agents.insert_mut((agent.role, agent.id.clone()), agent);
    }

    pub(super) fn remove(&mut self, key: &(Role, String)) {
        if let Some(agent) = self.agents.get(key) {
            self.by_end.remove_mut(&end_of(agent));
            self.agents.remove_mut(key);
        }
    }
}

impl Agent {
    /// The roles whose ids are the names of nodes.
    pub const NODE_ROLES: [Role; 2] = [Role::Sensor, Role::Responder];

    /// Returns whether another ephemeral host may enrol under its name.
    pub(super) const fn has_freed_name(&self) -> bool {
        self.ephemeral && self.left_at.is_some() && self.revoked.is_none()
    }
}

impl Ledger {
    /// Iterates over the agents that have left, and may come back.
    pub fn departed_agents(&self) -> impl Iterator<Item = &Agent> {
        self.registry.departed.agents.values()
    }

    pub(super) fn set_host_deleted(&mut self, context: &Context<'_>, host: &str, deleted: bool) -> Outcome {
        let outcomes = Agent::NODE_ROLES.map(|role| self.set_left(context, role, host, deleted));
        if outcomes.contains(&Outcome::Done) { Outcome::Done } else { Outcome::Unchanged }
    }

    pub(super) fn set_left(&mut self, context: &Context<'_>, role: Role, id: &str, left: bool) -> Outcome {
        let Some(row) = self.agent(role, id).filter(|row| row.left_at.is_some() != left).cloned() else {
            return Outcome::Unchanged;
        };
        // Its pinned networks stay with its identity, or a stolen sensor would leave to pin others.
        self.registry.insert(Agent { left_at: left.then_some(context.now), ..row });
        for _ in 0..MAX_DROPPED_AT_ONCE {
            let Some((role, id)) = self.next_to_drop(context.now) else { break };
            self.remove_agent(role, &id);
        }
        Outcome::Done
    }

    fn next_to_drop(&self, now: Timestamp) -> Option<(Role, String)> {
        let departed = &self.registry.departed;
        let is_full = departed.agents.size() > MAX_DEPARTED;
        let oldest_first = departed.by_end.iter().filter_map(|(_, role, id)| self.agent(*role, id));
        oldest_first
            .take_while(|agent| is_full || !self.can_still_renew(agent, now))
            .find(|agent| agent.revoked.is_none() || !self.can_still_renew(agent, now))
            .map(|agent| (agent.role, agent.id.clone()))
    }
}
