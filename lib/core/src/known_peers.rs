//! Known peers: remote addresses with which a host has long exchanged data and which it should not lose.
//!
//! Pure. A [`KnownPeers`] learns known peers from samples of the host's TCP connections. A
//! [`PeerGuard`] withholds decisions that would stop too many of them.
//!
//! A peer becomes known by one connection that was open for [`MIN_CONNECTION_AGE`] and in which data moved in
//! both directions in several minutes. Password guessers do not get that far: sshd closes a connection
//! without a successful login within two minutes (`LoginGraceTime`), and short connections never count,
//! however many there are. Blocked and throttled sources are not learned. An attacker who does keep up such a
//! connection is one known peer of many, and all addresses of its network count as one.

mod guard;

pub use guard::{GRACE, GRACE_EVERY, MIN_AFFECTED, NewElement, PeerGuard, WINDOW, Withheld};

use crate::{net::Prefix, time::Timestamp};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// How long a connection must be open before its peer can become known: more than twice the time that sshd
/// allows for a login.
pub const MIN_CONNECTION_AGE: Duration = Duration::from_secs(300);
/// In how many intervals of the connection data must move in both directions.
pub const MIN_ACTIVE_INTERVALS: u32 = 3;
/// Lowest value that can be set for [`MIN_CONNECTION_AGE`]. A shorter connection says nothing about its peer.
pub const LOWEST_CONNECTION_AGE: Duration = Duration::from_secs(10);
/// How long a known peer is remembered after its last traffic.
pub const FORGET_AFTER: Duration = Duration::from_secs(24 * 3600);
/// Most known peers remembered, at about 100 bytes each. Those with the latest traffic are kept.
pub const MAX_KNOWN_PEERS: usize = 4_096;
/// Most connections watched at a time, at about 100 bytes each. Further ones in a sample are ignored.
pub const MAX_CONNECTIONS: usize = 65_536;
/// Number of intervals into which the minimum connection age is divided. With the default age, each is a
/// minute long.
const INTERVALS: u32 = 5;

/// An open TCP connection with the kernel's counters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionSample {
    /// The kernel's number for the socket, which is never used twice.
    pub cookie: u64,
    pub peer: IpAddr,
    /// Bytes acknowledged by the peer, and bytes received from it.
    pub sent: u64,
    pub received: u64,
}

/// The known peers of a host, and the connections by which others may become known.
#[derive(Debug, Clone)]
pub struct KnownPeers {
    min_connection_age: Duration,
    connections: BTreeMap<u64, WatchedConnection>,
    /// The known peers, with the time at which each last sent data.
    peers: BTreeMap<IpAddr, Timestamp>,
}

#[derive(Debug, Clone, Copy)]
struct WatchedConnection {
    peer: IpAddr,
    since: Timestamp,
    received: u64,
    active_intervals: u32,
    /// Start of the current interval, and the bytes moved until then.
    interval_start: Timestamp,
    interval_sent: u64,
    interval_received: u64,
}

impl Default for KnownPeers {
    fn default() -> Self {
        Self::with_min_connection_age(MIN_CONNECTION_AGE)
    }
}

impl KnownPeers {
    /// Creates a table with another minimum connection age. Its intervals change in proportion.
    #[must_use]
    pub fn with_min_connection_age(long_lived: Duration) -> Self {
        Self {
            min_connection_age: long_lived.max(LOWEST_CONNECTION_AGE),
            connections: BTreeMap::new(),
            peers: BTreeMap::new(),
        }
    }

    /// Iterates over the known peers and the times at which they last sent data, so that they can be stored
    /// over a restart.
    pub fn entries(&self) -> impl Iterator<Item = (IpAddr, Timestamp)> + '_ {
        self.peers.iter().map(|(peer, last)| (*peer, *last))
    }

    /// Restores known peers after a restart. Times in the future are replaced by `now`, and peers that have
    /// been silent for [`FORGET_AFTER`] are left out.
    pub fn restore(&mut self, now: Timestamp, good: impl IntoIterator<Item = (IpAddr, Timestamp)>) {
        let entries = good.into_iter().map(|(peer, last)| (peer, last.min(now)));
        let recent = entries.filter(|(_, last)| now.since(*last) < FORGET_AFTER);
        self.peers.extend(recent.take(MAX_KNOWN_PEERS));
    }

    /// Updates the table from a sample of all open connections. A connection that is missing from it is
    /// closed. A peer for which `is_suspect` returns true does not become known.
    pub fn observe(
        &mut self,
        now: Timestamp,
        sample: impl IntoIterator<Item = ConnectionSample>,
        is_suspect: impl Fn(IpAddr) -> bool,
    ) {
        let mut open = BTreeSet::new();
        for sampled in sample.into_iter().take(MAX_CONNECTIONS) {
            open.insert(sampled.cookie);
            let watched = self.connections.entry(sampled.cookie).or_insert(WatchedConnection {
                peer: sampled.peer,
                since: now,
                received: sampled.received,
                active_intervals: 0,
                interval_start: now,
                interval_sent: sampled.sent,
                interval_received: sampled.received,
            });
            let has_received = sampled.received > watched.received;
            watched.received = sampled.received;
            if now.since(watched.interval_start) >= self.min_connection_age / INTERVALS {
                let is_active =
                    sampled.sent > watched.interval_sent && sampled.received > watched.interval_received;
                watched.active_intervals += u32::from(is_active);
                (watched.interval_start, watched.interval_sent, watched.interval_received) =
                    (now, sampled.sent, sampled.received);
            }
            if let Some(last) = self.peers.get_mut(&sampled.peer) {
                if has_received {
                    *last = now;
                }
            } else if watched.active_intervals >= MIN_ACTIVE_INTERVALS
                && now.since(watched.since) >= self.min_connection_age
                && !is_suspect(sampled.peer)
            {
                self.peers.insert(sampled.peer, now);
            }
        }
        self.connections.retain(|cookie, _| open.contains(cookie));
        self.peers.retain(|_, last| now.since(*last) < FORGET_AFTER);
        while self.peers.len() > MAX_KNOWN_PEERS {
            let Some(oldest) = self.peers.iter().min_by_key(|(_, last)| **last).map(|(peer, _)| *peer) else {
                break;
            };
            self.peers.remove(&oldest);
        }
    }

    /// Returns the number of known peers.
    #[must_use]
    pub fn count(&self) -> usize {
        self.peers.len()
    }

    /// Returns the number of known peers that sent data after `since`.
    #[must_use]
    pub fn count_active_since(&self, since: Timestamp) -> usize {
        self.peers.values().filter(|last| **last > since).count()
    }

    /// Iterates over the known peers within a prefix.
    pub fn within(&self, prefix: &Prefix) -> impl Iterator<Item = IpAddr> + '_ {
        self.peers.range(prefix.address()..=prefix.last_address()).map(|(peer, _)| *peer)
    }

    /// Forgets the peers within a prefix, and what was learned from their open connections.
    pub fn forget(&mut self, prefix: &Prefix) {
        let gone: Vec<IpAddr> = self.within(prefix).collect();
        for peer in gone {
            self.peers.remove(&peer);
        }
        self.connections.retain(|_, watched| !prefix.contains(watched.peer));
    }
}

#[cfg(test)]
mod tests;
