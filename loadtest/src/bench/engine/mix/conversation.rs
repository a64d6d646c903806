//! Conversations, packet by packet: the handshake, messages in both directions, and the end.
//!
//! Invariant: a conversation has exactly the number of packets that it was created with, and the last packets of
//! every connection end it.

mod protocol;

use super::{SERVERS, pace::Pace};
use crate::traffic::{
    STOP, Traffic,
    connection::{Connection, Side},
    fleet::Host,
    frame::{ACK, Endpoint, FIN, PSH, RST, SYN},
};
use Side::{Client, Server};
use protocol::Protocol;
use std::time::Duration;

/// Maximum number of conversations, and their average number of packets. A small mix has fewer conversations.
const MAX_CONVERSATIONS: u32 = 20_000;
const PACKETS_PER_CONVERSATION: u32 = 70;
const CLIENTS: usize = 6_000;
/// One in this number of conversations uses IPv6.
const CONVERSATIONS_PER_IPV6: u32 = 10;
/// Maximum payload of a segment in bytes. With the headers of IPv6 and TCP this makes 1,440.
const MAX_PAYLOAD: usize = 1_380;
/// Number of segments that a receiver acknowledges together (RFC 9293 section 3.8.6.3).
const SEGMENTS_PER_ACK: u8 = 2;

/// A conversation in progress.
#[derive(Debug)]
struct Conversation {
    protocol: Protocol,
    connection: Connection,
    pace: Pace,
    /// Time that the first packets need from one endpoint to the other.
    one_way_delay: Duration,
    sent_packets: u32,
    /// The number of messages so far, and what remains to be sent of the last one.
    messages: u32,
    message: Vec<u8>,
    sender: Side,
    unacknowledged: u8,
    max_payload: usize,
    ends_by_reset: bool,
}

/// Starts conversations with this number of packets in total. The largest has a tenth of the packets. The shares
/// fall with the rank (Zipf's law), so that most conversations are short.
pub(super) fn start_all(traffic: &mut Traffic, packets: u32, span: Duration) {
    let count = MAX_CONVERSATIONS.min(packets / PACKETS_PER_CONVERSATION).max(1);
    let protocols: Vec<_> = (0..count).map(|rank| Protocol::random(traffic, rank < count / 10)).collect();
    let spare = packets.saturating_sub(protocols.iter().map(|protocol| protocol.min_packets()).sum());
    let harmonic: f64 = (1..=count).map(|rank| 1.0 / f64::from(rank)).sum();
    let mut unassigned = spare;
    // Begins with the smallest one. The largest receives the packets that rounding has left over.
    for (rank, protocol) in (1..=count).rev().zip(protocols.into_iter().rev()) {
        let share = share_of(spare, f64::from(rank) * harmonic).min(unassigned);
        let additional = if rank == 1 { unassigned } else { share };
        unassigned -= additional;
        start(traffic, rank, protocol, protocol.min_packets() + additional, span);
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a share is smaller than the whole"
)]
fn share_of(total: u32, divisor: f64) -> u32 {
    (f64::from(total) / divisor) as u32
}

/// Starts one conversation at a random time, so that it ends within `span`.
fn start(traffic: &mut Traffic, rank: u32, protocol: Protocol, packets: u32, span: Duration) {
    let is_ipv6 = rank.is_multiple_of(CONVERSATIONS_PER_IPV6);
    // Small numbers are more frequent, so that some clients have many conversations.
    let limit = 1 + traffic.dice.below(CLIENTS);
    let number = traffic.dice.below(limit);
    let port = 10_000 + u16::try_from(rank % 50_000).unwrap_or(0);
    let client = Endpoint { address: Traffic::address_of_client(number, is_ipv6), port };
    let host = Host(u8::try_from(traffic.dice.below(usize::from(SERVERS.size))).unwrap_or(0));
    let server = Endpoint { address: host.address(is_ipv6), port: protocol.port(traffic) };

    let interval = Duration::from_micros(1_000 + random_below(traffic, 9_000));
    let duration = (interval * packets).min(span * 19 / 20).max(Duration::from_millis(1));
    let latest_start = span.saturating_sub(duration);
    let first =
        Duration::from_micros(random_below(traffic, u64::try_from(latest_start.as_micros()).unwrap_or(0)));
    let end = traffic.now().saturating_add(first + duration);
    let mut conversation = Conversation {
        protocol,
        connection: Connection::prepare(traffic, client, server),
        pace: Pace::new(packets, end),
        one_way_delay: Duration::from_micros(100 + random_below(traffic, 15_000)).min(duration / 16),
        sent_packets: 0,
        messages: 0,
        message: Vec::new(),
        sender: Client,
        unacknowledged: 0,
        max_payload: if traffic.one_in(3) {
            536 + traffic.dice.below(MAX_PAYLOAD - 536)
        } else {
            MAX_PAYLOAD
        },
        ends_by_reset: traffic.one_in(10),
    };
    traffic.repeat("conversation", first, move |traffic| conversation.send_next(traffic));
}

fn random_below(traffic: &mut Traffic, bound: u64) -> u64 {
    traffic.dice.number() % bound.max(1)
}

impl Conversation {
    /// Sends the next packet. Returns the time until the one after it.
    fn send_next(&mut self, traffic: &mut Traffic) -> Duration {
        if self.protocol.uses_datagrams() {
            self.send_datagram(traffic);
        } else {
            self.send_segment(traffic);
        }
        self.sent_packets += 1;
        let pause = self.pace.next(traffic);
        if self.sent_packets < 3 && pause != STOP { self.one_way_delay } else { pause }
    }

    fn send_datagram(&self, traffic: &mut Traffic) {
        let sender = self.protocol.sender_of_datagram(self.sent_packets);
        let payload = self.protocol.datagram(traffic, self.sent_packets, sender);
        let (client, server) = (self.connection.client, self.connection.server);
        let (from, to) = if sender == Client { (client, server) } else { (server, client) };
        traffic.datagram(traffic.now(), from, to, &payload);
    }

    fn send_segment(&mut self, traffic: &mut Traffic) {
        self.connection.at = traffic.now();
        let (sender, flags) = match (self.sent_packets, self.pace.packets_left) {
            (0, _) => (Client, SYN),
            (1, _) => (Server, SYN | ACK),
            (2, _) => (Client, ACK),
            (_, 1) if self.ends_by_reset => (Client, RST | ACK),
            (_, 3) if !self.ends_by_reset => (Client, FIN | ACK),
            (_, 2) if !self.ends_by_reset => (Server, FIN | ACK),
            (_, 1) => (Client, ACK),
            _ if self.unacknowledged == SEGMENTS_PER_ACK => {
                self.unacknowledged = 0;
                (self.sender.other(), ACK)
            }
            _ => return self.send_data(traffic),
        };
        self.connection.send_segment(traffic, sender, flags, &[]);
    }

    /// Sends the next segment of the current message, or the first one of the next message.
    fn send_data(&mut self, traffic: &mut Traffic) {
        if self.message.is_empty() {
            self.sender = self.protocol.sender_of_message(self.messages);
            let is_short = self.pace.packets_left <= 40;
            self.message = self.protocol.message(traffic, self.messages, self.sender, is_short);
            self.messages += 1;
            self.unacknowledged = 0;
        }
        let length = self.max_payload.min(self.message.len());
        let payload: Vec<u8> = self.message.drain(..length).collect();
        let flags = if self.message.is_empty() { PSH | ACK } else { ACK };
        self.unacknowledged += 1;
        self.connection.send_segment(traffic, self.sender, flags, &payload);
    }
}
