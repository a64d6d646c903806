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
    found: Vec<(Endpoint, Timestamp)>,
    failures: usize,
    /// When there were [`PROVING_FAILURES`].
    began: Timestamp,
    last_failure: Timestamp,
}

impl ScanProof {
    pub(super) fn add_failure(&mut self, at: Timestamp, retention: Duration) {
        if at.since(self.last_failure) >= retention {
            self.failures = 0;
        }
        self.failures = self.failures.saturating_add(1);
        self.last_failure = self.last_failure.max(at);
        if self.failures == PROVING_FAILURES {
            self.began = at;
        }
    }

    pub(super) fn add_handshake(&mut self, endpoint: Endpoint, at: Timestamp, is_check: bool) {
        self.found.retain(|(known, _)| *known != endpoint);
        if !is_check {
            self.found.truncate(MAX_FOUND - 1);
            self.found.insert(0, (endpoint, at));
        }
    }

    pub(super) fn is_under_way(&self, at: Timestamp) -> bool {
        self.failures >= PROVING_FAILURES
            && self.began.since(at) <= MARGIN
            && at.since(self.last_failure) <= MARGIN
    }

    /// Returns the endpoints that were opened during the failures.
    fn endpoints(&self) -> impl Iterator<Item = Endpoint> {
        self.found.iter().filter(|(_, at)| self.is_under_way(*at)).map(|(endpoint, _)| *endpoint)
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
        if self.scan.endpoints().count() < PROVING_ENDPOINTS {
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
