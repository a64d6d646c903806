//! Updates a connection's history and its Zeek state for each segment.

use super::*;
use prefetch_index::prefetch_index;
use std::slice::from_ref;

impl Connection {
    /// Records the segment that the flow began with; `flipped` if its sender is taken for the service.
    pub(in crate::flow) fn trace_first(&mut self, tcp: &Tcp, flipped: bool) {
        if flipped {
            self.history.add(History::FLIPPED, true);
        }
        let expected = self.side(!flipped).expected();
        if self.phase != ConnectionPhase::SynSent {
            self.side(!flipped).follow(tcp);
        }
        self.trace(!flipped, tcp, expected);
    }

    /// Records a segment. `expected` is the sequence number that its sender's side expected before it.
    #[inline]
    pub(super) fn trace(&mut self, from_client: bool, tcp: &Tcp, expected: Option<u32>) {
        self.note_flags(from_client, tcp);
        let Self { client, server, history, ends, .. } = self;
        let (own, peer) = if from_client { (client, server) } else { (server, client) };
        if tcp.window == 0 {
            note_closed_window(*ends, history, own, from_client, tcp.flags);
        }
        if tcp.payload_length > 0 && expected != Some(tcp.sequence) && !ends.side(from_client).is_reset() {
            note_out_of_order(history, own, from_client, tcp, expected);
        }
        ends.on_segment(from_client, tcp.flags, tcp.payload_length);
        if peer.missing > 0 {
            note_gap(history, peer, from_client, tcp);
        }
    }

    /// Records a segment that no TCP stack sends, in a flow that is not a live connection.
    pub(in crate::flow) fn trace_probe(&mut self, from_client: bool, tcp: &Tcp) {
        let expected = self.side(from_client).expected();
        self.trace(from_client, tcp, expected);
    }

    #[inline]
    fn note_flags(&mut self, from_client: bool, tcp: &Tcp) {
        let acknowledges = tcp.flags.has(TcpFlags::ACK);
        if tcp.flags.has_none(TcpFlags::SYN | TcpFlags::FIN | TcpFlags::RST) {
            match tcp.payload_length {
                1.. => self.history.add_once(b'D', from_client),
                0 if acknowledges => self.history.add_once(b'A', from_client),
                0 => {}
            }
        } else {
            self.note_control(from_client, tcp, acknowledges);
        }
    }

    fn note_control(&mut self, from_client: bool, tcp: &Tcp, acknowledges: bool) {
        let (syn, fin, rst) =
            (tcp.flags.has(TcpFlags::SYN), tcp.flags.has(TcpFlags::FIN), tcp.flags.has(TcpFlags::RST));
        let Self { client, server, history, .. } = self;
        let side = if from_client { client } else { server };
        let (letter, number) = match (syn, fin, rst) {
            (false, false, false) => return,
            (true, false, false) => (if acknowledges { b'H' } else { b'S' }, tcp.sequence),
            // The number of a FIN follows its data.
            (false, true, false) => (b'F', tcp.sequence.wrapping_add(tcp.payload_length)),
            (false, false, true) => (b'R', tcp.sequence),
            (_, true, true) => return history.add_once(b'I', from_client),
            (true, ..) => return history.add_once(b'Q', from_client),
        };
        // A retransmission adds nothing.
        if !history.has(letter, from_client) || side.control == letter && side.control_number != number {
            history.add(letter, from_client);
        }
        (side.control, side.control_number) = (letter, number);
    }

    pub(in crate::flow) fn history(&self) -> History {
        self.history
    }

    pub(in crate::flow) fn conn_state(&self) -> ConnState {
        let silent = self.client.traffic.payload == 0 && self.server.traffic.payload == 0;
        self.ends.conn_state(silent, &self.history)
    }

    /// Prefetches the parts that a packet changes.
    #[inline]
    pub(in crate::flow) fn prefetch(&self) {
        prefetch_index(from_ref(&self.client), 0);
        prefetch_index(from_ref(&self.server), 0);
        prefetch_index(from_ref(&self.history), 0);
    }
}

impl ConnectionSide {
    /// Returns the next sequence number, once it is known.
    #[inline]
    pub(super) fn expected(&self) -> Option<u32> {
        self.is_next_known.then_some(self.next)
    }

    /// Follows the sequence numbers of a connection whose handshake was not seen.
    pub(super) fn follow(&mut self, tcp: &Tcp) {
        let control = u32::from(tcp.flags.has(TcpFlags::SYN)) + u32::from(tcp.flags.has(TcpFlags::FIN));
        if tcp.flags.has(TcpFlags::RST) {
            return;
        }
        let end = tcp.sequence.wrapping_add(tcp.payload_length).wrapping_add(control);
        let ahead = end.wrapping_sub(self.next);
        if !self.is_next_known {
            (self.is_next_known, self.next) = (true, end);
            self.traffic.payload = u64::from(tcp.payload_length);
            self.segments = u32::from(tcp.payload_length > 0);
        } else if ahead != 0 && ahead < 1 << 31 {
            // A number far away is a new beginning: the bytes in between were hardly sent.
            let sent = if ahead <= MAX_AHEAD { ahead.saturating_sub(control) } else { tcp.payload_length };
            self.traffic.payload = self.traffic.payload.saturating_add(u64::from(sent));
            self.segments = self.segments.saturating_add(u32::from(tcp.payload_length > 0));
            self.next = end;
        }
    }
}

fn note_closed_window(
    ends: SideStates,
    history: &mut History,
    own: &mut ConnectionSide,
    from_client: bool,
    flags: TcpFlags,
) {
    let open = !ends.side(from_client).is_reset() && ends.side(!from_client) != SideState::Closed;
    if open && !flags.has(TcpFlags::RST) {
        history.tally(b'W', from_client, &mut own.closed_windows);
    }
}

/// Records payload that does not begin where this side's previous payload ended.
fn note_out_of_order(
    history: &mut History,
    own: &mut ConnectionSide,
    from_client: bool,
    tcp: &Tcp,
    expected: Option<u32>,
) {
    let Some(expected) = expected else { return };
    let end = tcp.sequence.wrapping_add(tcp.payload_length);
    if expected.wrapping_sub(end) < 1 << 31 {
        own.missing = own.missing.saturating_sub(tcp.payload_length);
        history.tally(b'T', from_client, &mut own.retransmissions);
    } else {
        let jumped = tcp.sequence.wrapping_sub(expected);
        if jumped <= MAX_AHEAD {
            own.missing = own.missing.saturating_add(jumped);
        }
    }
}

/// Records a gap: the other side acknowledged payload that nobody saw, so the capture missed it. Does not apply to
/// segments that end the connection, because an RST may acknowledge anything (RFC 9293).
fn note_gap(history: &mut History, peer: &mut ConnectionSide, from_client: bool, tcp: &Tcp) {
    let ends_connection = tcp.flags.has(TcpFlags::FIN) || tcp.flags.has(TcpFlags::RST);
    let covered = tcp.acknowledgement.wrapping_sub(peer.next) <= MAX_AHEAD;
    if covered && tcp.flags.has(TcpFlags::ACK) && !ends_connection {
        peer.missing = 0;
        history.tally(b'G', !from_client, &mut peer.gaps);
    }
}
