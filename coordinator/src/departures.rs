//! Records that ephemeral agents have left, and that they are back.
//!
//! Invariants: an agent is absent only while a leader reaches all live coordinators and none of them has an agent of its
//! host, so that an outage of the cluster counts for nothing. An agent that fails on a living host stays, and is missed.

use crate::enforcement::agents::Agents;
use netguard_cluster::{
    raft::{Consensus, ProposeError},
    wall_clock::now,
};
use netguard_core::{identity::Role, net::Prefix, time::Timestamp, trace::TraceParent};
use netguard_daemon::ticks;
use netguard_ledger::{Actor, Agent, Command, Join, Ledger, RequestId};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::time::Instant;

const LEAVE_AFTER: Duration = Duration::from_secs(3600);
/// Time in which the agents of a host connect after they enrolled, or stop one after the other.
const SETTLING: Duration = Duration::from_secs(60);
/// The time between two checks of a small fleet, and what each sensor adds to it: 10,000 are checked twice a minute.
const INTERVAL: Duration = Duration::from_secs(2);
const INTERVAL_PER_SENSOR: Duration = Duration::from_millis(3);

/// The roles of the connected agents of each host.
type Connected = BTreeMap<String, Vec<Role>>;

#[derive(Debug, Clone)]
pub(crate) struct Departures {
    pub(crate) consensus: Consensus,
    pub(crate) agents: Agents,
}

impl Departures {
    /// Checks the ephemeral agents while this coordinator leads.
    pub(crate) async fn follow(self) {
        let mut absences = Absences::default();
        loop {
            let sensors = u32::try_from(self.consensus.ledger().sensor_count()).unwrap_or_default();
            ticks::pause(INTERVAL + INTERVAL_PER_SENSOR * sensors).await;
            let ledger = self.consensus.ledger();
            let is_leader = self.consensus.cluster().borrow().leader == Some(self.consensus.node_id());
            if !is_leader
                || *self.consensus.isolated().borrow()
                || !ledger.agents().chain(ledger.departed_agents()).any(|agent| agent.ephemeral)
            {
                absences = Absences::default();
                continue;
            }
            let Some(connected) = self.connected().await else { continue };
            let mut changed = returning(&ledger, &connected, now());
            changed.extend(absences.leaving(&ledger, &connected, Instant::now()));
            for agent in changed {
                if let Err(error) = self.record(agent, agent.left_at.is_none()).await {
                    tracing::info!(%error, "ephemeral agents are recorded later");
                    break;
                }
            }
        }
    }

    /// Lets an agent that stops leave, if it is ephemeral.
    pub(crate) async fn stop(&self, role: Role, id: &str) -> Result<(), ProposeError> {
        let ledger = self.consensus.ledger();
        match ledger.agent(role, id) {
            Some(agent) if agent.ephemeral && agent.left_at.is_none() => self.record(agent, true).await,
            _ => Ok(()),
        }
    }

    /// Lets the agents of an absent ephemeral host leave early, since a new host has its name.
    pub(crate) async fn free_name(&self, join: &Join) -> Result<(), ProposeError> {
        let ledger = self.consensus.ledger();
        let holders: Vec<&Agent> = ledger.agents_named(&join.agent).collect();
        let may_leave = |agent: &&Agent| agent.ephemeral && now().since(agent.enrolled_at) >= SETTLING;
        if holders.is_empty() || !holders.iter().all(may_leave) || ledger.has_joined(join) {
            return Ok(());
        }
        if self.connected().await.is_some_and(|connected| !connected.contains_key(&join.agent)) {
            for holder in holders {
                self.record(holder, true).await?;
            }
        }
        Ok(())
    }

    /// Returns `None` if a coordinator did not answer.
    async fn connected(&self) -> Option<Connected> {
        let live = self.agents.fleet(&self.consensus).await;
        let mut connected = Connected::new();
        for agent in live.connected() {
            connected.entry(agent.id.clone()).or_default().extend(agent.role.parse::<Role>());
        }
        live.silent.is_empty().then_some(connected)
    }

    async fn record(&self, agent: &Agent, left: bool) -> Result<(), ProposeError> {
        let (id, actor) = (RequestId(rand::random()), Actor::Leader(self.consensus.node_id()));
        let command = Command::AgentLeft { role: agent.role, agent: agent.id.clone(), left };
        self.consensus.propose(id, actor, TraceParent::default(), command).await.map(drop)
    }
}

/// Since when each ephemeral host has been absent.
#[derive(Debug, Default)]
struct Absences(BTreeMap<String, Instant>);

impl Absences {
    /// Returns the agents of hosts that have been absent for long enough, or whose address another sensor has now.
    fn leaving<'a>(&mut self, ledger: &'a Ledger, connected: &Connected, now: Instant) -> Vec<&'a Agent> {
        let before = std::mem::take(&mut self.0);
        let places = ledger.agents_of(Role::Sensor).filter_map(|sensor| sensor.place.as_ref());
        let wanted: BTreeSet<_> = places.flat_map(|place| &place.unconfirmed.addresses).collect();
        let owners = wanted.into_iter().flat_map(|address| ledger.hosts_within(Prefix::host(*address)));
        let replaced: BTreeSet<&str> = owners.map(|(_, host)| host).collect();
        let mut leaving = Vec::new();
        for agent in ledger.agents().filter(|agent| agent.ephemeral && !connected.contains_key(&agent.id)) {
            let since = before.get(&agent.id).copied().unwrap_or(now);
            let patience = if replaced.contains(agent.id.as_str()) { SETTLING } else { LEAVE_AFTER };
            if now.duration_since(since) >= patience {
                leaving.push(agent);
            }
            self.0.insert(agent.id.clone(), since);
        }
        leaving
    }
}

/// Returns the ephemeral agents that have left although they are connected, or although their hosts still run.
fn returning<'a>(ledger: &'a Ledger, connected: &Connected, now: Timestamp) -> Vec<&'a Agent> {
    let is_back = |agent: &&Agent| {
        let (Some(roles), Some(left_at)) = (connected.get(&agent.id), agent.left_at) else { return false };
        // An agent that enrolled later belongs to a new host with the same name.
        let is_of_same_host =
            |role: &Role| ledger.agent(*role, &agent.id).is_some_and(|other| other.enrolled_at < left_at);
        // The stream of an agent that stops may still be open.
        let patience = if roles.contains(&agent.role) { INTERVAL } else { SETTLING };
        now.since(left_at) >= patience && roles.iter().any(is_of_same_host)
    };
    ledger.departed_agents().filter(|agent| agent.ephemeral).filter(is_back).collect()
}

#[cfg(test)]
mod tests;
