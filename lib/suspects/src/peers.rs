//! What only the fleet knows about a peer: since when its hosts call it, and how many do.

use crate::{DAY, Suspects};
use netguard_core::{sign::Sign, time::Timestamp};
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

    pub(crate) fn peer_of(&self, sign: &Sign) -> Option<&Peer> {
        self.peers.get(&sign.named_peer()).filter(|_| sign.kind.is_calling())
    }

    /// Whether a sign adds nothing, because enough hosts have reported its peer today. In a large fleet, most are such.
    #[must_use]
    pub fn is_redundant(&self, sign: &Sign, now: Timestamp) -> bool {
        self.peer_of(sign)
            .is_some_and(|peer| peer.hosts.len() as u64 >= MAX_COMMON && now.since(peer.last_at) < DAY)
    }

    fn is_common(&self, peer: &Peer) -> bool {
        peer.hosts.len() as u64 >= (self.sensors / 10).clamp(MIN_COMMON, MAX_COMMON)
    }

    fn may_become_common(&self, called_for: Duration) -> bool {
        self.sensors >= MIN_COMMON && called_for < OTHERS_FOLLOW_WITHIN
    }

    /// Whether no other host calls a sign's peer, and none did a day ago.
    pub(crate) fn is_new_peer(&self, sign: &Sign, now: Timestamp) -> bool {
        self.peer_of(sign).is_none_or(|peer| now.since(peer.first_at) < DAY && peer.hosts.len() <= 1)
    }

    /// Returns the number by which the points of a sign are divided, because other hosts call its peer too.
    pub(crate) fn divisor(&self, sign: &Sign, now: Timestamp) -> u32 {
        match self.peer_of(sign) {
            // A worm's server is common too, so it stays in the list.
            Some(peer) if self.is_common(peer) && now.since(peer.first_at) >= DAY => 10,
            Some(peer)
                if self.is_common(peer) || self.may_become_common(peer.last_at.since(peer.first_at)) =>
            {
                2
            }
            _ => 1,
        }
    }

    /// Whether a sign must not lead to a decision about its host: it is expected, or other hosts may call its peer too.
    #[must_use]
    pub fn excuses(&self, host: &str, sign: &Sign, now: Timestamp) -> bool {
        let unknown = crate::Suspect::default();
        let suspect = self.hosts.get(host).unwrap_or(&unknown);
        let listed = suspect.signs.iter().find(|known| crate::is_same(known, sign)).unwrap_or(sign);
        self.weigh(host, suspect, listed, now).points == 0
            || self.peer_of(sign).is_some_and(|peer| self.is_common(peer))
            || sign.kind.is_calling() && self.may_become_common(sign.last_at.since(sign.first_at))
    }
}
