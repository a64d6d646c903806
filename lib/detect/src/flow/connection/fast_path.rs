//! Fast path for the segments of established connections, which are most of all segments.

use super::*;

impl Connection {
    /// Records an ACK of an established connection, or data that begins where its side's previous data ended. Returns
    /// false and changes nothing for any other segment, which [`Self::on_segment`] must handle. For the segments
    /// taken here, [`Self::on_segment`] would have the same effect.
    #[inline(always)]
    pub(in crate::flow) fn update_established(
        &mut self,
        from_client: bool,
        tcp: &Tcp,
        ip_length: u32,
        at: Timestamp,
    ) -> bool {
        let is_waiting = tcp.payload_length > 0 && self.is_waiting(at);
        let Self { client, server, history, ssh: listener, turns, .. } = self;
        let has_service_closed = server.fin;
        let (own, peer) = if from_client { (client, server) } else { (server, client) };
        let is_expected = self.phase == ConnectionPhase::Established
            && tcp.flags.is_plain_ack()
            && tcp.sequence == own.next
            && tcp.window > 0
            && !own.fin
            && !has_service_closed
            && !is_waiting
            && peer.missing == 0
            // The first request is searched for its end, and the first answer is an event.
            && (tcp.payload_length == 0 || own.traffic.payload > 0 && !turns.has_open_head())
            && (tcp.payload_length == 0 || !from_client || turns.silence(at).is_none());
        if !is_expected {
            return false;
        }
        own.traffic.packets += 1;
        own.traffic.bytes += u64::from(ip_length);
        own.traffic.flags = own.traffic.flags | tcp.flags;
        if tcp.payload_length == 0 {
            history.add_once(b'A', from_client);
            return true;
        }
        own.traffic.payload = own.traffic.payload.saturating_add(u64::from(tcp.payload_length));
        own.segments = own.segments.saturating_add(1);
        own.next = tcp.sequence.wrapping_add(tcp.payload_length);
        own.opening.add(turns.on_payload(from_client, at), tcp.payload_length);
        if from_client {
            listener.on_client_segment(tcp.payload_length, at);
        } else {
            listener.on_server_segment(tcp.payload_length, at);
        }
        history.add_once(b'D', from_client);
        true
    }
}
