//! Passes on to the sensor's history which inside sources have working connections, or check a port.
//!
//! All capture threads share that history, so each takes its lock at most twice a second for a source.

use super::*;
use netguard_core::net::is_public;

/// Number of pairs of source and port that are remembered, at some 80 bytes each.
const MAX_PAIRS: usize = 4_096;
/// Connections without data are checks if this number of them each followed a pause, which a flood does not have.
const CHECKS: u8 = 3;
const MIN_PAUSE: Duration = Duration::from_millis(500);
/// After a longer pause, the count begins again. Load balancers check at least every five minutes.
const MAX_PAUSE: Duration = Duration::from_secs(630);
/// Stands for all ports in the entry for a source's working connections.
const ANY_PORT: u16 = 0;

/// When each source last connected to each port, and how often after a pause.
#[derive(Debug)]
pub(super) struct InsideClients(LaneTable<(IpAddr, u16), (Timestamp, u8), 1>);

impl InsideClients {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }
}

impl Accumulator {
    /// Notes a connection that ended without data from its source. HAProxy resets one before the handshake is complete.
    pub(super) fn note_possible_check(&mut self, flow: &FiveTuple, at: Timestamp) {
        let Some((last, checks)) = self.inside_client(flow, flow.destination_port) else { return };
        let pause = at.since(*last);
        *last = at.max(*last);
        if pause < MIN_PAUSE {
            return;
        }
        *checks = if pause > MAX_PAUSE { 1 } else { checks.saturating_add(1) };
        if *checks >= CHECKS {
            self.logins.lock().standings.inside.add_checks(flow.source, flow.destination_port, at);
        }
    }

    /// Notes a connection with payload in both directions that is no refused login.
    pub(super) fn note_working_session(&mut self, flow: &FiveTuple, began: Timestamp, ended: Timestamp) {
        let Some((last, _)) = self.inside_client(flow, ANY_PORT) else { return };
        if ended.since(*last) >= MIN_PAUSE {
            *last = ended;
            self.logins.lock().standings.inside.add_session(flow.source, began, ended);
        }
    }

    /// Whether a source may carry the connections of many clients.
    pub(super) fn is_intermediary(&self, source: IpAddr, at: Timestamp) -> bool {
        self.logins.lock().standings.intermediary(source, at).is_some()
    }

    /// Adds to records that their sources may carry the traffic of others.
    pub fn mark_intermediaries(&self, records: &mut [EvidenceRecord]) {
        if records.is_empty() {
            return;
        }
        let history = self.logins.lock();
        for record in records {
            if let Subject::Source(source) = record.subject
                && let Some(fact) = history.standings.intermediary(source, record.end)
            {
                record.counters.add(fact, 1);
            }
        }
    }

    fn inside_client(&mut self, flow: &FiveTuple, port: u16) -> Option<&mut (Timestamp, u8)> {
        // A capture file does not say what is inside, and most are made in private networks.
        if is_public(flow.source) || self.monitored.is_any() || !self.is_evidence(flow) {
            return None;
        }
        self.inside_clients.0.renew((flow.source, port), MAX_PAIRS, Default::default)
    }
}
