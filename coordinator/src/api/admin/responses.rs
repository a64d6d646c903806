//! Domain types → responses to admins.

use crate::{
    api::relay::write_activity,
    conditions::HostCondition,
    content::IncompletePack,
    events::{FoundEvents, WatchedEvent},
    service::{
        admins::AdminList,
        agents::AgentList,
        audit::{AuditPage, ChainedPage},
        authorities::AuthorityStatus,
        bouncers::ListedBouncer,
        flows::FlowList,
        host_logs::HostLog,
        outputs::{ListedOutput, OutputList},
        registry::PrunedAgents,
        status::{ClusterStatus, CoordinatorStatus},
        to_u32,
        tokens::NewToken,
        writer::Written,
    },
};
use netguard_ledger::{AdminCertificate, BouncerScope};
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

impl From<AgentList> for v1::ListAgentsResponse {
    fn from(list: AgentList) -> Self {
        Self {
            agents: list.agents.into_iter().map(Into::into).collect(),
            revision: list.revision,
            page: list.page,
        }
    }
}

impl From<PrunedAgents> for v1::PruneAgentsResponse {
    fn from(pruned: PrunedAgents) -> Self {
        Self { count: to_u32(pruned.count), agents: pruned.agents.into_iter().map(Into::into).collect() }
    }
}

impl From<NewToken> for v1::CreateTokenResponse {
    fn from(new: NewToken) -> Self {
        let NewToken { token, id, expires_at, command, role, uses } = new;
        Self {
            token: token.to_string(),
            id: id.to_string(),
            expires_at: expires_at.as_micros(),
            command,
            role: role.to_owned(),
            uses,
        }
    }
}

impl From<ListedBouncer> for v1::Bouncer {
    fn from(listed: ListedBouncer) -> Self {
        let ListedBouncer { bouncer, last_request } = listed;
        let (last_seen, address, version) = last_request.map_or_else(Default::default, |request| {
            (request.at.as_micros(), request.address, request.version)
        });
        Self {
            name: bouncer.name,
            key_fingerprint: bouncer.key_sha256.into_iter().take(4).collect(),
            ports: match bouncer.scope {
                BouncerScope::EveryBlock => String::new(),
                BouncerScope::AllPorts => "all".to_owned(),
                BouncerScope::Closing(ports) => ports.to_string(),
            },
            created_by: bouncer.created_by,
            created_at: bouncer.created_at.as_micros(),
            last_seen,
            address,
            version,
        }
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

impl From<AuthorityStatus> for v1::Authorities {
    fn from(status: AuthorityStatus) -> Self {
        let rotation = status.rotation.map(|status| v1::AuthorityRotation {
            number: status.rotation.number,
            step: status.rotation.step.name().to_owned(),
            begun_by: status.rotation.begun_by,
            begun_at: status.rotation.begun_at.as_micros(),
            waiting_coordinators: status.coordinators.into_iter().collect(),
            renewed: to_u32(status.rotation.renewed.size()),
            unrenewed: to_u32(status.unrenewed),
            named: status.named,
            bouncers: status.bouncers,
        });
        Self { ca: status.ca_pem, rotation }
    }
}

impl From<AdminList> for v1::ListAdminsResponse {
    fn from(list: AdminList) -> Self {
        let certificate = |certificate: &AdminCertificate| v1::AdminCertificate {
            sha256: certificate.sha256.to_vec(),
            known: certificate.is_known,
            address: certificate.address.map(|address| address.to_string()).unwrap_or_default(),
            recorded_at: certificate.recorded_at.as_micros(),
            expires_at: certificate.expires_at.as_micros(),
        };
        let admins = list.admins.iter().map(|(admin, certificates)| v1::Admin {
            name: admin.id.clone(),
            role: admin.role.name().to_owned(),
            revoked: admin.revoked.is_some(),
            listed_at: admin.enrolled_at.as_micros(),
            certificate_expires_at: admin.certificate_expires_at.as_micros(),
            certificates: certificates.iter().map(certificate).collect(),
        });
        Self { admins: admins.collect(), refuses_unknown: list.refuses_unknown }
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
