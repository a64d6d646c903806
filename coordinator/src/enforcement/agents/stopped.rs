//! Packets and bytes that decisions stopped. Responders report totals, so the newest report replaces the older ones.
//!
//! Invariant: no packet is in two increases, at any coordinator. Where that is in doubt, it is in none.

use netguard_core::{decision::DecisionId, time::Timestamp};
use netguard_proto::convert::Stopped;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// The most decisions stored for a responder, which reports at most a thousand. Beyond that, those that stopped the
/// fewest packets are removed.
const MAX_DECISIONS: usize = 2_048;
/// The most totals of all responders of a coordinator together, at 80 bytes each, and the least that each may have.
const MAX_TOTALS: usize = 350_000;
const MIN_DECISIONS: usize = 110;
/// The most decisions that a coordinator names as those that stopped the most: a page of the longest list.
const MAX_RANKED: usize = 10_000;
/// The time in which a responder that has connected repeats its totals: it reads its counters every 10 seconds. With very many
/// entries in its firewall it does so less often, so that this time is added again for each [`ENTRIES_PER_PAUSE`].
const REPETITION_TIME: Duration = Duration::from_secs(25);
const ENTRIES_PER_PAUSE: u64 = 20_000;
/// The most totals in a report of a responder. It sends the others with the next ones.
const FULL_REPORT: usize = 256;

/// The packets and bytes of each decision, summed over the connected responders. Each of these has a clone.
#[derive(Debug, Clone, Default)]
pub(super) struct Sums(Arc<Mutex<SumTable>>);

#[derive(Debug, Default)]
struct SumTable {
    by_decision: HashMap<DecisionId, (i128, i128)>,
    responders: usize,
}

impl SumTable {
    /// Adds a total with the sign 1, and takes it back with -1.
    fn add(&mut self, sign: i128, stopped: Stopped) {
        let sum = self.by_decision.entry(stopped.decision).or_default();
        *sum = (sum.0 + sign * i128::from(stopped.packets), sum.1 + sign * i128::from(stopped.bytes));
        if *sum == (0, 0) {
            self.by_decision.remove(&stopped.decision);
        }
    }

    fn get(&self, decision: DecisionId) -> Option<Stopped> {
        let (packets, bytes) = *self.by_decision.get(&decision)?;
        let [packets, bytes] = [packets, bytes].map(|sum| u64::try_from(sum).unwrap_or(u64::MAX));
        Some(Stopped { decision, packets, bytes })
    }
}

impl Sums {
    pub(super) fn of_decisions(&self, decisions: &HashSet<DecisionId>) -> Vec<Stopped> {
        let table = self.table();
        decisions.iter().filter_map(|decision| table.get(*decision)).collect()
    }

    pub(super) fn all(&self) -> Vec<Stopped> {
        let table = self.table();
        table.by_decision.keys().filter_map(|decision| table.get(*decision)).collect()
    }

    fn table(&self) -> MutexGuard<'_, SumTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The totals that one responder reported.
#[derive(Debug, Default)]
pub(super) struct StoppedTotals {
    totals: HashMap<DecisionId, Total>,
    /// Decisions that were made from this time on cannot have been counted before their first report.
    complete_since: Timestamp,
    /// When the responder began, or last continued, to repeat totals that another coordinator may have counted.
    repeats_since: Timestamp,
    has_forgotten: bool,
    /// The sums that contain these totals.
    sums: Option<Sums>,
}

#[derive(Debug, Clone, Copy)]
struct Total {
    newest: Stopped,
    /// The highest packets and bytes that were reported on this connection.
    counted: Option<(u64, u64)>,
}

/// What a decision has stopped since the last report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Increase {
    pub stopped: Stopped,
    /// It may have been counted already, unless the decision was made at this time or later.
    pub only_if_made_since: Option<Timestamp>,
}

impl StoppedTotals {
    /// Records that the responder has connected. It may have reported to another coordinator before.
    pub(super) fn reconnect(&mut self, at: Timestamp) {
        self.totals.values_mut().for_each(|total| total.counted = None);
        (self.complete_since, self.repeats_since) = (at, at);
    }

    /// Stores the totals of a report, and returns their increases. `entries` is the size of the responder's firewall.
    pub(super) fn update(&mut self, reported: &[Stopped], at: Timestamp, entries: u64) -> Vec<Increase> {
        let pauses = u32::try_from(1 + entries / ENTRIES_PER_PAUSE).unwrap_or(u32::MAX);
        let is_repeating = at.since(self.repeats_since) < REPETITION_TIME.saturating_mul(pauses);
        if is_repeating && reported.len() >= FULL_REPORT {
            self.repeats_since = at;
        }
        let unless_older = (is_repeating || self.has_forgotten).then_some(self.complete_since);
        let mut increases = Vec::new();
        let mut sums = self.sums.as_ref().map(Sums::table);
        let share = MAX_TOTALS / sums.as_ref().map_or(1, |sums| sums.responders.max(1));
        let mut add = |sign, stopped| sums.as_mut().map(|sums| sums.add(sign, stopped));
        for &newest in reported {
            let (before, only_if_made_since) = match self.totals.get(&newest.decision).map(|it| it.counted) {
                None => ((0, 0), unless_older),
                Some(Some(counted)) => (counted, None),
                // The first total on a new connection only shows from where to count.
                Some(None) => ((newest.packets, newest.bytes), None),
            };
            let counted = (newest.packets.max(before.0), newest.bytes.max(before.1));
            add(1, newest);
            if let Some(replaced) =
                self.totals.insert(newest.decision, Total { newest, counted: Some(counted) })
            {
                add(-1, replaced.newest);
            }
            let stopped = Stopped { packets: counted.0 - before.0, bytes: counted.1 - before.1, ..newest };
            if stopped.packets > 0 {
                increases.push(Increase { stopped, only_if_made_since });
            }
        }
        let limit = share.clamp(MIN_DECISIONS, MAX_DECISIONS);
        if self.totals.len() > limit {
            let mut most: Vec<Total> = self.totals.values().copied().collect();
            most.sort_unstable_by_key(|total| std::cmp::Reverse(total.newest.packets));
            // Remove half of them, so that this is not necessary with every report.
            for removed in most.drain(limit / 2..) {
                add(-1, removed.newest);
            }
            self.totals = most.into_iter().map(|total| (total.newest.decision, total)).collect();
            (self.complete_since, self.has_forgotten) = (at, true);
        }
        increases
    }

    /// Returns the packets and bytes that a decision stopped.
    pub(super) fn of_decision(&self, decision: DecisionId) -> (u64, u64) {
        self.totals.get(&decision).map_or((0, 0), |total| (total.newest.packets, total.newest.bytes))
    }

    /// Counts the totals in `sums` from now on.
    pub(super) fn add_to(&mut self, sums: &Sums) {
        self.leave_sums();
        let mut table = self.sums.insert(sums.clone()).table();
        table.responders += 1;
        self.totals.values().for_each(|total| table.add(1, total.newest));
    }

    pub(super) fn leave_sums(&mut self) {
        let Some(sums) = self.sums.take() else { return };
        let mut table = sums.table();
        table.responders -= 1;
        self.totals.values().for_each(|total| table.add(-1, total.newest));
    }
}

impl Drop for StoppedTotals {
    fn drop(&mut self) {
        self.leave_sums();
    }
}

/// Sums the totals by decision, in the order of the ids.
pub(super) fn sum_by_decision(all: impl IntoIterator<Item = Stopped>) -> Vec<Stopped> {
    let mut sums: BTreeMap<DecisionId, Stopped> = BTreeMap::new();
    for one in all {
        let sum =
            sums.entry(one.decision).or_insert(Stopped { decision: one.decision, packets: 0, bytes: 0 });
        sum.packets = sum.packets.saturating_add(one.packets);
        sum.bytes = sum.bytes.saturating_add(one.bytes);
    }
    sums.into_values().collect()
}

/// Sums the totals by decision, and returns those with the most packets.
pub(super) fn most(all: Vec<Stopped>) -> Vec<Stopped> {
    let mut sums = sum_by_decision(all);
    sums.sort_by_key(|stopped| std::cmp::Reverse(stopped.packets));
    sums.truncate(MAX_RANKED);
    sums
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stopped(decision: u128, packets: u64) -> Stopped {
        Stopped { decision: DecisionId(decision), packets, bytes: packets * 100 }
    }

    #[test]
    fn the_newest_report_counts_and_hosts_are_summed() {
        let (mut one, mut other) = (StoppedTotals::default(), StoppedTotals::default());
        one.update(&[stopped(1, 5), stopped(2, 7)], Timestamp::default(), 0);
        let sums = Sums::default();
        one.add_to(&sums);
        other.add_to(&sums);
        one.update(&[stopped(1, 9)], Timestamp::default(), 0);
        other.update(&[stopped(1, 100), stopped(3, 1)], Timestamp::default(), 0);
        let requested = [1, 2].map(DecisionId).into();
        assert_eq!(sum_by_decision(sums.of_decisions(&requested)), [stopped(1, 109), stopped(2, 7)]);
        assert_eq!((one.of_decision(DecisionId(2)), one.of_decision(DecisionId(3))), ((7, 700), (0, 0)));
    }

    #[test]
    fn packets_that_another_coordinator_may_have_counted_are_no_increase() {
        let at = Timestamp::from_secs;
        let increase = |id, packets, since: Option<u64>| Increase {
            stopped: stopped(id, packets),
            only_if_made_since: since.map(at),
        };
        let mut here = StoppedTotals::default();
        here.reconnect(at(100));
        assert_eq!(here.update(&[stopped(1, 50)], at(105), 1), [increase(1, 50, Some(100))]);
        let later = here.update(&[stopped(1, 57), stopped(2, 4)], at(200), 2);
        assert_eq!(later, [increase(1, 7, None), increase(2, 4, None)]);
        assert_eq!(here.update(&[stopped(1, 3), stopped(1, 57)], at(210), 2), []);

        // The responder comes back from another coordinator.
        here.reconnect(at(900));
        assert_eq!(here.of_decision(DecisionId(1)).0, 57);
        assert_eq!(here.update(&[stopped(1, 500)], at(905), 2), []);
        assert_eq!(here.update(&[stopped(1, 501)], at(915), 2), [increase(1, 1, None)]);
    }

    #[test]
    fn the_number_of_decisions_is_bounded() {
        let mut here = StoppedTotals::default();
        let sums = Sums::default();
        here.add_to(&sums);
        for id in 0..10_000_u64 {
            here.update(&[stopped(id.into(), id)], Timestamp::default(), 0);
            assert!(here.totals.len() <= MAX_DECISIONS);
        }
        assert_eq!(here.of_decision(DecisionId(9_999)).0, 9_999);
        assert_eq!(sums.all().len(), here.totals.len());
        drop(here);
        assert_eq!(sums.all(), []);
    }
}
