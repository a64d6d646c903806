//! Converts flows to summaries.

use super::{Flow, flow::datagram_payload, lane};
use crate::{
    flow::{
        connection::{Connection, ConnectionPhase},
        history::History,
        id::FlowId,
        key::FlowKey,
        observation::{FlowEndReason, FlowState, FlowSummary},
    },
    lanes::Slot,
    packet::{FiveTuple, Header, TcpFlags, Tunnel},
};
use netguard_core::{conversations::ConnState, net::Protocol};

impl Connection {
    #[inline]
    pub(super) fn count_packet(&mut self, header: &Header, to_server: bool, flags: TcpFlags) {
        self.count(to_server, header.ip_length, datagram_payload(header), flags);
    }

    /// Counts a packet: the length of the IP packet, and the payload of a datagram.
    #[inline]
    pub(super) fn count(&mut self, to_server: bool, ip_length: u32, payload: u32, flags: TcpFlags) {
        let traffic = if to_server { &mut self.client.traffic } else { &mut self.server.traffic };
        traffic.packets += 1;
        traffic.bytes += u64::from(ip_length);
        traffic.payload += u64::from(payload);
        traffic.flags = traffic.flags | flags;
    }

    /// Whether both sides sent something.
    #[inline]
    pub(super) fn is_two_way(&self) -> bool {
        self.client.traffic.packets > 0 && self.server.traffic.packets > 0
    }

    fn conn_state_of(&self, protocol: Protocol) -> ConnState {
        let Self { client, server, phase, .. } = self;
        match phase {
            ConnectionPhase::Datagrams => {
                ConnState::from_datagrams(protocol, client.traffic.packets > 0, server.traffic.packets > 0)
            }
            _ => self.conn_state(),
        }
    }

    /// Returns Zeek's history: for UDP which sides sent data, for other datagrams nothing.
    fn history_of(&self, protocol: Protocol, picked_up: bool) -> History {
        let mut history = History::default();
        let Self { client, server, phase, .. } = self;
        match phase {
            ConnectionPhase::Datagrams if protocol != Protocol::UDP => return history,
            ConnectionPhase::Datagrams => {}
            _ => return self.history(),
        }
        if picked_up {
            history.add(History::FLIPPED, true);
        }
        let (initiator_sent, other_sent) = (client.traffic.packets > 0, server.traffic.packets > 0);
        for from_initiator in [!picked_up, picked_up] {
            if if from_initiator { initiator_sent } else { other_sent } {
                history.add(b'D', from_initiator);
            }
        }
        history
    }
}

#[inline]
pub(super) fn id_of(slot: Slot, flow: &Flow) -> FlowId {
    FlowId::new(slot.number(), flow.generation)
}

pub(super) fn summary(
    key: &FlowKey,
    (flow, connection): (&Flow, &Connection),
    id: FlowId,
    tunnel: Option<&Tunnel>,
    reason: FlowEndReason,
) -> FlowSummary {
    let state = match flow.lane() {
        lane::CLOSED => FlowState::Closed,
        lane::CONNECTED | lane::DATAGRAMS => FlowState::Established,
        _ => FlowState::New,
    };
    FlowSummary {
        id,
        flow: initiator_tuple(key, flow),
        start: flow.start,
        end: flow.last,
        to_server: connection.client.traffic,
        to_client: connection.server.traffic,
        state,
        reason,
        picked_up: flow.picked_up,
        conn_state: connection.conn_state_of(key.protocol()),
        history: connection.history_of(key.protocol(), flow.picked_up),
        icmp_errors: flow.icmp_errors,
        application: None,
        vlan: flow.vlan(),
        tunnel: tunnel.copied(),
    }
}

/// Returns the tuple from the initiator to the service. For ICMP the ports are the type and code of the request, as
/// EVE and the community id have it.
pub(super) fn initiator_tuple(key: &FlowKey, flow: &Flow) -> FiveTuple {
    let mut tuple = key.tuple_from(flow.initiator_is_low);
    match key.protocol() {
        Protocol::ICMP => {
            let is_echo = tuple.source_port == tuple.destination_port;
            let kind = if is_echo { 8 } else { tuple.destination_port };
            (tuple.source_port, tuple.destination_port) = (kind, 0);
        }
        Protocol::ICMPV6 => (tuple.source_port, tuple.destination_port) = (128, 0),
        _ => {}
    }
    tuple
}
