//! The outlines of the agents of all coordinators. Each question first fetches what has changed since the last one.
//!
//! Invariant: an agent that several coordinators know counts once, as the one describes it that was in contact last.

use super::{Agents, query_peers};
use crate::enforcement::last_requests;
use netguard_cluster::raft::Consensus;
use netguard_core::{identity::Role, shard::NodeId};
use netguard_proto::{convert::AgentStatus, peer, v1};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap, HashSet},
    sync::{Arc, MutexGuard, PoisonError},
};

/// An agent of some coordinator.
#[derive(Debug, Clone)]
pub(crate) struct Member {
    /// Its counters and times are not current, except `last_seen` while it is away.
    pub(crate) agent: Arc<AgentStatus>,
    /// The revision that a responder enforces now.
    pub(crate) revision: u64,
    slot: u32,
}

impl Member {
    fn new(slot: u32, agent: v1::Agent) -> Self {
        Self { slot, revision: agent.effective_revision, agent: Arc::new(agent.into()) }
    }

    fn key(&self) -> (&str, &str) {
        (&self.agent.id, &self.agent.role)
    }
}

/// The agents of all live coordinators.
#[derive(Debug, Default)]
pub(crate) struct Fleet {
    /// By name and role.
    pub(crate) members: Vec<Member>,
    /// Coordinators that did not respond in time. What only they know is missing.
    pub(crate) silent: Vec<NodeId>,
    /// The agents that have moved away from a coordinator which has not noticed that yet.
    pub(super) moved: Vec<v1::Agent>,
}

impl Fleet {
    pub(crate) fn member(&self, role: Role, id: &str) -> Option<&Member> {
        self.members.get(self.members.binary_search_by(|member| member.key().cmp(&(id, role.name()))).ok()?)
    }

    pub(crate) fn get(&self, role: Role, id: &str) -> Option<&AgentStatus> {
        self.member(role, id).map(|member| &*member.agent)
    }

    pub(crate) fn connected(&self) -> impl Iterator<Item = &AgentStatus> + Clone {
        self.members.iter().map(|member| &*member.agent).filter(|agent| agent.connected)
    }

    pub(crate) fn connected_as(&self, role: Role) -> impl Iterator<Item = &AgentStatus> {
        self.connected().filter(move |agent| agent.role == role.name())
    }

    /// Whether a reverse proxy can get decisions: from a responder, or as a bouncer.
    pub(crate) fn serves_proxies(&self) -> bool {
        self.members.iter().any(|it| it.agent.serves_proxies) || self.has_bouncer()
    }

    pub(crate) fn has_bouncer(&self) -> bool {
        self.members.iter().any(|it| it.agent.role == last_requests::ROLE)
    }
}

/// The copy of one coordinator's table.
#[derive(Debug, Default)]
pub(super) struct TableCopy {
    table: u64,
    scan: u64,
    /// By name and role.
    members: Vec<Member>,
}

impl TableCopy {
    fn apply(&mut self, changes: peer::AgentChanges) {
        if changes.table != self.table && changes.since == 0 {
            *self = Self { table: changes.table, ..Self::default() };
        }
        // Responses to concurrent questions can overtake each other.
        if changes.table != self.table || changes.scan <= self.scan || changes.since > self.scan {
            return;
        }
        self.scan = changes.scan;
        let revisions: HashMap<u32, u64> = changes.slots.into_iter().zip(changes.revisions).collect();
        for member in &mut self.members {
            member.revision = revisions.get(&member.slot).copied().unwrap_or(member.revision);
        }
        if !changes.agents.is_empty() {
            let changed = changes.agents.into_iter().filter_map(|it| Some(Member::new(it.slot, it.agent?)));
            self.members.splice(..0, changed);
            self.members.sort_by(|a, b| a.key().cmp(&b.key()));
            self.members.dedup_by_key(|member| member.slot);
        }
    }
}

impl Agents {
    /// Returns the agents of every live coordinator, as they are now.
    pub(crate) async fn fleet(&self, consensus: &Consensus) -> Fleet {
        let request = self.request_for_changes();
        let mut states = query_peers(consensus, |mut client| {
            let request = request.clone();
            async move { client.get_local_state(request).await }
        })
        .await;
        states.insert(0, (self.node, Some(self.answer(&request))));
        self.merge(states)
    }

    pub(super) fn request_for_changes(&self) -> peer::GetLocalStateRequest {
        let known = self.copies().values().map(|copy| (copy.table, copy.scan)).collect();
        peer::GetLocalStateRequest { changes_only: true, known, ..Default::default() }
    }

    pub(crate) fn merge(&self, states: Vec<(NodeId, Option<peer::LocalState>)>) -> Fleet {
        let (mut copies, mut fleet) = (self.copies(), Fleet::default());
        copies.retain(|node, _| states.iter().any(|(live, _)| live == node));
        for (node, state) in states {
            let Some(state) = state else {
                fleet.silent.push(node);
                continue;
            };
            if let Some(changes) = state.changes {
                let (copy, wanted) = (copies.entry(node).or_default(), (changes.table, changes.scan));
                copy.apply(changes);
                if copy.table != wanted.0 || copy.scan < wanted.1 {
                    fleet.silent.push(node);
                }
                fleet.members.extend_from_slice(&copy.members);
            }
            // These are components.
            fleet.members.extend(state.agents.into_iter().map(|agent| Member::new(0, agent)));
        }
        let contact = |member: &Member| Reverse((member.agent.connected, member.agent.last_seen));
        fleet.members.sort_by(|a, b| a.key().cmp(&b.key()).then_with(|| contact(a).cmp(&contact(b))));
        let mut moved = HashSet::new();
        let is_large = fleet.members.len() > netguard_client::pacing::SMALL_FLEET as usize;
        fleet.members.dedup_by(|older, newer| {
            let is_same = older.key() == newer.key();
            if is_same && older.agent.connected {
                if let Some(marked) = super::processes::beside(
                    &newer.agent,
                    &older.agent,
                    is_large,
                    netguard_cluster::wall_clock::now(),
                ) {
                    newer.agent = Arc::new(marked);
                }
                let (id, role) = (older.agent.id.clone(), older.agent.role.clone());
                fleet.moved.push(v1::Agent {
                    id,
                    role,
                    coordinator: older.agent.coordinator,
                    ..Default::default()
                });
            } else if is_same {
                moved.insert((older.agent.coordinator, older.slot));
            }
            is_same
        });
        // An agent that has moved away is sent again if it returns.
        for (node, copy) in copies.iter_mut() {
            copy.members.retain(|member| !moved.contains(&(*node, member.slot)));
        }
        fleet
    }

    fn copies(&self) -> MutexGuard<'_, BTreeMap<NodeId, TableCopy>> {
        self.copies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests;
