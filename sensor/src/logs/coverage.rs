//! Finds what protects the services of this host, and the gaps: listening services whose logs are not read, packs
//! that get no lines, and matches without an address.

mod gaps;
mod host;
pub(super) mod owner;
mod protection;
mod sockets;
#[cfg(test)]
mod tests;

pub use sockets::ListeningSocket;

use super::{
    config::LogsConfig,
    discovery::{Discovery, WantedLogs},
    registry::Logs,
    services::{SERVICES, Service},
    statuses::{describe, status, with_gaps},
};
use crate::content::LoadedContent;
use gaps::Comparison;
use host::HostView;
use netguard_core::logs::LogStatus;
use netguard_proto::{convert::LogReport, v1::ServiceStatus};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Shortest interval between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Interval at which units and processes are read although the same ports are open.
const READ_HOST_EVERY: Duration = Duration::from_secs(30);
/// A check is followed by a pause of this many times its duration, which grows with the number of processes.
const PAUSE_FACTOR: u32 = 200;
/// How long a program may be silent at a source that has lines of any program. Scanners reach a port on the internet
/// several times a day.
const SILENCE: Duration = Duration::from_secs(86_400);
/// Time for which a web server may keep its lines in a buffer.
const BUFFERED_FOR: Duration = Duration::from_secs(30);

/// Checks regularly what is not protected.
#[derive(Debug)]
pub(super) struct Coverage {
    config: LogsConfig,
    logs: Logs,
    discovery: Discovery,
    content: watch::Receiver<LoadedContent>,
    started_at: Instant,
    check_at: Instant,
    host: HostView,
    host_read_at: Instant,
    /// When the access logs last seemed to have the requests of all clients.
    logged_at: Instant,
    /// The gaps of the last check.
    found: Vec<LogStatus>,
    /// Those of them that the check before had too. The log of a service that has just started is found in between.
    confirmed: Vec<LogStatus>,
    services: Vec<ServiceStatus>,
}

impl Coverage {
    pub(super) fn new(
        config: LogsConfig,
        logs: Logs,
        discovery: Discovery,
        content: watch::Receiver<LoadedContent>,
    ) -> Self {
        let now = Instant::now();
        let (found, confirmed) = (Vec::new(), Vec::new());
        Self {
            config,
            logs,
            discovery,
            content,
            started_at: now,
            check_at: now,
            host: HostView::default(),
            host_read_at: now,
            logged_at: now,
            found,
            confirmed,
            services: Vec::new(),
        }
    }

    /// Returns the states of all logs and services, after another check if one is due.
    pub(super) fn report(&mut self) -> LogReport {
        let began = Instant::now();
        if began >= self.check_at {
            self.check();
            self.check_at = began + CHECK_EVERY.max(began.elapsed() * PAUSE_FACTOR);
        }
        let logs = with_gaps(describe(self.logs.reports()), &self.confirmed);
        LogReport { logs, services: self.services.clone() }
    }

    /// Whether a service is expected to log its clients to the journal. Reverse proxies log none by default.
    fn is_set_to_journal(&self, service: &Service) -> bool {
        self.discovery.is_on()
            && !service.identifiers.is_empty()
            && (!service.is_web() || self.discovery.logs_requests_to_journal(service))
    }

    fn check(&mut self) {
        if self.content.has_changed().unwrap_or(false) {
            self.logs.forget_sourceless_lines();
        }
        let rules = self.content.borrow_and_update().log_rules.clone();
        let rules = rules.as_deref();
        let is_stale = self.host_read_at.elapsed() >= READ_HOST_EVERY;
        if is_stale {
            self.host_read_at = Instant::now();
        }
        let host = std::mem::take(&mut self.host).refresh(is_stale).unwrap_or_else(|error| {
            tracing::debug!(%error, "the listening sockets could not be read");
            HostView::default()
        });
        let listeners = host.listeners();
        let listening = || listeners.values().flat_map(|listener| listener.services.iter().copied());
        let has_pack =
            |service: &&Service| rules.is_some_and(|rules| rules.packs_for(service.program).next().is_some());
        self.discovery.set_wanted(WantedLogs {
            listening: listening().map(|service| service.name).collect(),
            parsed_by_packs: SERVICES.iter().filter(has_pack).map(|service| service.name).collect(),
        });
        // Services that are not seen to listen may be installed elsewhere, or not at all.
        let known = listeners.keys().filter_map(|name| Service::named(name));
        let mut in_journal: Vec<&Service> = known.filter(|service| self.is_set_to_journal(service)).collect();
        in_journal
            .extend(SERVICES.iter().filter(|service| self.logs.clients.in_journal_at(service).is_some()));
        let (logs, is_early) = (self.logs.contents(), self.started_at.elapsed() < SILENCE);
        let is_forwarded = !host.ports().any(|(port, _)| super::unlogged::TLS_PORTS.contains(&port));
        // Health checks are left out of some logs, which cannot be the reason if no web server's log is read.
        let has_web_log = logs
            .iter()
            .flat_map(|log| log.programs())
            .any(|program| SERVICES.iter().any(|it| it.is_web() && it.writes(program)));
        let is_forwarded = is_forwarded && !has_web_log;
        if self.logs.unlogged.is_empty() || !(is_forwarded || self.logs.unlogged.are_many()) {
            self.logged_at = Instant::now();
        }
        let are_requests_missing = self.logged_at.elapsed() >= BUFFERED_FOR;
        let comparison = Comparison {
            in_journal: &in_journal,
            config: &self.config,
            logs: &logs,
            listeners: &listeners,
            rules,
            is_early,
            are_requests_missing,
            is_forwarded,
        };
        let found = if self.config.reads_logs() { comparison.gaps() } else { Vec::new() };
        let states: Vec<LogStatus> =
            self.logs.reports().into_iter().map(status).chain(found.clone()).collect();
        self.services = comparison.services(&host, &states, &self.logs.clients);
        let was_found = |gap: &&LogStatus| self.found.iter().any(|before| before.log == gap.log);
        self.confirmed = found.iter().filter(was_found).cloned().collect();
        self.found = found;
        self.host = host;
    }
}
