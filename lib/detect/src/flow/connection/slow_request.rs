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

    /// Whether the first request is the beginning of an HTTP head, without its end.
    pub(in crate::flow) fn has_open_head(&self) -> bool {
        self.turns.has_open_head()
    }

    /// Looks for the end of an HTTP head in a segment of the initiator that was just applied. `payload` is what was
    /// captured of it.
    pub(in crate::flow) fn follow_head(&mut self, tcp: &Tcp, payload: &[u8]) {
        let is_first =
            self.client.traffic.payload == u64::from(tcp.payload_length) && self.server.traffic.payload == 0;
        if !(self.has_open_head() || is_first && begins_request(payload)) {
            return;
        }
        let is_whole = payload.len() as u64 == u64::from(tcp.payload_length) && self.client.missing == 0;
        // The empty line may have begun in the segment before.
        let may_end = matches!(payload, [b'\r' | b'\n', ..])
            || memchr::memchr_iter(b'\n', payload)
                .any(|end| matches!(payload.get(end + 1), Some(b'\r' | b'\n')));
        self.turns.set_open_head(is_whole && !may_end);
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

/// Whether the payload begins with a method and a path.
fn begins_request(payload: &[u8]) -> bool {
    let method = payload.iter().take_while(|byte| byte.is_ascii_uppercase()).count();
    method >= 3 && matches!(payload.get(method..), Some([b' ', b'/', ..]))
}
