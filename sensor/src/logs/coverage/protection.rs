//! Describes by what each listening service is protected.

use super::{
    gaps::Comparison,
    host::{HostView, Listener},
};
use crate::logs::{logged_clients::LoggedClients, services::Service};
use netguard_core::{
    logs::{LogState, LogStatus, Program},
    net::Protocol,
};
use netguard_detect::evidence::judged_login_service;
use netguard_proto::{
    convert::{MAX_SERVICE_PORTS, MAX_SERVICES},
    v1::ServiceStatus,
};
use std::collections::{BTreeMap, BTreeSet};

/// Usual ports of websites without TLS.
const HTTP_PORTS: [u16; 6] = [80, 8000, 8008, 8080, 8081, 8888];
/// The unit of an RDP server that requests passwords inside the encrypted desktop session.
const XRDP: &str = "xrdp";

impl Comparison<'_> {
    /// Returns the known services, and the protocols on other ports whose logins packets show. `states` are those of
    /// all logs and gaps.
    pub(super) fn services(
        &self,
        host: &HostView,
        states: &[LogStatus],
        clients: &LoggedClients,
    ) -> Vec<ServiceStatus> {
        let mut services = Vec::new();
        for (name, listener) in self.listeners {
            let remedy = self.remedy_for_log(name, listener, states, clients);
            services.push(ServiceStatus {
                by_log: remedy.is_none(),
                by_packets: self.is_seen_in_packets(listener),
                remedy: remedy.filter(|_| self.needs_log(listener)).unwrap_or_default(),
                ..on_ports(name, &listener.ports)
            });
        }
        let mut protocols = BTreeMap::<&str, BTreeSet<u16>>::new();
        let xrdp_ports: BTreeSet<u16> =
            host.ports().filter(|(_, unit)| *unit == XRDP).map(|(port, _)| port).collect();
        if !xrdp_ports.is_empty() {
            let remedy =
                "packets do not show its logins; allow it only through a VPN or an SSH tunnel".to_owned();
            services.push(ServiceStatus { remedy, ..on_ports(XRDP, &xrdp_ports) });
        }
        for (port, _) in host.ports().filter(|(_, unit)| *unit != XRDP) {
            let is_known = self.listeners.values().any(|listener| listener.ports.contains(&port));
            if let Some(protocol) = self.judged_protocol(port).filter(|_| !is_known) {
                protocols.entry(protocol).or_default().insert(port);
            }
        }
        let protocols = protocols.iter().map(|(name, ports)| on_ports(name, ports));
        services.extend(protocols.map(|service| ServiceStatus { by_packets: true, ..service }));
        services.truncate(MAX_SERVICES);
        services
    }

    /// Whether something is missed without the log of a service.
    pub(super) fn needs_log(&self, listener: &Listener) -> bool {
        !(listener.services.iter().all(|service| service.is_database()) && self.is_seen_in_packets(listener))
    }

    /// Returns what to do, unless a log protects the service.
    fn remedy_for_log(
        &self,
        name: &str,
        listener: &Listener,
        states: &[LogStatus],
        clients: &LoggedClients,
    ) -> Option<String> {
        // Clients that do not come through a proxy are still blocked.
        let problem_of = |log: &str| {
            let mut problems = states.iter().filter(|status| status.state.is_problem());
            problems.find(|status| status.log == log && status.state != LogState::HidesClients)
        };
        let unread = self.of_listener(name, listener);
        if let Some(gap) = problem_of(&unread.log) {
            return Some(gap.remedy.clone());
        }
        // Whether a database logs the addresses of clients depends on its settings.
        let is_usable =
            |service: &Service| self.is_parsed(service) && (!service.is_database() || clients.has(service));
        let mut remedy = &unread.remedy;
        for log in self.logs {
            if listener.services.iter().any(|service| is_usable(service) && self.has_lines_of(log, service)) {
                // One log without a problem is enough.
                remedy = &problem_of(&log.name)?.remedy;
            }
        }
        Some(remedy.clone())
    }

    /// Whether packets show the attacks on a service. Clients of mail and FTP can begin TLS on any port.
    fn is_seen_in_packets(&self, listener: &Listener) -> bool {
        let mut ports = listener.ports.iter();
        match listener.services.first() {
            Some(service) if service.is_web() => {
                self.config.payloads.are_parsed() && ports.all(|port| HTTP_PORTS.contains(port))
            }
            Some(service) if service.is_database() => ports.any(|port| self.judged_protocol(*port).is_some()),
            Some(service) => service.reader() == Some(Program::Sshd),
            None => false,
        }
    }

    fn judged_protocol(&self, port: u16) -> Option<&'static str> {
        judged_login_service(Protocol::TCP, port, self.config.payloads.are_parsed())
    }
}

fn on_ports(name: &str, ports: &BTreeSet<u16>) -> ServiceStatus {
    let ports = ports.iter().take(MAX_SERVICE_PORTS).map(|port| u32::from(*port)).collect();
    ServiceStatus { name: name.to_ascii_lowercase(), ports, ..ServiceStatus::default() }
}
