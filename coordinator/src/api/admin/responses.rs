//! Domain types → responses to admins.

use crate::{
    api::relay::write_activity,
    conditions::HostCondition,
    content::IncompletePack,
    events::{FoundEvents, WatchedEvent},
    service::{
        audit::{AuditPage, ChainedPage},
        flows::FlowList,
        host_logs::HostLog,
        outputs::{ListedOutput, OutputList},
        status::{ClusterStatus, CoordinatorStatus},
        to_u32,
        writer::Written,
    },
};
use netguard_proto::{convert::wire_time, v1};

impl From<Written> for v1::WriteResponse {
    fn from(written: Written) -> Self {
        let Written { revision, log_index, outcome, decisions, total, notes } = written;
        let decisions = decisions.into_iter().map(Into::into).collect();
        Self { revision, log_index, outcome, decisions, notes, total }
    }
}

/// Converts past events.
pub(super) fn write_events(found: &FoundEvents) -> v1::ListEventsResponse {
    v1::ListEventsResponse {
        events: found.events.iter().map(WatchedEvent::to_wire).collect(),
        next_page: found.next.as_ref().map(ToString::to_string).unwrap_or_default(),
        searched_to: wire_time(found.searched_to),
    }
}

impl From<ListedOutput> for v1::Output {
    fn from(listed: ListedOutput) -> Self {
        let ListedOutput { name, state, backlog } = listed;
        Self {
            name,
            activity: Some(write_activity(&state.activity)),
            delivered: state.delivered,
            waiting: backlog.events,
            oldest_waiting: wire_time(backlog.oldest),
            refused: to_u32(state.refused.size()),
            reported_at: state.reported_at.as_micros(),
        }
    }
}

impl From<OutputList> for v1::ListOutputsResponse {
    fn from(list: OutputList) -> Self {
        let outputs = list.outputs.into_iter().map(Into::into).collect();
        Self { outputs, relay: list.relay.unwrap_or_default() }
    }
}

impl From<ChainedPage> for v1::AuditChain {
    fn from(page: ChainedPage) -> Self {
        let entries = page.entries.iter().map(Into::into).collect();
        Self { entries, cluster: page.cluster, ..(&page.chain).into() }
    }
}

impl From<AuditPage> for v1::ListAuditResponse {
    fn from(page: AuditPage) -> Self {
        Self {
            entries: page.entries.iter().map(Into::into).collect(),
            next: page.next,
            matches: page.matches,
        }
    }
}

impl From<FlowList> for v1::ListFlowsResponse {
    fn from(list: FlowList) -> Self {
        Self { silent: list.silent, ..list.flows.into() }
    }
}

impl From<CoordinatorStatus> for v1::Coordinator {
    fn from(coordinator: CoordinatorStatus) -> Self {
        Self {
            id: coordinator.id,
            host: coordinator.host,
            agents: coordinator.agents.map(to_u32),
            peer_address: coordinator.peer_address,
            membership: coordinator.membership.to_owned(),
            leader: coordinator.leader,
            live: coordinator.live,
            matched: coordinator.matched,
            agent_address: coordinator.agent_address,
            clock_ahead_ms: coordinator.clock_ahead_ms,
            clock_off: coordinator.clock_off,
            newest_version: coordinator.newest_version.map_or(0, u32::from),
        }
    }
}

impl From<HostCondition> for v1::HostCondition {
    fn from(found: HostCondition) -> Self {
        Self { condition: Some(found.condition.into()), hosts: found.hosts, named: found.named }
    }
}

impl From<HostLog> for v1::HostLog {
    fn from(log: HostLog) -> Self {
        Self { status: Some(log.status.into()), hosts: log.hosts, named: log.named }
    }
}

impl From<IncompletePack> for v1::IncompletePack {
    fn from(pack: IncompletePack) -> Self {
        Self { name: pack.name, off: to_u32(pack.off), example: pack.example }
    }
}

impl From<ClusterStatus> for v1::Status {
    fn from(status: ClusterStatus) -> Self {
        let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        Self {
            cluster: status.cluster,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            revision: status.revision,
            mode: status.mode.to_owned(),
            decisions: count(status.decisions),
            simulated: count(status.simulated),
            allowlist: count(status.allowlist),
            sensors: to_u32(status.sensors.enrolled),
            sensors_connected: to_u32(status.sensors.connected),
            sensors_gone: to_u32(status.sensors.gone),
            responders: to_u32(status.responders.enrolled),
            responders_connected: to_u32(status.responders.connected),
            responders_gone: to_u32(status.responders.gone),
            decoys: to_u32(status.decoys.enrolled),
            decoys_connected: to_u32(status.decoys.connected),
            responders_effective: to_u32(status.responders_effective),
            responders_catching_up: to_u32(status.responders_catching_up),
            leader: status.leader.unwrap_or_default(),
            term: status.term,
            coordinators: status.coordinators.into_iter().map(Into::into).collect(),
            answered_by: status.answered_by,
            rollouts: to_u32(status.rollouts),
            clocks_differ: status.clocks_differ,
            conditions: status.conditions.into_iter().map(Into::into).collect(),
            no_alert_channel: status.no_alert_channel,
            absent: status.absent.into_iter().map(Into::into).collect(),
            critical_alerts: status.critical_alerts,
            collects_no_signs: status.collects_no_signs,
            backup_warning: status.backup_warning,
            memory_budget: status.budget.memory.map_or(0, |size| size.0),
            disk_budget: status.budget.disk.map_or(0, |size| size.0),
            simulates_strict_thresholds: status.simulates_strict_thresholds,
            settings_file: status.settings_file,
            incomplete_packs: status.incomplete_packs.into_iter().map(Into::into).collect(),
            services: status.services,
            evidence: Some(status.evidence),
            limits: Some(status.limits),
            more_logs_and_services: to_u32(status.more_logs_and_services),
            logs: status.logs.into_iter().map(Into::into).collect(),
            cluster_version: status.cluster_version.into(),
            locations: None,
        }
    }
}
