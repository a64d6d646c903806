//! Limits what local users achieve with false lines in the file to which syslog writes HAProxy's requests.
//!
//! These lines name the client's port. Only the first line about a connection is confirmed by it, so a false one has to
//! precede HAProxy's own, on each of several new connections of its victim.

use super::{
    attribution::Attribution,
    finding::{Finding, Found},
};
use crate::logs::{Author, Line, Log, LogFault, Witness};
use netguard_core::{
    logs::{LogState, LoggedRequest},
    time::Timestamp,
};
use netguard_detect::logs::Trust;
use std::{collections::HashSet, net::IpAddr, time::Duration};

/// Greatest age of a connection that confirms a line.
const MAX_AGE: Duration = Duration::from_secs(60);
/// Most connections that are remembered in that time: a thousand a second. Further ones confirm nothing.
const MAX_CONNECTIONS: usize = 60_000;
/// The port of a request whose connection was named before. No connection has it.
const USED_PORT: u16 = 0;

/// The connections that lines have named, in the current period of [`MAX_AGE`] and the one before.
#[derive(Debug, Default)]
pub(super) struct FirstRequests {
    current: HashSet<(IpAddr, u16)>,
    previous: HashSet<(IpAddr, u16)>,
    since: Timestamp,
}

impl FirstRequests {
    /// Replaces the port of a request, unless it is the first of its connection.
    pub(super) fn claim(&mut self, request: &mut LoggedRequest<'_>, line: &Line, log: &Log) {
        let Some(port) = request.port.filter(|_| applies_to(log, &line.author)) else { return };
        if line.read_at.since(self.since) > MAX_AGE {
            (self.previous, self.since) = (std::mem::take(&mut self.current), line.read_at);
        }
        let connection = (request.source, port);
        let has_space = self.current.len().max(self.previous.len()) < MAX_CONNECTIONS;
        let is_new = self.current.len() < MAX_CONNECTIONS && self.current.insert(connection);
        if !has_space || !is_new || self.previous.contains(&connection) {
            request.port = Some(USED_PORT);
        }
    }
}

/// Returns the proof of a finding in the first request of a connection. Reports the log for one in a later request.
pub(super) fn confirm(finding: &Finding, witness: &Witness, now: Timestamp) -> Option<Attribution> {
    let port = finding.port().filter(|_| finding.is_web && applies_to(&finding.log, &finding.author))?;
    if port == USED_PORT && matches!(finding.found, Found::Fact(_)) {
        let why = "every user can write to it, so attacks after the first request of a connection are only reported";
        let remedy = "let HAProxy log to the journal: `log stdout format short daemon`";
        finding.log.set_notice(LogState::NotUnderstood, LogFault { why: why.into(), remedy: remedy.into() });
    }
    let connection = witness.connection(finding.source(), port, now)?;
    let is_confirmed = connection.is_web() && connection.age < MAX_AGE;
    is_confirmed.then_some(Attribution { trust: Trust::Proven, connection: Some(connection) })
}

/// Whether these are the lines of HAProxy in a file of syslog.
pub(super) fn applies_to(log: &Log, author: &Author) -> bool {
    *author == Author::Anybody && (log.name().ends_with("/haproxy.log") || &**log.program() == "haproxy")
}
