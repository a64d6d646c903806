//! Matches of packs' rules in one sub-window.

use super::values::CompactDistinct;
use netguard_core::{evidence::RuleMatches, rules::RuleKey};
use serde::{Deserialize, Serialize};

/// Maximum number of entries. Those of the first keys are kept, so that the order of arrival does not matter.
const MAX_ENTRIES: usize = 256;

/// Matches by rule and proof, sorted.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RuleCounts(Vec<RuleCount>);

#[derive(Debug, Clone, Serialize, Deserialize)]
struct RuleCount {
    rule: RuleKey,
    is_proven: bool,
    matches: u32,
    values: CompactDistinct,
}

impl RuleCount {
    const fn place(&self) -> (RuleKey, bool) {
        (self.rule, self.is_proven)
    }
}

impl RuleCounts {
    pub(super) fn add(&mut self, matches: &RuleMatches, max_exact: usize) {
        let count = u32::try_from(matches.count).unwrap_or(u32::MAX);
        if let Some(own) = self.entry(RuleKey::of(&matches.rule), matches.is_proven) {
            own.matches = own.matches.saturating_add(count);
            own.values.add(&matches.values);
            own.values.coarsen(max_exact);
        }
    }

    pub(super) fn merge(&mut self, part: &Self, max_exact: usize) {
        for added in &part.0 {
            if let Some(own) = self.entry(added.rule, added.is_proven) {
                own.matches = own.matches.saturating_add(added.matches);
                own.values.merge(&added.values);
                own.values.coarsen(max_exact);
            }
        }
    }

    fn entry(&mut self, rule: RuleKey, is_proven: bool) -> Option<&mut RuleCount> {
        let place = self.0.binary_search_by_key(&(rule, is_proven), RuleCount::place);
        let at = place.unwrap_or_else(|at| at);
        if place.is_err() && at < MAX_ENTRIES {
            self.0.insert(at, RuleCount { rule, is_proven, matches: 0, values: CompactDistinct::default() });
            self.0.truncate(MAX_ENTRIES);
        }
        self.0.get_mut(at)
    }

    /// Reduces the memory of the values when the sub-window moves to a slower ring.
    pub(super) fn coarsen(&mut self, max_exact: usize) {
        for own in &mut self.0 {
            own.values.coarsen(max_exact);
            own.values.shrink();
        }
    }

    pub(super) fn rules(&self) -> impl Iterator<Item = RuleKey> {
        self.0.iter().map(|own| own.rule)
    }

    /// Returns the number of matches of a rule, all or only those with proof.
    pub(super) fn matches(&self, rule: RuleKey, only_proven: bool) -> u64 {
        self.of(rule, only_proven).map(|own| u64::from(own.matches)).sum()
    }

    /// Returns the values of a rule, all or only those with proof.
    pub(super) fn values(&self, rule: RuleKey, only_proven: bool) -> impl Iterator<Item = &CompactDistinct> {
        self.of(rule, only_proven).map(|own| &own.values)
    }

    fn of(&self, rule: RuleKey, only_proven: bool) -> impl Iterator<Item = &RuleCount> {
        self.0.iter().filter(move |own| own.rule == rule && (own.is_proven || !only_proven))
    }

    pub(super) fn weight(&self) -> usize {
        self.0.capacity() * size_of::<RuleCount>()
            + self.0.iter().map(|own| own.values.weight()).sum::<usize>()
    }
}
