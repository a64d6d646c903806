//! Decides which calls make a program the owner of a watch.

use netguard_core::sign::Watch;
use netguard_ebpf::{Call, Watched};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};
use tokio::time::Instant;

/// Calls are counted for this time, and a caller is reported once in it.
const WINDOW: Duration = Duration::from_secs(300);
/// The most pairs of watch and caller, at up to 2 KiB each.
const MAX_COUNTS: usize = 512;
/// The rates of the sensor's signs, in this shorter window.
const MANY_PEERS: usize = 40;
const MANY_AT_PORT: usize = 10;

#[derive(Debug)]
struct Count {
    since: Instant,
    calls: usize,
    peers: BTreeSet<SocketAddr>,
}

impl Count {
    fn is_enough(&self, watch: &Watch) -> bool {
        match watch {
            Watch::ManyPeers => self.peers.len() >= MANY_PEERS,
            // Most programs call a few web servers.
            Watch::Port(80 | 443) => self.peers.len() >= MANY_AT_PORT,
            Watch::Port(_) => self.calls >= MANY_AT_PORT,
            Watch::Endpoint(_) | Watch::Address(_) | Watch::Domain(_) => self.calls > 0,
        }
    }
}

fn matches(watch: &Watch, call: &Call) -> bool {
    match watch {
        Watch::Endpoint(peer) => call.peer == *peer,
        Watch::Address(address) => call.peer.ip() == *address,
        Watch::Domain(name) => {
            call.queried.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        }
        Watch::Port(port) => call.peer.port() == *port,
        Watch::ManyPeers => call.queried.is_empty(),
    }
}

#[derive(Debug, Default)]
pub(super) struct Tally {
    watches: BTreeSet<Watch>,
    /// By watch, user and control group.
    counts: BTreeMap<(Watch, u32, Option<u64>), Count>,
}

impl Tally {
    pub(super) fn set_watches(&mut self, watches: BTreeSet<Watch>) {
        self.counts.retain(|(watch, ..), _| watches.contains(watch));
        self.watches = watches;
    }

    pub(super) fn is_idle(&self) -> bool {
        self.watches.is_empty()
    }

    /// Lets all callers be reported again.
    pub(super) fn forget(&mut self) {
        self.counts.clear();
    }

    /// Returns the calls that the kernel has to report.
    pub(super) fn watched(&self) -> Watched {
        let mut watched = Watched::default();
        for watch in &self.watches {
            match watch {
                Watch::Endpoint(peer) => watched.addresses.extend([peer.ip()]),
                Watch::Address(address) => watched.addresses.extend([*address]),
                Watch::Domain(_) => watched.queries = true,
                Watch::Port(_) | Watch::ManyPeers => watched.all_peers = true,
            }
        }
        watched
    }

    /// Counts a call, and returns the watches for which its owner is to be reported now.
    pub(super) fn add(&mut self, call: &Call, now: Instant) -> Vec<Watch> {
        let is_current = |count: &Count| now.duration_since(count.since) < WINDOW;
        let mut due = Vec::new();
        for watch in self.watches.iter().filter(|watch| matches(watch, call)) {
            let key = (watch.clone(), call.user, call.group);
            if !self.counts.get(&key).is_some_and(is_current) {
                self.counts.retain(|_, count| is_current(count));
                if self.counts.len() >= MAX_COUNTS {
                    continue;
                }
            }
            let count =
                self.counts.entry(key).or_insert(Count { since: now, calls: 0, peers: BTreeSet::new() });
            if !count.is_enough(watch) {
                count.calls += 1;
                count.peers.insert(call.peer);
                due.extend(count.is_enough(watch).then(|| watch.clone()));
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reported(watch: &str, calls: impl IntoIterator<Item = (u32, u8, &'static str)>) -> Vec<u32> {
        let mut tally = Tally::default();
        tally.set_watches(Watch::parse(watch).into_iter().collect());
        let calls = calls.into_iter().map(|(user, last, queried)| Call {
            peer: ([203, 0, 113, last], 443).into(),
            user,
            group: None,
            process: 0,
            program: String::new(),
            queried: queried.to_owned(),
        });
        calls.filter(|call| !tally.add(call, Instant::now()).is_empty()).map(|call| call.user).collect()
    }

    #[test]
    fn a_busy_client_beside_a_scanner_is_not_its_owner() {
        for watch in ["*", "*:443"] {
            assert_eq!(reported(watch, (0..250).flat_map(|last| [(33, last % 3, ""), (7, last, "")])), [7]);
        }
    }

    #[test]
    fn only_queries_under_the_domain_name_the_owner_of_a_tunnel() {
        assert_eq!(
            reported("t.example", [(1, 1, "at.example"), (2, 1, "a.t.example"), (2, 1, "b.t.example")]),
            [2]
        );
    }
}
