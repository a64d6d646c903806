//! Counts how many monitored hosts call the same peer regularly.
//!
//! Software that a whole fleet uses checks for updates from all hosts, while a command-and-control server is called
//! by a few infected ones. RITA lowers its score in the same way for destinations that half of a network knows (its
//! `prevalence`). Each of several judges knows only its share of the hosts, so a smaller fraction of the fleet is
//! enough here.

use netguard_core::{evidence::Distinct, time::Timestamp};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// Number of remembered peers. When there are more, the one that was called longest ago is removed, and must wait
/// again before it counts.
pub(super) const MAX_PEERS: usize = 4_096;
/// A peer is common if one in this number of hosts calls it. That is half of the fleet where five coordinators judge
/// a fifth each.
const COMMON_FRACTION: u64 = 10;
/// Minimum number of hosts for a common peer.
const MIN_HOSTS: u64 = 3;
/// Number of hosts that is enough in any fleet. In a large one, the hosts of each role have their own software.
const ENOUGH_HOSTS: u64 = 50;
/// For how long a peer must be known before calls to it count. By then the calls of other hosts were recognised as
/// regular too, if there are any.
const MIN_KNOWN_TIME: Duration = Duration::from_secs(600);
const FORGOTTEN_AFTER: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug)]
struct CalledPeer {
    since: Timestamp,
    last: Timestamp,
    hosts: Distinct,
}

/// Returns whether enough hosts call a peer for a call to be no evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Prevalence {
    /// Many hosts call the peer.
    Common,
    /// Few hosts call the peer, so the call is evidence.
    Rare,
    /// Unknown until this time.
    UnknownUntil(Timestamp),
}

#[derive(Debug, Default)]
pub(super) struct PeerPrevalence(BTreeMap<Box<str>, CalledPeer>);

impl PeerPrevalence {
    /// Records that `host` calls `peer`, and returns how common the peer is.
    pub(super) fn record_call(
        &mut self,
        peer: &str,
        host: IpAddr,
        now: Timestamp,
        fleet: usize,
    ) -> Prevalence {
        if !self.0.contains_key(peer) {
            self.evict_if_full(now);
        }
        let new = || CalledPeer { since: now, last: now, hosts: Distinct::default() };
        let known = self.0.entry(peer.into()).or_insert_with(new);
        known.last = known.last.max(now);
        known.hosts.insert_address(host);
        let fleet = u64::try_from(fleet).unwrap_or(u64::MAX);
        if known.hosts.count() >= (fleet / COMMON_FRACTION).clamp(MIN_HOSTS, ENOUGH_HOSTS) {
            return Prevalence::Common;
        }
        let due = if fleet < MIN_HOSTS { known.since } else { known.since.saturating_add(MIN_KNOWN_TIME) };
        if due <= now { Prevalence::Rare } else { Prevalence::UnknownUntil(due) }
    }

    fn evict_if_full(&mut self, now: Timestamp) {
        if self.0.len() < MAX_PEERS {
            return;
        }
        self.0.retain(|_, peer| now.since(peer.last) < FORGOTTEN_AFTER);
        if self.0.len() >= MAX_PEERS
            && let Some(oldest) =
                self.0.iter().min_by_key(|(_, peer)| peer.last).map(|(name, _)| name.clone())
        {
            self.0.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    fn host(number: u32) -> IpAddr {
        IpAddr::V4(Ipv4Addr::from(0x0a00_0000 + number))
    }

    #[test]
    fn calls_to_a_peer_of_many_hosts_are_no_evidence() {
        let mut prevalence = PeerPrevalence::default();
        let at = |seconds| Timestamp::from_secs(1_800_000_000 + seconds);
        assert_eq!(
            prevalence.record_call("203.0.113.9:443", host(1), at(0), 100),
            Prevalence::UnknownUntil(at(600)),
            "other hosts may follow"
        );
        assert_eq!(prevalence.record_call("203.0.113.9:443", host(1), at(600), 100), Prevalence::Rare);
        assert_eq!(
            prevalence.record_call("203.0.113.9:443", host(2), at(601), 100),
            Prevalence::Rare,
            "two of a hundred"
        );
        for number in 1..=10 {
            prevalence.record_call("198.51.100.1:443", host(number), at(u64::from(number)), 100);
        }
        assert_eq!(
            prevalence.record_call("198.51.100.1:443", host(1), at(3_600), 100),
            Prevalence::Common,
            "ten of a hundred"
        );
        assert_eq!(
            prevalence.record_call("192.0.2.1:443", host(1), at(0), 1),
            Prevalence::Rare,
            "a fleet of one host"
        );
    }

    #[test]
    fn peers_are_bounded() {
        let mut prevalence = PeerPrevalence::default();
        for number in 0..10_000_u32 {
            let now = Timestamp::from_secs(1_800_000_000 + u64::from(number));
            prevalence.record_call(&number.to_string(), host(1), now, 3);
        }
        assert_eq!(prevalence.0.len(), MAX_PEERS);
        assert!(prevalence.0.contains_key("9999"));
    }
}
