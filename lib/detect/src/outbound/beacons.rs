//! Detects beacons: an implant on a monitored host that calls its server repeatedly for commands.
//!
//! Regular calls alone are no evidence, since most programs that poll use a timer. A host is reported if it
//! * calls at intervals that are evenly spread around a mean, which plain timers do not do; or
//! * calls, at fixed intervals, a public address that was never looked up in DNS; or
//! * exchanges the same amount of data at fixed intervals with a public service that hardly any other host calls; or
//! * does so within one connection to a private address without a name, which may be a relay; or
//! * connects, receives data first, and then sends data itself: it executes commands.
//!
//! A host that calls many peers at the same interval is a monitor, a load balancer or a member of a cluster, and is
//! not reported.
//!
//! Implants may also keep one conversation open and call within it, so traffic after a silence counts as a call
//! too. Keep-alives are excluded by their small size, tunnels by their traffic between the silences, and
//! peer-to-peer programs by the number of peers that they contact from one port.

use super::{
    Finding, FindingKind,
    call_history::{BeaconPattern, CallHistory, Calls, MAX_CALL_DURATION, MAX_KEEP_ALIVE_BYTES},
    called_service::{CalledService, is_public},
};
use crate::{
    application::Text,
    flow::{FlowSummary, Resumption},
    lanes::LaneTable,
    packet::FiveTuple,
};
use netguard_core::{net::Protocol, sign::Sign, time::Timestamp};
use std::net::{IpAddr, SocketAddr};

/// Number of other peers called at the same interval that makes a host a monitor: implants have one to three servers.
const MIN_PEERS_OF_MONITOR: usize = 3;

/// Number of other hosts that call a service from which on it counts as common. With this host they are three, as
/// in the judge's check for the whole fleet (`lib/judge/src/prevalence.rs`).
const MIN_OTHER_CALLERS: usize = 2;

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

    /// Records that a call only checked whether the host reaches the Internet.
    pub(super) fn on_connectivity_check(&mut self, flow: &FiveTuple) {
        let slot = CalledService::from_flow(flow).and_then(|pair| self.peers.find(&pair));
        if let Some(peer) = slot.and_then(|slot| self.peers.get_mut(slot)) {
            peer.count_connectivity_check();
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

    pub(super) fn on_flow_start(&mut self, flow: &FiveTuple, at: Timestamp) -> Option<Finding> {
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

    fn add_call(&mut self, flow: &FiveTuple, is_within: bool, at: Timestamp) -> Option<Finding> {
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
        self.peers.get_mut(slot)?.evaluate_window(named);
        self.evaluate(&pair, at)
    }

    /// Records traffic that follows a silence in an open conversation, which counts as a call.
    pub(super) fn on_resumption(
        &mut self,
        flow: &FiveTuple,
        at: Timestamp,
        resumption: &Resumption,
    ) -> Option<Finding> {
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

    pub(super) fn on_flow_end(&mut self, flow: &FlowSummary) -> Option<Finding> {
        let pair = CalledService::from_flow(&flow.flow)?;
        let slot = self.peers.find(&pair)?;
        self.peers.get_mut(slot)?.on_flow_end(flow);
        self.evaluate(&pair, flow.end)
    }

    fn evaluate(&mut self, pair: &CalledService, at: Timestamp) -> Option<Finding> {
        let slot = self.peers.find(pair)?;
        let BeaconPattern { median_ms, is_ordinary_if_common } =
            self.peers.get(slot)?.beacon_pattern(pair)?;
        let is_ordinary =
            self.is_monitor(pair, median_ms) || is_ordinary_if_common && self.is_called_by_others(pair);
        let peer = self.peers.get_mut(slot)?;
        peer.suspend();
        (!is_ordinary).then(|| Finding {
            host: pair.host,
            kind: FindingKind::Beacon,
            peer: SocketAddr::new(pair.peer, pair.port).to_string(),
            count: peer.calls.saturating_sub(std::mem::replace(&mut peer.reported_calls, peer.calls)),
            since: std::mem::replace(&mut peer.since, at),
            at,
        })
    }

    /// Returns whether the host calls several peers at the same interval, or contacts several from one port. Scans
    /// the whole table, but at most once per window of regular calls.
    fn is_monitor(&self, pair: &CalledService, median_ms: u32) -> bool {
        let peer = |pair: &CalledService| self.peers.get(self.peers.find(pair)?);
        let conversation = peer(pair).and_then(CallHistory::conversation_port);
        let is_alike = |other: &&CalledService| {
            let Some(called) = peer(other) else { return false };
            let same_rhythm =
                || called.interval_ms().is_some_and(|ms| ms.abs_diff(median_ms) <= median_ms / 4);
            let same_port = conversation.is_some() && called.conversation_port() == conversation;
            pair.is_same_service_elsewhere(other) && same_rhythm()
                || same_port && pair.is_same_host_elsewhere(other)
        };
        self.peers.keys_by_slot().flatten().filter(is_alike).nth(MIN_PEERS_OF_MONITOR - 1).is_some()
    }

    /// Returns whether several other hosts call the same service, at this address or another one of its name. Scans
    /// the table as rarely as [`Self::is_monitor`].
    fn is_called_by_others(&self, pair: &CalledService) -> bool {
        let name = self.name_of(pair.peer);
        let is_same = |peer: IpAddr| {
            peer == pair.peer
                || name
                    .zip(self.name_of(peer))
                    .is_some_and(|(one, other)| one.bytes().eq_ignore_ascii_case(other.bytes()))
        };
        let mut others = [pair.host; MIN_OTHER_CALLERS];
        let mut count = 0;
        for other in self.peers.keys_by_slot().flatten() {
            let is_new = other.host != pair.host && !others.contains(&other.host);
            if is_new && (other.port, other.protocol) == (pair.port, pair.protocol) && is_same(other.peer) {
                if let Some(place) = others.get_mut(count) {
                    *place = other.host;
                }
                count += 1;
                if count >= MIN_OTHER_CALLERS {
                    return true;
                }
            }
        }
        false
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
