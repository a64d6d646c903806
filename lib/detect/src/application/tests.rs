//! Simulates conversations for the parsers: sent in segments, truncated or out of order.

#![allow(clippy::cast_possible_truncation, reason = "lengths that a test chose")]

use super::*;
use crate::{
    flow::FlowId,
    packet::{Header, Tcp, TcpFlags, Transport, Udp},
};
use netguard_core::{net::Protocol, time::Timestamp};
use std::net::{IpAddr, Ipv4Addr};

mod bounds;
mod logins;
mod segments;
mod services;

pub(super) const CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
pub(super) const SERVER: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1));
const CLIENT_START: u32 = u32::MAX - 20;
const SERVER_START: u32 = 5_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Speaker {
    Client,
    Server,
}

/// A simulated flow, and the transactions reported for it.
#[derive(Debug)]
pub(super) struct SimulatedConversation {
    pub(super) applications: ApplicationTracker,
    flow: FlowId,
    port: u16,
    client: u32,
    server: u32,
    at: Timestamp,
    /// Maximum number of bytes per segment.
    segment: usize,
    transactions: Vec<Transaction>,
}

/// The result of a conversation.
#[derive(Debug)]
pub(super) struct ConversationResult {
    pub(super) application: ApplicationSummary,
    pub(super) transactions: Vec<Transaction>,
    pub(super) counts: ApplicationCounts,
}

impl ConversationResult {
    pub(super) fn service(&self) -> &'static str {
        self.application.service.map_or("-", ApplicationProtocol::name)
    }

    pub(super) fn fields(&self) -> Vec<Fields> {
        self.transactions.iter().map(|transaction| transaction.fields.clone()).collect()
    }

    /// Returns `user ok` or `user no` for each login.
    pub(super) fn logins(&self) -> Vec<String> {
        let logins = self.transactions.iter().filter_map(|transaction| match &transaction.fields {
            Fields::Login(login) => {
                Some(format!("{} {}", login.user, if login.success { "ok" } else { "no" }))
            }
            _ => None,
        });
        logins.collect()
    }

    pub(super) fn anomalies(&self) -> Vec<Anomaly> {
        let anomalies = self.transactions.iter().filter_map(|transaction| match transaction.fields {
            Fields::Anomaly(anomaly) => Some(anomaly),
            _ => None,
        });
        anomalies.collect()
    }
}

impl SimulatedConversation {
    /// Starts a conversation with a visible handshake.
    pub(super) fn on_port(port: u16) -> Self {
        let mut conversation =
            Self::picked_up(port, ApplicationTracker::new(ApplicationLimits::default(), 7));
        conversation.handshake();
        conversation
    }

    pub(super) fn picked_up(port: u16, applications: ApplicationTracker) -> Self {
        Self {
            applications,
            flow: FlowId::new(3, 9),
            port,
            client: CLIENT_START,
            server: SERVER_START,
            at: Timestamp::from_secs(1_700_000_000),
            segment: 1_400,
            transactions: Vec::new(),
        }
    }

    pub(super) fn in_segments_of(mut self, bytes: usize) -> Self {
        self.segment = bytes;
        self
    }

    fn handshake(&mut self) {
        let flags = TcpFlags::SYN | TcpFlags::ACK;
        self.packet(Speaker::Server, SERVER_START.wrapping_sub(1), b"", 0, flags);
    }

    /// Sends data in order, split into segments.
    pub(super) fn say(mut self, from: Speaker, bytes: &[u8]) -> Self {
        for chunk in bytes.chunks(self.segment) {
            let sequence = self.reserve_numbers(from, chunk.len());
            self.segment(from, sequence, chunk);
        }
        self
    }

    /// Sends a segment of which only `captured` bytes are captured.
    pub(super) fn say_truncated(mut self, from: Speaker, bytes: &[u8], captured: usize) -> Self {
        let sequence = self.reserve_numbers(from, bytes.len());
        self.packet(from, sequence, &bytes[..captured.min(bytes.len())], bytes.len(), TcpFlags::ACK);
        self
    }

    /// Sends data that the capture misses.
    pub(super) fn lose(mut self, from: Speaker, length: usize) -> Self {
        self.reserve_numbers(from, length);
        self
    }

    /// Reserves sequence numbers for `length` bytes and returns the first one.
    pub(super) fn reserve_numbers(&mut self, from: Speaker, length: usize) -> u32 {
        let next = if from == Speaker::Client { &mut self.client } else { &mut self.server };
        let sequence = *next;
        *next = next.wrapping_add(length as u32);
        sequence
    }

    pub(super) fn segment(&mut self, from: Speaker, sequence: u32, bytes: &[u8]) {
        self.packet(from, sequence, bytes, bytes.len(), TcpFlags::ACK);
    }

    fn packet(&mut self, from: Speaker, sequence: u32, bytes: &[u8], length: usize, flags: TcpFlags) {
        self.at = self.at.saturating_add(std::time::Duration::from_millis(1));
        let from_initiator = from == Speaker::Client;
        let ports = if from_initiator { (40_000, self.port) } else { (self.port, 40_000) };
        let tcp = Tcp {
            source_port: ports.0,
            destination_port: ports.1,
            sequence,
            // The SYN-ACK acknowledges up to the client's first byte.
            acknowledgement: if flags.is_syn_ack() { CLIENT_START } else { 0 },
            flags,
            window: 64_000,
            payload_length: length as u32,
        };
        self.push(from_initiator, Protocol::TCP, Transport::Tcp(tcp), bytes);
    }

    pub(super) fn datagram(mut self, from: Speaker, client_port: u16, bytes: &[u8]) -> Self {
        let from_initiator = from == Speaker::Client;
        let (source_port, destination_port) =
            if from_initiator { (client_port, self.port) } else { (self.port, client_port) };
        let udp = Udp { source_port, destination_port, payload_length: bytes.len() as u32, is_reply: false };
        self.push(from_initiator, Protocol::UDP, Transport::Udp(udp), bytes);
        self
    }

    fn push(&mut self, from_initiator: bool, protocol: Protocol, transport: Transport, payload: &[u8]) {
        let (source, destination) = if from_initiator { (CLIENT, SERVER) } else { (SERVER, CLIENT) };
        let header = Header {
            source,
            destination,
            protocol,
            ttl: 64,
            ip_length: 40 + payload.len() as u32,
            vlan: None,
            tunnel: None,
            transport,
        };
        let packet = FlowPacket { flow: self.flow, from_initiator, header: &header, payload, at: self.at };
        let transactions = &mut self.transactions;
        self.applications.push(&packet, &mut |transaction| transactions.push(transaction));
    }

    pub(super) fn close(mut self) -> ConversationResult {
        let transactions = &mut self.transactions;
        let application =
            self.applications.close(self.flow, self.at, &mut |transaction| transactions.push(transaction));
        assert_eq!(self.applications.dissected(), 0);
        ConversationResult {
            application: application.unwrap_or_default(),
            transactions: self.transactions,
            counts: self.applications.counts(),
        }
    }
}
