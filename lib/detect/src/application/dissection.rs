//! The analysis of one TCP connection: two reassembled streams, their unparsed data, and the parser of both.

use super::{
    ApplicationCounts, ApplicationSummary, SipExchanges, Transaction,
    buffers::BufferPool,
    flow_parser::Parser,
    identify::ServiceIdentifier,
    parser::{NextStep, ParserContext},
    stream::{Segment, SegmentFindings, Stream, StreamEvent},
};
use crate::{
    flow::FlowId,
    logins::Credential,
    packet::{FiveTuple, Tcp},
    web::AttackDetector,
};
use foldhash::fast::FixedState;
use netguard_core::time::Timestamp;

/// State shared by all dissections of a table.
#[derive(Debug)]
pub(super) struct SharedState {
    pub(super) buffers: BufferPool,
    pub(super) counts: ApplicationCounts,
    pub(super) digests: FixedState,
    pub(super) detector: AttackDetector,
    pub(super) sip: SipExchanges,
    pub(super) max_window: usize,
    /// Whether TLS fingerprints are computed. Only records and feeds need them.
    pub(super) fingerprints: bool,
}

impl SharedState {
    /// Returns what a parser of this flow works with, and the pool for its unparsed data.
    #[inline]
    pub(super) fn for_parser<'a>(
        &'a mut self,
        at: Timestamp,
        flow: (FlowId, FiveTuple),
        application: &'a mut ApplicationSummary,
        reported: &'a mut u16,
        sink: &'a mut dyn FnMut(Transaction),
    ) -> (ParserContext<'a>, &'a mut BufferPool) {
        let Self { buffers, counts, digests, detector, sip, fingerprints, .. } = self;
        let fingerprints = *fingerprints;
        let context = ParserContext {
            at,
            flow,
            application,
            counts,
            digests,
            detector,
            sip,
            password: Credential::Hidden,
            fingerprints,
            reported,
            sink,
        };
        (context, buffers)
    }
}

/// Bytes that a parser needs to see again together with more data.
#[derive(Debug, Default)]
struct PendingBytes {
    bytes: Vec<u8>,
    needed: usize,
}

#[derive(Debug, Default)]
struct Direction {
    stream: Stream,
    pending: PendingBytes,
}

#[derive(Debug)]
pub(super) struct Dissection {
    flow: FlowId,
    /// Addresses and ports, with the initiator as the source.
    tuple: FiveTuple,
    client: Direction,
    server: Direction,
    parser: Parser,
    anomalies: u16,
}

/// The progress of a dissection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    Unidentified,
    Identified,
    /// Nothing more needs to be read.
    Finished,
}

impl Dissection {
    /// Creates a dissection. `starts` are the sequence numbers of the first bytes of initiator and service,
    /// if the handshake was seen.
    pub(super) fn new(flow: FlowId, tuple: FiveTuple, starts: Option<(u32, u32)>) -> Self {
        let direction =
            |start| Direction { stream: Stream::starting_at(start), pending: PendingBytes::default() };
        let (client, server) =
            starts.map(|(client, server)| (direction(client), direction(server))).unwrap_or_default();
        let parser = Parser::Identify(ServiceIdentifier::new(tuple.destination_port));
        Self { flow, tuple, client, server, parser, anomalies: 0 }
    }

    /// Processes a segment and the acknowledgement number in it.
    #[inline]
    pub(super) fn push(
        &mut self,
        from_initiator: bool,
        segment: &Segment<'_>,
        acknowledged: Option<u32>,
        (application, shared): (&mut ApplicationSummary, &mut SharedState),
        sink: &mut dyn FnMut(Transaction),
    ) -> Progress {
        let Self { flow, tuple, client, server, parser, anomalies } = self;
        let (own, other) = if from_initiator { (client, server) } else { (server, client) };
        let max_window = shared.max_window;
        let (out, buffers) = shared.for_parser(segment.at, (*flow, *tuple), application, anomalies, sink);
        let digests = out.digests;
        let mut context = PacketContext::new(parser, out);
        if let Some(number) = acknowledged {
            let Direction { stream, pending } = &mut *other;
            let mut deliver = |event: StreamEvent<'_>, buffers: &mut BufferPool| {
                context.deliver(!from_initiator, pending, event, buffers)
            };
            stream.on_acknowledgement(number, segment.at, (digests, buffers), &mut deliver);
        }
        let Direction { stream, pending } = &mut *own;
        let mut deliver = |event: StreamEvent<'_>, buffers: &mut BufferPool| {
            context.deliver(from_initiator, pending, event, buffers)
        };
        let findings = stream.push(segment, (max_window, digests, buffers), &mut deliver);
        context.add_findings(findings);
        // After a switch, the new parser reads what is pending in both directions, and may cause another
        // switch.
        for _ in 0..2 {
            if std::mem::take(&mut context.has_switched) && !context.is_finished {
                for (side, direction) in [(!from_initiator, &mut *other), (from_initiator, &mut *own)] {
                    if !direction.pending.bytes.is_empty() {
                        let skip = context.read_bytes(side, &mut direction.pending, &[], buffers);
                        direction.stream.skip_more(skip);
                    }
                }
            }
        }
        if context.is_buffer_full {
            context.out.counts.no_buffer += 1;
            context.out.application.is_abandoned = true;
            context.parser.end(&mut context.out);
            return Progress::Finished;
        }
        if context.is_finished || own.stream.is_ignored() && other.stream.is_ignored() {
            if !context.is_finished {
                context.parser.end(&mut context.out);
            }
            return Progress::Finished;
        }
        match context.parser {
            Parser::Identify(_) => Progress::Unidentified,
            _ => Progress::Identified,
        }
    }

    /// Skips a segment that no parser needs; see [`Stream::skip_unwanted`].
    #[inline]
    pub(super) fn skip_unwanted(&mut self, from_initiator: bool, tcp: &Tcp) -> bool {
        // Acknowledgements matter only while a segment is missing.
        if self.has_missing_segments() {
            return false;
        }
        let own = if from_initiator { &mut self.client } else { &mut self.server };
        own.stream.skip_unwanted(tcp.sequence, tcp.payload_length)
    }

    /// Whether the initiator has sent only a part of an HTTP request; `None` if that is not known.
    pub(super) fn is_request_incomplete(&self) -> Option<bool> {
        let Parser::Http(parser) = &self.parser else { return None };
        let Direction { stream, pending } = &self.client;
        let is_within = parser.is_within_request().filter(|_| !stream.has_out_of_order())?;
        Some(is_within || !pending.bytes.is_empty() || stream.is_skipping())
    }

    /// Returns whether an acknowledgement alone can have an effect.
    pub(super) fn has_missing_segments(&self) -> bool {
        self.client.stream.has_out_of_order() || self.server.stream.has_out_of_order()
    }

    /// Ends the dissection: reports what is known and releases its buffers.
    pub(super) fn end(
        mut self,
        at: Timestamp,
        (application, shared): (&mut ApplicationSummary, &mut SharedState),
        sink: &mut dyn FnMut(Transaction),
    ) {
        let Self { flow, tuple, client, server, parser, anomalies } = &mut self;
        let (out, buffers) = shared.for_parser(at, (*flow, *tuple), application, anomalies, sink);
        let digests = out.digests;
        let mut context = PacketContext::new(parser, out);
        for (from_initiator, Direction { stream, pending }) in [(true, client), (false, server)] {
            let mut deliver = |event: StreamEvent<'_>, buffers: &mut BufferPool| {
                context.deliver(from_initiator, pending, event, buffers)
            };
            stream.finish((digests, buffers), &mut deliver);
        }
        if !context.is_finished {
            context.parser.end(&mut context.out);
        }
        self.release(&mut shared.buffers);
    }

    pub(super) fn release(&mut self, buffers: &mut BufferPool) {
        for direction in [&mut self.client, &mut self.server] {
            direction.stream.ignore_rest(buffers);
            buffers.release(&mut direction.pending.bytes);
        }
    }
}

/// The state while one packet is processed.
struct PacketContext<'a> {
    parser: &'a mut Parser,
    out: ParserContext<'a>,
    is_finished: bool,
    has_switched: bool,
    is_buffer_full: bool,
}

impl<'a> PacketContext<'a> {
    fn new(parser: &'a mut Parser, out: ParserContext<'a>) -> Self {
        Self { parser, out, is_finished: false, has_switched: false, is_buffer_full: false }
    }

    fn add_findings(&mut self, findings: SegmentFindings) {
        if findings.has_conflict {
            self.out.application.has_overlap_conflict = true;
            self.out.report_anomaly(super::Anomaly::OverlapConflict);
        }
        self.out.counts.out_of_window += u64::from(findings.is_out_of_window);
        self.is_buffer_full |= findings.is_buffer_full;
    }

    /// Passes the next data to the parser. Returns how many of the following bytes can be skipped.
    fn deliver(
        &mut self,
        from_initiator: bool,
        pending: &mut PendingBytes,
        event: StreamEvent<'_>,
        buffers: &mut BufferPool,
    ) -> u64 {
        if self.is_finished || self.is_buffer_full {
            return u64::MAX;
        }
        match event {
            StreamEvent::Bytes(bytes) => self.read_bytes(from_initiator, pending, bytes, buffers),
            StreamEvent::Gap(_) => {
                self.out.counts.gap += 1;
                self.out.application.has_gap = true;
                pending.needed = 0;
                let mut discarded = std::mem::take(&mut pending.bytes);
                let next = self.parser.gap(from_initiator, &discarded, &mut self.out);
                buffers.release(&mut discarded);
                match next {
                    NextStep::NeedMore(_) => 0,
                    NextStep::Skip(length) => length,
                    NextStep::DirectionDone => u64::MAX,
                    NextStep::FlowDone | NextStep::SwitchTo(_) => {
                        self.is_finished = true;
                        u64::MAX
                    }
                }
            }
        }
    }

    fn read_bytes(
        &mut self,
        from_initiator: bool,
        pending: &mut PendingBytes,
        bytes: &[u8],
        buffers: &mut BufferPool,
    ) -> u64 {
        let mut buffer = std::mem::take(&mut pending.bytes);
        let has_pending = !buffer.is_empty();
        if has_pending && buffers.extend(&mut buffer, bytes).is_err() {
            self.is_buffer_full = true;
            buffers.release(&mut buffer);
            return u64::MAX;
        }
        let data = if has_pending { buffer.as_slice() } else { bytes };
        let (at, skip) = match data.len() < pending.needed && !bytes.is_empty() {
            true => (0, 0),
            false => self.parse(from_initiator, pending, data),
        };
        let rest = data.get(at..).unwrap_or_default();
        if rest.is_empty() {
            buffers.release(&mut buffer);
        } else if has_pending {
            buffer.drain(..at);
            pending.bytes = buffer;
        } else if buffers.extend(&mut pending.bytes, rest).is_err() {
            self.is_buffer_full = true;
            return u64::MAX;
        }
        skip
    }

    /// Runs the parser until it needs more data. Returns the number of consumed bytes, and how many of the
    /// following ones to skip.
    fn parse(&mut self, from_initiator: bool, pending: &mut PendingBytes, data: &[u8]) -> (usize, u64) {
        let mut at = 0;
        pending.needed = 0;
        loop {
            let rest = data.get(at..).unwrap_or_default();
            if rest.is_empty() {
                return (at, 0);
            }
            let read = self.parser.read(from_initiator, rest, &mut self.out);
            let consumed = read.consumed.min(rest.len());
            at += consumed;
            let remaining = rest.len() - consumed;
            match read.next {
                NextStep::NeedMore(needed) => {
                    pending.needed = needed.max(remaining + 1);
                    return (at, 0);
                }
                NextStep::Skip(length) => {
                    match usize::try_from(length).ok().filter(|length| *length <= remaining) {
                        // Stop a parser that neither consumes nor skips anything, which would loop forever.
                        Some(0) if consumed == 0 => {
                            self.is_finished = true;
                            return (data.len(), u64::MAX);
                        }
                        Some(length) => at += length,
                        None => {
                            return (
                                data.len(),
                                length.saturating_sub(u64::try_from(remaining).unwrap_or(0)),
                            );
                        }
                    }
                }
                NextStep::DirectionDone => return (data.len(), u64::MAX),
                NextStep::FlowDone => {
                    self.is_finished = true;
                    return (data.len(), u64::MAX);
                }
                NextStep::SwitchTo(service) => {
                    let Some(parser) = Parser::for_protocol(service) else {
                        self.is_finished = true;
                        return (data.len(), u64::MAX);
                    };
                    *self.parser = parser;
                    self.has_switched = true;
                }
            }
        }
    }
}
