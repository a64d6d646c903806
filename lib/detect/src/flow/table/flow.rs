//! One flow as the table stores it.

use super::{QuotaKey, lane};
use crate::{
    flow::{
        connection::Connection,
        observation::{IcmpErrors, Traffic},
    },
    packet::{Header, Tcp, TcpFlags, Transport, Tunnel},
};
use netguard_core::{net::Protocol, time::Timestamp};

/// Value of [`Flow::vlan`] for a flow without a VLAN; no VLAN has such a large id.
const NO_VLAN: u16 = u16::MAX;

/// One cache line, beside that of its key. The connection is stored apart.
///
/// The connection of a fresh flow is not written yet. Fresh flows are SYNs that waited and first datagrams, which are
/// most flows of a flood and are never looked up again.
#[derive(Debug)]
pub(super) struct Flow {
    pub(super) start: Timestamp,
    pub(super) last: Timestamp,
    /// When the next packet has to check whether to report the flow, move it in its lane, or end it.
    pub(super) next_check: Timestamp,
    pub(super) tunnel: Option<Box<Tunnel>>,
    pub(super) generation: u32,
    pub(super) quota: QuotaKey,
    /// When the flow was last reported because of its age, in milliseconds after its start.
    reported_after_ms: u32,
    /// For a fresh flow: the SYN's sequence number, or the datagram's payload in bytes.
    first_word: u32,
    /// For a fresh flow: length of the IP packet.
    first_length: u16,
    vlan: u16,
    pub(super) icmp_errors: IcmpErrors,
    lane: u8,
    pub(super) initiator_is_low: bool,
    pub(super) picked_up: bool,
    /// Whether its failure was reported.
    pub(super) is_failure_reported: bool,
    /// Whether it came in no tunnel, or in a trusted one.
    pub(super) is_evidence: bool,
    is_fresh: bool,
}

/// The values of a new flow.
#[derive(Debug, Clone, Copy)]
pub(super) struct FlowInit {
    pub(super) opening: InitialState,
    pub(super) generation: u32,
    pub(super) initiator_is_low: bool,
    pub(super) is_evidence: bool,
    pub(super) quota: QuotaKey,
    pub(super) at: Timestamp,
    pub(super) next_check: Timestamp,
}

/// The first packet of a fresh flow: a SYN that waited, or a first datagram.
#[derive(Debug, Clone, Copy)]
pub(super) struct FirstPacket {
    pub(super) lane: usize,
    pub(super) at: Timestamp,
    /// As [`Flow::first_word`].
    pub(super) word: u32,
    /// Length of the IP packet.
    pub(super) length: u16,
    /// As returned by [`encode_vlan`].
    pub(super) vlan: u16,
    pub(super) quota: QuotaKey,
    pub(super) source_is_low: bool,
}

/// What the first packet shows about its flow.
#[derive(Debug, Clone, Copy)]
pub(super) struct InitialState {
    pub(super) lane: usize,
    /// Whether the packet comes from the presumed service.
    pub(super) reversed: bool,
    pub(super) picked_up: bool,
    pub(super) kind: FirstPacketKind,
}

impl InitialState {
    pub(super) fn settled() -> Self {
        Self { lane: lane::SETTLED, reversed: false, picked_up: false, kind: FirstPacketKind::Datagram }
    }
}

/// The kind of packet that a flow begins with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FirstPacketKind {
    Datagram,
    Syn,
    /// A segment in the middle of a connection.
    Middle,
    /// A bare ACK in the middle of a connection, sent by the source.
    BareAck,
    /// A segment that no TCP stack sends.
    Probe,
}

impl Flow {
    #[inline]
    pub(super) fn new(beginning: &FlowInit, header: &Header) -> Self {
        let first = deferred_fields(&beginning.opening, header);
        let (first_word, first_length) = first.unwrap_or_default();
        Self {
            start: beginning.at,
            last: beginning.at,
            next_check: beginning.next_check,
            tunnel: header.tunnel.map(Box::new),
            generation: beginning.generation,
            quota: beginning.quota,
            reported_after_ms: 0,
            first_word,
            first_length,
            vlan: encode_vlan(header.vlan),
            icmp_errors: IcmpErrors::default(),
            lane: lane::as_byte(beginning.opening.lane),
            initiator_is_low: beginning.initiator_is_low,
            picked_up: beginning.opening.picked_up,
            is_failure_reported: false,
            is_evidence: beginning.is_evidence,
            is_fresh: first.is_some(),
        }
    }

    /// Creates a fresh flow from a first packet outside of tunnels.
    #[inline]
    pub(super) fn fresh(first: &FirstPacket, generation: u32, look_at: Timestamp) -> Self {
        Self {
            start: first.at,
            last: first.at,
            next_check: look_at,
            tunnel: None,
            generation,
            quota: first.quota,
            reported_after_ms: 0,
            first_word: first.word,
            first_length: first.length,
            vlan: first.vlan,
            icmp_errors: IcmpErrors::default(),
            lane: lane::as_byte(first.lane),
            initiator_is_low: first.source_is_low,
            picked_up: false,
            is_failure_reported: false,
            is_evidence: true,
            is_fresh: true,
        }
    }

    /// Whether its connection has yet to be written.
    #[inline]
    pub(super) fn is_fresh(&self) -> bool {
        self.is_fresh
    }

    /// Writes the deferred connection of a fresh flow in place.
    #[inline]
    pub(super) fn write_deferred_connection(&mut self, connection: &mut Connection, protocol: Protocol) {
        self.is_fresh = false;
        let (payload, flags) = if protocol == Protocol::TCP {
            let syn = Tcp {
                source_port: 0,
                destination_port: 0,
                sequence: self.first_word,
                acknowledgement: 0,
                flags: TcpFlags::SYN,
                window: 1,
                payload_length: 0,
            };
            *connection = Connection::from_syn(&syn);
            connection.trace_first(&syn, false);
            (0, TcpFlags::SYN)
        } else {
            *connection = Connection::for_datagrams();
            (self.first_word, TcpFlags::default())
        };
        let bytes = u64::from(self.first_length);
        connection.client.traffic = Traffic { packets: 1, bytes, payload: u64::from(payload), flags };
    }

    #[inline]
    pub(super) fn lane(&self) -> usize {
        usize::from(self.lane)
    }

    /// Changes the lane and returns the previous one.
    pub(super) fn set_lane(&mut self, lane: usize) -> usize {
        usize::from(std::mem::replace(&mut self.lane, lane::as_byte(lane)))
    }

    pub(super) fn vlan(&self) -> Option<u16> {
        (self.vlan != NO_VLAN).then_some(self.vlan)
    }

    /// Returns when the flow was last reported because of its age, or its start.
    pub(super) fn last_report(&self) -> Timestamp {
        self.start.saturating_add_micros(u64::from(self.reported_after_ms) * 1_000)
    }

    pub(super) fn mark_reported(&mut self, now: Timestamp) {
        self.reported_after_ms = u32::try_from(now.since(self.start).as_millis()).unwrap_or(u32::MAX);
    }
}

/// Encodes a VLAN id as [`Flow::vlan`] stores it.
#[inline]
pub(super) fn encode_vlan(vlan: Option<u16>) -> u16 {
    vlan.unwrap_or(NO_VLAN)
}

/// Returns [`Flow::first_word`] and [`Flow::first_length`] of a first datagram, or `None` if the connection must be
/// written at once.
#[inline]
fn deferred_fields(opening: &InitialState, header: &Header) -> Option<(u32, u16)> {
    let is_first = opening.kind == FirstPacketKind::Datagram && !opening.reversed;
    let length = is_first.then(|| u16::try_from(header.ip_length).ok())??;
    Some((datagram_payload(header), length))
}

/// Writes the connection of a flow that begins with this packet. Writes in place, because a connection is too large
/// to move.
pub(super) fn write_connection(
    connection: &mut Connection,
    opening: &InitialState,
    header: &Header,
    flags: TcpFlags,
) {
    *connection = match (opening.kind, &header.transport) {
        (FirstPacketKind::Syn, Transport::Tcp(tcp)) => Connection::from_syn(tcp),
        (FirstPacketKind::Middle, Transport::Tcp(tcp)) => Connection::picked_up(tcp, !opening.reversed),
        (FirstPacketKind::BareAck, Transport::Tcp(tcp)) => Connection::picked_up_at_bare_ack(tcp),
        (FirstPacketKind::Probe, Transport::Tcp(tcp)) => Connection::from_probe(tcp),
        _ => Connection::for_datagrams(),
    };
    connection.count_packet(header, !opening.reversed, flags);
    if let Transport::Tcp(tcp) = &header.transport {
        connection.trace_first(tcp, opening.reversed);
    }
}

/// Returns the number of bytes after the transport header; 0 for TCP, whose payload is counted by sequence numbers.
#[inline]
pub(super) fn datagram_payload(header: &Header) -> u32 {
    /// Lengths of an IPv4 and an IPv6 header without options, and of an ICMP header.
    const HEADERS: (u32, u32, u32) = (20, 40, 8);
    match &header.transport {
        Transport::Udp(udp) => udp.payload_length,
        Transport::Icmp(_) => {
            let ip = if header.source.is_ipv4() { HEADERS.0 } else { HEADERS.1 };
            header.ip_length.saturating_sub(ip + HEADERS.2)
        }
        Transport::Sctp(sctp) => sctp.payload_length,
        Transport::Tcp(_) | Transport::Fragment(_) | Transport::Other => 0,
    }
}
