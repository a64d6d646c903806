//! First SYNs: how they are stored, become flows, and expire.

use super::{
    flow::FirstPacket,
    syn_cache::{Syn, SynFields},
    *,
};
use crate::{
    flow::{
        connection::Connection,
        observation::{FlowStart, FlowSummary},
    },
    packet::{PlainPacket, may_be_martian},
};

impl FlowTable {
    /// Fast path for a bare SYN that begins a conversation, while no timeout is due. Returns false and changes
    /// nothing if the packet needs more than that; then [`Self::push_with_lookup`] must process it. For the packets
    /// taken here, that method would have the same effect.
    #[inline]
    pub fn on_first_syn(
        &mut self,
        lookup: &FlowLookup,
        packet: &PlainPacket<'_>,
        vlan: Option<u16>,
        at: Timestamp,
        sink: &mut impl Sink,
    ) -> bool {
        let Some(tcp) = packet.tcp().filter(is_plain_syn) else { return false };
        let is_known = || {
            self.flows.find(lookup.tag, &lookup.key).is_some()
                || self.syns.find(lookup.tag, &lookup.key).is_some()
        };
        if at < self.now || self.is_overdue(at) || is_known() {
            return false;
        }
        let [source, destination] = packet.address_numbers();
        if source == destination || may_be_martian(source) {
            return false;
        }
        self.now = at;
        let (source_port, port, bytes) = (tcp.source_port, tcp.destination_port, packet.ip_length());
        let protocol = Protocol::TCP;
        sink.observe_start(&FlowStart { at, protocol, source, destination, source_port, port, bytes });
        self.store_syn(source, lookup, SynFields::new(&tcp, packet.ip_length(), vlan, at), sink);
        true
    }

    /// Whether a first packet is a SYN that [`SynCache`] can store in place of its flow.
    #[inline]
    pub(super) fn is_cacheable(header: &Header, tcp: &Tcp) -> bool {
        is_plain_syn(tcp) && header.tunnel.is_none()
    }

    /// Stores a first SYN until another packet of its flow comes, if the quota allows it. `source` comes from
    /// [`address_to_number`].
    #[inline]
    pub(super) fn store_syn(
        &mut self,
        source: u128,
        lookup: &FlowLookup,
        fields: SynFields,
        sink: &mut impl Sink,
    ) {
        let quota = Quota::key_of(source, |number| self.flows.hash(&number));
        if !self.admit(quota, lane::OPENING, sink) {
            return;
        }
        self.quota.add(quota);
        let syn = Syn::new((lookup.tag, &lookup.key), lookup.source_is_low, quota, fields);
        if let Some((displaced, is_settled)) = self.syns.push(syn) {
            // It becomes a flow, so that nothing is lost because its bucket was full.
            self.add_syn_flow(&displaced, is_settled.then(|| self.settled_at(&displaced)));
        }
        // Earlier SYNs are due earlier.
        if self.syns.len() - self.syns.settled_len() == 1 {
            self.next_due = self.next_due.min(self.now.saturating_add_micros(self.timeout(lane::OPENING)));
        }
    }

    /// Makes a flow of the stored SYN with this key, if there is one, because another packet belongs to it.
    #[inline]
    pub(super) fn promote_syn(&mut self, lookup: &FlowLookup) -> Option<Slot> {
        if !lookup.key.is_plain_tcp() || self.syns.len() == 0 {
            return None;
        }
        let (syn, is_settled) = self.syns.take(lookup.tag, &lookup.key)?;
        Some(self.add_syn_flow(&syn, is_settled.then_some(self.now)))
    }

    /// Adds the flow of a SYN that was taken out of the cache. `settled_at` is when it was reported as unanswered, if
    /// it was.
    fn add_syn_flow(&mut self, syn: &Syn, settled_at: Option<Timestamp>) -> Slot {
        let (tag, key) = syn.key();
        let flow = self.syn_flow(syn, settled_at);
        self.flows_opened = self.flows_opened.wrapping_add(1);
        // It stands in its lane behind flows that were added before, though its SYN may be older.
        let lane = flow.lane();
        let slot = self.flows.insert(tag, key, flow, lane);
        self.schedule(slot);
        slot
    }

    /// Returns the flow of a SYN. `settled_at` is when it was reported as unanswered, if it was.
    fn syn_flow(&self, syn: &Syn, settled_at: Option<Timestamp>) -> Flow {
        let Syn { at, sequence, length, vlan, quota, source_is_low, .. } = *syn;
        let first =
            FirstPacket { lane: lane::OPENING, at, word: sequence, length, vlan, quota, source_is_low };
        let mut flow = Flow::fresh(&first, self.flows_opened, at.saturating_add_micros(self.timeouts.active));
        if let Some(settled_at) = settled_at {
            (flow.is_failure_reported, flow.last) = (true, settled_at);
            flow.set_lane(lane::SETTLED);
        }
        flow
    }

    /// Returns when the oldest pending SYN times out.
    #[inline]
    pub(super) fn syn_deadline(&self) -> Option<Timestamp> {
        self.syns.oldest_pending().map(|syn| syn.at.saturating_add_micros(self.timeout(lane::OPENING)))
    }

    /// Returns when the oldest settled SYN is forgotten.
    #[inline]
    pub(super) fn settled_syn_deadline(&self) -> Option<Timestamp> {
        let syn = self.syns.oldest_settled()?;
        Some(self.settled_at(syn).saturating_add_micros(self.timeout(lane::SETTLED)))
    }

    fn settled_at(&self, syn: &Syn) -> Timestamp {
        syn.at.saturating_add(self.limits.answer_timeout)
    }

    /// Handles the timeouts of stored SYNs: reports those without an answer, and forgets those reported long ago.
    pub(super) fn expire_syns(&mut self, sink: &mut impl Sink) {
        while let Some(due) = self.syn_deadline().filter(|due| *due <= self.now) {
            let Some(syn) = self.syns.oldest_pending() else { break };
            if self.emergency.is_on() && !self.has_several_pending(syn.quota) {
                self.counts.dropped_early += 1;
                self.drop_oldest_syn(FlowEndReason::Forced, sink);
            } else {
                self.quota.remove(syn.quota);
                sink.observe(&unanswered(due, syn));
                self.syns.settle_oldest();
            }
        }
        while self.settled_syn_deadline().is_some_and(|due| due <= self.now) {
            self.forget_settled_syn(FlowEndReason::Timeout, sink);
        }
    }

    /// Drops the oldest pending SYN. Returns false if there is none.
    #[inline]
    pub(super) fn drop_oldest_syn(&mut self, reason: FlowEndReason, sink: &mut impl Sink) -> bool {
        let Some(syn) = self.syns.oldest_pending() else { return false };
        self.quota.remove(syn.quota);
        if sink.wants_flows() {
            let syn = *syn;
            self.end_syn(&syn, None, reason, sink);
        } else {
            self.flows_opened = self.flows_opened.wrapping_add(1);
        }
        self.syns.pop_pending();
        true
    }

    /// Forgets the oldest settled SYN. Returns false if there is none.
    pub(super) fn forget_settled_syn(&mut self, reason: FlowEndReason, sink: &mut impl Sink) -> bool {
        let Some(syn) = self.syns.pop_settled() else { return false };
        self.end_syn(&syn, Some(self.settled_at(&syn)), reason, sink);
        true
    }

    fn end_syn(
        &mut self,
        syn: &Syn,
        settled_at: Option<Timestamp>,
        reason: FlowEndReason,
        sink: &mut impl Sink,
    ) {
        if sink.wants_flows() {
            sink.report_flow(&self.syn_summary(syn, settled_at, reason));
        }
        self.flows_opened = self.flows_opened.wrapping_add(1);
    }

    fn syn_summary(&self, syn: &Syn, settled_at: Option<Timestamp>, reason: FlowEndReason) -> FlowSummary {
        /// The flow was never in the table, so this slot belongs to no flow.
        const NO_SLOT: u32 = u32::MAX;
        let (_, key) = syn.key();
        let mut flow = self.syn_flow(syn, settled_at);
        let mut connection = Connection::default();
        flow.write_deferred_connection(&mut connection, Protocol::TCP);
        summary(&key, (&flow, &connection), FlowId::new(NO_SLOT, self.flows_opened), None, reason)
    }
}

/// Whether a segment is a SYN without payload and with an open window.
#[inline]
fn is_plain_syn(tcp: &Tcp) -> bool {
    tcp.flags == TcpFlags::SYN && tcp.payload_length == 0 && tcp.window > 0
}

/// Returns the observation of a SYN without an answer.
fn unanswered(at: Timestamp, syn: &Syn) -> Observation {
    let flow = syn.key().1.tuple_from(syn.source_is_low);
    Observation {
        at,
        since: syn.at,
        flow,
        event: FlowEvent::Unanswered,
        packets: 1,
        bytes: syn.length.into(),
    }
}
