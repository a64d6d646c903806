//! Fast path for packets of two-way flows, which are most of all packets.

use super::*;
use crate::packet::PlainPacket;

impl FlowTable {
    /// Fast path for a packet of a two-way flow, while no timeout is due. Returns its flow. Returns `None` and
    /// changes nothing if the packet needs more than that; then [`Self::push_with_lookup`] must process it. For the
    /// packets taken here, that method would have the same effect.
    ///
    /// The addresses are not checked again: both passed the checks when they first sent something.
    #[inline(always)]
    pub fn update_established(
        &mut self,
        lookup: &FlowLookup,
        packet: &PlainPacket<'_>,
        at: Timestamp,
    ) -> Option<FlowMatch> {
        // Branches on the protocol only once, because the processor often mispredicts it in mixed traffic.
        match packet.tcp() {
            Some(tcp) if tcp.flags.is_plain_ack() => {
                self.update_established_as(Some(tcp), lookup, packet, at)
            }
            Some(_) => None,
            // A DHCP request contains more than its flow shows.
            None if packet.is_from_dhcp_client() => None,
            None => self.update_established_as(None, lookup, packet, at),
        }
    }

    #[inline(always)]
    fn update_established_as(
        &mut self,
        tcp: Option<Tcp>,
        lookup: &FlowLookup,
        packet: &PlainPacket<'_>,
        at: Timestamp,
    ) -> Option<FlowMatch> {
        if at < self.now || self.is_overdue(at) {
            return None;
        }
        let (flow, connection) = self.flows.with_connection_if_key(lookup.slot, &lookup.key)?;
        if flow.next_check <= at || !lane::is_two_way(flow.lane()) {
            return None;
        }
        let from_initiator = flow.initiator_is_low == lookup.source_is_low;
        let length = packet.ip_length();
        match tcp {
            Some(tcp) if !connection.update_established(from_initiator, &tcp, length, at) => return None,
            Some(_) => {}
            None => connection.count(from_initiator, length, packet.payload_length(), TcpFlags::default()),
        }
        (flow.last, self.now) = (at, at);
        Some(FlowMatch { flow: id_of(lookup.slot, flow), from_initiator, is_new: false })
    }
}
