//! Starts from the open ports of this host and its containers, and finds out whether each is protected. Also finds packs
//! that get no lines, and matches without an address.
//!
//! Invariant: a port counts as protected only after a log or packets have shown one of its program's clients.

mod applications;
mod gaps;
mod history;
mod host;
mod judged_logins;
mod observation;
mod open_ports;
pub(super) mod owner;
mod pods;
mod port_states;
mod protection;
mod services_file;
mod socket_units;
mod sockets;
#[cfg(test)]
mod state_tests;
#[cfg(test)]
mod tests;

pub(super) use host::running_tunnels;
pub use services_file::{ServicesFile, TestTarget};
pub use sockets::ListeningSocket;

use super::{
    Witness,
    config::LogsConfig,
    discovery::{Discovery, WantedLogs},
    position::STORE_EVERY,
    registry::Logs,
    services::{SERVICES, Service},
    statuses::{describe, status, with_gaps},
};
use crate::content::LoadedContent;
use gaps::Comparison;
use host::HostView;
use judged_logins::JudgedLogins;
use netguard_core::{
    logs::LogStatus,
    net::{is_public, test_clients},
};
use netguard_evidence::{WatchedInterfaces, now};
use netguard_proto::{convert::LogReport, v1::PodLogs};
use netguard_rules::logs::LogRules;
use observation::Observation;
use open_ports::{OpenPort, Owner, web_ports};
use pods::{PodCheck, PodHistories};
use port_states::PortStates;
use std::{
    os::unix::net::UnixDatagram,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Shortest interval between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Interval at which units and processes are read although the same ports are open.
const READ_HOST_EVERY: Duration = Duration::from_secs(600);
/// Checks are frequent for this time after ports or gaps have changed. Units and processes are read again at its end.
const SETTLING: Duration = Duration::from_secs(30);
/// A check is followed by a pause of this many times its duration, which grows with the number of processes.
const PAUSE_FACTOR: u32 = 200;
/// How long a program may be silent at a source that has lines of any program. Scanners reach a port on the internet
/// several times a day.
const SILENCE: Duration = Duration::from_secs(86_400);
/// Longest interval between two checks.
const MAX_PAUSE: Duration = Duration::from_secs(8);
/// Pause between two checks while `netguard services --test` waits for them.
const TEST_PAUSE: Duration = Duration::from_millis(100);

/// Returns the index of the interface of `netguard services --test`, which differs for each run.
fn running_test() -> Option<u32> {
    // For an unknown name, the kernel would try to load a module.
    Path::new("/proc/sys/net/ipv4/conf").join(test_clients::INTERFACE).metadata().ok()?;
    rustix::net::netdevice::name_to_index(UnixDatagram::unbound().ok()?, test_clients::INTERFACE).ok()
}

/// What packets show of this host, and where the results are stored.
#[derive(Debug, Clone)]
pub(super) struct Sensing {
    pub(super) witness: Arc<Witness>,
    pub(super) watched: watch::Receiver<WatchedInterfaces>,
    pub(super) data_dir: PathBuf,
}

/// Checks regularly what is not protected.
#[derive(Debug)]
pub(super) struct Coverage {
    config: LogsConfig,
    logs: Logs,
    discovery: Discovery,
    content: watch::Receiver<LoadedContent>,
    started_at: Instant,
    check_at: Instant,
    /// The run of `netguard services --test` that is in progress.
    test: Option<u32>,
    host: HostView,
    read_host_at: Instant,
    settled_at: Instant,
    sensing: Sensing,
    /// The gaps of the last check.
    found: Vec<LogStatus>,
    /// Those of them that the check before had too. The log of a service that has just started is found in between.
    confirmed: Vec<LogStatus>,
    ports: PortStates,
    judged: JudgedLogins,
    /// The rules of the last check.
    rules: Option<Arc<LogRules>>,
    pod_histories: PodHistories,
    pods: Option<PodLogs>,
    stored: Vec<u8>,
}

impl Coverage {
    pub(super) fn new(
        config: LogsConfig,
        logs: Logs,
        discovery: Discovery,
        content: watch::Receiver<LoadedContent>,
        sensing: Sensing,
    ) -> Self {
        let mut ports = PortStates::default();
        ports.file = ServicesFile::load(&sensing.data_dir).unwrap_or_default();
        ports.file.adopt(&config);
        let now = Instant::now();
        // The known problems hold until the first check, which waits until the logs are found.
        let found = ports.file.problems(&config);
        let confirmed = found.clone();
        Self {
            config,
            logs,
            discovery,
            content,
            started_at: now,
            check_at: now + CHECK_EVERY / 2,
            test: None,
            host: HostView::default(),
            read_host_at: now + SETTLING,
            settled_at: now + SETTLING,
            sensing,
            found,
            confirmed,
            ports,
            judged: JudgedLogins::default(),
            rules: None,
            pod_histories: PodHistories::default(),
            pods: None,
            stored: Vec::new(),
        }
    }

    /// Returns the states of all logs and services, after another check if one is due.
    pub(super) fn report(&mut self) -> LogReport {
        let began = Instant::now();
        let is_due = began >= self.check_at;
        // The clock is read first, so that a test never takes a check for an earlier test as its own.
        let (checked_at, test) = (now(), running_test());
        self.ports.is_new_test |= test.is_some() && test != self.test;
        self.test = test;
        if is_due || test.is_some() && self.started_at.elapsed() >= CHECK_EVERY {
            if test.is_some() {
                self.ports.file.checked_at = checked_at;
                self.settled_at = began + SETTLING;
            }
            if began < self.settled_at {
                self.ports.missed = ServicesFile::take_missed(&self.sensing.data_dir);
            }
            let before = (self.host.sockets.len(), self.found.len(), self.ports.file.services());
            let found = self.check();
            if is_due {
                self.confirm(found);
            }
            self.store();
            if before != (self.host.sockets.len(), self.found.len(), self.ports.file.services()) {
                self.settled_at = began + SETTLING;
                self.read_host_at = self.read_host_at.min(self.settled_at);
            }
            let shortest = if began < self.settled_at { CHECK_EVERY } else { MAX_PAUSE };
            if is_due {
                self.check_at = began + (began.elapsed() * PAUSE_FACTOR).clamp(shortest, MAX_PAUSE);
            }
        }
        // A source that is blocked now causes no further line.
        self.logs.forget_proxies(|proxy| self.sensing.witness.proxies().blocks_inside(proxy));
        let logs = with_gaps(describe(self.logs.reports()), &self.confirmed);
        LogReport { logs, services: self.ports.file.services(), pods: self.pods.clone() }
    }

    /// Returns the time until the next report.
    pub(super) const fn pause(&self) -> Duration {
        if self.test.is_some() { TEST_PAUSE } else { STORE_EVERY }
    }

    fn confirm(&mut self, found: Vec<LogStatus>) {
        let was_found = |gap: &&LogStatus| self.found.iter().any(|before| before.log == gap.log);
        self.confirmed = found.iter().filter(was_found).cloned().collect();
        self.found = found;
    }

    fn store(&mut self) {
        let file = &mut self.ports.file;
        file.addresses = self.sensing.watched.borrow().monitored.addresses.iter().copied().collect();
        file.store(&self.sensing.data_dir, &mut self.stored);
    }

    /// Whether a service is expected to log its clients to the journal. Reverse proxies log none by default.
    fn is_set_to_journal(&self, service: &Service) -> bool {
        self.discovery.is_on()
            && !service.identifiers.is_empty()
            && (!service.is_web() || self.discovery.logs_requests_to_journal(service))
    }

    /// Updates the states of the ports, and returns the gaps.
    fn check(&mut self) -> Vec<LogStatus> {
        if self.content.has_changed().unwrap_or(false) {
            self.logs.forget_sourceless_lines();
        }
        let rules = self.content.borrow_and_update().log_rules.clone();
        if self.rules.as_ref().map(Arc::as_ptr) != rules.as_ref().map(Arc::as_ptr) {
            self.judged.forget_rules();
            self.rules.clone_from(&rules);
        }
        let rules = rules.as_deref();
        let is_stale = Instant::now() >= self.read_host_at;
        if is_stale {
            self.read_host_at = Instant::now() + READ_HOST_EVERY;
        }
        // It is taken first, so that all logs that it names are among those below.
        let activity = self.sensing.witness.services.take_activity();
        let publishers = self.discovery.containers.publishers();
        let is_of_host = |socket: &ListeningSocket| {
            let mut published = publishers.iter().flat_map(|it| &it.container.ports);
            !published.any(|port| port.number == socket.port && port.is_udp == socket.is_udp)
                && !self.config.decoy_ports.contains(&socket.port)
        };
        let host = std::mem::take(&mut self.host).refresh(is_stale, is_of_host).unwrap_or_else(|error| {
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
            applications: host.applications.clone(),
        });
        // Services that are not seen to listen may be installed elsewhere, or not at all.
        let known = listeners.keys().filter_map(|name| Service::named(name));
        let mut in_journal: Vec<&Service> = known.filter(|service| self.is_set_to_journal(service)).collect();
        in_journal
            .extend(SERVICES.iter().filter(|service| self.logs.clients.in_journal_at(service).is_some()));
        let (logs, is_early) = (self.logs.contents(), self.started_at.elapsed() < SILENCE);
        let on_host = self.discovery.applications();
        let logged = logs
            .iter()
            .flat_map(|log| log.programs())
            .filter_map(|name| netguard_applications::catalogue().of_program(name));
        // Packets have to be followed before the first line, or that would prove nothing.
        if on_host.iter().copied().chain(logged).any(netguard_applications::Application::is_steerable) {
            self.sensing.witness.talkers.follow(now());
        }
        let comparison = Comparison {
            in_journal: &in_journal,
            config: &self.config,
            logs: &logs,
            listeners: &listeners,
            rules,
            applications: &on_host,
            has_rootless: host.has_rootless,
            is_early,
        };
        let mut ports = comparison.host_ports(&host);
        self.sensing.witness.services.set_web_ports(web_ports(&ports));
        ports.extend(publishers.iter().flat_map(|publisher| comparison.container_ports(publisher)));
        let (config, witness) = (&self.config, &*self.sensing.witness);
        let check = PodCheck { config, logs: &self.logs, witness, activity: &activity, now: now() };
        let reads_pods = self.discovery.is_on() && self.discovery.containers.has_pods();
        self.pods = reads_pods.then(|| check.report(&mut self.pod_histories));
        for number in self.ports.forwarded(&ports, &activity, now()) {
            ports.push(OpenPort { owner: Owner::Forwarded, ..comparison.unknown_port(number, false, "") });
        }
        for port in &mut ports {
            let has_named = |log| {
                port.kind.and_then(|kind| self.sensing.witness.services.named_at(log, kind, None)).is_some()
            };
            port.has_named_clients = port.logs.iter().any(|log| has_named(log.id));
            if let Some(application) = port.application.filter(|_| port.logs_only_logins()) {
                let mut logs = port.logs.iter();
                port.unproven_logins =
                    logs.find_map(|log| self.logs.unproven_logins(log.id, &application.name));
            }
        }
        let applications = [on_host.clone(), self.discovery.containers.applications()].concat();
        self.judged.update(&comparison, &activity, now());
        self.judged.describe(&comparison, &applications, &mut ports);
        let has_ipv6 = self.ports.file.addresses.iter().any(|it| it.is_ipv6() && is_public(*it));
        let seen = Observation {
            witness: &self.sensing.witness,
            activity: &activity,
            ports: &ports,
            has_ipv6,
            now: now(),
        };
        let states: Vec<LogStatus> = self.logs.reports().into_iter().map(status).collect();
        self.ports.update(&comparison, &seen, &states);
        let problems = self.ports.file.problems(&self.config);
        let found = if self.config.reads_logs() { comparison.gaps(problems) } else { Vec::new() };
        self.host = host;
        found
    }
}
