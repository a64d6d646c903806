//! The cluster's state in one response: decisions, agents, coordinators and conditions that need attention.

mod attention;
mod message;
mod spared;

use super::{
    Service,
    error::ServiceError,
    host_logs::{MAX_GROUPS, host_logs, host_services},
    to_u32,
};
use crate::{
    caller::Caller,
    conditions::{HostCondition, explain, has_channels, of_components, of_ledger},
    content::incomplete_packs,
    enforcement::agents::{COMPONENT_ROLE, Fleet},
};
use netguard_cluster::{
    raft::{ClockDifferences, ClusterView},
    wall_clock,
};
use netguard_core::{
    alert::DOUBTS_ABOUT_RULES, identity::Role, policy::Mode, shard::NodeId, time::Timestamp,
};
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::{AgentStatus, Condition},
    v1::{self, SafetyLimits},
};
use std::collections::{BTreeMap, HashSet};

/// The most hosts named for a condition; the others are only counted.
const MAX_NAMED_HOSTS: usize = 3;
/// Hosts can report the same condition with different texts, such as the offset of a clock. At most this many are
/// shown.
const MAX_TEXTS: usize = 3;
/// Appended to the last text shown, if it also stands for hosts that reported others.
const DETAILS_DIFFER: &str = "; the details differ: see `netguard -o json responders`";

/// The agents of one role.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct AgentCounts {
    /// Without those that are gone.
    pub(crate) enrolled: usize,
    pub(crate) connected: usize,
    /// Their last certificates have expired.
    pub(crate) gone: usize,
}

impl Service {
    pub(crate) async fn get_status(
        &self,
        _: &Caller,
        _: v1::GetStatusRequest,
    ) -> Result<v1::Status, ServiceError> {
        let shared = &self.shared;
        let fleet = self.fleet().await;
        let ledger = shared.consensus.ledger();
        let evidence = shared.pipeline.agents().query_evidence(&shared.consensus, &fleet).await;
        let may_have_relay = shared.pipeline.agents().components().may_have_relay();
        let reported = of_components(&fleet);
        let view = shared.consensus.cluster().borrow().clone();
        // Without a leader, a relay that runs cannot renew its lease.
        let derived =
            of_ledger(&ledger, &reported, may_have_relay && view.leader.is_some(), wall_clock::now());
        let obstacles = self.obstacles(&ledger, &fleet);
        let mut logs = host_logs(fleet.connected());
        let mut services = host_services(fleet.connected(), |host| obstacles.of_host(&fleet, host));
        let states = self.service_states(&fleet, &obstacles);
        services.extend(states.summaries());
        let more_logs_and_services =
            logs.len().saturating_sub(MAX_GROUPS) + services.len().saturating_sub(MAX_GROUPS);
        logs.truncate(MAX_GROUPS);
        services.truncate(MAX_GROUPS);

        let on_kubernetes = shared.pipeline.cluster_map().borrow().nodes().next().is_some();
        let clocks = shared.consensus.clock_differences();
        let simulated = ledger.simulated_count();
        let counts = Counts::of(
            &ledger,
            &fleet,
            |revision| shared.consensus.committed_at(revision),
            wall_clock::now(),
        );
        let [sensors, responders, decoys] = counts.by_role;
        Ok(v1::Status {
            cluster: shared.node.cluster.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            revision: ledger.revision(),
            mode: ledger.policy().mode.name().to_owned(),
            decisions: (ledger.decision_count() - simulated) as u64,
            simulated: simulated as u64,
            allowlist: ledger.allowlist_count() as u64,
            sensors: to_u32(sensors.enrolled),
            sensors_connected: to_u32(sensors.connected),
            sensors_gone: to_u32(sensors.gone),
            responders: to_u32(responders.enrolled),
            responders_connected: to_u32(responders.connected),
            responders_gone: to_u32(responders.gone),
            decoys: to_u32(decoys.enrolled),
            decoys_connected: to_u32(decoys.connected),
            responders_effective: to_u32(counts.effective),
            responders_catching_up: to_u32(counts.catching_up),
            leader: view.leader.unwrap_or_default(),
            term: view.term,
            coordinators: coordinators(&ledger, &view, &clocks, &counts, &fleet.silent),
            clocks_differ: !clocks.has_majority && clocks.ahead.len() * 2 > view.voters.len(),
            answered_by: view.node_id,
            rollouts: to_u32(ledger.pending_rollouts().count()),
            conditions: conditions(counts.exceptions.iter())
                .into_iter()
                .chain(reported)
                .chain(derived)
                .chain(states.conditions)
                .map(Into::into)
                .collect(),
            no_alert_channel: !(may_have_relay && has_channels(&ledger, wall_clock::now())),
            simulates_strict_thresholds: ledger.policy().strict_thresholds.is_none()
                && ledger.policy().strict_mode() == Mode::Simulate,
            settings_file: shared.pipeline.agents().components().settings_file().unwrap_or_default(),
            incomplete_packs: incomplete_packs(&ledger, shared.pipeline.content())
                .into_iter()
                .map(Into::into)
                .collect(),
            services,
            logs: logs.into_iter().map(Into::into).collect(),
            more_logs_and_services: to_u32(more_logs_and_services),
            evidence: Some(evidence),
            limits: Some(SafetyLimits { decisions_per_minute: ledger.decision_limit() }),
            collects_no_signs: !ledger.collects_signs(),
            cluster_version: ledger.version().into(),
            absent: attention::absent(&ledger, &fleet, on_kubernetes, wall_clock::now())
                .into_iter()
                .map(Into::into)
                .collect(),
            critical_alerts: attention::critical_alerts(&ledger, wall_clock::now()),
            on_kubernetes,
            backup_warning: shared.backups.warning(),
            memory_budget: shared.pipeline.budget.memory.map_or(0, |size| size.0),
            disk_budget: shared.pipeline.budget.disk.map_or(0, |size| size.0),
            locations: Some(self.location_source()),
        })
    }
}

/// Groups the conditions of connected agents, by name and text. A condition that both agents of a host report is
/// counted once, as its responder describes it.
fn conditions<'a>(agents: impl Iterator<Item = &'a AgentStatus> + Clone) -> Vec<HostCondition> {
    let explained =
        |agent: &'a AgentStatus| agent.explained.iter().map(move |condition| (&agent.id, condition));
    let is_responder = |agent: &&AgentStatus| agent.role == Role::Responder.name();
    let of_responders: Vec<_> = agents.clone().filter(is_responder).flat_map(explained).collect();
    let known: HashSet<_> = of_responders.iter().map(|(host, condition)| (*host, &condition.name)).collect();
    let of_others = agents.filter(|agent| !is_responder(agent)).flat_map(explained);
    let of_others = of_others.filter(|(host, condition)| !known.contains(&(*host, &condition.name)));
    let mut found: BTreeMap<&str, Vec<HostCondition>> = BTreeMap::new();
    for (host, condition) in of_responders.iter().copied().chain(of_others) {
        add_condition(found.entry(&condition.name).or_default(), host, condition);
    }
    found.into_values().flatten().collect()
}

/// Adds a host to the groups of one condition, which differ in their texts.
fn add_condition(texts: &mut Vec<HostCondition>, host: &str, condition: &Condition) {
    let known = texts.iter().position(|group| group.condition == *condition);
    let is_full = known.is_none() && texts.len() == MAX_TEXTS;
    if known.is_none() && !is_full {
        texts.push(HostCondition { condition: condition.clone(), hosts: 0, named: Vec::new() });
    }
    let place = known.unwrap_or(texts.len() - 1);
    let Some(group) = texts.get_mut(place) else { return };
    if is_full && !group.condition.what.ends_with(DETAILS_DIFFER) {
        group.condition.what.push_str(DETAILS_DIFFER);
    }
    group.hosts = group.hosts.saturating_add(1);
    if group.named.len() < MAX_NAMED_HOSTS {
        group.named.push(host.to_owned());
    }
}

/// What one pass over the registry and one over the fleet find.
#[derive(Default)]
struct Counts {
    /// In the order of [`ROLES`].
    by_role: [AgentCounts; 3],
    by_coordinator: BTreeMap<NodeId, usize>,
    effective: usize,
    catching_up: usize,
    /// The connected agents that may have conditions, with these explained.
    exceptions: Vec<AgentStatus>,
}

/// The time after which a change that a responder does not enforce yet is a problem. It covers the reports of a large fleet.
const TIME_TO_ENFORCE: std::time::Duration = std::time::Duration::from_secs(5);

const ROLES: [Role; 3] = [Role::Sensor, Role::Responder, Role::Decoy];

impl Counts {
    fn of(
        ledger: &Ledger,
        fleet: &Fleet,
        committed_at: impl Fn(u64) -> Option<Timestamp>,
        now: Timestamp,
    ) -> Self {
        let (mut counts, mut unconfirmed) = (Self::default(), HashSet::new());
        for row in ledger.agents().filter(|row| row.revoked.is_none()) {
            let Some(role) = counts.of_role(row.role.name()) else { continue };
            // An agent whose last certificate has ended is gone, unless it is still connected and renews it.
            if row.has_expired(now) && !fleet.get(row.role, &row.id).is_some_and(|agent| agent.connected) {
                role.gone += 1;
            } else {
                role.enrolled += 1;
            }
            if row.place.as_ref().is_some_and(|place| !place.unconfirmed.is_empty()) {
                unconfirmed.insert(&row.id);
            }
        }
        for member in fleet.members.iter().filter(|it| it.agent.connected && it.agent.role != COMPONENT_ROLE)
        {
            let agent = &*member.agent;
            if let Some(role) = counts.of_role(&agent.role) {
                role.connected += 1;
                *counts.by_coordinator.entry(agent.coordinator).or_default() += 1;
            }
            let works = agent.role == Role::Responder.name()
                && agent.not_effective.is_empty()
                && !agent.conditions.iter().any(|name| DOUBTS_ABOUT_RULES.contains(&name.as_str()));
            if works && member.revision >= ledger.revision() {
                counts.effective += 1;
            } else if works {
                let due_since = committed_at(member.revision + 1).unwrap_or_default().max(agent.connected_at);
                counts.catching_up += usize::from(now.since(due_since) < TIME_TO_ENFORCE);
            }
            let is_plain =
                agent.conditions.is_empty() && agent.quarantined_for.is_empty() && agent.decoy.is_none();
            if !is_plain || unconfirmed.contains(&agent.id) {
                let mut agent = agent.clone();
                explain(&mut agent, ledger);
                counts.exceptions.push(agent);
            }
        }
        counts
    }

    fn of_role(&mut self, name: &str) -> Option<&mut AgentCounts> {
        self.by_role.get_mut(ROLES.iter().position(|role| role.name() == name)?)
    }
}

fn coordinators(
    ledger: &Ledger,
    view: &ClusterView,
    clocks: &ClockDifferences,
    counts: &Counts,
    silent: &[NodeId],
) -> Vec<v1::Coordinator> {
    let member = |id: &NodeId, membership: &'static str| {
        let (peer_address, agent_address) = view.addresses.get(id).cloned().unwrap_or_default();
        v1::Coordinator {
            id: *id,
            host: netguard_cluster::members::host_of(ledger, &view.addresses, *id).unwrap_or_default(),
            agents: (view.live.contains(id) && !silent.contains(id))
                .then(|| to_u32(counts.by_coordinator.get(id).copied().unwrap_or_default())),
            peer_address,
            agent_address,
            membership: membership.to_owned(),
            leader: view.leader == Some(*id),
            live: view.live.contains(id),
            matched: view.matched.get(id).copied().unwrap_or_default(),
            clock_ahead_ms: clocks.ahead.get(id).map_or(0, |ahead| ahead / 1_000),
            clock_off: clocks.is_off(*id),
            newest_version: view.newest_versions.get(id).copied().map_or(0, u32::from),
        }
    };
    let voters = view.voters.iter().map(|id| member(id, "voter"));
    let mut all: Vec<_> = voters.chain(view.learners.iter().map(|id| member(id, "learner"))).collect();
    all.sort_by_key(|coordinator| coordinator.id);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent(role: Role, id: &str, conditions: &[(&str, &str)]) -> AgentStatus {
        let explained = conditions
            .iter()
            .map(|(name, what)| Condition { name: (*name).to_owned(), what: (*what).to_owned() });
        AgentStatus {
            id: id.to_owned(),
            role: role.name().to_owned(),
            explained: explained.collect(),
            ..AgentStatus::default()
        }
    }

    /// Returns the text, the number of hosts and the named hosts of each condition.
    fn shown(agents: &[AgentStatus]) -> Vec<(String, u32, String)> {
        let found = conditions(agents.iter()).into_iter();
        found.map(|group| (group.condition.what, group.hosts, group.named.join(" "))).collect()
    }

    #[test]
    fn conditions_are_grouped_with_a_few_hosts_and_texts() {
        let mut agents: Vec<_> = (1..=5)
            .map(|id| agent(Role::Responder, &format!("web-{id}"), &[("clock.off", &format!("{id}m ahead"))]))
            .collect();
        agents[1].explained.push(Condition { name: "ssh.sessions_unseen".into(), what: "why".into() });
        agents.push(agent(Role::Responder, "web-6", &[]));
        agents.push(agent(Role::Responder, "web-7", &[("clock.off", "1m ahead")]));
        let named = |what: &str, hosts, names: &str| (what.to_owned(), hosts, names.to_owned());
        assert_eq!(
            shown(&agents),
            [
                named("1m ahead", 2, "web-1 web-7"),
                named("2m ahead", 1, "web-2"),
                named(&format!("3m ahead{DETAILS_DIFFER}"), 3, "web-3 web-4 web-5"),
                named("why", 1, "web-2")
            ]
        );
    }

    #[test]
    fn a_sensor_with_a_wrong_clock_is_named_unless_its_host_is_already() {
        let off = [("clock.off", "15m ahead")];
        let agents = [
            agent(Role::Sensor, "web-1", &[("clock.off", "14m59s ahead")]),
            agent(Role::Sensor, "tap-1", &off),
            agent(Role::Responder, "web-1", &off),
        ];
        assert_eq!(shown(&agents), [("15m ahead".to_owned(), 2, "web-1 tap-1".to_owned())]);
    }
}
