//! Gives a Service its state, with the reason and the remedy.

use super::{facts::Facts, findings::Finding};
use crate::conditions::Obstacles;
use netguard_core::{logs::Protection, net::Protocol};
use netguard_proto::v1::{ServiceState, ServiceStatus};

/// The ports at which a Service needs a log although its program is unknown, since packets show nothing inside TLS.
const TLS_PORTS: [u16; 2] = [443, 8443];

#[derive(Debug)]
pub(super) struct Assessment {
    pub(super) state: Protection,
    pub(super) why: String,
    pub(super) remedy: String,
    /// Empty if another condition has the cause, such as a missing sensor.
    pub(super) findings: Vec<Finding>,
}

impl Assessment {
    pub(super) fn of(facts: &Facts<'_>) -> Self {
        if let Some(assessment) = Self::without_judging(facts).or_else(|| Self::of_sensors(facts)) {
            return assessment;
        }
        let findings = facts.findings();
        if findings.is_empty() {
            return Self::of_logs(facts).unwrap_or_else(|| Self::of_clients(facts));
        }
        let reasons: Vec<&str> = findings.iter().map(|finding| finding.why.as_str()).collect();
        let remedies: Vec<&str> = findings.iter().map(|finding| finding.remedy.as_str()).collect();
        Self {
            state: Protection::Unprotected,
            why: reasons.join("; "),
            remedy: remedies.join("; "),
            findings,
        }
    }

    /// Returns the state that it has with the obstacles of the nodes of its pods.
    pub(super) fn behind(self, facts: &Facts<'_>, obstacles: &Obstacles<'_>) -> Self {
        // Such a Service is not counted, and the pods of NetGuard's own are on every node.
        if self.state == Protection::ScansAndFloodsOnly {
            return self;
        }
        let state = ServiceState::from(self.state).into();
        let seen = ServiceStatus { state, forwarded: true, ..ServiceStatus::default() };
        let of_nodes = facts.pods.iter().filter_map(|pod| {
            let of_node = obstacles.of_host(facts.fleet, &pod.node);
            Some((&pod.node, seen.deciding_obstacle(&of_node)?.clone()))
        });
        let Some((node, obstacle)) = of_nodes.min_by_key(|(_, obstacle)| obstacle.protection()) else {
            return self;
        };
        let state = obstacle.protection();
        let why = if state.is_fault() { format!("on {node}: {}", obstacle.why) } else { obstacle.why };
        Self { state, why, remedy: obstacle.remedy, ..self }
    }

    fn new(state: Protection, why: &str) -> Self {
        Self { state, why: why.to_owned(), remedy: String::new(), findings: Vec::new() }
    }

    fn unprotected(why: &str, remedy: &str) -> Self {
        Self { remedy: remedy.to_owned(), ..Self::new(Protection::Unprotected, why) }
    }

    /// Returns the state of a Service for which no log is expected.
    fn without_judging(facts: &Facts<'_>) -> Option<Self> {
        let needs_log = facts.service.ingress.is_some()
            || !facts.logs.is_empty()
            || facts.tcp_ports().any(|port| TLS_PORTS.contains(&port));
        if facts.service.is_own {
            Some(Self::new(Protection::ScansAndFloodsOnly, "it belongs to NetGuard"))
        } else if !needs_log || facts.tcp_ports().next().is_none() {
            Some(Self::new(Protection::ScansAndFloodsOnly, "no log is judged for its ports"))
        } else if facts.pods.is_empty() && facts.has_other_endpoints {
            Some(Self::new(
                Protection::ScansAndFloodsOnly,
                "its endpoints are no pods, so no log is judged for it",
            ))
        } else {
            facts.pods.is_empty().then(|| Self::new(Protection::NotYetSeen, "it has no pod"))
        }
    }

    /// Returns the state of a Service about whose pods a sensor cannot have reported.
    fn of_sensors(facts: &Facts<'_>) -> Option<Self> {
        let node = facts.node_without_report()?;
        let why = format!("the sensor of {node} does not report the logs of pods yet");
        Some(Self::new(Protection::NotYetSeen, &why))
    }

    fn of_logs(facts: &Facts<'_>) -> Option<Self> {
        let fault = facts.logs.iter().find_map(|(_, log)| log.fault.as_ref())?;
        Some(Self::unprotected(&format!("its log: {}", fault.why), &fault.remedy))
    }

    /// An ingress controller has one log for all its ports. Another server may log only some of them.
    fn of_tls_ports(facts: &Facts<'_>) -> Option<Self> {
        let mut tls = facts
            .service
            .ports
            .iter()
            .filter(|it| it.protocol == Protocol::TCP && TLS_PORTS.contains(&it.port));
        let silent = tls.find(|ports| facts.service.ingress.is_none() && !facts.names_clients_at(ports))?;
        Some(Self::new(
            Protection::NotYetSeen,
            &format!("no line has named a client at port {} yet", silent.port),
        ))
    }

    fn of_clients(facts: &Facts<'_>) -> Self {
        if facts.names_proxied_clients() {
            Self::new(Protection::Protected, "its log names the clients behind its load balancer")
        } else if !facts.declared.is_empty() || facts.any_log(|log| log.names_proxy) {
            Self::new(Protection::NotYetSeen, "no line has named a client behind its load balancer yet")
        } else if facts.names_direct_clients() {
            Self::of_tls_ports(facts)
                .unwrap_or_else(|| Self::new(Protection::Protected, "its log names its clients"))
        } else if facts.any_log(|log| log.names_inside && !log.trusted) {
            Self::new(
                Protection::NotYetSeen,
                "its log has named no public client yet, and inside addresses are not judged",
            )
        } else {
            Self::new(Protection::NotYetSeen, "no line has named a client yet")
        }
    }
}
