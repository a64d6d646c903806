//! Follows a request that has had no answer for a while.

use super::*;

impl Connection {
    /// Whether the initiator waits for an answer, and has sent little.
    #[inline]
    pub(in crate::flow) fn is_waiting(&self, now: Timestamp) -> bool {
        self.phase == ConnectionPhase::Established && self.turns.is_waiting(now, self.client.traffic.payload)
    }

    /// Whether the first request may still turn out to be slow without another segment.
    pub(in crate::flow) fn may_stall(&self) -> bool {
        self.phase == ConnectionPhase::Established && self.turns.may_stall()
    }

    /// Returns what is new about a slow request, before the `next` segment is applied: whether the initiator sent it, and
    /// its header.
    pub(in crate::flow) fn slow_request(
        &mut self,
        next: Option<(bool, &Tcp)>,
        now: Timestamp,
    ) -> Option<TrafficPattern> {
        if !self.is_waiting(now) {
            return None;
        }
        let is_ending = next.is_some_and(|(from_client, tcp)| {
            !from_client && tcp.payload_length > 0 || !tcp.flags.has_none(TcpFlags::FIN | TcpFlags::RST)
        });
        let pattern = self.turns.slow_request(now, is_ending);
        if let Some((true, tcp)) = next
            && tcp.payload_length > 0
            && tcp.sequence == self.client.next
        {
            self.turns.on_late_piece(tcp.payload_length, now);
        }
        pattern
    }
}
