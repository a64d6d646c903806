//! Filters the failed attempts to reach hosts on the Internet, which a sensor sees if it watches outgoing traffic.
//!
//! Such hosts may answer late, and many peers in the lists of file sharing programs are gone. Neither is a sweep.

use super::*;
use crate::baseline::AddressLocation;
use netguard_core::net::FIRST_USER_PORT;

/// Further time to wait for the answer to a SYN: until 10 s after it, when it was sent four times (RFC 6298).
const PATIENCE: Duration = Duration::from_millis(7_500);
/// Attempts that wait for a late answer, at some 250 bytes each. Further ones count at once.
const MAX_WAITING: usize = 4_096;
const WEB_PORTS: [u16; 2] = [80, 443];
/// Number of sources whose peers are remembered, at up to 700 bytes each.
const MAX_SOURCES: usize = 1_024;
const MAX_PEERS: usize = 32;
/// Hosts, each with a port of its own, from which a source is a peer-to-peer client. Worms try fewer user ports.
const MIN_PEERS: usize = 8;
/// Attempts at further ports of those hosts from which it is a scanner after all.
const MAX_OTHER_PORTS: u8 = 4;

/// Whether peer-to-peer programs listen on this port by default: IPFS, eDonkey, Gnutella, `BitTorrent`, Bitcoin,
/// Litecoin, Monero, Syncthing, Ethereum and Transmission.
const fn is_peer_port(port: u16) -> bool {
    matches!(port, 4001 | 4662 | 4672 | 6346..=6348 | 6881..=6889 | 8333 | 9333 | 18_080 | 22_000 | 30_303 | 51_413)
}

/// The user ports of remote hosts at which a source has failed recently.
#[derive(Debug, Default)]
struct Peers {
    /// The most recent last. No host and no port occurs twice.
    endpoints: Vec<(IpAddr, u16)>,
    other_ports: u8,
    last: Timestamp,
}

#[derive(Debug)]
pub(super) struct RemoteHosts {
    /// Unanswered SYNs, in the order of their times.
    waiting: LaneTable<FiveTuple, Observation, 1>,
    peers: LaneTable<IpAddr, Peers, 1>,
}

impl RemoteHosts {
    pub(super) fn new(seed: u64) -> Self {
        Self { waiting: LaneTable::new(seed), peers: LaneTable::new(seed) }
    }

    /// Forgets an attempt that has an answer after all.
    #[inline]
    pub(super) fn on_answer(&mut self, flow: &FiveTuple) {
        if !self.waiting.is_empty()
            && let Some(slot) = self.waiting.find(flow)
        {
            self.waiting.discard(slot);
        }
    }

    /// Whether a failed attempt is that of a peer-to-peer client at one of its peers.
    fn is_stale_peer(&mut self, flow: &FiveTuple, at: Timestamp, retention: Duration) -> bool {
        let (host, port) = (flow.destination, flow.destination_port);
        if port < FIRST_USER_PORT || is_peer_port(port) {
            return is_peer_port(port);
        }
        let Some(peers) = self.peers.renew(flow.source, MAX_SOURCES, Peers::default) else { return false };
        if at.since(peers.last) >= retention {
            *peers = Peers::default();
        }
        peers.last = at;
        if let Some((_, known_port)) = peers.endpoints.iter().find(|(known, _)| *known == host) {
            peers.other_ports = peers.other_ports.saturating_add(u8::from(*known_port != port));
        } else {
            let same_port = peers.endpoints.iter().position(|(_, known)| *known == port);
            if let Some(replaced) = same_port.or((peers.endpoints.len() >= MAX_PEERS).then_some(0)) {
                peers.endpoints.remove(replaced);
            }
            peers.endpoints.push((host, port));
            // Some worms have peers too.
            if same_port.is_some() {
                return false;
            }
        }
        peers.endpoints.len() >= MIN_PEERS && peers.other_ports < MAX_OTHER_PORTS
    }
}

impl Accumulator {
    /// Whether a failed attempt does not count, or not yet, because its destination is a remote host.
    pub(super) fn is_excused_by_remote_host(&mut self, observation: &Observation, fact: Fact) -> bool {
        let Observation { flow, at, .. } = observation;
        if fact == Fact::StealthProbe
            || self.monitored.location_of(flow.destination) != AddressLocation::External
        {
            return false;
        }
        let remote = &mut self.remote_hosts;
        if remote.is_stale_peer(flow, *at, self.limits.retention) {
            return true;
        }
        let is_client = WEB_PORTS.contains(&flow.destination_port)
            || self.known_clients.contains(Distinct::value_of(flow.source), *at);
        let waits = (fact, flow.protocol) == (Fact::Silent, Protocol::TCP)
            && is_client
            && remote.waiting.len() < MAX_WAITING
            && remote.waiting.find(flow).is_none();
        if waits {
            remote.waiting.insert(*flow, *observation, 0);
        }
        waits
    }

    /// Returns when an attempt that waits for a late answer has failed.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.next_late_answer().into_iter().chain(self.spare_connections.next_due()).min()
    }

    fn next_late_answer(&self) -> Option<Timestamp> {
        let waiting = &self.remote_hosts.waiting;
        Some(waiting.get(waiting.oldest(0)?)?.at.saturating_add(PATIENCE))
    }

    /// Counts the attempts that have waited for a late answer, or for a first use, until `now`.
    pub fn end_waiting(&mut self, now: Timestamp) {
        self.end_starts(now);
        while self.next_late_answer().is_some_and(|due| due <= now)
            && let Some((_, observation)) = self.remote_hosts.waiting.pop_oldest(0)
        {
            self.count_failure(&observation, Fact::Silent);
        }
    }
}
