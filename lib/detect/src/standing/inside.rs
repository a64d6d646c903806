//! Remembers the sources that are not public and that this host has served, or that check one of its ports.
//!
//! Packets do not show what happens inside TLS. So a connection with payload counts only after [`LOGGED_WITHIN`], and only
//! if no log has shown a failure of its source at that time.

use super::day_of;
use crate::lanes::LaneTable;
use netguard_core::{
    net::{Prefix, canonical, is_public},
    time::Timestamp,
};
use std::{net::IpAddr, time::Duration};

/// Most sources of each table, at some 70 bytes each. Checks can be forged, so they cannot displace served sources.
const MAX_SOURCES: usize = 16_384;
/// For how long a source is remembered: a standby balancer may be idle for weeks.
const RETENTION_DAYS: u64 = 30;
/// Time within which a log is expected to show a failure.
const LOGGED_WITHIN: Duration = Duration::from_secs(5);
/// The times of a connection and of its lines differ by less than this.
const TOLERANCE: Duration = Duration::from_secs(2);
/// Most pairs of a source and a port that it checks, and the time without a check after which one is forgotten.
const MAX_CHECKED_PORTS: usize = 1_024;
const CHECKED_WITHIN: Duration = Duration::from_secs(900);
/// Most new sources that wait for their announcement. Others are announced within an hour.
const MAX_NEW: usize = 256;

/// Served sources with the day of their last success, the oldest first.
pub(super) type Stored = Vec<(IpAddr, u64)>;

#[derive(Debug)]
pub struct InsideSources {
    /// The day of each source's last success, and of its last check.
    served: LaneTable<IpAddr, u64, 1>,
    checking: LaneTable<IpAddr, u64, 1>,
    /// When each served source last checked each port.
    checked_ports: LaneTable<(IpAddr, u16), Timestamp, 1>,
    candidates: LaneTable<IpAddr, Candidate, 1>,
    pub(super) new: Vec<IpAddr>,
    pub(super) is_changed: bool,
}

/// A source that has not been served yet.
#[derive(Debug, Default)]
struct Candidate {
    /// When a connection with payload began and ended.
    session: Option<(Timestamp, Timestamp)>,
    failed_at: Timestamp,
}

/// Returns the address if it can be that of another inside host.
fn inside(source: IpAddr) -> Option<IpAddr> {
    Some(canonical(source)).filter(|source| !is_public(*source) && !source.is_loopback())
}

fn is_recent(table: &LaneTable<IpAddr, u64, 1>, source: IpAddr, now: Timestamp) -> bool {
    let day = table.find(&source).and_then(|slot| table.get(slot));
    day.is_some_and(|day| day_of(now).saturating_sub(*day) <= RETENTION_DAYS)
}

fn entries(table: &LaneTable<IpAddr, u64, 1>, now: Timestamp) -> impl Iterator<Item = (IpAddr, u64)> {
    let slots = std::iter::successors(table.oldest(0), |slot| table.next_in_lane(*slot));
    let entries = slots.filter_map(|slot| Some((*table.key(slot)?, *table.get(slot)?)));
    entries.filter(move |(_, day)| day_of(now).saturating_sub(*day) <= RETENTION_DAYS)
}

impl InsideSources {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            served: LaneTable::new(seed),
            checking: LaneTable::new(seed),
            checked_ports: LaneTable::new(seed),
            candidates: LaneTable::new(seed),
            new: Vec::new(),
            is_changed: false,
        }
    }

    /// Records a successful request or login.
    pub(crate) fn add_success(&mut self, source: IpAddr, at: Timestamp) {
        let Some(source) = inside(source) else { return };
        self.announce_if_new(source, at);
        if let Some(day) = self.served.renew(source, MAX_SOURCES, || 0).filter(|day| **day < day_of(at)) {
            (*day, self.is_changed) = (day_of(at), true);
        }
    }

    /// Records that a source connects to a port again and again, without any data.
    pub(crate) fn add_checks(&mut self, source: IpAddr, port: u16, at: Timestamp) {
        let Some(source) = inside(source) else { return };
        self.announce_if_new(source, at);
        self.checking.renew(source, MAX_SOURCES, || 0).into_iter().for_each(|day| *day = day_of(at));
        // Monitoring, forged packets, and balancers that keep the addresses of clients have no working connections.
        if (is_recent(&self.served, source, at) || self.has_worked(source, at))
            && let Some(checked_at) = self.checked_ports.renew((source, port), MAX_CHECKED_PORTS, || at)
        {
            *checked_at = at;
        }
    }

    /// Returns the sources that behave like load balancers, each with a port that it checks.
    #[must_use]
    pub fn balanced_ports(&self, now: Timestamp) -> Vec<(IpAddr, u16)> {
        let table = &self.checked_ports;
        let slots = std::iter::successors(table.oldest(0), |slot| table.next_in_lane(*slot));
        let recent = slots.filter(|slot| table.get(*slot).is_some_and(|at| now.since(*at) < CHECKED_WITHIN));
        let pairs = recent.filter_map(|slot| table.key(slot).copied());
        pairs.filter(|(source, _)| self.is_known(*source, now)).collect()
    }

    /// Records a connection in which both sides sent payload, and which is not known to be a refused login.
    pub(crate) fn add_session(&mut self, source: IpAddr, began: Timestamp, ended: Timestamp) {
        let Some(source) = inside(source) else { return };
        if is_recent(&self.served, source, ended) || self.has_worked(source, ended) {
            return self.add_success(source, ended);
        }
        if let Some(candidate) = self.candidates.renew(source, MAX_SOURCES, Candidate::default)
            && began.since(candidate.failed_at) > TOLERANCE
        {
            candidate.session.get_or_insert((began, ended));
        }
    }

    /// Records a failed request or a refused login, which explains the connections at that time.
    pub fn add_failure(&mut self, source: IpAddr, at: Timestamp) {
        let Some(source) = inside(source) else { return };
        if let Some(candidate) = self.candidates.renew(source, MAX_SOURCES, Candidate::default) {
            candidate.failed_at = candidate.failed_at.max(at);
            candidate.session.take_if(|(began, ended)| began.since(at).max(at.since(*ended)) <= TOLERANCE);
        }
    }

    pub(super) fn contains(&self, source: IpAddr, now: Timestamp) -> bool {
        inside(source).is_some_and(|source| self.is_known(source, now) || self.has_worked(source, now))
    }

    /// Returns all sources that are to be announced.
    pub(super) fn all(&self, now: Timestamp) -> impl Iterator<Item = IpAddr> {
        let only_checking =
            entries(&self.checking, now).filter(move |(it, _)| !is_recent(&self.served, *it, now));
        entries(&self.served, now).chain(only_checking).map(|(source, _)| source)
    }

    pub(super) fn stored(&self, now: Timestamp) -> Stored {
        entries(&self.served, now).collect()
    }

    pub(super) fn restore(&mut self, stored: Stored) {
        for (source, day) in stored {
            self.served.renew(source, MAX_SOURCES, || day);
        }
    }

    pub(super) fn erase(&mut self, network: Prefix) {
        erase_within(&mut self.served, network);
        erase_within(&mut self.checking, network);
        erase_within(&mut self.candidates, network);
    }

    fn is_known(&self, source: IpAddr, now: Timestamp) -> bool {
        is_recent(&self.served, source, now) || is_recent(&self.checking, source, now)
    }

    fn has_worked(&self, source: IpAddr, now: Timestamp) -> bool {
        let session = self.candidates.find(&source).and_then(|slot| self.candidates.get(slot)?.session);
        session.is_some_and(|(_, ended)| {
            now.since(ended) >= LOGGED_WITHIN && day_of(now).saturating_sub(day_of(ended)) <= RETENTION_DAYS
        })
    }

    fn announce_if_new(&mut self, source: IpAddr, now: Timestamp) {
        if !self.is_known(source, now) && self.new.len() < MAX_NEW {
            self.new.push(source);
        }
    }
}

fn erase_within<V>(table: &mut LaneTable<IpAddr, V, 1>, network: Prefix) {
    let sources: Vec<IpAddr> =
        table.keys_by_slot().flatten().copied().filter(|it| network.contains(*it)).collect();
    sources.into_iter().for_each(|source| super::forgotten::erase(table, source));
}

#[cfg(test)]
mod tests {
    use super::*;

    const BALANCER: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 8, 5));

    fn second(number: u64) -> Timestamp {
        Timestamp::from_secs(1_800_000_000 + number)
    }

    #[test]
    fn a_connection_counts_unless_a_log_shows_that_it_failed() {
        let mut sources = InsideSources::new(7);
        sources.add_session(BALANCER, second(0), second(1));
        assert!(!sources.contains(BALANCER, second(2)), "its line may still come");
        sources.add_failure(BALANCER, second(4));
        assert!(sources.contains(BALANCER, second(6)), "the attack came later");

        // The lines of a slow scanner come before and after the ends of its connections.
        let mut sources = InsideSources::new(7);
        for probe in 0..10 {
            let at = second(probe * 60);
            if probe % 2 == 0 {
                sources.add_failure(BALANCER, at);
            }
            sources.add_session(BALANCER, at, at);
            sources.add_failure(BALANCER, at);
            assert!(!sources.contains(BALANCER, second(probe * 60 + 59)));
        }
    }

    #[test]
    fn only_inside_sources_are_remembered_for_a_month_and_across_a_restart() {
        let mut sources = InsideSources::new(7);
        let all =
            ["10.0.8.5", "100.101.1.1", "fd00::5", "169.254.1.1", "203.0.113.7", "2001:db8::7", "127.0.0.1"];
        let all = all.map(|source| source.parse::<IpAddr>().unwrap());
        all.iter().for_each(|source| sources.add_success(*source, second(0)));
        assert_eq!(sources.new, all[..4]);

        let mut restarted = InsideSources::new(8);
        restarted.restore(sources.stored(second(0)));
        assert_eq!(restarted.all(second(30 * 86_400)).collect::<Vec<_>>(), all[..4]);
        assert!(!restarted.contains(BALANCER, second(31 * 86_400)));
        restarted.erase(Prefix::host(BALANCER));
        assert_eq!(restarted.all(second(0)).collect::<Vec<_>>(), all[1..4]);
    }

    #[test]
    fn a_source_that_checks_a_port_is_a_balancer_only_while_it_also_passes_on_clients() {
        let mut sources = InsideSources::new(7);
        sources.add_success(BALANCER, second(0));
        for source in [BALANCER, [10, 0, 8, 6].into()] {
            sources.add_checks(source, 30_080, second(1));
        }
        assert_eq!(sources.balanced_ports(second(2)), [(BALANCER, 30_080)]);
        assert_eq!(sources.balanced_ports(second(1_000)), []);
    }

    #[test]
    fn forged_checks_displace_no_served_source() {
        let mut sources = InsideSources::new(7);
        sources.add_success(BALANCER, second(0));
        for number in 0..40_000_u32 {
            sources.add_checks(std::net::Ipv4Addr::from(0xac10_0000 + number).into(), 80, second(1));
        }
        assert_eq!(sources.all(second(1)).count(), MAX_SOURCES + 1);
        assert!(sources.contains(BALANCER, second(1)));
    }
}
