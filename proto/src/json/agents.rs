//! Sensors and responders.

use super::{ListeningService, format_iso};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

shown! {
    /// The fields that sensors and responders share.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Agent from agent: &v1::Agent {
        pub id: String = agent.id.clone(),
        pub connected: bool,
        pub revoked: bool,
        /// Whether its last certificate has expired: the host is off, or does not exist any more.
        pub gone: bool,
        pub version: String = agent.version.clone(),
        pub address: String = agent.address.clone(),
        pub coordinator: u64,
        pub enrolled_at: Option<String> = format_iso(agent.enrolled_at),
        pub enrolled_at_us: u64 = agent.enrolled_at,
        pub last_seen: Option<String> = format_iso(agent.last_seen),
        pub last_seen_us: u64 = agent.last_seen,
        pub certificate_expires_at: Option<String> = format_iso(agent.certificate_expires_at),
        pub certificate_expires_at_us: u64 = agent.certificate_expires_at,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Sensor from agent: v1::Agent {
        #[serde(flatten)]
        pub agent: Agent = Agent::from(&agent),
        pub quarantined_until: Option<String> = format_iso(agent.quarantined_until),
        pub quarantined_until_us: u64 = agent.quarantined_until,
        /// Why its evidence is ignored; empty if it is used.
        pub quarantined_for: String,
        /// Sequence number of the last batch that was acknowledged.
        pub acknowledged: u64,
        /// Number of losses by `stage.reason`.
        pub losses: BTreeMap<String, u64> = agent.losses.into_iter().collect(),
        /// Conditions that hold on it now, such as `flow.emergency` or `capture.blind`.
        pub conditions: Vec<String>,
        /// The networks to which it is known to be connected.
        pub networks: Vec<String>,
        /// Further networks that it names, with its addresses there. What it reports about them is ignored.
        pub unconfirmed_networks: Vec<String>,
        /// Always true: every sensor uses models, can be paused, and can send packets.
        pub reads_models: bool,
        /// The services that listen on its host, and what protects them.
        pub services: Vec<ListeningService> = agent.services.into_iter().map(Into::into).collect(),
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Responder from agent: v1::Agent where {
        let probe = agent.probe.clone().unwrap_or_default();
        let conditions = agent.explained.iter().cloned();
    } {
        #[serde(flatten)]
        pub agent: Agent = Agent::from(&agent),
        pub backend: String,
        pub entries: u64,
        pub effective_revision: u64,
        pub effective_at: Option<String> = format_iso(agent.effective_at),
        pub effective_at_us: u64 = agent.effective_at,
        pub digest_equal: bool,
        /// Whether its rules blocked the last test packet that it sent itself: `met`, `unmet` or `unknown`.
        pub probe: &'static str = match (probe.probed_at, probe.met) {
            (0, _) => "unknown",
            (_, true) => "met",
            (_, false) => "unmet",
        },
        /// Why they did not, or why that is unknown.
        pub probe_why: String = probe.why,
        pub probed_at: Option<String> = format_iso(probe.probed_at),
        pub not_effective: Vec<String>,
        /// Problems on it that somebody should solve. Enforcement goes on meanwhile.
        pub conditions: Vec<Condition> = conditions
            .map(|condition| Condition { name: condition.name, description: condition.what })
            .collect(),
    }
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Condition {
    /// Such as `clock.off`.
    pub name: String,
    #[serde(rename = "what")]
    pub description: String,
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Sensors from list: v1::ListAgentsResponse {
        pub sensors: Vec<Sensor> = list.agents.into_iter().map(Sensor::from).collect(),
        pub revision: u64,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Responders from list: v1::ListAgentsResponse {
        pub responders: Vec<Responder> = list.agents.into_iter().map(Responder::from).collect(),
        pub revision: u64,
    }
}

/// An agent that left the registry, or would.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PrunedAgent {
    pub id: String,
    pub role: String,
    pub revoked: bool,
    pub certificate_expired_at: Option<String>,
    pub certificate_expired_at_us: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct PruneResult {
    pub dry_run: bool,
    pub count: u32,
    /// The first of these agents.
    pub agents: Vec<PrunedAgent>,
}

impl PruneResult {
    #[must_use]
    pub fn new(dry_run: bool, pruned: v1::PruneAgentsResponse) -> Self {
        let agents = pruned.agents.into_iter().map(|agent| PrunedAgent {
            id: agent.id,
            role: agent.role,
            revoked: agent.revoked,
            certificate_expired_at: format_iso(agent.certificate_expires_at),
            certificate_expired_at_us: agent.certificate_expires_at,
        });
        Self { dry_run, count: pruned.count, agents: agents.collect() }
    }
}
