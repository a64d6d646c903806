//! Recognises subjects that return after their eviction, with two Bloom filters that take turns. A flood of new
//! sources replaces the whole table between two probes of a slow sweep.

use super::policy_scope::ScopedKey;
use foldhash::quality::FixedState;
use std::hash::BuildHasher;

/// Size of a filter for each subject that the table can hold: 9.6 MB for 200,000.
const WORDS_PER_SUBJECT: usize = 6;
/// A filter is full with this number of subjects in each word: after 30 replacements of the table. It then takes one
/// in a hundred new subjects for a known one.
const SUBJECTS_PER_WORD: usize = 5;

#[derive(Debug)]
pub(super) struct EvictedSubjects {
    hashing: FixedState,
    /// Empty until a subject is evicted.
    newer: Vec<u64>,
    older: Vec<u64>,
    in_newer: usize,
}

impl EvictedSubjects {
    pub(super) const fn new(seed: u64) -> Self {
        Self { hashing: FixedState::with_seed(!seed), newer: Vec::new(), older: Vec::new(), in_newer: 0 }
    }

    /// Returns the position of a subject's word in a filter, and its four bits there.
    fn place(&self, key: &ScopedKey, filter: &[u64]) -> Option<(usize, u64)> {
        let hash = self.hashing.hash_one(key);
        let word = usize::try_from(hash >> 32).ok()?.checked_rem(filter.len())?;
        Some((word, [0, 6, 12, 18].iter().fold(0, |bits, shift| bits | 1 << ((hash >> shift) % 64))))
    }

    /// Adds a subject of a table that holds `subjects`.
    pub(super) fn insert(&mut self, key: &ScopedKey, subjects: usize) {
        if self.in_newer >= self.newer.len() * SUBJECTS_PER_WORD {
            self.older = std::mem::take(&mut self.newer);
            (self.newer, self.in_newer) = (vec![0; subjects * WORDS_PER_SUBJECT], 0);
        }
        self.in_newer += 1;
        if let Some((at, bits)) = self.place(key, &self.newer)
            && let Some(word) = self.newer.get_mut(at)
        {
            *word |= bits;
        }
    }

    pub(super) fn contains(&self, key: &ScopedKey) -> bool {
        [&self.newer, &self.older].into_iter().any(|filter| {
            let has = |(at, bits): (usize, u64)| filter.get(at).is_some_and(|word| word & bits == bits);
            self.place(key, filter).is_some_and(has)
        })
    }
}
