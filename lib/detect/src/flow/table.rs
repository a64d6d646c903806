//! The flow table: assigns packets to flows, and follows the state of each.

use super::{
    connection::{ConnectionPhase, SegmentEffect},
    id::{FlowId, FlowMatch},
    key::{FlowKey, tuple_of, undirected},
    limits::{FlowCounts, FlowLimits},
    lookup::FlowLookup,
    observation::{ApplicationActivity, FlowEndReason, FlowEvent, Observation, Sink},
};
use crate::{
    lanes::Slot,
    packet::{Header, Icmp, IcmpMeaning, Tcp, TcpFlags, Transport},
};
use netguard_core::{
    net::{Prefix, Protocol},
    time::Timestamp,
};
use std::{collections::VecDeque, time::Duration};

mod admission;
mod datagrams;
mod emergency;
mod fast_path;
mod flow;
mod prefetching;
mod quota;
mod segments;
mod slow_requests;
mod store;
mod summary;
mod syn_cache;
mod syns;
mod timing;

pub(crate) use datagrams::UNANSWERED_BATCH;
use emergency::Emergency;
use flow::{FirstPacketKind, Flow, FlowInit, InitialState, write_connection};
use quota::{Quota, QuotaKey};
use store::Store;
use summary::{id_of, initiator_tuple, summary};
use syn_cache::SynCache;
use timing::Timeouts;

/// The lanes of the table: queues in order of arrival. Each has one timeout, so the flow that is due next is at the
/// front.
mod lane {
    /// A first SYN was seen. Ordered by the time of that SYN.
    pub(super) const OPENING: usize = 0;
    /// A SYN-ACK was seen.
    pub(super) const HALF_OPEN: usize = 1;
    /// A first datagram or echo request was seen.
    pub(super) const ONE_WAY: usize = 2;
    /// Nothing is pending: the attempt was reported as failed, or there was nothing to report. Kept so that a
    /// retransmission does not count again, and evicted first.
    pub(super) const SETTLED: usize = 3;
    /// UDP or ICMP, answered.
    pub(super) const DATAGRAMS: usize = 4;
    pub(super) const CONNECTED: usize = 5;
    pub(super) const CLOSED: usize = 6;
    pub(super) const COUNT: usize = 7;

    pub(super) const EMBRYONIC: [usize; 4] = [OPENING, HALF_OPEN, ONE_WAY, SETTLED];
    /// Lanes whose flows count against the quota of their source.
    pub(super) const PENDING: [usize; 3] = [OPENING, HALF_OPEN, ONE_WAY];

    /// Returns the lane as flows store it; no table has more than a few.
    #[inline]
    pub(super) fn as_byte(lane: usize) -> u8 {
        u8::try_from(lane).unwrap_or(u8::MAX)
    }

    #[inline]
    pub(super) const fn is_pending(lane: usize) -> bool {
        lane <= ONE_WAY
    }

    /// Whether both sides have sent something and neither has closed.
    #[inline]
    pub(super) const fn is_two_way(lane: usize) -> bool {
        matches!(lane, DATAGRAMS | CONNECTED)
    }
}

/// The value of [`FlowTable::next_due`] when nothing is due.
const NEVER: Timestamp = Timestamp::from_micros(u64::MAX);
/// How late timeouts may be handled while packets arrive. Without this delay, something would be due at every other
/// packet of a flood; with it, many expire in one batch.
const MAX_EXPIRY_DELAY: Duration = Duration::from_millis(1);
/// Limit on the entries reserved at the start. Reserving takes address space, not memory.
const MAX_RESERVED: usize = 1 << 22;

/// All flows of one sensor. The module documentation has its invariants.
#[derive(Debug)]
pub struct FlowTable {
    limits: FlowLimits,
    flows: Store,
    /// First SYNs that wait for a second packet. They count as flows in [`lane::OPENING`].
    syns: SynCache,
    /// Connections whose request is checked at these times, in ascending order.
    request_checks: VecDeque<(Timestamp, FlowId)>,
    quota: Quota,
    emergency: Emergency,
    timeouts: Timeouts,
    trusted_tunnels: Vec<Prefix>,
    counts: FlowCounts,
    /// Number of flows opened so far, which wraps. It is the generation of the next flow.
    flows_opened: u32,
    now: Timestamp,
    /// No timeout ends before this time.
    next_due: Timestamp,
}

impl FlowTable {
    /// Memory that a flow takes, including its entry in the index.
    pub const FLOW_BYTES: usize = Store::ENTRY_BYTES;
    /// Memory that an embryonic flow takes, which may be stored as a SYN as well.
    pub const EMBRYONIC_BYTES: usize = Store::ENTRY_BYTES + SynCache::ENTRY_BYTES;

    #[must_use]
    pub fn new(limits: FlowLimits, seed: u64) -> Self {
        let capacity = limits.max_flows.saturating_add(limits.max_embryonic).min(MAX_RESERVED);
        Self {
            flows: Store::with_capacity(seed, capacity),
            syns: SynCache::new(),
            request_checks: VecDeque::new(),
            quota: Quota::new(),
            emergency: Emergency::default(),
            timeouts: Timeouts::new(&limits, false),
            limits,
            trusted_tunnels: Vec::new(),
            counts: FlowCounts::default(),
            flows_opened: 0,
            now: Timestamp::default(),
            next_due: NEVER,
        }
    }

    /// Trusts tunnels between these prefixes: packets inside them count as evidence like packets outside of tunnels.
    /// Flows in other tunnels are summarised but are no evidence, because anybody can write such packets with any
    /// addresses inside.
    #[must_use]
    pub fn with_trusted_tunnels(mut self, tunnels: Vec<Prefix>) -> Self {
        self.trusted_tunnels = tunnels;
        self
    }

    /// Whether embryonic flows exceed their limit. While they do, timeouts for answers are shorter.
    #[must_use]
    pub fn is_emergency(&self) -> bool {
        self.emergency.is_on()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.flows.len() + self.syns.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether a flow is a TCP connection whose complete handshake was seen, which proves the initiator's address.
    #[must_use]
    pub fn is_proven(&self, flow: FlowId) -> bool {
        let slot = Slot::of(flow.slot());
        let known = self.flows.with_connection(slot).filter(|(found, _)| id_of(slot, found) == flow);
        known.is_some_and(|(found, connection)| !found.picked_up && connection.is_proven())
    }

    /// Whether a flow is a TCP connection of which only the initiator's packets were seen.
    #[must_use]
    pub fn is_one_way(&self, flow: FlowId) -> bool {
        let slot = Slot::of(flow.slot());
        let known = self.flows.with_connection(slot).filter(|(found, _)| id_of(slot, found) == flow);
        known.is_some_and(|(_, connection)| {
            connection.phase != ConnectionPhase::Datagrams && connection.server.traffic.packets == 0
        })
    }

    #[must_use]
    pub fn counts(&self) -> FlowCounts {
        self.counts
    }

    /// Returns the latest time of any packet.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// Returns when the next timeout ends, if no packet comes before.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        (0..lane::COUNT)
            .filter_map(|lane| self.lane_deadline(lane))
            .chain(self.syn_deadline())
            .chain(self.settled_syn_deadline())
            .chain(self.request_checks.front().map(|(due, _)| *due))
            .min()
    }

    #[inline]
    fn lookup(&self, header: &Header) -> Option<FlowLookup> {
        let (key, source_is_low) = FlowKey::from_tuple(&tuple_of(header)?, self.tunnel_digest(header));
        Some(FlowLookup { key, tag: self.flows.tag(&key), source_is_low, slot: Slot::of(0) })
    }

    /// Processes a packet and reports the resulting events to `sink`. Returns the flow that the packet opened or
    /// belongs to. An ICMP error is recorded in the flow that it quotes, but belongs to none. A first SYN opens no
    /// flow before a second packet belongs to it.
    #[inline]
    pub fn push(&mut self, header: &Header, at: Timestamp, sink: &mut impl Sink) -> Option<FlowMatch> {
        self.tick(at, sink);
        let Some(lookup) = self.lookup(header) else {
            match &header.transport {
                Transport::Icmp(icmp) => self.icmp_error(header, icmp, sink),
                Transport::Fragment(_) => self.counts.fragments += 1,
                _ => {}
            }
            return None;
        };
        self.dispatch(header, &lookup, sink)
    }

    /// As [`Self::push`], for a packet whose lookup was prepared.
    #[inline]
    pub fn push_with_lookup(
        &mut self,
        lookup: &FlowLookup,
        header: &Header,
        at: Timestamp,
        sink: &mut impl Sink,
    ) -> Option<FlowMatch> {
        self.tick(at, sink);
        self.dispatch(header, lookup, sink)
    }

    #[inline]
    fn dispatch(&mut self, header: &Header, lookup: &FlowLookup, sink: &mut impl Sink) -> Option<FlowMatch> {
        match &header.transport {
            Transport::Tcp(tcp) => self.process_segment(header, tcp, lookup, sink),
            _ => self.process_datagram(header, lookup, sink),
        }
    }

    /// Moves the clock to a packet's time, and handles timeouts that are overdue.
    #[inline]
    fn tick(&mut self, at: Timestamp, sink: &mut impl Sink) {
        self.counts.clock_went_back += u64::from(at < self.now);
        self.now = self.now.max(at);
        if self.is_overdue(at) {
            self.expire_due(sink);
        }
    }

    /// Whether timeouts must be handled before a packet of this time.
    #[inline]
    fn is_overdue(&self, at: Timestamp) -> bool {
        self.next_due.saturating_add(MAX_EXPIRY_DELAY) <= at
    }

    /// Moves the clock, and handles all timeouts up to then.
    #[inline]
    pub fn advance(&mut self, to: Timestamp, sink: &mut impl Sink) {
        self.now = self.now.max(to);
        if self.next_due <= self.now {
            self.expire_due(sink);
        }
    }

    /// Ends the capture: attempts without an answer count as unanswered, and every flow is summarised.
    pub fn finish(&mut self, sink: &mut impl Sink) {
        let wait = self.limits.answer_timeout.max(self.limits.handshake_timeout);
        self.advance(self.now.saturating_add(wait), sink);
        self.end_flows(sink);
    }

    /// Summarises and forgets every flow, without waiting for answers.
    pub fn end_flows(&mut self, sink: &mut impl Sink) {
        self.request_checks.clear();
        while self.drop_oldest_syn(FlowEndReason::Shutdown, sink) {}
        while self.forget_settled_syn(FlowEndReason::Shutdown, sink) {}
        for lane in 0..lane::COUNT {
            while let Some(slot) = self.flows.oldest(lane) {
                self.report_unfinished(slot, self.now, sink);
                self.remove(slot, FlowEndReason::Shutdown, sink);
            }
        }
    }

    /// Reports a failed attempt once, and moves its flow to the settled ones.
    fn fail(&mut self, slot: Slot, what: FlowEvent, at: Timestamp, sink: &mut impl Sink) {
        let Some((flow, connection)) = self.flows.ensure_connection(slot) else { return };
        let one_sided = what == FlowEvent::Unanswered && connection.one_sided;
        flow.last = flow.last.max(at);
        let is_first_report =
            !std::mem::replace(&mut flow.is_failure_reported, true) && !flow.picked_up && !one_sided;
        self.move_to_lane(slot, lane::SETTLED);
        if is_first_report {
            self.observe(slot, what, at, sink);
        }
    }

    fn observe(&mut self, slot: Slot, what: FlowEvent, at: Timestamp, sink: &mut impl Sink) {
        self.flows.ensure_connection(slot);
        let (Some((flow, connection)), Some(key)) = (self.flows.with_connection(slot), self.flows.key(slot))
        else {
            return;
        };
        if !flow.is_evidence {
            return;
        }
        sink.observe(&Observation {
            at,
            since: flow.start,
            flow: initiator_tuple(key, flow),
            event: what,
            packets: connection.client.traffic.packets,
            bytes: connection.client.traffic.bytes,
        });
    }

    /// Moves a flow to the end of a lane, and updates the quota.
    fn move_to_lane(&mut self, slot: Slot, to: usize) {
        let look_at = self.next_check(to);
        let Some(flow) = self.flows.get_mut(slot) else { return };
        let from = flow.set_lane(to);
        flow.next_check = look_at.min(flow.last_report().saturating_add_micros(self.timeouts.active));
        let counters = flow.quota;
        self.flows.move_to(slot, to);
        match (lane::is_pending(from), lane::is_pending(to)) {
            (true, false) => self.quota.remove(counters),
            (false, true) => self.quota.add(counters),
            _ => {}
        }
        self.schedule(slot);
    }

    fn remove(&mut self, slot: Slot, reason: FlowEndReason, sink: &mut impl Sink) {
        if sink.wants_flows() {
            self.flows.ensure_connection(slot);
        }
        let Some(flow) = self.flows.get_mut(slot) else { return };
        let tunnel = flow.tunnel.take();
        let lane = flow.lane();
        if lane::is_pending(lane) {
            self.quota.remove(flow.quota);
        }
        if sink.wants_flows()
            && let (Some(whole), Some(key)) = (self.flows.with_connection(slot), self.flows.key(slot))
        {
            sink.report_flow(&summary(key, whole, id_of(slot, whole.0), tunnel.as_deref(), reason));
        }
        self.flows.remove(slot);
        self.flows.prefetch_oldest(lane);
    }

    fn match_of(&self, slot: Slot, from_initiator: bool, is_new: bool) -> Option<FlowMatch> {
        let flow = self.flows.get(slot)?;
        Some(FlowMatch { flow: id_of(slot, flow), from_initiator, is_new })
    }

    /// Whether a packet counts as evidence: it came in no tunnel, or in a trusted one.
    fn is_evidence(&self, header: &Header) -> bool {
        header.tunnel.is_none_or(|tunnel| tunnel.is_trusted(&self.trusted_tunnels))
    }

    fn tunnel_digest(&self, header: &Header) -> u64 {
        header.tunnel.map_or(0, |tunnel| self.flows.hash(&undirected(&tunnel)) | 1)
    }

    /// Returns the flow of a packet. A flow whose timeout has ended is removed and not returned.
    #[inline]
    fn find(&mut self, lookup: &FlowLookup, sink: &mut impl Sink) -> Option<Slot> {
        let Some(slot) = self.flows.find(lookup.tag, &lookup.key) else {
            let slot = self.promote_syn(lookup)?;
            self.flows.ensure_connection(slot)?;
            return Some(slot);
        };
        let flow = self.flows.get(slot)?;
        // Pending flows time out exactly, so they need no check here.
        if flow.next_check <= self.now && !lane::is_pending(flow.lane()) && self.deadline_of(flow) <= self.now
        {
            self.remove(slot, FlowEndReason::Timeout, sink);
            return None;
        }
        self.flows.ensure_connection(slot)?;
        Some(slot)
    }

    /// Records a packet of a known flow.
    #[inline]
    fn record_packet(
        &mut self,
        slot: Slot,
        lookup: &FlowLookup,
        header: &Header,
        flags: TcpFlags,
        sink: &mut impl Sink,
    ) -> Option<FlowMatch> {
        let now = self.now;
        let (flow, connection) = self.flows.with_connection_mut(slot)?;
        let from_initiator = flow.initiator_is_low == lookup.source_is_low;
        connection.count_packet(header, from_initiator, flags);
        if !lane::is_pending(flow.lane()) {
            flow.last = now;
        }
        let place = FlowMatch { flow: id_of(slot, flow), from_initiator, is_new: false };
        if flow.next_check <= now {
            self.check(slot, sink);
        }
        Some(place)
    }

    /// Does what a flow needs only now and then: reports it because of its age, moves it in its lane, and looks for a
    /// conspicuous traffic pattern.
    fn check(&mut self, slot: Slot, sink: &mut impl Sink) {
        let now = self.now;
        let active = self.timeouts.active;
        let Some(lane) = self.flows.get(slot).map(Flow::lane) else { return };
        let next = self.next_check(lane);
        if !lane::is_pending(lane) {
            self.flows.move_to(slot, lane);
        }
        let Some(flow) = self.flows.get_mut(slot) else { return };
        let is_due = now >= flow.last_report().saturating_add_micros(active);
        if is_due {
            flow.mark_reported(now);
        }
        flow.next_check = next.min(flow.last_report().saturating_add_micros(active));
        if lane == lane::CONNECTED
            && let Some((_, connection)) = self.flows.with_connection_mut(slot)
        {
            let pattern = connection.traffic_pattern(now);
            self.report_pattern(slot, pattern, sink);
        }
        if let (true, true, Some(key), Some(whole)) = (
            is_due || lane == lane::CONNECTED,
            sink.wants_flows(),
            self.flows.key(slot),
            self.flows.with_connection(slot),
        ) {
            let (flow, _) = whole;
            let summary =
                summary(key, whole, id_of(slot, flow), flow.tunnel.as_deref(), FlowEndReason::Active);
            if is_due { sink.report_flow(&summary) } else { sink.observe_open(&summary) }
        }
    }
}
