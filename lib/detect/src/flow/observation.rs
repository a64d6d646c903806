//! The events that a flow table reports.

use super::{FlowId, History, Opening, SshAttempts, TrafficPattern};
use crate::{
    application::{ApplicationProtocol, ApplicationSummary, LoginCounts},
    packet::{FiveTuple, TcpFlags, Tunnel},
};
use netguard_core::{
    conversations::ConnState,
    net::{Protocol, address_from_number, address_to_number},
    time::Timestamp,
};
use std::time::Duration;

/// An event of a flow. `flow` goes from the initiator to the service, whichever side sent the packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Observation {
    pub at: Timestamp,
    /// Time of the flow's first packet.
    pub since: Timestamp,
    pub flow: FiveTuple,
    pub event: FlowEvent,
    /// Packets and bytes that the initiator sent so far.
    pub packets: u64,
    pub bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlowEvent {
    /// A bare SYN. Reported for each one, whether or not the table keeps its flow.
    Syn,
    /// A SYN-ACK that answers a SYN we saw.
    SynAck,
    /// A TCP handshake with the right sequence numbers in both directions.
    Handshake,
    /// Both sides of such a connection have now sent payload.
    InUse,
    /// A client acknowledges the answer to its SYN, though no answer was seen: only one direction is captured, or the
    /// client cheats. Reported once for each connection.
    OneSided,
    /// The client of such a connection sends its first payload.
    OneSidedData,
    /// A SYN that was answered with a SYN-ACK, and then reset by its source or never acknowledged.
    HalfOpen,
    /// A first packet that was answered with an RST or ICMP unreachable.
    Refused,
    /// A first SYN or datagram that was not answered at all.
    Unanswered,
    /// A segment that no TCP stack sends, outside a connection.
    Stealth,
    /// A first UDP datagram.
    UdpAttempt,
    /// A first UDP datagram whose flow is not kept, because too many flows of its source wait for an answer.
    OverQuota,
    /// The first answer to a UDP datagram.
    Answered,
    /// The initiator sends payload again in a flow that was answered, after both sides were silent.
    Resumed(Resumption),
    /// This number of further datagrams in a flow that nobody answers.
    UnansweredDatagrams(u32),
    /// This number of datagrams or segments that look like answers, though no request was seen. The flow goes from
    /// their receiver to their sender.
    Unsolicited(u32),
    /// Withdraws [`Self::Unsolicited`]: the segment belongs to a connection whose beginning was not seen.
    UnsolicitedRetracted,
    /// A segment with payload that the service refused because it knows no such connection.
    StraySegment,
    /// A first UDP datagram to a multicast or broadcast address.
    UdpToGroup,
    /// A first ICMP echo request, or another ICMP query that every host answers.
    IcmpEcho,
    /// A bare acknowledgement, the only segment ever seen of its connection.
    LoneAck,
    /// A conspicuous traffic pattern in an established connection that continues. Slow requests are checked
    /// whenever they may change, the others with the first packet after 15 s and then about once a minute.
    Ongoing(TrafficPattern, ApplicationActivity),
    /// A completed connection that was reset, or in which the service has sent its FIN.
    Ended(Session),
}

/// A conversation that its initiator resumes after a silence: over UDP, or in a TCP connection that stayed open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resumption {
    pub flow: FlowId,
    /// For how long neither side sent anything; for TCP to the second.
    pub silence: Duration,
    /// Payload bytes of the packet that ends the silence.
    pub payload: u32,
    /// Payload bytes that the initiator sent and received before it.
    pub sent: u64,
    pub received: u64,
}

/// Measurements of a completed connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Session {
    /// Whether the initiator was first to close or reset.
    pub source_closed_first: bool,
    pub reset: bool,
    /// Payload bytes; retransmitted ones count once.
    pub source_bytes: u64,
    pub service_bytes: u64,
    /// Segments with payload.
    pub source_segments: u32,
    pub service_segments: u32,
    /// Time since the handshake was completed.
    pub duration: Duration,
    /// The login attempts, if the connection was SSH.
    pub ssh_attempts: SshAttempts,
    pub opening: Opening,
    pub activity: ApplicationActivity,
}

/// The application's part of a connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ApplicationActivity {
    pub flow: Option<FlowId>,
    /// Number of answered requests, derived from the order in which the sides sent payload.
    pub exchanges: u32,
    /// The protocol spoken, and the logins if that protocol shows them. The flow table reads no payload and leaves
    /// both empty.
    pub service: Option<ApplicationProtocol>,
    pub logins: Option<LoginCounts>,
    /// Whether the initiator has sent only a part of an HTTP request, if that is known.
    pub is_request_incomplete: Option<bool>,
}

/// Traffic in one direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Traffic {
    pub packets: u64,
    /// Bytes of the IP packets.
    pub bytes: u64,
    /// Bytes after the transport header; for TCP each byte counts once, by its sequence number.
    pub payload: u64,
    /// All TCP flags seen, combined.
    pub flags: TcpFlags,
}

/// The state of a flow when its summary was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlowState {
    /// One-way or half-open.
    New,
    Established,
    Closed,
}

impl FlowState {
    /// Returns the name that Suricata's EVE format uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Established => "established",
            Self::Closed => "closed",
        }
    }
}

impl FlowSummary {
    /// Whether this was a TCP connection whose complete handshake was seen, see [`super::FlowTable::is_proven`].
    #[must_use]
    pub fn is_proven(&self) -> bool {
        self.flow.protocol == Protocol::TCP && !self.picked_up && self.conn_state.is_established()
    }

    /// As [`super::FlowTable::is_one_way`].
    #[must_use]
    pub fn is_one_way(&self) -> bool {
        self.flow.protocol == Protocol::TCP && self.to_client.packets == 0
    }
}

/// Why a summary of a flow is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlowEndReason {
    /// The flow was idle, or closed and past its linger time.
    Timeout,
    /// The flow continues; it is reported at intervals because of its age.
    Active,
    /// The flow was evicted to make space.
    Forced,
    /// The capture ended.
    Shutdown,
}

impl FlowEndReason {
    /// Returns the name that Suricata's EVE format uses; `active` is an addition of NetGuard.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Timeout => "timeout",
            Self::Active => "active",
            Self::Forced => "forced",
            Self::Shutdown => "shutdown",
        }
    }
}

/// ICMP errors that quoted a packet of the flow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct IcmpErrors {
    pub count: u16,
    /// Type and code of the last one.
    pub last: Option<(u8, u8)>,
}

/// A flow event: addresses, traffic and final state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FlowSummary {
    pub id: FlowId,
    /// From the initiator to the service.
    pub flow: FiveTuple,
    pub start: Timestamp,
    pub end: Timestamp,
    pub to_server: Traffic,
    pub to_client: Traffic,
    pub state: FlowState,
    pub reason: FlowEndReason,
    /// The flow began before the capture, so which end is the initiator is a guess.
    pub picked_up: bool,
    pub conn_state: ConnState,
    pub history: History,
    pub icmp_errors: IcmpErrors,
    /// The application protocol, where it was identified. The flow table reads no payload and leaves this empty.
    pub application: Option<ApplicationSummary>,
    /// VLAN of the first packet.
    pub vlan: Option<u16>,
    pub tunnel: Option<Tunnel>,
}

/// A bare SYN or a first UDP datagram in few numbers: most events of a flood. Equivalent to [`FlowEvent::Syn`] and
/// [`FlowEvent::UdpAttempt`].
#[derive(Debug, Clone, Copy)]
pub struct FlowStart {
    pub at: Timestamp,
    /// TCP or UDP.
    pub protocol: Protocol,
    /// Addresses as numbers; IPv4 as the IPv4-mapped IPv6 address.
    pub(crate) source: u128,
    pub(crate) destination: u128,
    pub(crate) source_port: u16,
    pub(crate) port: u16,
    /// Length of the IP packet.
    pub(crate) bytes: u32,
}

impl FlowStart {
    /// Returns the tuple from the sender to the receiver.
    pub(crate) fn flow(&self) -> FiveTuple {
        FiveTuple {
            source: address_from_number(self.source),
            destination: address_from_number(self.destination),
            protocol: self.protocol,
            source_port: self.source_port,
            destination_port: self.port,
        }
    }

    /// Converts an observation of such a first packet.
    pub(crate) fn from_observation(observation: &Observation) -> Self {
        let Observation { at, flow, bytes, .. } = *observation;
        Self {
            at,
            protocol: flow.protocol,
            source: address_to_number(flow.source),
            destination: address_to_number(flow.destination),
            source_port: flow.source_port,
            port: flow.destination_port,
            bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
        }
    }

    #[must_use]
    pub fn observation(&self) -> Observation {
        let (at, bytes) = (self.at, u64::from(self.bytes));
        let what = if self.protocol == Protocol::TCP { FlowEvent::Syn } else { FlowEvent::UdpAttempt };
        Observation { at, since: at, flow: self.flow(), event: what, packets: 1, bytes }
    }
}

/// Receives what the flow table observes.
pub trait Sink {
    fn observe(&mut self, observation: &Observation);

    /// Receives a bare SYN or a first datagram. By default passes it to [`Self::observe`].
    #[inline]
    fn observe_start(&mut self, first: &FlowStart) {
        self.observe(&first.observation());
    }

    /// Receives the first answer to a UDP request, after its [`FlowEvent::Answered`]. That event is also reported if the
    /// supposed answer came first.
    #[inline]
    fn observe_udp_answer(&mut self, _flow: &FiveTuple, _at: Timestamp) {}

    /// Receives the totals of an established TCP connection about once a minute, while it has packets.
    #[inline]
    fn observe_open(&mut self, _summary: &FlowSummary) {}

    fn report_flow(&mut self, summary: &FlowSummary);

    /// Returns whether [`Self::report_flow`] does anything. If not, the table makes no summaries.
    fn wants_flows(&self) -> bool {
        true
    }
}
