//! Evidence about a source that was not sent yet.

use super::*;
use crate::flow::community_id;
use netguard_core::decision::MAX_SAMPLE_FLOWS;

#[derive(Debug)]
pub(super) struct SourceState {
    /// The first failure, while nothing else is pending. It needs no record.
    first: Option<Failure>,
    pub(super) pending: Option<Box<Pending>>,
    /// Whether the pending evidence is worth sending.
    pub(super) is_reportable: bool,
    pub(super) hot: bool,
    /// Whether the source is in the accumulator's list of sources with pending evidence.
    pub(super) is_listed: bool,
    /// The first recent failed ports.
    pub(super) failed_ports: FailedPorts,
    /// Recently failed IP protocols, a bit for each.
    protocols: Option<Box<[u128; 2]>>,
    pub(super) scan: ScanProof,
    pub(super) has_proven_scan: bool,
    /// Number of recent connections without payload, and when counting began.
    empty: (u32, Timestamp),
    pub(super) last: Timestamp,
}

/// A record until it is sent.
#[derive(Debug)]
pub(super) struct Pending {
    pub(super) record: EvidenceRecord,
    /// Samples of its flows. Their ids are computed when the record is sent.
    samples: Samples,
}

/// Unused records, kept for their allocations.
pub(super) type RecordPool = Vec<Box<Pending>>;

/// Distinct ports, up to the last value of [`HOT_FAILED_PORTS`].
#[derive(Debug, Default)]
pub(super) struct FailedPorts {
    count: u8,
    ports: [u16; MAX_FAILED_PORTS],
}

const MAX_FAILED_PORTS: usize = {
    let [.., last] = HOT_FAILED_PORTS;
    last
};

impl FailedPorts {
    pub(super) fn is_full(&self) -> bool {
        usize::from(self.count) == MAX_FAILED_PORTS
    }

    /// Adds a port. Returns the new number of ports, or `None` if the port is known or there is no space.
    pub(super) fn add(&mut self, port: u16) -> Option<usize> {
        let count = usize::from(self.count);
        if self.ports.iter().take(count).any(|known| *known == port) {
            return None;
        }
        *self.ports.get_mut(count)? = port;
        self.count += 1;
        Some(count + 1)
    }
}

/// A source with evidence worth sending: its priority in descending order, its address and its slot.
pub(super) type ReportCandidate = (std::cmp::Reverse<u64>, IpAddr, Slot);

type Samples = [Option<FiveTuple>; MAX_SAMPLE_FLOWS];

/// A failed attempt. Most sources of a flood have only one, and need no record unless they are reported.
#[derive(Debug, Clone, Copy)]
pub(super) struct Failure {
    flow: FiveTuple,
    since: Timestamp,
    at: Timestamp,
    packets: u64,
    bytes: u64,
    fact: Fact,
}

impl Failure {
    pub(super) fn new(observation: &Observation, fact: Fact) -> Self {
        let Observation { flow, since, at, packets, bytes, .. } = *observation;
        Self { flow, since, at, packets, bytes, fact }
    }

    fn write(&self, record: &mut EvidenceRecord) {
        record.counters.add(Fact::Attempt, 1);
        record.counters.add(self.fact, 1);
        record.counters.add(Fact::Packet, self.packets);
        record.counters.add(Fact::Byte, self.bytes);
        record.failed_ports.insert_port(self.flow.destination_port);
        record.failed_hosts.insert_address(self.flow.destination);
    }
}

impl SourceState {
    pub(super) fn new(at: Timestamp) -> Self {
        Self {
            first: None,
            pending: None,
            is_reportable: false,
            hot: false,
            is_listed: false,
            failed_ports: FailedPorts::default(),
            protocols: None,
            scan: ScanProof::default(),
            has_proven_scan: false,
            empty: (0, at),
            last: at,
        }
    }

    pub(super) fn record(
        &mut self,
        observation: &Observation,
        start: Timestamp,
        spare: &mut RecordPool,
    ) -> &mut EvidenceRecord {
        self.write_first_failure(spare);
        self.record_for(&observation.flow, (observation.since, observation.at), start, spare)
    }

    /// Writes the first failure into a record.
    pub(super) fn write_first_failure(&mut self, spare: &mut RecordPool) {
        if let Some(first) = self.first.take() {
            first.write(self.record_for(&first.flow, (first.since, first.at), first.since, spare));
            self.add_sample(&first.flow);
        }
    }

    fn record_for(
        &mut self,
        flow: &FiveTuple,
        (since, at): (Timestamp, Timestamp),
        start: Timestamp,
        spare: &mut RecordPool,
    ) -> &mut EvidenceRecord {
        let Pending { record, .. } = &mut **self.pending.get_or_insert_with(|| {
            let mut pending = spare.pop().unwrap_or_else(|| {
                let record = EvidenceRecord::new(Subject::Source(flow.source), start, start);
                Box::new(Pending { record, samples: Samples::default() })
            });
            pending.record.reset(Subject::Source(flow.source), start);
            pending.record.first_packet = since;
            pending.samples = Samples::default();
            pending
        });
        record.first_packet = record.first_packet.min(since);
        record.last_packet = record.last_packet.max(at);
        record.add_destination(flow.destination);
        record
    }

    /// Counts a failed attempt of a source with this number of working sessions.
    pub(super) fn record_failure(
        &mut self,
        failure: Failure,
        working_sessions: u64,
        start: Timestamp,
        spare: &mut RecordPool,
    ) {
        self.is_reportable = true;
        if working_sessions == 0 && self.first.is_none() && self.pending.is_none() {
            self.first = Some(failure);
            return;
        }
        self.write_first_failure(spare);
        let record = self.record_for(&failure.flow, (failure.since, failure.at), start, spare);
        record.counters.add(Fact::PayloadSession, working_sessions);
        failure.write(record);
        self.add_sample(&failure.flow);
    }

    /// Returns the priority of the pending evidence, see [`priority`].
    pub(super) fn priority(&self) -> u64 {
        /// The priority of a single failure: one port and one host.
        const OF_A_FAILURE: u64 = 2;
        self.pending.as_ref().map_or(OF_A_FAILURE, |pending| priority(&pending.record))
    }

    /// Discards the pending evidence.
    pub(super) fn discard_pending(&mut self, spare: &mut RecordPool) {
        (self.is_reportable, self.hot, self.first) = (false, false, None);
        recycle(spare, self.pending.take());
    }

    /// Adds a flow to the samples. A flow counts once, as its id would: all flows of a source begin at it.
    pub(super) fn add_sample(&mut self, flow: &FiveTuple) {
        for sample in self.pending.iter_mut().flat_map(|pending| &mut pending.samples) {
            match sample {
                Some(known) if known == flow => return,
                Some(_) => {}
                None => {
                    *sample = Some(*flow);
                    return;
                }
            }
        }
    }

    pub(super) fn take(&mut self, spare: &mut RecordPool) -> Option<EvidenceRecord> {
        (self.is_reportable, self.hot) = (false, false);
        self.write_first_failure(spare);
        let mut pending = self.pending.take()?;
        let Pending { record, samples } = &mut *pending;
        record.flows.extend(samples.iter().flatten().map(community_id));
        let fresh = EvidenceRecord::new(record.subject.clone(), record.start, record.start);
        let record = std::mem::replace(record, fresh);
        recycle(spare, Some(pending));
        Some(record)
    }

    /// Whether an IP protocol fails for the first time.
    pub(super) fn is_new_failed_protocol(&mut self, protocol: Protocol) -> bool {
        let failed = self.protocols.get_or_insert_default();
        let (half, bit) = (usize::from(protocol.0 / 128), 1_u128 << (protocol.0 % 128));
        failed.get_mut(half).is_some_and(|failed| {
            let is_new = *failed & bit == 0;
            *failed |= bit;
            is_new
        })
    }

    /// Counts one more connection without payload. Returns their number within [`EMPTY_SESSIONS_WITHIN`].
    pub(super) fn count_empty_session(&mut self, now: Timestamp) -> u32 {
        let (count, since) = &mut self.empty;
        if now.since(*since) >= EMPTY_SESSIONS_WITHIN {
            (*count, *since) = (0, now);
        }
        *count = count.saturating_add(1);
        *count
    }

    pub(super) fn forget_if_old(&mut self, now: Timestamp, retention: Duration) {
        if now.since(self.last) >= retention {
            self.failed_ports = FailedPorts::default();
            (self.scan, self.has_proven_scan) = (ScanProof::default(), false);
            self.protocols = None;
        }
    }
}

pub(super) fn stamped(mut record: EvidenceRecord, start: Timestamp, now: Timestamp) -> EvidenceRecord {
    // Before the first flush, only a flow begins the window.
    let start = if start == Timestamp::default() { record.first_packet } else { start };
    record.start = start.min(now);
    record.end = now;
    record.last_packet = record.last_packet.max(record.first_packet);
    record
}

/// Keeps a record for its allocations.
pub(super) fn recycle(spare: &mut RecordPool, pending: Option<Box<Pending>>) {
    if let Some(pending) = pending
        && spare.len() < SPARE_RECORDS
    {
        spare.push(pending);
    }
}

/// Priority of a host's load. Higher than that of a source that tried one port of one host, because a flood of such
/// sources could otherwise keep the host from being reported.
const LOAD_PRIORITY: u64 = 4;

/// Returns the priority of a record. Evidence that is proven or has many parts comes before what anybody can spoof
/// once.
pub(super) fn priority(record: &EvidenceRecord) -> u64 {
    if matches!(record.subject, Subject::Service(service) if service.protocol == Protocol::ANY) {
        return LOAD_PRIORITY;
    }
    // Outbound evidence of a monitored host is sent a few times an hour, and nobody outside can increase it.
    if matches!(record.subject, Subject::Service(_))
        || !record.peer.is_empty()
        || !record.contacts.is_empty()
        || !record.signs.is_empty()
    {
        return u64::MAX;
    }
    // One use is enough for a block, and may be the only one.
    if record.counters.get(Fact::Honeytoken) > 0 {
        return u64::MAX;
    }
    let short_sessions: u64 = record.shapes.iter().map(|shape| shape.short_sessions).sum();
    let standalone =
        Fact::STANDALONE.iter().fold(0_u64, |sum, fact| sum.saturating_add(record.counters.get(*fact)));
    let rules = record.rules.iter().fold(0_u64, |sum, matches| sum.saturating_add(matches.count));
    record
        .failed_ports
        .count()
        .saturating_add(record.failed_hosts.count())
        .saturating_add(record.counters.get(Fact::ProtocolProbe))
        .saturating_add(record.touched.count().saturating_mul(8))
        .saturating_add(short_sessions.saturating_mul(8))
        .saturating_add(standalone.saturating_add(rules).saturating_mul(8))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deferred_first_failure_equals_any_other() {
        let at = Timestamp::from_secs(1_800_000_000);
        let flow = FiveTuple {
            source: IpAddr::from([198, 51, 100, 7]),
            destination: IpAddr::from([10, 0, 0, 1]),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: 22,
        };
        let seen = Observation { at, since: at, flow, event: FlowEvent::Unanswered, packets: 1, bytes: 60 };
        let failure = Failure::new(&seen, Fact::Silent);
        let (mut first, mut later, mut spare) =
            (SourceState::new(at), SourceState::new(at), RecordPool::new());
        first.record_failure(failure, 0, at, &mut spare);
        assert!(first.pending.is_none(), "no record yet");
        later.record(&seen, at, &mut spare);
        later.record_failure(failure, 0, at, &mut spare);
        assert_eq!(first.priority(), later.priority());
        let (first, later) = (first.take(&mut spare).unwrap(), later.take(&mut spare).unwrap());
        assert_eq!(first, later);
        assert_eq!((first.flows.len(), priority(&first)), (1, 2));
    }
}
