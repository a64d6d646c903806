//! Packets and bytes that decisions stopped. Responders report totals, so the newest report replaces the older ones.

use netguard_core::decision::DecisionId;
use netguard_proto::convert::Stopped;
use std::collections::{BTreeMap, HashMap, HashSet};

/// The most decisions stored for a responder, which reports at most a thousand. Beyond that, those that stopped the
/// fewest packets are removed.
const MAX_DECISIONS: usize = 2_048;
/// The most decisions that a coordinator names as those that stopped the most: a page of the longest list.
const MAX_RANKED: usize = 10_000;

/// The totals that one responder reported.
#[derive(Debug, Clone, Default)]
pub(super) struct StoppedTotals(HashMap<DecisionId, Stopped>);

impl StoppedTotals {
    pub(super) fn update(&mut self, reported: &[Stopped]) {
        self.0.extend(reported.iter().map(|stopped| (stopped.decision, *stopped)));
        if self.0.len() > MAX_DECISIONS {
            let mut most: Vec<Stopped> = self.0.values().copied().collect();
            most.sort_unstable_by_key(|stopped| std::cmp::Reverse(stopped.packets));
            // Remove half of them, so that this is not necessary with every report.
            most.truncate(MAX_DECISIONS / 2);
            self.0 = most.into_iter().map(|stopped| (stopped.decision, stopped)).collect();
        }
    }

    /// Returns the packets and bytes that a decision stopped.
    pub(super) fn of_decision(&self, decision: DecisionId) -> (u64, u64) {
        self.0.get(&decision).map_or((0, 0), |stopped| (stopped.packets, stopped.bytes))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Stopped> {
        self.0.values().copied()
    }

    /// Returns the totals of `decisions`. Iterates over the smaller of the two collections.
    pub(super) fn of_decisions<'a>(
        &'a self,
        decisions: &'a HashSet<DecisionId>,
    ) -> Box<dyn Iterator<Item = Stopped> + 'a> {
        if decisions.len() < self.0.len() {
            Box::new(decisions.iter().filter_map(|id| self.0.get(id).copied()))
        } else {
            Box::new(self.0.values().filter(|stopped| decisions.contains(&stopped.decision)).copied())
        }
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
        one.update(&[stopped(1, 5), stopped(2, 7)]);
        one.update(&[stopped(1, 9)]);
        other.update(&[stopped(1, 100), stopped(3, 1)]);
        let requested = [1, 2].map(DecisionId).into();
        assert_eq!(
            sum_by_decision(one.of_decisions(&requested).chain(other.of_decisions(&requested))),
            [stopped(1, 109), stopped(2, 7)]
        );
        assert_eq!((one.of_decision(DecisionId(2)), one.of_decision(DecisionId(3))), ((7, 700), (0, 0)));
    }

    #[test]
    fn the_number_of_decisions_is_bounded() {
        let mut here = StoppedTotals::default();
        for id in 0..10_000_u64 {
            here.update(&[stopped(id.into(), id)]);
            assert!(here.0.len() <= MAX_DECISIONS);
        }
        assert_eq!(here.of_decision(DecisionId(9_999)).0, 9_999);
    }
}
