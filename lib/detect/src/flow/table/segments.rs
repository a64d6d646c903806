//! TCP segments: applies their effect on a connection to the flow table.

use super::{slow_requests::REQUEST_TIME, syn_cache::SynFields, *};
use crate::flow::{FlowStart, Resumption, Session, connection::Connection};
use netguard_core::net::{FIRST_USER_PORT, address_to_number};

impl FlowTable {
    #[inline]
    pub(super) fn process_segment(
        &mut self,
        header: &Header,
        tcp: &Tcp,
        lookup: &FlowLookup,
        sink: &mut impl Sink,
    ) -> Option<FlowMatch> {
        let mut known = self.find(lookup, sink);
        if tcp.flags.is_bare_syn() {
            known = self.report_syn(known, header, tcp, sink);
        }
        let Some(slot) = known else { return self.open_by_segment(header, tcp, lookup, sink) };
        let place = self.record_packet(slot, lookup, header, tcp.flags, sink)?;
        let now = self.now;
        if tcp.flags.is_stealth() {
            self.stealth_in_flow(slot, place.from_initiator, tcp, now, sink);
            return Some(place);
        }
        if self.flows.with_connection(slot)?.1.is_waiting(now) {
            self.check_request(slot, place.from_initiator, tcp, sink);
        }
        let (flow, connection) = self.flows.with_connection_mut(slot)?;
        let silence = connection.silence(now).filter(|_| place.from_initiator && tcp.payload_length > 0);
        let payload_before = (connection.client.traffic.payload, connection.server.traffic.payload);
        let effect = connection.on_segment(place.from_initiator, tcp, now);
        let phase = connection.phase;
        let is_one_sided_data = place.from_initiator && connection.is_first_one_sided_data(tcp);
        let sent_payload =
            connection.client.traffic.payload > payload_before.0 && flow.lane() == lane::CONNECTED;
        let is_first_answer = payload_before.0.min(payload_before.1) == 0
            && connection.client.traffic.payload.min(connection.server.traffic.payload) > 0
            && connection.is_proven();
        if effect != SegmentEffect::Nothing
            || phase == ConnectionPhase::PickedUp && flow.lane() != lane::CONNECTED
        {
            self.apply_effect(slot, effect, phase, now, sink);
        }
        if is_one_sided_data {
            self.observe(slot, FlowEvent::OneSidedData, now, sink);
        }
        if is_first_answer {
            self.observe(slot, FlowEvent::InUse, now, sink);
        }
        if let Some(silence) = silence.filter(|_| sent_payload) {
            let (flow, payload, (sent, received)) = (place.flow, tcp.payload_length, payload_before);
            self.observe(
                slot,
                FlowEvent::Resumed(Resumption { flow, silence, payload, sent, received }),
                now,
                sink,
            );
        }
        Some(place)
    }

    /// Reports a bare SYN. If it begins another connection with the same ports, removes the old flow.
    fn report_syn(
        &mut self,
        known: Option<Slot>,
        header: &Header,
        tcp: &Tcp,
        sink: &mut impl Sink,
    ) -> Option<Slot> {
        if self.is_evidence(header) {
            sink.observe_start(&FlowStart {
                at: self.now,
                protocol: Protocol::TCP,
                source: address_to_number(header.source),
                destination: address_to_number(header.destination),
                source_port: tcp.source_port,
                port: tcp.destination_port,
                bytes: header.ip_length,
            });
        }
        let slot = known?;
        if self.flows.with_connection(slot)?.1.is_other_syn(tcp) {
            self.remove(slot, FlowEndReason::Timeout, sink);
            return None;
        }
        known
    }

    fn open_by_segment(
        &mut self,
        header: &Header,
        tcp: &Tcp,
        lookup: &FlowLookup,
        sink: &mut impl Sink,
    ) -> Option<FlowMatch> {
        let flags = tcp.flags;
        let mut opening = InitialState::settled();
        if flags.is_stealth() {
            opening.kind = FirstPacketKind::Probe;
        } else if flags.is_bare_syn() {
            if Self::is_cacheable(header, tcp) {
                let fields = SynFields::new(tcp, header.ip_length, header.vlan, self.now);
                self.store_syn(address_to_number(header.source), lookup, fields, sink);
                return None;
            }
            opening.lane = lane::OPENING;
            opening.kind = FirstPacketKind::Syn;
        } else if flags.is_syn_ack() {
            // Backscatter, a reflection, or the SYN was missed: the receiver of a SYN-ACK is not blamed.
            self.counts.stray_syn_ack += 1;
            (opening.reversed, opening.picked_up) = (true, true);
            opening.kind = FirstPacketKind::Middle;
        } else if flags.has(TcpFlags::RST) {
            self.counts.stray_reset += 1;
            self.report_refusal(header, tcp, lookup, sink);
            return None;
        } else {
            // Began before the capture: the lower port is taken for the service's. A bare ACK to a system port comes
            // from the client.
            let to_service = tcp.payload_length == 0 && tcp.destination_port < FIRST_USER_PORT;
            let reversed = tcp.source_port < tcp.destination_port && !to_service;
            (opening.reversed, opening.picked_up) = (reversed, true);
            opening.kind = if reversed || tcp.payload_length > 0 {
                FirstPacketKind::Middle
            } else {
                FirstPacketKind::BareAck
            };
        }
        let from_initiator = !opening.reversed;
        let slot = self.open_flow(opening, lookup, header, flags, sink)?;
        if flags.is_stealth() {
            self.fail(slot, FlowEvent::Stealth, self.now, sink);
        } else if flags.is_syn_ack() {
            self.observe(slot, FlowEvent::Unsolicited(1), self.now, sink);
        }
        self.match_of(slot, from_initiator, true)
    }

    /// Reports what only the timeout of a flow shows: a half-closed session, or a bare acknowledgement that stayed alone.
    pub(super) fn report_unfinished(&mut self, slot: Slot, at: Timestamp, sink: &mut impl Sink) {
        if self.flows.get(slot).is_some_and(|flow| flow.lane() == lane::CONNECTED)
            && let Some((flow, connection)) = self.flows.with_connection_mut(slot)
            && connection.is_half_closed()
            && let SegmentEffect::End(session) = connection.end(false, flow.last)
        {
            return self.report_end(slot, session, at, sink);
        }
        let is_lone = |(flow, connection): (&Flow, &Connection)| {
            flow.lane() == lane::SETTLED && !flow.is_fresh() && connection.is_lone_ack()
        };
        if self.flows.with_connection(slot).is_some_and(is_lone) {
            self.observe(slot, FlowEvent::LoneAck, at, sink);
        }
    }

    /// Reports an RST that refuses a SYN we did not see: only such an RST has the sequence number 0 and an ACK (RFC
    /// 9293 section 3.10.7.1).
    fn report_refusal(&self, header: &Header, tcp: &Tcp, lookup: &FlowLookup, sink: &mut impl Sink) {
        if tcp.sequence == 0 && tcp.flags.has(TcpFlags::ACK) && self.is_evidence(header) {
            let (at, bytes) = (self.now, u64::from(header.ip_length));
            let flow = lookup.key.tuple_from(!lookup.source_is_low);
            sink.observe(&Observation {
                at,
                since: at,
                flow,
                event: FlowEvent::Unsolicited(1),
                packets: 1,
                bytes,
            });
        }
    }

    /// Handles a segment that no TCP stack sends, with the ports of a known flow. It is a probe unless the connection
    /// is live.
    pub(super) fn stealth_in_flow(
        &mut self,
        slot: Slot,
        from_initiator: bool,
        tcp: &Tcp,
        now: Timestamp,
        sink: &mut impl Sink,
    ) {
        let Some((flow, connection)) = self.flows.with_connection_mut(slot) else { return };
        let live = matches!(connection.phase, ConnectionPhase::Established | ConnectionPhase::SynReceived);
        if from_initiator && !live && !flow.picked_up {
            connection.trace_probe(true, tcp);
            self.fail(slot, FlowEvent::Stealth, now, sink);
        } else {
            self.counts.bad_sequence += 1;
        }
    }

    pub(super) fn apply_effect(
        &mut self,
        slot: Slot,
        step: SegmentEffect,
        phase: ConnectionPhase,
        now: Timestamp,
        sink: &mut impl Sink,
    ) {
        match step {
            SegmentEffect::Nothing => {
                // The flow was picked up in its middle, and now both directions were seen.
                let becomes_two_way = phase == ConnectionPhase::PickedUp
                    && self.flows.with_connection(slot).is_some_and(|(flow, connection)| {
                        flow.lane() != lane::CONNECTED && connection.is_two_way()
                    });
                if becomes_two_way {
                    self.make_two_way(slot, lane::CONNECTED, sink);
                }
            }
            SegmentEffect::Rejected => self.counts.bad_sequence += 1,
            SegmentEffect::OneSided => self.observe(slot, FlowEvent::OneSided, now, sink),
            SegmentEffect::SynAck => {
                self.observe(slot, FlowEvent::SynAck, now, sink);
                if let Some(flow) = self.flows.get_mut(slot) {
                    flow.last = now;
                }
                self.move_to_lane(slot, lane::HALF_OPEN);
            }
            SegmentEffect::Handshake => {
                self.observe(slot, FlowEvent::Handshake, now, sink);
                self.make_two_way(slot, lane::CONNECTED, sink);
                self.check_request_later(slot);
            }
            SegmentEffect::HandshakeAndEnd(session) => {
                self.observe(slot, FlowEvent::Handshake, now, sink);
                self.report_end(slot, session, now, sink);
                let to = if phase == ConnectionPhase::Closed { lane::CLOSED } else { lane::CONNECTED };
                self.make_two_way(slot, to, sink);
            }
            SegmentEffect::End(session) => {
                self.report_end(slot, session, now, sink);
                if phase == ConnectionPhase::Closed {
                    self.move_to_lane(slot, lane::CLOSED);
                }
            }
            SegmentEffect::Unsolicited => {
                self.observe(slot, FlowEvent::Unsolicited(1), now, sink);
                self.move_to_lane(slot, lane::SETTLED);
            }
            SegmentEffect::UnsolicitedRetracted => {
                self.observe(slot, FlowEvent::UnsolicitedRetracted, now, sink);
                self.apply_effect(slot, SegmentEffect::Nothing, phase, now, sink);
            }
            SegmentEffect::Stray => {
                self.observe(slot, FlowEvent::StraySegment, now, sink);
                self.move_to_lane(slot, lane::SETTLED);
            }
            SegmentEffect::Refused => self.fail(slot, FlowEvent::Refused, now, sink),
            SegmentEffect::HalfOpen => self.fail(slot, FlowEvent::HalfOpen, now, sink),
            SegmentEffect::Probe => {
                if let Some(flow) = self.flows.get_mut(slot) {
                    // There never was a connection to pick up.
                    flow.picked_up = false;
                }
                self.fail(slot, FlowEvent::Stealth, now, sink);
            }
            SegmentEffect::Close => {
                let two_way = self
                    .flows
                    .get(slot)
                    .is_some_and(|flow| matches!(flow.lane(), lane::CONNECTED | lane::CLOSED));
                self.move_to_lane(slot, if two_way { lane::CLOSED } else { lane::SETTLED });
            }
        }
    }

    fn report_end(&mut self, slot: Slot, mut session: Session, now: Timestamp, sink: &mut impl Sink) {
        session.activity.flow = self.flows.get(slot).map(|flow| id_of(slot, flow));
        self.observe(slot, FlowEvent::Ended(session), now, sink);
    }

    pub(super) fn make_two_way(&mut self, slot: Slot, to: usize, sink: &mut impl Sink) {
        // Updated first, so that the eviction below cannot choose this flow.
        if let Some(flow) = self.flows.get_mut(slot) {
            flow.last = self.now;
        }
        self.evict_for_two_way(sink);
        self.move_to_lane(slot, to);
        if to == lane::CONNECTED
            && let Some(flow) = self.flows.get_mut(slot)
        {
            flow.next_check = flow.next_check.min(self.now.saturating_add(REQUEST_TIME));
        }
    }
}
