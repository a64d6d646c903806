//! The state of one TCP connection, as an observer between both sides sees it.

use super::{
    conn_state::{SideState, SideStates},
    history::History,
    observation::{ApplicationActivity, Session, Traffic},
    opening::{Opening, TurnSizes},
    ssh_attempts::SshAttemptTracker,
    turns::{TrafficPattern, Turns},
};
use crate::packet::{Tcp, TcpFlags};
use netguard_core::{conversations::ConnState, time::Timestamp};
use std::time::Duration;

mod fast_path;
mod slow_request;
mod trace;

/// How far ahead of the expected sequence number a segment may be and still belong to the connection. Allows for
/// packets that the capture lost, but not for blind guesses (RFC 9293 windows are below 2^30; receivers use some
/// megabytes).
const MAX_AHEAD: u32 = 4 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionPhase {
    SynSent,
    SynReceived,
    Established,
    Closed,
    /// Began before the capture, or part of its handshake was not seen: never proven.
    PickedUp,
    /// Began with a segment that no TCP stack sends.
    Probed,
    /// Not TCP.
    Datagrams,
}

/// What one side sent. One cache line with everything that most packets of that side change.
#[derive(Debug, Clone, Copy, Default)]
#[repr(align(64))]
pub(super) struct ConnectionSide {
    /// All packets; for TCP the payload is counted by sequence numbers.
    pub(super) traffic: Traffic,
    /// The next sequence number expected.
    next: u32,
    segments: u32,
    fin: bool,
    /// Whether `next` is known: a segment of this side was seen, or the other side acknowledged its number.
    is_next_known: bool,
    /// Payload bytes that were skipped and not seen since.
    missing: u32,
    /// The last S, H, F or R in the history, and its sequence number.
    control: u8,
    control_number: u32,
    opening: TurnSizes,
    /// Number of gaps, retransmissions and closed windows seen.
    gaps: u16,
    retransmissions: u16,
    closed_windows: u16,
}

/// Both sides and the state between them. For anything but TCP only the traffic of the sides is maintained.
#[derive(Debug, Clone, Copy)]
pub(super) struct Connection {
    pub(super) client: ConnectionSide,
    pub(super) server: ConnectionSide,
    pub(super) phase: ConnectionPhase,
    client_isn: u32,
    /// The server's initial sequence number. For a connection that was picked up: the number that its only segment so
    /// far acknowledged, see [`Self::picked_up`].
    server_isn: u32,
    ends: SideStates,
    history: History,
    ssh: SshAttemptTracker,
    turns: Turns,
    established_at: Timestamp,
    client_closed_first: bool,
    /// The client acknowledged something before an answer was seen: only one direction is captured, or the client
    /// cheats.
    pub(super) one_sided: bool,
    is_end_reported: bool,
    only_seen: OnlySeen,
}

/// What was seen of a connection that began before the capture, while that is of one kind only. The segments that
/// follow show whether there ever was a connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum OnlySeen {
    /// Several kinds of segments, or none of those below.
    #[default]
    Various,
    /// One segment of the source without payload.
    BareAck,
    /// One segment of the source.
    FromClient,
    /// One segment of the presumed service.
    FromServer,
    /// SYN-ACKs, and perhaps an RST that refused them.
    SynAcks,
}

/// The effect of a segment on its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SegmentEffect {
    Nothing,
    /// The segment does not belong to the connection: its numbers are wrong.
    Rejected,
    SynAck,
    /// The client acknowledges an answer that was not seen.
    OneSided,
    Handshake,
    /// The segment completed the handshake and ended the connection.
    HandshakeAndEnd(Session),
    Refused,
    HalfOpen,
    /// Nothing but a bare ACK or FIN was seen, and an RST answered it: a probe of what a firewall lets through.
    Probe,
    /// As [`Self::Probe`], but by a segment with payload.
    Stray,
    /// An answer without a request: another SYN-ACK without a SYN, or a segment that its receiver refused because it
    /// knows no such connection.
    Unsolicited,
    /// What seemed an answer without a request belongs to a connection that continues.
    UnsolicitedRetracted,
    End(Session),
    /// The connection closed, and there is nothing to report.
    Close,
}

impl ConnectionSide {
    pub(super) fn after_syn(syn: &Tcp) -> Self {
        Self { next: syn.sequence.wrapping_add(1), is_next_known: true, ..Self::default() }
    }
}

impl Default for Connection {
    fn default() -> Self {
        Self::for_datagrams()
    }
}

impl Connection {
    pub(super) fn for_datagrams() -> Self {
        Self {
            client: ConnectionSide::default(),
            server: ConnectionSide::default(),
            phase: ConnectionPhase::Datagrams,
            client_isn: 0,
            server_isn: 0,
            ends: SideStates::default(),
            history: History::default(),
            ssh: SshAttemptTracker::default(),
            turns: Turns::default(),
            established_at: Timestamp::default(),
            client_closed_first: false,
            one_sided: false,
            is_end_reported: false,
            only_seen: OnlySeen::Various,
        }
    }

    pub(super) fn from_syn(syn: &Tcp) -> Self {
        Self {
            phase: ConnectionPhase::SynSent,
            client_isn: syn.sequence,
            client: ConnectionSide::after_syn(syn),
            ..Self::for_datagrams()
        }
    }

    /// A connection picked up at a segment of the source or of the presumed service. If an RST follows whose sequence
    /// number is exactly what this segment acknowledged, there never was a connection (RFC 9293 section 3.5.2).
    pub(super) fn picked_up(segment: &Tcp, from_client: bool) -> Self {
        let only_seen = match from_client {
            _ if segment.flags.is_syn_ack() => OnlySeen::SynAcks,
            _ if !segment.flags.has(TcpFlags::ACK) => OnlySeen::Various,
            true => OnlySeen::FromClient,
            false => OnlySeen::FromServer,
        };
        Self {
            phase: ConnectionPhase::PickedUp,
            client_isn: segment.sequence,
            server_isn: segment.acknowledgement,
            only_seen,
            ..Self::for_datagrams()
        }
    }

    pub(super) fn from_probe(segment: &Tcp) -> Self {
        Self { phase: ConnectionPhase::Probed, client_isn: segment.sequence, ..Self::for_datagrams() }
    }

    /// As [`Self::picked_up`], for a segment of the source without payload.
    pub(super) fn picked_up_at_bare_ack(segment: &Tcp) -> Self {
        Self { only_seen: OnlySeen::BareAck, ..Self::picked_up(segment, true) }
    }

    /// Whether the handshake was completed with the right sequence numbers.
    pub(super) fn is_proven(&self) -> bool {
        self.established_at > Timestamp::default()
    }

    /// Whether a segment of the client has the first payload of a connection whose answers are not seen.
    pub(super) fn is_first_one_sided_data(&self, tcp: &Tcp) -> bool {
        self.one_sided
            && self.phase == ConnectionPhase::SynSent
            && tcp.payload_length > 0
            && tcp.sequence == self.client_isn.wrapping_add(1)
    }

    /// Whether the only segment seen is a bare acknowledgement of the source.
    pub(super) fn is_lone_ack(&self) -> bool {
        self.phase == ConnectionPhase::PickedUp && self.only_seen == OnlySeen::BareAck
    }

    /// Whether a SYN begins a new connection instead of belonging to this one.
    pub(super) fn is_other_syn(&self, syn: &Tcp) -> bool {
        match self.phase {
            ConnectionPhase::Closed | ConnectionPhase::SynSent | ConnectionPhase::SynReceived => {
                syn.sequence != self.client_isn
            }
            ConnectionPhase::PickedUp | ConnectionPhase::Probed | ConnectionPhase::Datagrams => true,
            // An established connection answers with a challenge ACK (RFC 5961) and continues.
            ConnectionPhase::Established => false,
        }
    }

    pub(super) fn on_segment(&mut self, from_client: bool, tcp: &Tcp, now: Timestamp) -> SegmentEffect {
        let expected = self.side(from_client).expected();
        let effect = if self.phase == ConnectionPhase::Established {
            self.on_established_segment(from_client, tcp, now)
        } else {
            self.on_unestablished_segment(from_client, tcp, now)
        };
        // A rejected segment leaves no trace in the history: anybody can send it.
        if effect != SegmentEffect::Rejected {
            self.trace(from_client, tcp, expected);
        }
        effect
    }

    #[inline]
    fn side(&mut self, client: bool) -> &mut ConnectionSide {
        if client { &mut self.client } else { &mut self.server }
    }

    fn on_unestablished_segment(&mut self, from_client: bool, tcp: &Tcp, now: Timestamp) -> SegmentEffect {
        match (self.phase, from_client) {
            (ConnectionPhase::SynSent, true) => self.on_client_segment_before_answer(tcp),
            (ConnectionPhase::SynSent, false) => self.on_first_answer(tcp),
            (ConnectionPhase::SynReceived, true) => self.on_client_segment_after_answer(tcp, now),
            (ConnectionPhase::SynReceived, false) => self.on_server_segment_before_handshake(tcp),
            (ConnectionPhase::Established, _) => self.on_established_segment(from_client, tcp, now),
            (ConnectionPhase::PickedUp, _) => {
                if tcp.payload_length > 0 {
                    self.turns.on_payload(from_client, now);
                }
                self.on_picked_up_segment(from_client, tcp)
            }
            // The refused SYN-ACK is sent again: its sender answers SYNs that somebody forged.
            (ConnectionPhase::Closed, false)
                if self.only_seen == OnlySeen::SynAcks && tcp.flags.is_syn_ack() =>
            {
                SegmentEffect::Unsolicited
            }
            (ConnectionPhase::Closed | ConnectionPhase::Probed | ConnectionPhase::Datagrams, _) => {
                SegmentEffect::Nothing
            }
        }
    }

    fn on_client_segment_before_answer(&mut self, tcp: &Tcp) -> SegmentEffect {
        if tcp.flags.has(TcpFlags::RST) {
            self.phase = ConnectionPhase::Closed;
            return SegmentEffect::Close;
        }
        let acknowledges = tcp.flags.has(TcpFlags::ACK) && tcp.sequence == self.client.next;
        if acknowledges && !std::mem::replace(&mut self.one_sided, true) {
            return SegmentEffect::OneSided;
        }
        SegmentEffect::Nothing
    }

    fn on_first_answer(&mut self, tcp: &Tcp) -> SegmentEffect {
        // A server's first ACK covers the SYN (RFC 9293 section 3.5) and, with TCP Fast Open, some data.
        let covers_syn = tcp.flags.has(TcpFlags::ACK)
            && tcp.acknowledgement.wrapping_sub(self.client.next) <= u32::from(u16::MAX);
        if !covers_syn {
            return SegmentEffect::Rejected;
        }
        if tcp.flags.is_syn_ack() {
            self.phase = ConnectionPhase::SynReceived;
            self.set_server_isn(tcp);
            return SegmentEffect::SynAck;
        }
        if tcp.flags.has(TcpFlags::RST) {
            self.phase = ConnectionPhase::Closed;
            return SegmentEffect::Refused;
        }
        // Both directions carry data, so only the SYN-ACK was missed.
        if self.one_sided {
            self.phase = ConnectionPhase::PickedUp;
            return SegmentEffect::Nothing;
        }
        SegmentEffect::Rejected
    }

    fn set_server_isn(&mut self, tcp: &Tcp) {
        self.server_isn = tcp.sequence;
        self.server.next = tcp.sequence.wrapping_add(1);
        self.server.is_next_known = true;
    }

    fn on_server_segment_before_handshake(&mut self, tcp: &Tcp) -> SegmentEffect {
        if tcp.flags.is_syn_ack() {
            // A SYN cookie that is computed again has another sequence number.
            self.set_server_isn(tcp);
            return SegmentEffect::Nothing;
        }
        if tcp.flags.has(TcpFlags::RST) && tcp.sequence == self.server.next {
            self.phase = ConnectionPhase::Closed;
            return SegmentEffect::Close;
        }
        SegmentEffect::Nothing
    }

    fn on_client_segment_after_answer(&mut self, tcp: &Tcp, now: Timestamp) -> SegmentEffect {
        if tcp.flags.has(TcpFlags::RST) {
            if tcp.sequence != self.client.next {
                return SegmentEffect::Rejected;
            }
            self.phase = ConnectionPhase::Closed;
            // Health checks such as HAProxy's `check` end a completed handshake like this, and the acknowledged
            // number proves it. The kernel of a SYN scanner knows of no connection, so its RST acknowledges nothing
            // (RFC 9293 section 3.10.7.1).
            if tcp.flags.has(TcpFlags::ACK) && tcp.acknowledgement == self.server.next {
                self.established_at = now;
                self.client_closed_first = true;
                return match self.end(true, now) {
                    SegmentEffect::End(session) => SegmentEffect::HandshakeAndEnd(session),
                    other => other,
                };
            }
            return SegmentEffect::HalfOpen;
        }
        if tcp.flags.is_bare_syn() {
            return SegmentEffect::Nothing;
        }
        let right_numbers = tcp.flags.has(TcpFlags::ACK)
            && tcp.acknowledgement == self.server.next
            && tcp.sequence.wrapping_sub(self.client.next) <= u32::from(u16::MAX);
        if !right_numbers {
            return SegmentEffect::Rejected;
        }
        self.phase = ConnectionPhase::Established;
        self.established_at = now;
        self.turns.on_handshake(now);
        match self.on_established_segment(true, tcp, now) {
            SegmentEffect::End(session) => SegmentEffect::HandshakeAndEnd(session),
            _ => SegmentEffect::Handshake,
        }
    }

    #[inline]
    fn on_established_segment(&mut self, from_client: bool, tcp: &Tcp, now: Timestamp) -> SegmentEffect {
        let isn = if from_client { self.client_isn } else { self.server_isn };
        let side = if from_client { &mut self.client } else { &mut self.server };
        if tcp.flags.has(TcpFlags::RST) {
            // The number may lie anywhere in what this side has sent and the other may not have read yet. Nobody off
            // the path knows these numbers. Numbers beyond what was seen are accepted only where the capture may have
            // missed data.
            let behind = side.next.wrapping_sub(tcp.sequence);
            let ahead = tcp.sequence.wrapping_sub(side.next);
            let sent = side.next.wrapping_sub(isn).min(1 << 30);
            if !(behind < sent || ahead == 0 || side.traffic.payload > 0 && ahead <= MAX_AHEAD) {
                return SegmentEffect::Rejected;
            }
            let first = !(self.client.fin || self.server.fin);
            if first {
                self.client_closed_first = from_client;
            }
            self.phase = ConnectionPhase::Closed;
            return self.end(true, now);
        }
        if tcp.flags.has(TcpFlags::SYN) {
            return SegmentEffect::Nothing;
        }
        let end = tcp.sequence.wrapping_add(tcp.payload_length);
        let ahead = end.wrapping_sub(side.next);
        let is_new = ahead != 0 && ahead < 1 << 31;
        if is_new && ahead > MAX_AHEAD {
            return SegmentEffect::Rejected;
        }
        if is_new && !side.fin {
            side.traffic.payload = side.traffic.payload.saturating_add(u64::from(ahead));
            side.segments = side.segments.saturating_add(1);
            side.next = end;
            side.opening.add(self.turns.on_payload(from_client, now), tcp.payload_length);
            if from_client {
                self.ssh.on_client_segment(tcp.payload_length, now);
            } else {
                self.ssh.on_server_segment(tcp.payload_length, now);
            }
        }
        if tcp.flags.has(TcpFlags::FIN) && !side.fin && end == side.next {
            side.fin = true;
            side.next = side.next.wrapping_add(1);
            let other = if from_client { self.server.fin } else { self.client.fin };
            if !other {
                self.client_closed_first = from_client;
                // A source that closes before it has sent anything can send nothing any more: no need to wait for the
                // other side.
                return if from_client && self.client.traffic.payload == 0 {
                    self.end(false, now)
                } else {
                    SegmentEffect::Nothing
                };
            }
            self.phase = ConnectionPhase::Closed;
            return self.end(false, now);
        }
        // Nothing is answered after the service's FIN, and the source could keep its own FIN back for ever.
        if self.server.fin && !self.is_end_reported { self.end(false, now) } else { SegmentEffect::Nothing }
    }

    /// Whether the client has closed, and the end is not reported since the server has not.
    pub(super) fn is_half_closed(&self) -> bool {
        self.phase == ConnectionPhase::Established && self.client.fin && !self.is_end_reported
    }

    pub(super) fn end(&mut self, reset: bool, now: Timestamp) -> SegmentEffect {
        if std::mem::replace(&mut self.is_end_reported, true) {
            return SegmentEffect::Close;
        }
        SegmentEffect::End(Session {
            source_closed_first: self.client_closed_first,
            reset,
            source_bytes: self.client.traffic.payload,
            service_bytes: self.server.traffic.payload,
            source_segments: self.client.segments,
            service_segments: self.server.segments,
            duration: now.since(self.established_at),
            ssh_attempts: self.ssh.attempts(),
            opening: Opening { requests: self.client.opening, answers: self.server.opening },
            activity: ApplicationActivity {
                exchanges: self.turns.exchanges(),
                ..ApplicationActivity::default()
            },
        })
    }

    /// Returns for how long neither side has sent payload, if that is long.
    pub(super) fn silence(&self, now: Timestamp) -> Option<Duration> {
        self.turns.silence(now)
    }

    /// Returns a conspicuous traffic pattern of an established connection whose handshake was seen.
    pub(super) fn traffic_pattern(&mut self, now: Timestamp) -> Option<TrafficPattern> {
        let Self { client, server, turns, .. } = self;
        if self.phase != ConnectionPhase::Established {
            return None;
        }
        turns.traffic_pattern(
            now,
            now.since(self.established_at),
            server.traffic.payload,
            client.closed_windows,
        )
    }

    fn on_picked_up_segment(&mut self, from_client: bool, tcp: &Tcp) -> SegmentEffect {
        let only_seen = std::mem::take(&mut self.only_seen);
        if tcp.flags.has(TcpFlags::RST) && self.server_isn == tcp.sequence {
            let refused = match (only_seen, from_client) {
                (OnlySeen::BareAck, false) => Some(SegmentEffect::Probe),
                (OnlySeen::FromClient, false) => Some(SegmentEffect::Stray),
                (OnlySeen::FromServer, true) => Some(SegmentEffect::Unsolicited),
                _ => None,
            };
            if let Some(step) = refused {
                self.phase = ConnectionPhase::Closed;
                return step;
            }
        }
        let is_solicited =
            only_seen == OnlySeen::SynAcks && tcp.flags.has_none(TcpFlags::SYN | TcpFlags::RST);
        if only_seen == OnlySeen::SynAcks && !is_solicited {
            self.only_seen = only_seen;
        }
        let side = self.side(from_client);
        side.follow(tcp);
        side.fin |= tcp.flags.has(TcpFlags::FIN);
        if tcp.flags.has(TcpFlags::RST) || self.client.fin && self.server.fin {
            self.phase = ConnectionPhase::Closed;
            return SegmentEffect::Close;
        }
        match only_seen {
            OnlySeen::SynAcks if is_solicited => SegmentEffect::UnsolicitedRetracted,
            OnlySeen::SynAcks if !from_client => SegmentEffect::Unsolicited,
            _ => SegmentEffect::Nothing,
        }
    }
}
