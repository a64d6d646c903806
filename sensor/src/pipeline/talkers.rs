//! Reports to the witness which clients exchange data with this host, while it has a log that needs that.

use super::Pipeline;
use crate::logs::Witness;
use netguard_core::time::Timestamp;
use netguard_detect::{
    flow::FlowMatch,
    packet::{Header, Transport},
};

impl Pipeline {
    /// Notes a packet of a flow in which both sides have sent something.
    #[inline]
    pub(super) fn note_talker(&self, header: impl FnOnce() -> Header, place: FlowMatch, at: Timestamp) {
        let is_needed =
            |witness: &&Witness| witness.talkers.is_following() || witness.follows_earlier_connections();
        if let Some(witness) = self.collector.witness.as_deref().filter(is_needed) {
            self.add_talker(witness, &header(), place, at);
        }
    }

    #[inline(never)]
    fn add_talker(&self, witness: &Witness, header: &Header, place: FlowMatch, at: Timestamp) {
        let (source_port, destination_port) = match header.transport {
            Transport::Tcp(tcp) if tcp.payload_length > 0 => (tcp.source_port, tcp.destination_port),
            Transport::Udp(udp) => (udp.source_port, udp.destination_port),
            _ => return,
        };
        if matches!(header.transport, Transport::Tcp(_)) && !self.table.is_proven(place.flow) {
            witness.on_earlier_connection([header.source, header.destination], at);
        }
        let (client, server, port) = if place.from_initiator {
            (header.source, header.destination, destination_port)
        } else {
            (header.destination, header.source, source_port)
        };
        if witness.talkers.is_following() && !witness.is_own(client) {
            witness.talkers.add(client, self.collector.evidence.exposed().counted_port(server, port), at);
        }
    }
}
