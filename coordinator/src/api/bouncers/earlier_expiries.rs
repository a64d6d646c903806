//! Expiry times that bouncers may have received for decisions that were prolonged since.
//!
//! Some bouncers store the first expiry time of a source and ignore later ones until it has passed. A prolonged
//! decision is therefore sent again after an earlier expiry time of it has passed.

use super::positions::FULL_LIST_INTERVAL;
use netguard_cluster::raft::Consensus;
use netguard_core::{decision::DecisionId, time::Timestamp};
use netguard_ledger::{Change, Ledger};
use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex, PoisonError},
};

/// The most expiry times stored, in about 10 MiB. Beyond that, bouncers get the decisions with the next full list.
const MAX_EXPIRIES: usize = 1 << 18;

#[derive(Debug, Default)]
pub(super) struct EarlierExpiries(Mutex<ExpiryTable>);

#[derive(Debug, Default)]
struct ExpiryTable {
    /// The newest state of the ledger that was served to a bouncer.
    last_served: Option<Arc<Ledger>>,
    expiries: BTreeSet<(Timestamp, DecisionId)>,
}

impl EarlierExpiries {
    /// Records the decisions that were prolonged up to this state. Must be called before the state is served.
    pub(super) fn update(&self, consensus: &Consensus, ledger: &Arc<Ledger>, now: Timestamp) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(seen) = known.last_served.clone() {
            if seen.revision() == ledger.revision() {
                return;
            }
            let changes = consensus.changes_after(seen.revision());
            let put =
                changes.iter().flatten().flat_map(|revision| revision.changes.iter()).filter_map(|change| {
                    match change {
                        Change::Put(entry) => Some((entry.decision, entry.expires_at)),
                        _ => None,
                    }
                });
            // The changes since then are not stored any more: compare all decisions in force.
            let all = changes.is_none().then(|| ledger.decisions()).into_iter().flatten();
            known.record_prolonged(&seen, put.chain(all.map(|one| (one.id, one.expires_at))));
        }
        known.last_served = Some(ledger.clone());
        known.remove_old(now);
    }

    /// Returns the decisions of which an earlier expiry time lies between these two times.
    pub(super) fn expired_between(&self, after: Timestamp, until: Timestamp) -> Vec<DecisionId> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let passed = known.expiries.range((after, DecisionId(0))..=(until, DecisionId(u128::MAX)));
        passed.map(|(_, decision)| *decision).collect()
    }
}

impl ExpiryTable {
    /// Removes expiry times that passed so long ago that every client has received the full list since.
    fn remove_old(&mut self, now: Timestamp) {
        self.expiries = self.expiries.split_off(&(now.saturating_sub(FULL_LIST_INTERVAL), DecisionId(0)));
    }

    /// Records decisions with their expiry times, in the order in which these were set.
    fn record_prolonged(&mut self, seen: &Ledger, given: impl Iterator<Item = (DecisionId, Timestamp)>) {
        let mut ends: HashMap<DecisionId, Timestamp> = HashMap::new();
        for (decision, end) in given {
            let before = ends.insert(decision, end).or_else(|| Some(seen.decision(decision)?.expires_at));
            if let Some(before) = before.filter(|before| *before < end)
                && self.expiries.len() < MAX_EXPIRIES
            {
                self.expiries.insert((before, decision));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_expiry_times_is_bounded_and_old_ones_are_removed() {
        let at = Timestamp::from_secs;
        let (ends, ledger) = (EarlierExpiries::default(), Ledger::new());
        let twice =
            |n| [(DecisionId(n), at(10_000)), (DecisionId(n), at(20_000)), (DecisionId(n), at(15_000))];
        ends.0.lock().unwrap().record_prolonged(&ledger, (1..=2).flat_map(twice));
        assert_eq!(ends.expired_between(at(9_000), at(10_000)), [DecisionId(1), DecisionId(2)]);
        assert_eq!(ends.expired_between(at(10_001), at(15_000)), []);
        ends.0.lock().unwrap().record_prolonged(&ledger, (1..=1 << 19).flat_map(twice));
        assert_eq!(ends.0.lock().unwrap().expiries.len(), MAX_EXPIRIES);
        ends.0.lock().unwrap().remove_old(at(10_001).saturating_add(FULL_LIST_INTERVAL));
        assert_eq!(ends.expired_between(at(0), at(20_000)), []);
    }
}
