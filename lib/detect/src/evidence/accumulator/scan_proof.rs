//! Decides whether the handshakes of a source are part of its scan, so that they prove its address.
//!
//! Anybody can forge failed attempts in the name of a host that also connects, such as a monitor. A connection without
//! payload therefore counts only among failed TCP attempts, and only at an endpoint that the source does not check anyway.

use super::*;

/// Number of endpoints that a scan must have found, and of TCP attempts that must have failed. One of each is what a
/// health check does.
const PROVING_ENDPOINTS: usize = 2;
const PROVING_FAILURES: usize = 2;
/// Number of found endpoints that are kept for a source, the newest ones.
const MAX_FOUND: usize = 8;
/// Time by which a handshake may precede or follow the failures: scanners begin with the ports that are most often open.
const MARGIN: Duration = Duration::from_secs(2);
/// Number of pairs of source and endpoint that are remembered, at some 100 bytes each.
const MAX_CHECKS: usize = 16_384;
/// Time after the last connection for which a pair is remembered. It covers a weekly check.
const RETENTION: Duration = Duration::from_secs(8 * 86_400);

/// Ports of services to which no page can make a browser connect (Fetch Standard, "Port blocking"). Without one of them, a scan
/// may be the images of a forum post.
const fn is_refused_by_browsers(port: u16) -> bool {
    matches!(port,
        1 | 7 | 9 | 11 | 13 | 15 | 17 | 19..=23 | 25 | 37 | 42 | 43 | 53 | 69 | 77 | 79 | 87 | 95 | 101..=104 |
        109..=111 | 113 | 115 | 117 | 119 | 123 | 135 | 137 | 139 | 143 | 161 | 179 | 389 | 427 | 465 | 512..=515 |
        526 | 530..=532 | 540 | 548 | 554 | 556 | 563 | 587 | 601 | 636 | 989 | 990 | 993 | 995 | 1719 | 1720 | 1723
        | 2049 | 3659 | 4045 | 5060 | 5061 | 6000 | 6566 | 6665..=6669 | 6697 | 10080)
}

type Endpoint = (IpAddr, u16);

/// The first and the last connection without payload of each source to each endpoint, apart from those of proven scans.
#[derive(Debug)]
pub(super) struct HealthChecks(LaneTable<(IpAddr, Endpoint), (Timestamp, Timestamp), 1>);

impl HealthChecks {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Notes a connection, and returns whether it repeats an earlier one.
    pub(super) fn repeats(&mut self, source: IpAddr, endpoint: Endpoint, at: Timestamp) -> bool {
        let Some((first, last)) = self.0.renew((source, endpoint), MAX_CHECKS, || (at, at)) else {
            return true;
        };
        if at.since(std::mem::replace(last, at)) >= RETENTION {
            *first = at;
        }
        at.since(*first) > MARGIN
    }

    fn forget(&mut self, source: IpAddr, endpoint: Endpoint) {
        if let Some(slot) = self.0.find(&(source, endpoint)) {
            self.0.discard(slot);
        }
    }
}

/// The recent handshakes and failed TCP attempts of one source. Times are those of the first packets.
#[derive(Debug, Default)]
pub(super) struct ScanProof {
    /// Each with whether no browser can have made the connection.
    found: Vec<(Endpoint, Timestamp, bool)>,
    failures: usize,
    /// Whether one of them was at a port that browsers refuse.
    is_deliberate: bool,
    /// When there were [`PROVING_FAILURES`].
    began: Timestamp,
    last_failure: Timestamp,
}

impl ScanProof {
    pub(super) fn add_failure(&mut self, port: u16, at: Timestamp, retention: Duration) {
        if at.since(self.last_failure) >= retention {
            (self.failures, self.is_deliberate) = (0, false);
        }
        self.is_deliberate |= is_refused_by_browsers(port);
        self.failures = self.failures.saturating_add(1);
        self.last_failure = self.last_failure.max(at);
        if self.failures == PROVING_FAILURES {
            self.began = at;
        }
    }

    pub(super) fn add_handshake(
        &mut self,
        endpoint: Endpoint,
        at: Timestamp,
        is_check: bool,
        session: &Session,
    ) {
        self.found.retain(|(known, ..)| *known != endpoint);
        if !is_check {
            self.found.truncate(MAX_FOUND - 1);
            // Scanners reset a connection at once. A browser does that only if a banner is unread.
            let is_aborted = session.reset && session.service_bytes == 0 && session.duration < MARGIN;
            self.found.insert(0, (endpoint, at, is_aborted || is_refused_by_browsers(endpoint.1)));
        }
    }

    pub(super) fn is_under_way(&self, at: Timestamp) -> bool {
        self.failures >= PROVING_FAILURES
            && self.began.since(at) <= MARGIN
            && at.since(self.last_failure) <= MARGIN
    }

    /// Returns the endpoints that were opened during the failures.
    fn endpoints(&self) -> impl Iterator<Item = Endpoint> {
        self.found.iter().filter(|(_, at, _)| self.is_under_way(*at)).map(|(endpoint, ..)| *endpoint)
    }
}

impl SourceState {
    /// Adds the proof of a scan to the pending record, if there is one. Returns whether it is the first.
    pub(super) fn prove_scan(
        &mut self,
        source: IpAddr,
        checks: &mut HealthChecks,
        pool: &mut RecordPool,
    ) -> bool {
        let is_deliberate = self.scan.is_deliberate
            || self
                .scan
                .found
                .iter()
                .any(|(_, at, is_deliberate)| *is_deliberate && self.scan.is_under_way(*at));
        if self.scan.endpoints().count() < PROVING_ENDPOINTS || !is_deliberate {
            return false;
        }
        self.write_first_failure(pool);
        let Some(pending) = &mut self.pending else { return false };
        for (host, port) in self.scan.endpoints() {
            pending.record.touched.insert_endpoint(host, port);
            // The next scan of this source finds the same endpoints, and is no health check either.
            if self.failed_ports.is_full() {
                checks.forget(source, (host, port));
            }
        }
        pending.record.proof = pending.record.proof.max(Proof::Handshake);
        if pending.record.counters.get(Fact::ScanHandshake) == 0 {
            pending.record.counters.add(Fact::ScanHandshake, 1);
        }
        !std::mem::replace(&mut self.has_proven_scan, true)
    }
}
