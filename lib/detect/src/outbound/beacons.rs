//! Detects beacons: an implant on a monitored host that calls its server repeatedly for commands.
//!
//! Regular calls alone are no evidence, since most programs that poll use a timer. A host's calls have an implant's pattern if it
//! * calls at intervals that are evenly spread around a mean, which plain timers do not do; or
//! * calls, at fixed intervals, a public address that was never looked up in DNS; or
//! * exchanges the same amount of data at fixed intervals with a public service; or
//! * does so within one connection to a private address without a name, which may be a relay; or
//! * connects, receives data first, and then sends data itself: it executes commands.
//!
//! Implants may also keep one conversation open and call within it, so traffic after a silence counts as a call
//! too. Keep-alives are excluded by their small size, and tunnels by their traffic between the silences.

use super::{
    call_history::{CallHistory, Calls, MAX_CALL_DURATION, MAX_KEEP_ALIVE_BYTES},
    called_service::{CalledService, is_public},
};
use crate::{
    application::Text,
    flow::{FlowSummary, Resumption},
    lanes::LaneTable,
    packet::FiveTuple,
};
use netguard_core::{net::Protocol, sign::Sign, time::Timestamp};
use std::net::IpAddr;

/// Slots for the last call of each host, by the hash of its address. Few are enough, since a call that leads to a
/// conversation with another peer does so within seconds.
const LAST_CALL_SLOTS: usize = 64;
/// DNS queries follow every call, so they are not taken for a conversation that a call led to.
const DNS_PORT: u16 = 53;

/// Lane of the peers that were called once or twice.
const NEW_LANE: usize = 0;
/// Lane of the peers that were called more often.
const KNOWN_LANE: usize = 1;
/// Number of calls from which on a peer is in [`KNOWN_LANE`].
const MIN_CALLS_OF_KNOWN: u64 = 3;

pub(super) const ENTRY_BYTES: usize = LaneTable::<CalledService, CallHistory, 2>::ENTRY_BYTES;
pub(super) const NAMED_BYTES: usize = LaneTable::<IpAddr, Text, 1>::ENTRY_BYTES + Sign::MAX_NAME;

#[derive(Debug)]
pub(super) struct BeaconDetector {
    peers: LaneTable<CalledService, CallHistory, 2>,
    max_peers: usize,
    /// Addresses that were looked up in DNS, each with the last name.
    names: LaneTable<IpAddr, Text, 1>,
    /// Whether the names that hosts use can be seen.
    pub(super) shows_names: bool,
    max_named: usize,
    last_calls: Vec<Option<(CalledService, Timestamp)>>,
}

impl BeaconDetector {
    pub(super) fn new(max_peers: usize, max_named: usize, seed: u64) -> Self {
        let (peers, named) = (LaneTable::new(seed), LaneTable::new(seed));
        Self {
            peers,
            max_peers: max_peers.max(1),
            names: named,
            shows_names: max_named > 0,
            max_named,
            last_calls: vec![None; LAST_CALL_SLOTS],
        }
    }

    /// Records that `name` was resolved to `address`.
    pub(super) fn add_name(&mut self, address: IpAddr, name: &[u8]) {
        let text = || Text::new(name, Sign::MAX_NAME);
        // A name that the capture has cut does not replace the whole one.
        if let Some(known) =
            self.names.renew(address, self.max_named, text).filter(|it| !it.bytes().starts_with(name))
        {
            *known = text();
        }
    }

    pub(super) fn name_of(&self, address: IpAddr) -> Option<&Text> {
        self.names.get(self.names.find(&address)?)
    }

    pub(super) fn calls(&self, flow: &FiveTuple) -> Option<Calls> {
        self.peers.get(self.peers.find(&CalledService::of(flow))?)?.describe()
    }

    pub(super) fn pauses_ms(&self, pair: &CalledService) -> Vec<u32> {
        self.peers
            .find(pair)
            .and_then(|slot| self.peers.get(slot))
            .map(CallHistory::pauses_ms)
            .unwrap_or_default()
    }

    pub(super) fn on_flow_start(&mut self, flow: &FiveTuple, at: Timestamp) -> Option<()> {
        let place =
            usize::try_from(self.peers.hash(&flow.source) % LAST_CALL_SLOTS as u64).unwrap_or_default();
        if flow.protocol == Protocol::TCP {
            if let Some(last) = self.last_calls.get_mut(place) {
                *last = CalledService::from_flow(flow).map(|pair| (pair, at));
            }
        } else if flow.destination_port != DNS_PORT && is_public(flow.destination) {
            self.attribute_to_last_call(place, flow, at);
        }
        self.add_call(flow, false, at)
    }

    /// Records the start of a datagram conversation, and attributes it to the host's last call if that was just before.
    fn attribute_to_last_call(&mut self, place: usize, flow: &FiveTuple, at: Timestamp) {
        let was_caused = |(pair, called): &mut (CalledService, Timestamp)| {
            pair.host == flow.source && pair.peer != flow.destination && at.since(*called) < MAX_CALL_DURATION
        };
        if let Some((pair, _)) = self.last_calls.get_mut(place).and_then(|last| last.take_if(was_caused))
            && let Some(peer) = self.peers.find(&pair).and_then(|slot| self.peers.get_mut(slot))
        {
            peer.count_followed_call();
        }
    }

    fn add_call(&mut self, flow: &FiveTuple, is_within: bool, at: Timestamp) -> Option<()> {
        let pair = CalledService::from_flow(flow)?;
        let Some(slot) = self.peers.find(&pair) else {
            self.make_space();
            // Connections within a network last for weeks, so the name may have been used before the sensor started.
            let is_name_hidden = !self.shows_names || is_within && !pair.is_external();
            let named = is_name_hidden || self.names.find(&pair.peer).is_some();
            self.peers.insert(pair, CallHistory::new(flow.source_port, named, at), NEW_LANE);
            return None;
        };
        let peer = self.peers.get_mut(slot)?;
        let is_whole_window = peer.add_call(flow, is_within, at);
        let lane = if peer.calls < MIN_CALLS_OF_KNOWN { NEW_LANE } else { KNOWN_LANE };
        self.peers.move_to(slot, lane);
        if !is_whole_window {
            return None;
        }
        let named = self.names.find(&pair.peer).is_some();
        let peer = self.peers.get_mut(slot)?;
        peer.evaluate_window(named);
        peer.find_pattern(&pair);
        Some(())
    }

    /// Records traffic that follows a silence in an open conversation, which counts as a call.
    pub(super) fn on_resumption(
        &mut self,
        flow: &FiveTuple,
        at: Timestamp,
        resumption: &Resumption,
    ) -> Option<()> {
        let pair = CalledService::from_flow(flow)?;
        if pair.protocol == Protocol::TCP && resumption.payload <= MAX_KEEP_ALIVE_BYTES {
            return None;
        }
        if let Some(peer) = self.peers.find(&pair).and_then(|slot| self.peers.get_mut(slot)) {
            if pair.protocol == Protocol::TCP && (resumption.sent, resumption.received) == (0, 0) {
                peer.restart_call(flow, at);
                return None;
            }
            peer.on_resumption(flow, at, resumption);
        }
        self.add_call(flow, true, at)
    }

    /// Returns whether the flow has completed the pattern of an implant.
    pub(super) fn on_flow_end(&mut self, flow: &FlowSummary) -> bool {
        let pair = CalledService::of(&flow.flow);
        let Some(peer) = self.peers.find(&pair).and_then(|slot| self.peers.get_mut(slot)) else {
            return false;
        };
        peer.on_flow_end(flow);
        peer.find_pattern(&pair)
    }

    /// Removes a peer if the table is full: first one that was called once or twice, so that a scan does not
    /// displace peers that are called rarely. New peers always keep a quarter of the table.
    fn make_space(&mut self) {
        if self.peers.len() >= self.max_peers {
            let lane = if self.peers.lane_len(NEW_LANE) * 4 > self.max_peers { NEW_LANE } else { KNOWN_LANE };
            if self.peers.pop_oldest(lane).is_none() {
                self.peers.pop_oldest(NEW_LANE);
            }
        }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> (usize, usize) {
        (self.peers.len(), self.names.len())
    }
}
