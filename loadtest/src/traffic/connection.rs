//! TCP connections. Messages are split into segments, which are acknowledged and sometimes lost.

use super::{
    Traffic,
    frame::{ACK, Endpoint, FIN, PSH, RST, SYN, Segment},
};
use netguard_core::time::Timestamp;
use std::time::Duration;

/// Payload of a full segment in bytes.
const SEGMENT_PAYLOAD: usize = 1_448;
/// Interval between two segments of one message.
const SEGMENT_INTERVAL: Duration = Duration::from_micros(60);
/// Delay of an acknowledgement (`TCP_DELACK_MIN` of Linux).
const ACK_DELAY: Duration = Duration::from_millis(40);
/// Delay of the first retransmission: 200 ms on Linux (RFC 6298). For SYNs it is 1 s.
const RETRANSMISSION_DELAY: Duration = Duration::from_millis(200);
/// One in this number of messages has a segment that is sent twice.
const MESSAGES_PER_LOSS: usize = 400;

/// One endpoint of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Client,
    Server,
}

impl Side {
    pub(crate) fn other(self) -> Self {
        match self {
            Self::Client => Self::Server,
            Self::Server => Self::Client,
        }
    }
}

/// An open connection. `at` is the time of the next event.
#[derive(Debug, Clone)]
pub(crate) struct Connection {
    pub(crate) at: Timestamp,
    pub(crate) client: Endpoint,
    pub(crate) server: Endpoint,
    next_sequence: [u32; 2],
    /// Time that a segment needs from one endpoint to the other.
    one_way_delay: Duration,
    /// The side that still has to acknowledge data.
    pending_ack: Option<Side>,
}

impl Connection {
    /// Opens a connection now and completes the handshake.
    pub(crate) fn open(traffic: &mut Traffic, client: Endpoint, server: Endpoint) -> Self {
        let now = traffic.now();
        Self::open_at(traffic, now, client, server)
    }

    /// Opens a connection at this time and completes the handshake.
    pub(crate) fn open_at(traffic: &mut Traffic, at: Timestamp, client: Endpoint, server: Endpoint) -> Self {
        let mut connection = Self::prepare(traffic, client, server);
        connection.at = at;
        connection.send_segment(traffic, Side::Client, SYN, &[]);
        if traffic.one_in(MESSAGES_PER_LOSS) {
            connection.next_sequence[0] = connection.next_sequence[0].wrapping_sub(1);
            connection.at = connection.at.saturating_add(Duration::from_secs(1));
            connection.send_segment(traffic, Side::Client, SYN, &[]);
        }
        connection.wait_for_arrival();
        connection.send_segment(traffic, Side::Server, SYN | ACK, &[]);
        connection.wait_for_arrival();
        connection.send_segment(traffic, Side::Client, ACK, &[]);
        connection
    }

    /// Returns a connection of which nothing was sent yet.
    pub(crate) fn prepare(traffic: &mut Traffic, client: Endpoint, server: Endpoint) -> Self {
        traffic.record_contact(client.address, server.address);
        let is_local = [client, server].iter().all(|end| traffic.fleet.host_of(end.address).is_some());
        let max_delay_ms = if is_local { 2 } else { 90 };
        let random = traffic.dice.number();
        let (first, second) = (random & 0xffff_ffff, random >> 32);
        Self {
            at: traffic.now(),
            client,
            server,
            next_sequence: [first, second].map(|number| u32::try_from(number).unwrap_or(0)),
            one_way_delay: traffic.dice.duration(Duration::ZERO, Duration::from_millis(max_delay_ms))
                + Duration::from_micros(120),
            pending_ack: None,
        }
    }

    /// Sends a SYN to a closed port, which the host refuses.
    pub(crate) fn refused(traffic: &mut Traffic, client: Endpoint, server: Endpoint) {
        let mut connection = Self::prepare(traffic, client, server);
        connection.send_segment(traffic, Side::Client, SYN, &[]);
        connection.wait_for_arrival();
        connection.send_segment(traffic, Side::Server, RST | ACK, &[]);
    }

    /// Sends SYNs to a host that does not answer, until the client gives up after `patience` (RFC 6298
    /// section 5.5).
    pub(crate) fn unanswered(traffic: &mut Traffic, client: Endpoint, server: Endpoint, patience: Duration) {
        let mut connection = Self::prepare(traffic, client, server);
        let (start, mut wait, first) = (connection.at, Duration::from_secs(1), connection.next_sequence);
        while connection.at.since(start) <= patience {
            connection.next_sequence = first;
            connection.send_segment(traffic, Side::Client, SYN, &[]);
            connection.at = connection.at.saturating_add(wait);
            wait *= 2;
        }
    }

    /// Returns the next sequence numbers of the client and the server.
    pub(crate) fn sequences(&self) -> (u32, u32) {
        (self.next_sequence[0], self.next_sequence[1])
    }

    fn wait_for_arrival(&mut self) {
        self.at = self.at.saturating_add(self.one_way_delay);
    }

    /// Sends a segment now. It acknowledges everything that the other side has sent.
    pub(crate) fn send_segment(&mut self, traffic: &mut Traffic, side: Side, flags: u8, payload: &[u8]) {
        let (from, to, own, other) = match side {
            Side::Client => (self.client, self.server, 0, 1),
            Side::Server => (self.server, self.client, 1, 0),
        };
        let acknowledgement = if flags & ACK == 0 { 0 } else { self.next_sequence[other] };
        let segment = Segment { flags, sequence: self.next_sequence[own], acknowledgement };
        traffic.segment(self.at, from, to, &segment, payload);
        if self.pending_ack == Some(side) {
            self.pending_ack = None;
        }
        // SYN and FIN each count as one byte of the sequence.
        let taken = payload.len() + usize::from(flags & (SYN | FIN) != 0);
        self.next_sequence[own] = self.next_sequence[own].wrapping_add(u32::try_from(taken).unwrap_or(0));
    }

    /// Sends a message. The other side can answer as soon as it has arrived.
    pub(crate) fn send_message(&mut self, traffic: &mut Traffic, side: Side, message: &[u8]) {
        if traffic.one_in(MESSAGES_PER_LOSS) {
            let (at, next) = (self.at, self.next_sequence);
            self.at = self.at.saturating_add(RETRANSMISSION_DELAY);
            self.send_segment(traffic, side, PSH | ACK, message.get(..SEGMENT_PAYLOAD).unwrap_or(message));
            (self.at, self.next_sequence) = (at, next);
        }
        let mut segments = message.chunks(SEGMENT_PAYLOAD).enumerate().peekable();
        while let Some((number, payload)) = segments.next() {
            let flags = if segments.peek().is_none() { PSH | ACK } else { ACK };
            self.send_segment(traffic, side, flags, payload);
            self.at = self.at.saturating_add(SEGMENT_INTERVAL);
            if number % 2 == 1 {
                self.send_segment(traffic, side.other(), ACK, &[]);
            }
        }
        self.pending_ack = Some(side.other());
        self.wait_for_arrival();
    }

    /// Sends this number of random bytes.
    pub(crate) fn send_noise(&mut self, traffic: &mut Traffic, side: Side, bytes: usize) {
        let noise = traffic.noise.clone();
        let mut remaining = bytes;
        while remaining > 0 {
            let length = remaining.min(16 * SEGMENT_PAYLOAD);
            let start = traffic.dice.below(noise.len() - length);
            self.send_message(traffic, side, noise.get(start..start + length).unwrap_or_default());
            remaining -= length;
        }
    }

    /// Sends text messages of both sides.
    pub(crate) fn send_messages(&mut self, traffic: &mut Traffic, lines: &[(Side, &str)]) {
        for (side, line) in lines {
            self.send_message(traffic, *side, line.as_bytes());
        }
    }

    /// Pauses the connection. A pending acknowledgement is sent after its usual delay.
    pub(crate) fn wait(&mut self, traffic: &mut Traffic, pause: Duration) {
        let at = self.at.saturating_add(pause);
        if let Some(side) = self.pending_ack.take()
            && pause >= ACK_DELAY
        {
            self.at = self.at.saturating_add(ACK_DELAY);
            self.send_segment(traffic, side, ACK, &[]);
        }
        self.at = at;
    }

    /// Sets the time of the next event to `now`, unless it is later already.
    pub(crate) fn resume(&mut self, now: Timestamp) {
        self.at = self.at.max(now);
    }

    /// Closes the connection. `side` begins.
    pub(crate) fn close(mut self, traffic: &mut Traffic, side: Side) {
        self.send_segment(traffic, side, FIN | ACK, &[]);
        self.wait_for_arrival();
        self.send_segment(traffic, side.other(), FIN | ACK, &[]);
        self.wait_for_arrival();
        self.send_segment(traffic, side, ACK, &[]);
    }

    pub(crate) fn reset(mut self, traffic: &mut Traffic, side: Side) {
        self.send_segment(traffic, side, RST | ACK, &[]);
    }

    /// Ends the connection by a FIN or RST of either side. The client may also ignore the server's FIN.
    pub(crate) fn end_in_any_way(mut self, traffic: &mut Traffic) {
        let side = if traffic.one_in(2) { Side::Client } else { Side::Server };
        match traffic.dice.below(3) {
            0 => self.close(traffic, side),
            1 => self.reset(traffic, side),
            _ => {
                self.send_segment(traffic, Side::Server, FIN | ACK, &[]);
                self.send_segment(traffic, Side::Client, ACK, &[]);
            }
        }
    }

    /// Sends a segment from a new address of the client, as if the connection still existed. The server
    /// refuses it, because it does not know this address.
    pub(crate) fn send_from_new_address(&mut self, traffic: &mut Traffic, client: Endpoint, flags: u8) {
        self.client = client;
        self.send_segment(traffic, Side::Client, flags | ACK, &[]);
        self.wait_for_arrival();
        let segment = Segment { flags: RST, sequence: self.next_sequence[1], acknowledgement: 0 };
        traffic.segment(self.at, self.server, self.client, &segment, &[]);
    }
}
