//! Remembers clients whose connections work. Each capture thread has its own table, since floods must take no lock.

use super::Distinct;
use crate::{lanes::LaneTable, standing::VISITOR_FROM};
use netguard_core::time::Timestamp;
use std::{net::IpAddr, time::Duration};

/// Number of sources remembered for working connections: clients and monitoring of one host, at some 60 bytes each.
const MAX_CLIENTS: usize = 16_384;
/// For how long they are remembered: the longest window in which failures are added up over the fleet.
const RETENTION: Duration = Duration::from_secs(3600);

/// Sources whose connections work. When such a source fails for the first time, its working sessions are reported
/// with the failure: a monitoring system that once finds a service restarting on each host performs no sweep.
///
/// Only sessions with payload in both directions count, which cannot be had under a forged address. Sources are
/// identified by the value that [`Distinct`] counts.
#[derive(Debug)]
pub(super) struct KnownClients(LaneTable<u64, KnownClient, 1>);

#[derive(Debug)]
struct KnownClient {
    /// Working sessions that were not reported yet.
    sessions: u64,
    /// Sessions with more data than a refusal has, since the standing was last updated.
    served: u8,
    last: Timestamp,
}

impl KnownClients {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Adds working sessions, the last of them at this time.
    pub(super) fn add(&mut self, source: IpAddr, sessions: u64, at: Timestamp) {
        let source = Distinct::value_of(source);
        if let Some(known) =
            self.0.renew(source, MAX_CLIENTS, || KnownClient { sessions: 0, served: 0, last: at })
        {
            let forgotten = at.since(known.last) >= RETENTION;
            known.sessions = if forgotten { sessions } else { known.sessions.saturating_add(sessions) };
            known.last = at;
        }
    }

    /// Counts a session with much data. Returns whether there were enough for a visitor.
    pub(super) fn completes_visit(&mut self, source: IpAddr) -> bool {
        let known = self.0.find(&Distinct::value_of(source)).and_then(|slot| self.0.get_mut(slot));
        known.is_some_and(|known| {
            known.served = (known.served + 1) % VISITOR_FROM;
            known.served == 0
        })
    }

    /// Returns the number of recent working sessions, and resets it, because they will be reported.
    pub(super) fn take_sessions(&mut self, source: IpAddr, at: Timestamp) -> u64 {
        let slot = self.0.find(&Distinct::value_of(source));
        let known =
            slot.and_then(|slot| self.0.get_mut(slot)).filter(|known| at.since(known.last) < RETENTION);
        known.map_or(0, |known| std::mem::take(&mut known.sessions))
    }

    /// Whether a session of this source worked recently, reported or not.
    pub(super) fn contains(&self, source: u64, at: Timestamp) -> bool {
        let known = self.0.find(&source).and_then(|slot| self.0.get(slot));
        known.is_some_and(|known| at.since(known.last) < RETENTION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn a_working_client_is_remembered_for_an_hour_and_reported_once() {
        let mut clients = KnownClients::new(1);
        let source = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let at = Timestamp::from_secs(10_000);
        (0..5).for_each(|_| clients.add(source, 1, at));
        assert_eq!(clients.take_sessions(source, at.saturating_add(Duration::from_secs(60))), 5);
        assert_eq!(clients.take_sessions(source, at), 0);
        assert!(clients.contains(Distinct::value_of(source), at));
        clients.add(source, 1, at);
        assert_eq!(clients.take_sessions(source, at.saturating_add(RETENTION)), 0);
        assert!(!clients.contains(Distinct::value_of(source), at.saturating_add(RETENTION)));
        for n in 0..40_000u32 {
            clients.add(IpAddr::V4(Ipv4Addr::from(n)), 1, at);
        }
        assert_eq!(clients.0.len(), MAX_CLIENTS);
    }
}
