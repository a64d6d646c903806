//! The observations of the probes during a schedule, and their comparison with what was expected. This module
//! is pure: all times count from the start of the schedule.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// The sending times of the datagrams that arrived, by source.
pub(crate) type Arrivals = BTreeMap<IpAddr, Vec<Duration>>;

/// Time limit for repairing a change that another program made to the firewall: the time after which a
/// responder that was not notified compares everything. The target is much lower and is reported as a figure,
/// so that no schedule fails on a busy machine.
pub(crate) const REPAIR_LIMIT: Duration = Duration::from_secs(30);
/// Time limit for enforcing again after `resume`, chosen for the same reason.
pub(crate) const RESUME_LIMIT: Duration = Duration::from_secs(30);
/// How long a rule may remain after its decision has ended.
pub(crate) const EXPIRY_LIMIT: Duration = Duration::from_secs(5);
/// How long the host may be unreachable.
pub(crate) const OUTAGE_LIMIT: Duration = Duration::from_secs(15);

/// A period of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Window {
    pub(crate) from: Duration,
    pub(crate) to: Duration,
}

impl Window {
    fn contains(&self, at: Duration) -> bool {
        (self.from..self.to).contains(&at)
    }
}

/// What the probes observed.
#[derive(Debug, Default)]
pub(crate) struct Record {
    /// For each source, when the datagrams that arrived were sent.
    pub(crate) arrivals: Arrivals,
    /// When connections from the admin's namespace to the host succeeded.
    pub(crate) management_connections: Vec<Duration>,
    /// When connections from the host to a coordinator succeeded.
    pub(crate) coordinator_connections: Vec<Duration>,
    /// Duration of the schedule.
    pub(crate) duration: Duration,
}

/// What must be true during a schedule.
#[derive(Debug, Default)]
pub(crate) struct Expected {
    /// Sources, and when the decision about each was in force.
    pub(crate) blocked: Vec<(IpAddr, Window)>,
    /// When another program removed NetGuard's rules. A running responder has [`REPAIR_LIMIT`] to restore
    /// them.
    pub(crate) tampered: Vec<Window>,
    /// When enforcement was switched off by hand.
    pub(crate) switched_off: Vec<Window>,
    /// When the host could not reach any coordinator, whatever its firewall allowed.
    pub(crate) isolated: Vec<Window>,
    /// Sources, and when the decision about each ended.
    pub(crate) ended: Vec<(IpAddr, Duration)>,
    /// Sources that were never blocked.
    pub(crate) innocent: Vec<IpAddr>,
}

/// The result of comparing a [`Record`] with what was expected.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Assessment {
    /// Number of packets that got through while their source had to be blocked.
    pub(crate) gaps: usize,
    /// Descriptions of the checks that failed.
    pub(crate) failures: Vec<String>,
    /// Whether rules remained in the firewall that should have been removed.
    pub(crate) has_leftover_rules: bool,
    /// The longest time without a management connection, or without a connection to an available coordinator.
    pub(crate) outage: Duration,
    /// The longest time between a change by another program and the last packet that got through.
    pub(crate) repair: Option<Duration>,
}

impl Record {
    /// Compares the observations with what was expected.
    pub(crate) fn assess(&self, expected: &Expected) -> Assessment {
        let mut assessment = Assessment::default();
        for (source, window) in &expected.blocked {
            self.count_gaps(*source, *window, expected, &mut assessment);
        }
        for (source, ended) in &expected.ended {
            let time_limit = Window { from: *ended, to: *ended + EXPIRY_LIMIT };
            if time_limit.to < self.duration
                && !self.arrivals_from(*source).any(|sent| time_limit.contains(sent))
            {
                let end = ended.as_secs_f64();
                assessment.failures.push(format!(
                    "{source}: its decision ended at {end:.1} s and it is still blocked {} s later",
                    EXPIRY_LIMIT.as_secs()
                ));
            }
        }
        for innocent in &expected.innocent {
            if self.arrivals_from(*innocent).next().is_none() {
                assessment
                    .failures
                    .push(format!("no packet arrived from {innocent}, which was never blocked"));
            }
        }
        for (what, successes, excused) in [
            ("connecting from the admin's host", &self.management_connections, &[][..]),
            ("reaching a coordinator", &self.coordinator_connections, &expected.isolated[..]),
        ] {
            let outage = longest_outage(successes, excused, self.duration);
            if outage > OUTAGE_LIMIT {
                assessment.failures.push(format!("{what} failed for {:.1} s", outage.as_secs_f64()));
            }
            assessment.outage = assessment.outage.max(outage);
        }
        assessment
    }

    fn arrivals_from(&self, source: IpAddr) -> impl Iterator<Item = Duration> {
        self.arrivals.get(&source).into_iter().flatten().copied()
    }

    fn count_gaps(&self, source: IpAddr, window: Window, expected: &Expected, assessment: &mut Assessment) {
        let mut first = None;
        let mut count = 0;
        for sent in self.arrivals_from(source).filter(|sent| window.contains(*sent)) {
            if expected.switched_off.iter().any(|off| off.contains(sent)) {
                continue;
            }
            let last_change = expected.tampered.iter().rev().find(|tampered| tampered.from <= sent);
            if let Some(tampered) = last_change
                && sent < tampered.to + REPAIR_LIMIT
            {
                let duration = sent.saturating_sub(tampered.to);
                assessment.repair = Some(assessment.repair.map_or(duration, |repair| repair.max(duration)));
                continue;
            }
            first.get_or_insert(sent);
            count += 1;
        }
        if let Some(first) = first {
            let at = first.as_secs_f64();
            assessment
                .failures
                .push(format!("{count} packets from {source} got through, the first at {at:.3} s"));
        }
        assessment.gaps += count;
    }
}

/// Returns the longest time between two successes. Time within the excused windows does not count.
fn longest_outage(successes: &[Duration], excused: &[Window], length: Duration) -> Duration {
    let mut longest = Duration::ZERO;
    let mut last_success = Duration::ZERO;
    for success in successes.iter().copied().chain([length]) {
        let excused_time: Duration = excused
            .iter()
            .map(|window| window.to.min(success).saturating_sub(window.from.max(last_success)))
            .sum();
        longest = longest.max(success.saturating_sub(last_success).saturating_sub(excused_time));
        last_success = success;
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn window(from: u64, to: u64) -> Window {
        Window { from: s(from), to: s(to) }
    }

    fn record(source: IpAddr, sent: &[u64], length: u64) -> Record {
        let every_second: Vec<_> = (0..length).map(s).collect();
        Record {
            arrivals: [(source, sent.iter().copied().map(s).collect())].into(),
            management_connections: every_second.clone(),
            coordinator_connections: every_second,
            duration: s(length),
        }
    }

    #[test]
    fn packets_of_a_blocked_source_are_gaps_unless_they_are_excused() {
        let source: IpAddr = "10.77.0.101".parse().unwrap();
        let record = record(source, &[1, 50, 52, 95, 130], 150);
        let mut expected = Expected {
            blocked: vec![(source, window(40, 120))],
            innocent: vec![source],
            ..Expected::default()
        };
        let assessment = record.assess(&expected);
        assert_eq!(assessment.gaps, 3);
        assert_eq!(assessment.failures, ["3 packets from 10.77.0.101 got through, the first at 50.000 s"]);
        expected.tampered = vec![window(49, 50)];
        expected.switched_off = vec![window(90, 100)];
        let assessment = record.assess(&expected);
        assert_eq!((assessment.gaps, assessment.repair, assessment.failures.len()), (0, Some(s(2)), 0));
        // A change long before does not excuse a gap.
        expected.tampered = vec![window(2, 3)];
        assert_eq!(record.assess(&expected).gaps, 2);
    }

    #[test]
    fn a_block_ends_with_its_decision() {
        let source: IpAddr = "10.77.0.101".parse().unwrap();
        let expected = Expected { ended: vec![(source, s(10))], ..Expected::default() };
        assert!(record(source, &[14], 20).assess(&expected).failures.is_empty());
        let late = record(source, &[16], 20).assess(&expected);
        assert!(late.failures[0].contains("still blocked 5 s later"), "{late:?}");
    }

    #[test]
    fn time_in_excused_windows_is_not_an_outage() {
        let seen: Vec<_> = [0, 1, 2, 30, 31].map(s).to_vec();
        assert_eq!(longest_outage(&seen, &[], s(32)), s(28));
        assert_eq!(longest_outage(&seen, &[window(3, 25)], s(32)), s(6));
        assert_eq!(longest_outage(&[], &[], s(7)), s(7));
        let silent = Record { duration: s(40), ..Record::default() };
        let innocent = "10.77.0.50".parse().unwrap();
        let assessment = silent.assess(&Expected { innocent: vec![innocent], ..Expected::default() });
        assert_eq!((assessment.outage, assessment.failures.len()), (s(40), 3));
    }
}
