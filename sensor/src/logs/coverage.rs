//! Finds what is not protected on this host: listening services whose logs are not read, packs that get no lines, and
//! matches without an address.

mod gaps;
mod host;
mod services;
mod sockets;
#[cfg(test)]
mod tests;

pub use sockets::ListeningSocket;

use super::{config::LogsConfig, discovery::Discovery, registry::Logs};
use crate::{content::LoadedContent, switch::Switch};
use gaps::Comparison;
use host::{HostView, Listener};
use netguard_core::logs::LogStatus;
use netguard_rules::logs::LogRules;
use services::{SERVICES, Service, unit_name};
use std::{
    collections::BTreeMap,
    fs::File,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Shortest interval between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(2);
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
    /// When the access logs last seemed to have the requests of all clients.
    logged_at: Instant,
    /// The gaps of the last check.
    found: Vec<LogStatus>,
    /// Those of them that the check before had too. The log of a service that has just started is found in between.
    confirmed: Vec<LogStatus>,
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
            logged_at: now,
            found,
            confirmed,
        }
    }

    /// Returns what is not protected, after another check if one is due.
    pub(super) fn gaps(&mut self) -> &[LogStatus] {
        let began = Instant::now();
        if began >= self.check_at && self.config.reads_logs() {
            self.check();
            self.check_at = began + CHECK_EVERY.max(began.elapsed() * PAUSE_FACTOR);
        }
        &self.confirmed
    }

    fn check(&mut self) {
        if self.content.has_changed().unwrap_or(false) {
            self.logs.forget_sourceless_lines();
        }
        let rules = self.content.borrow_and_update().log_rules.clone();
        let rules = rules.as_deref();
        self.discovery.set_pack_logs(rules.map(|rules| usual_logs(&self.config, rules)).unwrap_or_default());
        let listeners: BTreeMap<&'static str, Listener> = match HostView::read() {
            Ok(host) => host.listeners(),
            Err(error) => {
                tracing::debug!(%error, "the listening sockets could not be read");
                BTreeMap::new()
            }
        };
        let (logs, is_early) = (self.logs.contents(), self.started_at.elapsed() < SILENCE);
        if !self.logs.unlogged.are_many() {
            self.logged_at = Instant::now();
        }
        let are_requests_missing = self.logged_at.elapsed() >= BUFFERED_FOR;
        let found = Comparison {
            config: &self.config,
            logs: &logs,
            listeners: &listeners,
            rules,
            is_early,
            are_requests_missing,
        }
        .gaps();
        let was_found = |gap: &&LogStatus| self.found.iter().any(|before| before.log == gap.log);
        self.confirmed = found.iter().filter(was_found).cloned().collect();
        self.found = found;
    }
}

/// Returns the usual logs of the services that packs have parsers for, each with its program. Leaves out those that
/// cannot be read, and those whose lines may arrive in another way and would count twice.
fn usual_logs(config: &LogsConfig, rules: &LogRules) -> Vec<(PathBuf, &'static str)> {
    if config.discover == Switch::Off || config.forward.is_some() || !config.syslog.is_empty() {
        return Vec::new();
    }
    let may_be_listed = |service: &Service| {
        let mut programs = config.files.iter().map(|file| file.program.as_deref().unwrap_or("syslog"));
        programs.any(|program| program == "syslog" || service.writes(program))
            || config.units.iter().any(|unit| service.aliases.contains(&unit_name(unit)))
    };
    let is_parsed =
        |service: &&Service| !service.is_built_in() && rules.packs_for(service.program).next().is_some();
    let mut logs = Vec::new();
    for service in SERVICES.iter().filter(is_parsed) {
        // Services share the files of syslog.
        let mut sharing = SERVICES.iter().filter(|other| {
            *other == service
                || (!service.syslog_files.is_empty() && other.syslog_files == service.syslog_files)
        });
        if !sharing.any(may_be_listed) {
            let files = service
                .syslog_files
                .iter()
                .map(|file| (*file, ""))
                .chain([(service.own_file, service.program)]);
            let readable = files.filter(|(file, _)| Path::new(file).is_file() && File::open(file).is_ok());
            logs.extend(readable.map(|(file, program)| (PathBuf::from(file), program)));
        }
    }
    logs
}
