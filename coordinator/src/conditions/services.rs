//! Finds out whether the Services that Kubernetes exposes are protected, from the map and the reports of sensors.
//!
//! Invariant: a Service is protected only if a log of its pods has named a client, and a block would stop that client.

mod facts;
mod findings;
mod protection;
#[cfg(test)]
mod tests;

use super::{HostCondition, Obstacles, relay::condition};
use crate::enforcement::agents::Fleet;
use facts::{Facts, Reports};
use findings::{Finding, HIDES_CLIENTS, NO_LOG, NOT_ENFORCING};
use netguard_core::{logs::Protection, time::Timestamp};
use netguard_kubernetes::{ACCEPT_ANNOTATION, ClusterMap, Patch, Service, ServicePorts, ServiceType};
use netguard_proto::v1;
use protection::Assessment;
use std::collections::{BTreeMap, BTreeSet};

/// The most rows in a list, and the most conditions.
const MAX_ROWS: usize = 512;
const MAX_CONDITIONS: usize = 32;
/// The most addresses, and the most ports, in a row. A Service can have tens of thousands, and a list is one message.
const MAX_IN_ROW: usize = 64;

/// The exposed Services, and what keeps them from being protected.
#[derive(Debug, Default)]
pub(crate) struct ServiceStates {
    /// The unprotected ones first.
    pub(crate) services: Vec<v1::KubernetesService>,
    pub(crate) conditions: Vec<HostCondition>,
    /// The names of those that blocked clients reach through a load balancer.
    pub(crate) reached_by_blocked: Vec<String>,
}

impl ServiceStates {
    pub(crate) fn of(map: &ClusterMap, fleet: &Fleet, obstacles: &Obstacles<'_>, now: Timestamp) -> Self {
        let reports = Reports::new(map, fleet, now);
        let (mut states, mut exposed_pods) = (Self::default(), BTreeSet::new());
        let (mut of_namespace, mut conditions) = (BTreeMap::<&str, usize>::new(), Vec::new());
        for service in map.services() {
            let facts = reports.about(service);
            exposed_pods.extend(facts.pods.iter().map(|pod| pod.name.to_string()));
            let assessment = Assessment::of(&facts).behind(&facts, obstacles);
            for finding in assessment.findings.iter().filter(|_| !facts.is_accepted()) {
                let turn = of_namespace.entry(&service.name.namespace).or_default();
                *turn += 1;
                conditions.push((*turn, describe(service, finding)));
            }
            if assessment.findings.iter().any(|finding| finding.kind == NOT_ENFORCING) {
                states.reached_by_blocked.push(service.name.to_string());
            }
            states.services.push(row(&facts, assessment));
        }
        // The namespaces take turns, so that one cannot push the problems of the others over the limit.
        conditions.sort_by_key(|(turn, _)| *turn);
        states.conditions.extend(conditions.into_iter().map(|(_, condition)| condition));
        states.conditions.extend(of_other_pods(&reports, &exposed_pods));
        states.conditions.truncate(MAX_CONDITIONS);
        states.services.sort_by_key(|service| (service.protection(), service.accepted));
        states
    }

    /// Returns the rows whose names contain a text.
    pub(crate) fn search(self, text: &str) -> Vec<v1::KubernetesService> {
        let text = text.to_ascii_lowercase();
        self.services.into_iter().filter(|service| service.name.contains(&text)).take(MAX_ROWS).collect()
    }

    /// Returns the Services whose requests or logins can be judged, in the form of those of hosts.
    pub(crate) fn summaries(&self) -> impl Iterator<Item = v1::HostService> {
        let judged = self.services.iter().filter(|it| it.protection() != Protection::ScansAndFloodsOnly);
        judged.map(|service| {
            let status = v1::ServiceStatus {
                name: format!("Service {}", service.name),
                by_log: service.protection() != Protection::Unprotected,
                state: service.state,
                why: service.why.clone(),
                accepted: service.accepted,
                ..v1::ServiceStatus::default()
            };
            v1::HostService { status: Some(status), hosts: 1, named: Vec::new() }
        })
    }
}

fn describe(service: &Service, finding: &Finding) -> HostCondition {
    let patches = finding.patches.iter().map(|patch| format!(" {}: `{}`.", patch.target, patch.json));
    let what = format!(
        "{}: {}.{} To leave it as it is, annotate the Service with `{ACCEPT_ANNOTATION}=true`",
        finding.why,
        finding.remedy,
        patches.collect::<String>()
    );
    condition(format!("Service {}", service.name), finding.kind, what)
}

fn row(facts: &Facts<'_>, assessment: Assessment) -> v1::KubernetesService {
    let service = facts.service;
    let service_type = match service.service_type {
        ServiceType::ClusterIp => "ClusterIP",
        ServiceType::NodePort => "NodePort",
        ServiceType::LoadBalancer => "LoadBalancer",
    };
    let addresses = service.load_balancer_addresses.iter().chain(&service.external_addresses);
    let port = |ports: &ServicePorts| v1::ExposedPort {
        port: ports.port.into(),
        node_port: ports.node_port.unwrap_or_default().into(),
        protocol: ports.protocol.to_string().to_ascii_lowercase(),
    };
    let patches = Patch::joined(assessment.findings.into_iter().flat_map(|finding| finding.patches));
    let change = |patch: Patch| v1::ServiceChange { target: patch.target, json: patch.json.to_string() };
    v1::KubernetesService {
        name: service.name.to_string(),
        r#type: service_type.to_owned(),
        traffic_policy: if service.is_local { "Local" } else { "Cluster" }.to_owned(),
        addresses: addresses.take(MAX_IN_ROW).map(ToString::to_string).collect(),
        ports: service.ports.iter().take(MAX_IN_ROW).map(port).collect(),
        program: facts.program().to_owned(),
        state: v1::ServiceState::from(assessment.state).into(),
        why: assessment.why,
        remedy: assessment.remedy,
        changes: patches.into_iter().map(change).collect(),
        accepted: assessment.state.is_fault() && facts.is_accepted(),
    }
}

/// Returns the problems of pods that clients reach without a Service of the map: at a `hostPort`, or in a cluster whose
/// coordinators run elsewhere.
fn of_other_pods(reports: &Reports<'_>, exposed_pods: &BTreeSet<String>) -> Vec<HostCondition> {
    let mut found = BTreeMap::new();
    for log in reports.logs().filter(|log| !log.accepted && !exposed_pods.contains(&log.pod)) {
        if log.lacks_requests {
            let what =
                "it answers requests that its log does not have: let it write an access log to its output";
            found.insert((&log.workload, NO_LOG), what.to_owned());
        }
        if let Some(proxy) = reports.outside_proxy(log) {
            let what = format!(
                "its log names {proxy} instead of clients. If that is a node, set `externalTrafficPolicy: Local` in the \
                 Service. For a load balancer of yours, see docs/reference/logs.md"
            );
            found.insert((&log.workload, HIDES_CLIENTS), what);
        }
    }
    found
        .into_iter()
        .map(|((workload, kind), what)| condition(format!("pods of {workload}"), kind, what))
        .collect()
}
