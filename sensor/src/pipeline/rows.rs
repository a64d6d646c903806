//! Passes the rows of Zeek's `conn.log` through a pipeline, in their own time.
//!
//! Invariant: their evidence is about sources, and has no proof.

use super::{Pipeline, collector::Collector};
use netguard_core::{evidence::EvidenceRecord, net::Protocol, subject::Subject, time::Timestamp};
use netguard_detect::{
    flow::{FlowEvent, FlowSummary, Observation, Sink as _},
    lanes::LaneTable,
    packet::martian_reason,
};
use std::{net::IpAddr, time::Duration};

/// Rows that are behind others by at most this time count with them: Zeek waits five minutes for a silent connection.
const MAX_DISORDER: Duration = Duration::from_secs(360);
/// A client that connects again within this time is at work. A beacon sleeps between its calls.
const MIN_REST: Duration = Duration::from_millis(500);
/// A `dns.log` without a look-up for this time does not cover the rows, so that a missing name means nothing.
const MAX_LOOKUP_AGE: Duration = Duration::from_secs(3_600);
/// Pairs of client and service whose last connection is remembered, at some 70 bytes each.
const MAX_LAST_ENDS: usize = 4_096;

/// The clocks of a log.
#[derive(Debug)]
pub(crate) struct Rows {
    last_ends: LaneTable<(IpAddr, IpAddr, u16), Timestamp, 1>,
    /// The time of the rows since the last flush.
    clock: Timestamp,
    /// The time of the pipeline, which never goes back.
    latest: Timestamp,
    /// Rows that came too late for beacons and models.
    pub(crate) late: u64,
    /// The evidence that was not taken yet.
    pub(crate) records: Vec<EvidenceRecord>,
}

impl Rows {
    /// Prepares a pipeline for rows. They have no payload, and the volumes of hours in one row would look like an upload.
    pub(crate) fn new(pipeline: &mut Pipeline, seed: u64) -> Self {
        (pipeline.collector.applications, pipeline.collector.baselines) = (None, None);
        pipeline.collector.flows = None;
        let own = &mut pipeline.collector.own;
        (own.reads_rows, own.attribute) = (true, None);
        own.detector.set_shows_names(false);
        let clock = Timestamp::default();
        Self { last_ends: LaneTable::new(seed), clock, latest: clock, late: 0, records: Vec::new() }
    }

    pub(crate) fn push(&mut self, pipeline: &mut Pipeline, row: &FlowSummary) {
        if let Some(reason) = martian_reason(row.flow.source, row.flow.destination) {
            *pipeline.martians.entry(reason).or_default() += 1;
            return;
        }
        if row.end.as_secs() > self.clock.as_secs() || self.clock.since(row.end) > MAX_DISORDER {
            self.flush(pipeline);
            self.clock = row.end;
        }
        self.clock = self.clock.max(row.end);
        let is_new_minute = row.end.as_secs() / 60 > self.latest.as_secs() / 60;
        self.latest = self.latest.max(row.end);
        if is_new_minute {
            // Models would count the row in the minute before.
            self.flush(pipeline);
        }
        let collector = &mut pipeline.collector;
        let is_call = observe(collector, row);
        if self.latest.since(row.end) > MAX_DISORDER {
            self.late += 1;
            return;
        }
        if is_call && collector.evidence.is_monitored(row.flow.source) && self.follows_rest(row) {
            let mut call = row.clone();
            // The request of a one-sided row was not seen, but its answer was.
            call.to_server.payload = row.to_server.payload.max(is_only_answer(row).into());
            collector.own.detector.on_connection(&row.flow, row.start);
            collector.own.detector.on_flow_report(&call);
        }
        collector.report_flow(row);
    }

    /// Adds the names that hosts have used up to a time.
    pub(crate) fn add_names(
        pipeline: &mut Pipeline,
        logs: &mut [netguard_zeek::NameFile<impl std::io::BufRead>],
        until: Timestamp,
    ) {
        let Collector { own, evidence, .. } = &mut pipeline.collector;
        logs.iter_mut()
            .for_each(|log| log.pass_on(until, |client| evidence.is_monitored(client), &mut own.detector));
        own.detector.set_shows_names(
            logs.iter().all(|log| log.problem.is_none())
                && logs.iter().filter_map(|log| log.last_lookup).any(|at| until.since(at) < MAX_LOOKUP_AGE),
        );
    }

    fn follows_rest(&mut self, row: &FlowSummary) -> bool {
        let pair = (row.flow.source, row.flow.destination, row.flow.destination_port);
        let Some(last) = self.last_ends.renew(pair, MAX_LAST_ENDS, Timestamp::default) else { return true };
        let ended = std::mem::replace(last, row.end);
        row.start.since(ended).max(ended.since(row.start)) >= MIN_REST
    }

    /// Adds the evidence since the last flush to [`Self::records`].
    pub(crate) fn flush(&mut self, pipeline: &mut Pipeline) {
        if self.latest == Timestamp::default() {
            return;
        }
        // A row is final: no late answer follows.
        pipeline.collector.evidence.end_waiting(Timestamp::MAX_SANE);

        let records = pipeline.flush(self.latest);
        self.add(records);
    }

    /// Ends the minute of the last row, which models score only then.
    pub(crate) fn end_minute(&mut self, pipeline: &mut Pipeline) {
        self.latest = self.latest.max(self.clock.saturating_add(Duration::from_secs(60)));
        self.flush(pipeline);
    }

    pub(crate) fn finish(&mut self, pipeline: &mut Pipeline) {
        self.flush(pipeline);
        self.add(pipeline.finish());
    }

    fn add(&mut self, records: Vec<EvidenceRecord>) {
        let (start, end) = (self.clock.saturating_sub(Duration::from_secs(1)), self.clock);
        // Rows come too late to shield a service.
        let of_sources = records.into_iter().filter(|record| matches!(record.subject, Subject::Source(_)));
        self.records.extend(of_sources.map(|record| EvidenceRecord { start, end, ..record }));
    }
}

/// Passes on the events of a row. Returns whether it can be the call of a beacon.
fn observe(collector: &mut Collector, row: &FlowSummary) -> bool {
    let FlowSummary { flow, start: since, end: at, to_server, to_client, .. } = *row;
    let (events, packets, bytes) = (netguard_zeek::events(row), to_server.packets, to_server.bytes);
    if !events.is_empty() && collector.evidence.is_monitored(flow.source) {
        let event = if flow.protocol == Protocol::TCP { FlowEvent::Syn } else { FlowEvent::UdpAttempt };
        collector.own.detector.observe(&Observation { at, since, flow, event, packets, bytes });
        if flow.protocol == Protocol::UDP && to_client.packets == 0 {
            let in_last_minute = packets.saturating_mul(60) / at.since(since).as_secs().max(60);
            let event = FlowEvent::UnansweredDatagrams(
                u32::try_from(in_last_minute.saturating_sub(1)).unwrap_or(u32::MAX),
            );
            collector.own.detector.observe(&Observation { at, since, flow, event, packets, bytes });
        }
    }
    for &event in events {
        collector.observe(&Observation { at, since, flow, event, packets, bytes });
    }
    if events.contains(&FlowEvent::Answered) {
        collector.observe_udp_answer(&flow, at);
    }
    let is_connected = events.contains(&FlowEvent::Handshake);
    if is_connected && to_server.payload > 0 && to_client.payload > 0 {
        collector.evidence.observe_ongoing(&flow, at);
    }
    is_connected
        || is_only_answer(row)
        || events.contains(&FlowEvent::OneSidedData)
        || flow.protocol == Protocol::UDP && !events.is_empty()
}

/// Whether Zeek saw only the server's side of a connection, from its SYN-ACK on.
fn is_only_answer(row: &FlowSummary) -> bool {
    row.picked_up && row.history.as_str().contains('h') && row.history.as_str().contains('d')
}
