//! Counters of all facts, for one subject in one window.

use super::Fact;
use serde::{Deserialize, Serialize};

/// One counter for each [`Fact`]. Adding saturates. Serialised as the list of facts that were counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<(Fact, u64)>", into = "Vec<(Fact, u64)>")]
pub struct FactCounters([u64; Fact::ALL.len()]);

impl Default for FactCounters {
    fn default() -> Self {
        Self([0; Fact::ALL.len()])
    }
}

impl From<Vec<(Fact, u64)>> for FactCounters {
    fn from(counted: Vec<(Fact, u64)>) -> Self {
        let mut counters = Self::default();
        counted.into_iter().for_each(|(fact, count)| counters.add(fact, count));
        counters
    }
}

impl From<FactCounters> for Vec<(Fact, u64)> {
    fn from(counters: FactCounters) -> Self {
        counters.iter().collect()
    }
}

impl FactCounters {
    #[must_use]
    #[inline]
    pub fn get(&self, fact: Fact) -> u64 {
        self.0.get(fact as usize).copied().unwrap_or(0)
    }

    #[inline]
    pub fn add(&mut self, fact: Fact, count: u64) {
        if let Some(slot) = self.0.get_mut(fact as usize) {
            *slot = slot.saturating_add(count);
        }
    }

    /// Whether nothing was counted.
    #[must_use]
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.iter().fold(0, |any, count| any | count) == 0
    }

    pub fn merge(&mut self, other: &Self) {
        for (own, added) in self.0.iter_mut().zip(other.0) {
            *own = own.saturating_add(added);
        }
    }

    /// Returns the facts with a count above 0, in the order of [`Fact::ALL`].
    pub fn iter(&self) -> impl Iterator<Item = (Fact, u64)> + '_ {
        Fact::ALL.iter().map(|fact| (*fact, self.get(*fact))).filter(|(_, count)| *count > 0)
    }
}
