//! What only the fleet knows about a peer: since when its hosts call it, and how many do.

use crate::{DAY, RankedSign, Suspects};
use netguard_core::{
    sign::{Mark, Sign},
    time::Timestamp,
};
use std::time::Duration;

/// The most peers that are remembered, at some 200 bytes each.
const MAX_PEERS: usize = 8_192;
const FORGOTTEN_AFTER: Duration = Duration::from_secs(30 * 86_400);
/// A peer is common if a tenth of the fleet calls it, within these bounds.
const MIN_COMMON: u64 = 3;
const MAX_COMMON: u64 = 40;
/// The time in which other hosts report the same peer, if a program was started on all of them.
const OTHERS_FOLLOW_WITHIN: Duration = Duration::from_secs(600);

/// A peer that hosts call again and again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    /// At most 40 of these hosts.
    pub hosts: Vec<String>,
}

impl Suspects {
    pub(crate) fn add_caller(&mut self, host: &str, sign: &Sign, now: Timestamp) {
        if !sign.kind.is_calling() {
            return;
        }
        let known = self.peer_of(sign).filter(|peer| now.since(peer.last_at) < FORGOTTEN_AFTER).cloned();
        let mut peer = known.unwrap_or(Peer { first_at: sign.first_at, last_at: now, hosts: Vec::new() });
        (peer.first_at, peer.last_at) = (peer.first_at.min(sign.first_at), now);
        if (peer.hosts.len() as u64) < MAX_COMMON && !peer.hosts.iter().any(|known| known == host) {
            peer.hosts.push(host.to_owned());
        }
        self.peers.insert_mut(sign.named_peer(), peer);
        if self.peers.size() > MAX_PEERS
            && let Some(oldest) =
                self.peers.iter().min_by_key(|(_, it)| it.last_at).map(|(name, _)| name.clone())
        {
            self.peers.remove_mut(&oldest);
        }
    }

    fn peer_of(&self, sign: &Sign) -> Option<&Peer> {
        self.peers.get(&sign.named_peer()).filter(|_| sign.kind.is_calling())
    }

    /// Whether a sign adds nothing, because enough hosts have reported its peer today. In a large fleet, most are such.
    #[must_use]
    pub fn is_redundant(&self, sign: &Sign, now: Timestamp) -> bool {
        self.peer_of(sign)
            .is_some_and(|peer| peer.hosts.len() as u64 >= MAX_COMMON && now.since(peer.last_at) < DAY)
    }

    pub(crate) fn weigh(&self, host: &str, sign: &Sign, now: Timestamp) -> RankedSign {
        let (peer, mut sign) = (self.peer_of(sign), sign.clone());
        let callers = peer.map_or(0, |peer| peer.hosts.len() as u64);
        let is_old = peer.is_some_and(|peer| now.since(peer.first_at) >= DAY);
        sign.set(Mark::New, sign.has(Mark::New) && !is_old && callers <= 1);
        let is_common = callers >= (self.sensors / 10).clamp(MIN_COMMON, MAX_COMMON);
        let may_be_common = self.sensors >= MIN_COMMON
            && peer.is_some_and(|peer| peer.last_at.since(peer.first_at) < OTHERS_FOLLOW_WITHIN);
        let points = if self.is_expected(host, &sign) {
            0
        } else if is_common && is_old {
            // A worm's server is common too, so it stays in the list.
            sign.points() / 10
        } else if is_common || may_be_common {
            sign.points() / 2
        } else {
            sign.points()
        };
        RankedSign { sign, points, callers, known_since: peer.map(|peer| peer.first_at) }
    }
}
