//! Agents as coordinators describe them to each other and to admins.

use super::{Condition, KnownPeersReport, Probe};
use crate::v1;
use netguard_core::{
    content::UsedContent, identity::Role, logs::LogStatus, rollout::CanaryReport, shard::NodeId,
    time::Timestamp,
};
use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
};

/// What a cluster knows about a sensor, a responder or a bouncer. A time of 0 is not known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgentStatus {
    pub id: String,
    /// The name of its role.
    pub role: String,
    pub enrolled_at: Timestamp,
    pub certificate_expires_at: Timestamp,
    pub revoked: bool,
    /// Whether its last certificate has expired, so that the host is off or does not exist any more.
    pub gone: bool,
    pub connected: bool,
    pub last_seen: Timestamp,
    /// The coordinator that was in contact with it last.
    pub coordinator: NodeId,
    pub version: String,
    pub address: String,
    /// The names of its current conditions, such as `capture.blind` or `clock.off`.
    pub conditions: Vec<String>,
    /// The conditions that an operator has to resolve, in words.
    pub explained: Vec<Condition>,

    /// The sequence number of the last batch of a sensor that was acknowledged.
    pub acknowledged: u64,
    pub losses: BTreeMap<String, u64>,
    /// The earliest time at which a sensor's evidence is used again, and why it is ignored until then. Empty if it
    /// is used.
    pub quarantined_until: Timestamp,
    pub quarantined_for: String,
    /// The networks that were accepted as a sensor's own, and others that it reports.
    pub networks: Vec<String>,
    pub unconfirmed_networks: Vec<String>,
    /// The content that a sensor uses.
    pub contents: Vec<UsedContent>,
    /// The logs that a sensor reads, or should read.
    pub logs: Vec<LogStatus>,
    /// The services on the host of a sensor.
    pub services: Vec<v1::ServiceStatus>,
    /// What a sensor knows about the logs of the pods on its node.
    pub pods: Option<v1::PodLogs>,
    /// The last report of a connected decoy.
    pub decoy: Option<v1::DecoyReport>,

    /// The newest revision that a responder's kernel enforces, and since when.
    pub effective_revision: u64,
    pub effective_at: Timestamp,
    pub backend: String,
    pub entries: u64,
    /// What is not effective, one line each.
    pub not_effective: Vec<String>,
    pub digest_equal: bool,
    /// Whether a responder answers the requests of reverse proxies.
    pub serves_proxies: bool,
    pub access: Option<v1::AccessReport>,
    pub labels: BTreeMap<String, String>,
    /// Identifies the process of a responder, or is 0.
    pub process: u64,
    pub connected_at: Timestamp,
    pub probe: Option<Probe>,
    pub canary_reports: Vec<CanaryReport>,
    pub known_peers: Option<KnownPeersReport>,
}

/// Returns the IP address in [`AgentStatus::address`], which may have a port.
#[must_use]
pub fn ip_of(address: &str) -> Option<IpAddr> {
    address.parse().ok().or_else(|| Some(address.parse::<SocketAddr>().ok()?.ip()))
}

impl From<AgentStatus> for v1::Agent {
    fn from(agent: AgentStatus) -> Self {
        let is_sensor = agent.role == Role::Sensor.name();
        Self {
            id: agent.id,
            role: agent.role,
            enrolled_at: agent.enrolled_at.as_micros(),
            revoked: agent.revoked,
            connected: agent.connected,
            last_seen: agent.last_seen.as_micros(),
            coordinator: agent.coordinator,
            version: agent.version,
            address: agent.address,
            effective_revision: agent.effective_revision,
            effective_at: agent.effective_at.as_micros(),
            backend: agent.backend,
            entries: agent.entries,
            not_effective: agent.not_effective,
            digest_equal: agent.digest_equal,
            serves_proxies: agent.serves_proxies,
            access: agent.access,
            labels: agent.labels.into_iter().collect(),
            process: agent.process,
            connected_at: agent.connected_at.as_micros(),
            acknowledged: agent.acknowledged,
            losses: agent.losses.into_iter().collect(),
            certificate_expires_at: agent.certificate_expires_at.as_micros(),
            quarantined_until: agent.quarantined_until.as_micros(),
            quarantined_for: agent.quarantined_for,
            probe: agent.probe.map(Into::into),
            canary_reports: agent.canary_reports.into_iter().map(Into::into).collect(),
            good_peers: agent.known_peers.map(Into::into),
            conditions: agent.conditions,
            gone: agent.gone,
            networks: agent.networks,
            unconfirmed_networks: agent.unconfirmed_networks,
            explained: agent.explained.into_iter().map(Into::into).collect(),
            contents: agent.contents.into_iter().map(Into::into).collect(),
            reads_content: is_sensor,
            reads_models: is_sensor,
            decoy: agent.decoy,
            services: agent.services,
            pods: agent.pods,
            logs: agent.logs.into_iter().map(Into::into).collect(),
        }
    }
}

/// Converts what another coordinator describes. It checked the texts when the agent reported them, so they are not
/// checked again.
impl From<v1::Agent> for AgentStatus {
    fn from(wire: v1::Agent) -> Self {
        let time = Timestamp::from_micros;
        let explained = wire.explained.into_iter();
        let contents = wire.contents.into_iter().filter_map(|used| used.try_into().ok());
        let reports = wire.canary_reports.into_iter().filter_map(|report| report.try_into().ok());
        Self {
            id: wire.id,
            role: wire.role,
            enrolled_at: time(wire.enrolled_at),
            certificate_expires_at: time(wire.certificate_expires_at),
            revoked: wire.revoked,
            gone: wire.gone,
            connected: wire.connected,
            last_seen: time(wire.last_seen),
            coordinator: wire.coordinator,
            version: wire.version,
            address: wire.address,
            conditions: wire.conditions,
            explained: explained.map(|v1::Condition { name, what }| Condition { name, what }).collect(),
            acknowledged: wire.acknowledged,
            losses: wire.losses.into_iter().collect(),
            quarantined_until: time(wire.quarantined_until),
            quarantined_for: wire.quarantined_for,
            networks: wire.networks,
            unconfirmed_networks: wire.unconfirmed_networks,
            contents: contents.collect(),
            decoy: wire.decoy,
            services: wire.services,
            pods: wire.pods,
            logs: wire.logs.into_iter().filter_map(|log| log.try_into().ok()).collect(),
            effective_revision: wire.effective_revision,
            effective_at: time(wire.effective_at),
            backend: wire.backend,
            entries: wire.entries,
            not_effective: wire.not_effective,
            digest_equal: wire.digest_equal,
            serves_proxies: wire.serves_proxies,
            access: wire.access,
            labels: wire.labels.into_iter().collect(),
            process: wire.process,
            connected_at: Timestamp::from_micros(wire.connected_at),
            probe: wire.probe.map(|probe| Probe {
                probed_at: (probe.probed_at > 0).then(|| time(probe.probed_at)),
                met: probe.met,
                why: probe.why,
            }),
            canary_reports: reports.collect(),
            known_peers: wire.good_peers.map(|peers| KnownPeersReport {
                known: peers.known,
                withheld: peers.withheld,
                unmeasured: peers.unmeasured,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::logs::LogState;

    #[test]
    fn an_agent_is_the_same_after_it_was_described_to_another_coordinator() {
        let at = Timestamp::from_secs;
        let text = |text: &str| vec![text.to_owned()];
        let agent = AgentStatus {
            id: "web-1".into(),
            role: "responder".into(),
            enrolled_at: at(1),
            certificate_expires_at: at(2),
            revoked: true,
            gone: true,
            connected: true,
            last_seen: at(3),
            coordinator: 4,
            version: "0.2.0".into(),
            address: "10.0.0.9:4000".into(),
            conditions: text("clock.off"),
            explained: vec![Condition { name: "clock.off".into(), what: "the clock is wrong".into() }],
            acknowledged: 5,
            losses: [("ring.full".to_owned(), 6)].into(),
            quarantined_until: at(7),
            quarantined_for: "malformed records".into(),
            networks: text("10.0.0.0/24"),
            unconfirmed_networks: text("172.16.0.0/12"),
            contents: vec![UsedContent { name: "shop".into(), version: 14, ..UsedContent::default() }],
            decoy: Some(v1::DecoyReport::default()),
            services: vec![v1::ServiceStatus::default()],
            pods: Some(v1::PodLogs::default()),
            logs: vec![LogStatus {
                state: LogState::Unreadable,
                log: "journal".into(),
                why: "permission denied".into(),
                remedy: "usermod".into(),
            }],
            effective_revision: 8,
            effective_at: at(9),
            backend: "nftables".into(),
            entries: 10,
            not_effective: text("block 203.0.113.7: set full"),
            digest_equal: true,
            serves_proxies: true,
            access: Some(v1::AccessReport::default()),
            labels: [("role".into(), "web".into())].into(),
            process: 7,
            connected_at: Timestamp::from_secs(5),
            probe: Some(Probe { probed_at: Some(at(11)), met: false, why: "no hook".into() }),
            canary_reports: vec![CanaryReport {
                rollout: netguard_core::rollout::RolloutId(12),
                problem: "it stops 1 of 1".into(),
                ..CanaryReport::default()
            }],
            known_peers: Some(KnownPeersReport { known: 13, ..KnownPeersReport::default() }),
        };
        assert_eq!(AgentStatus::from(v1::Agent::from(agent.clone())), agent);
    }
}
