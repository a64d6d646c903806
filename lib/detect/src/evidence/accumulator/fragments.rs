//! Counts fragments that reach monitored hosts. A host stores each fragment until the others arrive, and has little
//! memory for them.

use super::{
    hosts::{PacketKind, without_ports},
    *,
};
use crate::packet::{Fragment, Header, Packet, Transport, protocol_behind_extensions};

impl Accumulator {
    /// Counts a fragment that came outside of tunnels.
    pub fn observe_fragment(&mut self, packet: &Packet<'_>, at: Timestamp) {
        let Transport::Fragment(Fragment { offset, .. }) = packet.header.transport else { return };
        let protocol = if offset == 0 {
            protocol_behind_extensions(packet.header.protocol, packet.payload)
        } else {
            packet.header.protocol
        };
        let header = Header { protocol, ..packet.header };
        if matches!(protocol, Protocol::ICMP | Protocol::ICMPV6) {
            self.observe_icmp(&header, at);
        }
        // The later fragments of a datagram show neither ports nor content, and are common because large answers are
        // fragmented.
        let kind = if protocol == Protocol::UDP && offset > 0 {
            PacketKind::LaterFragment
        } else {
            PacketKind::OtherFragment
        };
        self.count_fragments(&header, kind, at);
    }

    /// Withdraws the fragments of a packet that was reassembled, which is counted by itself instead.
    pub fn observe_reassembled(&mut self, header: &Header, payload: &[u8], parts: u32, at: Timestamp) {
        let header = Header { protocol: protocol_behind_extensions(header.protocol, payload), ..*header };
        let datagram_fragments = if header.protocol == Protocol::UDP { parts.saturating_sub(1) } else { 0 };
        let other_fragments = parts.saturating_sub(datagram_fragments);
        self.count_fragments(
            &header,
            PacketKind::Reassembled { later: datagram_fragments, other: other_fragments },
            at,
        );
    }

    fn count_fragments(&mut self, header: &Header, kind: PacketKind, at: Timestamp) {
        let flow = without_ports(header);
        let bytes = u64::from(header.ip_length);
        self.observe_host_packet(
            &Observation { at, since: at, flow, event: FlowEvent::OverQuota, packets: 1, bytes },
            kind,
        );
    }
}
