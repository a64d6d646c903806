//! Finds floods from a monitored host to an address that does not answer.

use super::{
    called_service::{CalledService, PortUse},
    host_window::Turn,
};
use netguard_core::{
    net::Protocol,
    sign::{Mark, Sign, SignKind},
    time::Timestamp,
};
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(60);
/// New flows in a window that are listed. A busy proxy whose upstream is down begins as many.
const MIN_FLOWS: u32 = 5_000;
/// The time within which they are a flood: 500 a second.
const FLOODED_WITHIN: Duration = Duration::from_secs(10);
/// Datagrams in a window that are listed, and that are a flood: 2,000 and 16,000 a second. Video is between them.
const MIN_DATAGRAMS: u32 = 120_000;
const FLOOD_DATAGRAMS: u32 = 1_000_000;

#[derive(Debug, Clone, Copy)]
pub(super) enum Load {
    Flow,
    Datagrams(u32),
}

#[derive(Debug, Default)]
pub(super) struct Victim {
    since: Timestamp,
    flows: u32,
    datagrams: u32,
    pub(super) has_answered: bool,
    /// A client without a pause reconnects as fast as it is refused.
    pub(super) has_refused_connection: bool,
    turn: Turn,
}

impl Victim {
    pub(super) fn add(
        &mut self,
        pair: &CalledService,
        load: Load,
        is_named: impl Fn() -> bool,
        at: Timestamp,
    ) -> Option<Sign> {
        if at.since(self.since) >= WINDOW {
            (self.since, self.flows, self.datagrams) = (at, 0, 0);
        }
        match load {
            Load::Flow => self.flows = self.flows.saturating_add(1),
            Load::Datagrams(count) => self.datagrams = self.datagrams.saturating_add(count),
        }
        if self.has_answered || self.flows < MIN_FLOWS && self.datagrams < MIN_DATAGRAMS {
            return None;
        }
        let is_fast =
            self.flows >= MIN_FLOWS && at.since(self.since) <= FLOODED_WITHIN * (self.flows / MIN_FLOWS);
        // Receivers of logs and metrics never answer.
        let is_sink =
            pair.protocol == Protocol::UDP && pair.port_use() == PortUse::Service && pair.port > 123;
        let is_certain = !is_sink
            && (self.datagrams >= FLOOD_DATAGRAMS || is_fast && !self.has_refused_connection && !is_named());
        self.turn.take(is_certain, at).then(|| {
            let peer = pair.peer.to_string();
            let count = self.flows.saturating_add(self.datagrams);
            let text = if is_certain {
                format!("flooded {peer} with {count} or more packets in a minute")
            } else {
                format!("sent {count} or more packets in a minute to {peer}, which accepted none")
            };
            let mut sign = Sign::new(SignKind::Flood, &peer, &text, self.since, at);
            sign.set(Mark::Doubtful, !is_certain);
            sign
        })
    }
}
