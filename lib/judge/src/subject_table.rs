//! The table of subjects, split into many small tables, so that none takes long to grow, to age or to search.

use super::{
    policy_scope::{PolicyScope, ScopedKey},
    subject::{SubjectState, SubjectSummary},
    subject_entry::SubjectEntry,
};
use foldhash::quality::FixedState;
use hashbrown::{HashTable, hash_table::Entry};
use std::{borrow::Cow, hash::BuildHasher};

/// Number of shards. With the maximum number of subjects, each has some eight hundred.
pub(super) const SHARDS: usize = 256;

type Shard = HashTable<SubjectEntry>;

#[derive(Debug)]
pub(super) struct SubjectTable {
    shards: Vec<Shard>,
    hashing: FixedState,
    len: usize,
    /// The next shard for ageing and for eviction.
    aging: usize,
    evicting: usize,
    /// Marks the entries that are changed now.
    stamp: u32,
}

impl SubjectTable {
    /// `seed` makes it unpredictable which subjects share a shard.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            shards: (0..SHARDS).map(|_| Shard::new()).collect(),
            hashing: FixedState::with_seed(seed),
            len: 0,
            aging: 0,
            evicting: 0,
            stamp: 1,
        }
    }

    /// Returns the hash and the shard. The shard is chosen by bits of the hash that its own table hardly uses.
    fn shard_of(&self, name: &ScopedKey) -> (u64, usize) {
        let hash = self.hashing.hash_one(name);
        (hash, usize::try_from(hash >> 40).unwrap_or_default() % SHARDS)
    }

    pub(super) fn get(&self, name: &ScopedKey) -> Option<Cow<'_, SubjectState>> {
        let (hash, shard) = self.shard_of(name);
        self.shards.get(shard)?.find(hash, |entry| entry.key == *name).map(SubjectEntry::state)
    }

    pub(super) fn contains(&self, name: &ScopedKey) -> bool {
        let (hash, shard) = self.shard_of(name);
        self.shards.get(shard).is_some_and(|shard| shard.find(hash, |entry| entry.key == *name).is_some())
    }

    pub(super) fn get_mut(&mut self, name: &ScopedKey) -> Option<&mut SubjectState> {
        let (hash, shard) = self.shard_of(name);
        let entry = self.shards.get_mut(shard)?.find_mut(hash, |entry| entry.key == *name)?;
        entry.stamp = self.stamp;
        Some(entry.decompress())
    }

    /// Returns the state of a subject, which is created if needed.
    pub(super) fn entry(&mut self, name: ScopedKey) -> &mut SubjectState {
        let (hash, shard) = self.shard_of(&name);
        let hashing = &self.hashing;
        let found =
            self.shards[shard].entry(hash, |entry| entry.key == name, |entry| hashing.hash_one(entry.key));
        let entry = match found {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(place) => {
                self.len += 1;
                place.insert(SubjectEntry::new(name)).into_mut()
            }
        };
        entry.stamp = self.stamp;
        entry.decompress()
    }

    /// Returns the stamp of the latest changes. Those from now on get a higher one.
    pub(super) fn next_stamp(&mut self) -> u32 {
        self.stamp = self.stamp.saturating_add(1);
        self.stamp - 1
    }

    /// Copies the subject's state from another scope, unless it has one in this scope.
    pub(super) fn copy_from_scope(&mut self, from: PolicyScope, name: ScopedKey) {
        if self.get(&name).is_none()
            && let Some(state) = self.get(&(from, name.1)).map(Cow::into_owned)
        {
            *self.entry(name) = state.with_weight(0);
        }
    }

    pub(super) fn remove(&mut self, name: &ScopedKey) {
        let (hash, shard) = self.shard_of(name);
        let Some(shard) = self.shards.get_mut(shard) else { return };
        if let Ok(entry) = shard.find_entry(hash, |entry| entry.key == *name) {
            entry.remove();
            self.len -= 1;
        }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn shard(&self, place: usize) -> impl Iterator<Item = &SubjectEntry> {
        self.shards.get(place).into_iter().flatten()
    }

    /// Ages at least `at_least` subjects, or all, beginning where the previous call stopped. Removes those for which
    /// `keep` returns false.
    pub(super) fn age(&mut self, at_least: usize, mut keep: impl FnMut(&mut SubjectEntry) -> bool) {
        let mut seen = 0;
        for _ in 0..SHARDS {
            let Some(shard) = self.shards.get_mut(self.aging) else { return };
            let before = shard.len();
            shard.retain(&mut keep);
            self.len -= before - shard.len();
            self.aging = (self.aging + 1) % SHARDS;
            seen += before;
            if seen >= at_least {
                return;
            }
        }
    }

    /// Returns at least `at_least` subjects, or all, with their weights. The choice is unpredictable and covers all
    /// subjects in turn.
    pub(super) fn sample(&mut self, at_least: usize) -> Vec<(ScopedKey, SubjectSummary, usize)> {
        let (from, mut shards, mut seen) = (self.evicting, 0, 0);
        while shards < SHARDS && seen < at_least {
            seen += self.shards.get(self.evicting).map_or(0, Shard::len);
            self.evicting = (self.evicting + 1) % SHARDS;
            shards += 1;
        }
        let chosen = self.shards.iter().cycle().skip(from).take(shards);
        chosen.flatten().map(|entry| (entry.key, entry.summary(), entry.weight())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::subject::SubjectKey;
    use std::{
        collections::BTreeSet,
        net::{IpAddr, Ipv4Addr},
    };

    fn name(number: u32) -> ScopedKey {
        (PolicyScope::default(), SubjectKey::Source(IpAddr::V4(Ipv4Addr::from(number))))
    }

    #[test]
    fn each_step_covers_a_part_and_all_subjects_in_turn() {
        let mut subjects = SubjectTable::new(7);
        (0..20_000).for_each(|number| {
            subjects.entry(name(number));
        });
        let (mut sampled, mut steps) = (BTreeSet::new(), 0);
        while sampled.len() < 20_000 {
            let sample = subjects.sample(1_000);
            assert!((1_000..1_200).contains(&sample.len()), "{}", sample.len());
            sampled.extend(sample.into_iter().map(|(name, ..)| name.1.address()));
            steps += 1;
        }
        assert!(steps <= 20, "{steps}");
        let mut steps = 0;
        while subjects.len() > 0 {
            let before = subjects.len();
            subjects.age(1_000, |_| false);
            assert!((1..1_200).contains(&(before - subjects.len())));
            steps += 1;
        }
        assert!(steps <= 20, "{steps}");
        assert!(subjects.get(&name(1)).is_none());
    }

    #[test]
    fn removing_subjects_leaves_the_others() {
        let mut subjects = SubjectTable::new(7);
        (0..1_000).for_each(|number| {
            subjects.entry(name(number));
        });
        (0..500).for_each(|number| subjects.remove(&name(number)));
        subjects.remove(&name(1));
        let counted = (0..SHARDS).flat_map(|place| subjects.shard(place)).count();
        assert_eq!((subjects.len(), counted), (500, 500));
        assert!(subjects.get(&name(499)).is_none() && subjects.get_mut(&name(500)).is_some());
    }
}
