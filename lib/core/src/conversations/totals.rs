//! Sums over the flows between a client and a service.

use super::ConnState;
use crate::{net::Protocol, time::Timestamp};
use std::{cmp::Reverse, net::IpAddr};

/// A client and the service that it used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Conversation {
    /// The client, which opened the flow.
    pub source: IpAddr,
    pub destination: IpAddr,
    /// Port of the destination. For ICMP: the code.
    pub port: u16,
    pub protocol: Protocol,
    /// Name of the detected protocol, as in Zeek.
    pub service: Option<&'static str>,
}

/// Number of flows per final connection state of Zeek.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ConnStates([u32; ConnStates::ALL.len()]);

impl ConnStates {
    pub const ALL: [ConnState; 13] = [
        ConnState::S0,
        ConnState::S1,
        ConnState::Sf,
        ConnState::Rej,
        ConnState::S2,
        ConnState::S3,
        ConnState::Rsto,
        ConnState::Rstr,
        ConnState::RstoS0,
        ConnState::Rstrh,
        ConnState::Sh,
        ConnState::Shr,
        ConnState::Oth,
    ];

    pub fn add(&mut self, state: ConnState, count: u32) {
        let place = Self::ALL.iter().position(|known| *known == state);
        if let Some(own) = place.and_then(|place| self.0.get_mut(place)) {
            *own = own.saturating_add(count);
        }
    }

    /// Iterates over the states that occurred.
    pub fn iter(&self) -> impl Iterator<Item = (ConnState, u32)> {
        Self::ALL.into_iter().zip(self.0).filter(|(_, count)| *count > 0)
    }
}

/// Sums over the flows of a conversation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ConversationTotals {
    /// Number of flows that ended.
    pub flows: u64,
    pub packets_to_server: u64,
    pub packets_to_client: u64,
    /// Length of all IP packets in bytes.
    pub bytes_to_server: u64,
    pub bytes_to_client: u64,
    pub first: Timestamp,
    pub last: Timestamp,
    pub states: ConnStates,
}

impl ConversationTotals {
    /// Returns whether the service sent something.
    #[must_use]
    pub fn is_answered(&self) -> bool {
        self.packets_to_client > 0
    }

    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes_to_server.saturating_add(self.bytes_to_client)
    }

    pub fn volumes(&self) -> [u64; 4] {
        [self.packets_to_server, self.packets_to_client, self.bytes_to_server, self.bytes_to_client]
    }

    /// Subtracts volumes that were already counted.
    pub fn subtract(&mut self, counted: [u64; 4]) {
        let own = [
            &mut self.packets_to_server,
            &mut self.packets_to_client,
            &mut self.bytes_to_server,
            &mut self.bytes_to_client,
        ];
        for (own, counted) in own.into_iter().zip(counted) {
            *own = own.saturating_sub(counted);
        }
    }

    pub fn clear_flow_count(&mut self) {
        self.flows = 0;
        self.states = ConnStates::default();
    }

    /// Adds the totals of another conversation or window.
    pub fn add(&mut self, other: &Self) {
        if other.flows == 0 && other.packets_to_server == 0 && other.packets_to_client == 0 {
            return;
        }
        let is_first = self.flows == 0 && self.packets_to_server == 0 && self.packets_to_client == 0;
        self.first = if is_first { other.first } else { self.first.min(other.first) };
        self.last = self.last.max(other.last);
        self.flows = self.flows.saturating_add(other.flows);
        self.packets_to_server = self.packets_to_server.saturating_add(other.packets_to_server);
        self.packets_to_client = self.packets_to_client.saturating_add(other.packets_to_client);
        self.bytes_to_server = self.bytes_to_server.saturating_add(other.bytes_to_server);
        self.bytes_to_client = self.bytes_to_client.saturating_add(other.bytes_to_client);
        for (state, count) in other.states.iter() {
            self.states.add(state, count);
        }
    }
}

/// The conversations of a period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConversationWindow {
    pub start: Timestamp,
    pub end: Timestamp,
    /// Sorted, largest first.
    pub conversations: Vec<(Conversation, ConversationTotals)>,
    /// Sums over all conversations that are not listed.
    pub other: ConversationTotals,
}

impl ConversationWindow {
    /// Merges the window of another thread for the same period, and keeps the largest conversations.
    pub fn merge(&mut self, other: Self, listed: usize) {
        self.start = if self.conversations.is_empty() && self.other.flows == 0 {
            other.start
        } else {
            self.start.min(other.start)
        };
        self.end = self.end.max(other.end);
        self.other.add(&other.other);
        self.conversations.extend(other.conversations);
        self.conversations.sort_unstable_by_key(|(conversation, _)| *conversation);
        self.conversations.dedup_by(|duplicate, kept| {
            let is_same = duplicate.0 == kept.0;
            if is_same {
                kept.1.add(&duplicate.1);
            }
            is_same
        });
        keep_largest(&mut self.conversations, &mut self.other, listed);
    }

    /// Moves all but the largest conversations to `other`.
    pub fn truncate(&mut self, listed: usize) {
        keep_largest(&mut self.conversations, &mut self.other, listed);
    }
}

/// Keeps `listed` entries: three quarters by bytes, the rest by number of flows, which finds scans. All
/// others are added to `other`.
pub fn keep_largest(
    entries: &mut Vec<(Conversation, ConversationTotals)>,
    other: &mut ConversationTotals,
    listed: usize,
) {
    entries.sort_unstable_by_key(|(conversation, totals)| (Reverse(totals.bytes()), *conversation));
    if entries.len() <= listed {
        return;
    }
    let by_bytes = listed - listed / 4;
    if let Some(rest) = entries.get_mut(by_bytes..) {
        rest.sort_unstable_by_key(|(conversation, totals)| (Reverse(totals.flows), *conversation));
    }
    for (_, totals) in entries.drain(listed..) {
        other.add(&totals);
    }
}
