//! A bounded hash table whose entries are also linked into a fixed number of queues ("lanes"), each in order
//! of arrival.
//!
//! There are never more entries than the user's limit. The oldest entry of a lane is found in constant time,
//! so timeouts and evictions never scan. The hash is keyed, because attackers choose the keys.

mod index;

use foldhash::{SharedSeed, quality::FoldHasher};
use index::Index;
pub(crate) use index::prefetch;
use prefetch_index::prefetch_index;
use std::{
    fmt,
    hash::{Hash, Hasher},
};

/// The position of an entry; valid until the entry is removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Slot(u32);

impl Slot {
    pub(crate) const fn of(number: u32) -> Self {
        Self(number)
    }

    #[must_use]
    pub const fn number(self) -> u32 {
        self.0
    }
}

/// Half of a key's hash. Computed once, it serves to find, insert and remove the entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HashTag(u32);

impl HashTag {
    #[cfg(test)]
    pub(crate) const fn of(number: u32) -> Self {
        Self(number)
    }

    #[inline]
    pub(crate) const fn get(self) -> u32 {
        self.0
    }
}

const NO_SLOT: u32 = u32::MAX;

// Aligned to a cache line, fields in this order: a flow's key fills the first line, its value the following
// ones.
#[repr(C, align(64))]
struct LaneEntry<K, V> {
    key: K,
    tag: u32,
    previous: u32,
    next: u32,
    lane: u8,
    occupied: Occupied,
    value: V,
}

/// Marks an occupied place. Most values of this byte are unused, so `Option` stores its discriminant here,
/// next to the key, and reading it touches no other cache line.
#[derive(Clone, Copy)]
#[repr(u8)]
enum Occupied {
    Yes = 1,
}

#[derive(Debug, Clone, Copy)]
struct Lane {
    first: u32,
    last: u32,
    len: usize,
}

/// A hash table with `N` lanes; see the module documentation.
pub struct LaneTable<K, V, const N: usize> {
    entries: Vec<Option<LaneEntry<K, V>>>,
    free: Vec<u32>,
    index: Index,
    lanes: [Lane; N],
    seed: u64,
    shared: SharedSeed,
}

impl<K, V, const N: usize> fmt::Debug for LaneTable<K, V, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Leave out the seed: knowing it, an attacker could create colliding keys.
        f.debug_struct("Lanes").field("lanes", &self.lanes).finish_non_exhaustive()
    }
}

impl<K: Hash + Eq, V, const N: usize> LaneTable<K, V, N> {
    /// Memory per entry in bytes: the entry, its number in the list of free places, and four words of the
    /// index, which is at least a quarter full.
    pub const ENTRY_BYTES: usize =
        size_of::<Option<LaneEntry<K, V>>>() + size_of::<u32>() + 4 * size_of::<u64>();

    /// Creates an empty table that allocates memory as entries are added.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::with_capacity(seed, 0)
    }

    /// Reserves address space for this number of entries, so that entries are never moved. Physical memory is
    /// still used only as they are added. The index grows with the entries, since a small one stays in the
    /// CPU caches.
    #[must_use]
    pub fn with_capacity(seed: u64, entries: usize) -> Self {
        Self {
            entries: Vec::with_capacity(entries),
            free: Vec::with_capacity(entries),
            index: Index::with_capacity(0),
            lanes: [Lane { first: NO_SLOT, last: NO_SLOT, len: 0 }; N],
            // With the seed 0 of replays, all keys that begin with a zero word would have the same hash.
            seed: seed ^ 0x243f_6a88_85a3_08d3,
            shared: SharedSeed::from_u64(seed.rotate_left(32) ^ 0x6e65_7467_7561_7264),
        }
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.index.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.index.len() == 0
    }

    /// Returns the number of entries in a lane.
    #[must_use]
    pub fn lane_len(&self, lane: usize) -> usize {
        self.lanes.get(lane).map_or(0, |lane| lane.len)
    }

    /// Returns the keyed hash of any value.
    #[must_use]
    #[inline]
    pub fn hash<T: Hash + ?Sized>(&self, value: &T) -> u64 {
        let mut hasher = FoldHasher::with_seed(self.seed, &self.shared);
        value.hash(&mut hasher);
        hasher.finish()
    }

    #[must_use]
    #[inline]
    pub fn tag(&self, key: &K) -> HashTag {
        // The upper half has 32 bits.
        HashTag(u32::try_from(self.hash(key) >> 32).unwrap_or(0))
    }

    #[must_use]
    pub fn find(&self, key: &K) -> Option<Slot> {
        self.find_tagged(self.tag(key), key)
    }

    #[must_use]
    #[inline]
    pub fn find_tagged(&self, tag: HashTag, key: &K) -> Option<Slot> {
        self.index.find(tag.0, |at| self.entry(at).is_some_and(|entry| entry.key == *key)).map(Slot)
    }

    /// Returns the address in the index where a lookup of this tag begins, for [`prefetch`].
    #[inline]
    pub(crate) fn lookup_address(&self, tag: HashTag) -> usize {
        self.index.lookup_address(tag.0)
    }

    /// Prefetches the first cache line of an entry.
    #[inline]
    pub fn prefetch(&self, slot: Slot) {
        prefetch_index(&self.entries, slot.0 as usize);
    }

    /// Prefetches all cache lines of an entry.
    #[inline]
    pub fn prefetch_all(&self, slot: Slot) {
        const LINE: usize = 64;
        let place = self.entries.as_ptr().wrapping_add(slot.0 as usize).addr();
        for line in (0..size_of::<Option<LaneEntry<K, V>>>()).step_by(LINE) {
            prefetch(place.wrapping_add(line));
        }
    }

    /// Predicts the entry of a tag from the index alone. The result is arbitrary if there is no such entry.
    #[must_use]
    #[inline]
    pub fn predict(&self, tag: HashTag) -> Slot {
        Slot(self.index.predict(tag.0))
    }

    #[must_use]
    #[inline]
    pub fn get(&self, slot: Slot) -> Option<&V> {
        self.entry(slot.0).map(|entry| &entry.value)
    }

    #[inline]
    pub fn get_mut(&mut self, slot: Slot) -> Option<&mut V> {
        self.entry_mut(slot.0).map(|entry| &mut entry.value)
    }

    /// Returns the value at this position if the entry has this key.
    #[inline]
    pub fn get_mut_if_key(&mut self, slot: Slot, key: &K) -> Option<&mut V> {
        self.entry_mut(slot.0).filter(|entry| entry.key == *key).map(|entry| &mut entry.value)
    }

    #[must_use]
    #[inline]
    pub fn key(&self, slot: Slot) -> Option<&K> {
        self.entry(slot.0).map(|entry| &entry.key)
    }

    /// Returns the oldest entry of a lane.
    #[must_use]
    #[inline]
    pub fn oldest(&self, lane: usize) -> Option<Slot> {
        self.lanes.get(lane).map(|lane| lane.first).filter(|first| *first != NO_SLOT).map(Slot)
    }

    /// Appends a new entry to `lane`. The caller ensures that the key is new and that the limit is not
    /// exceeded.
    pub fn insert(&mut self, key: K, value: V, lane: usize) -> Slot {
        let tag = self.tag(&key);
        self.insert_tagged(tag, key, value, lane)
    }

    /// Appends a new entry to `lane` when the tag of its key is known; see [`Self::insert`].
    pub fn insert_tagged(&mut self, tag: HashTag, key: K, value: V, lane: usize) -> Slot {
        let entry = LaneEntry {
            key,
            tag: tag.0,
            previous: NO_SLOT,
            next: NO_SLOT,
            lane: 0,
            occupied: Occupied::Yes,
            value,
        };
        let at = match self.free.pop() {
            Some(at) => {
                if let Some(place) = self.entries.get_mut(at as usize) {
                    *place = Some(entry);
                }
                at
            }
            None => {
                self.entries.push(Some(entry));
                // 2^32 entries would take hundreds of gigabytes; all users have far lower limits.
                u32::try_from(self.entries.len() - 1).unwrap_or(NO_SLOT)
            }
        };
        self.index.insert(tag.0, at);
        self.link(at, lane);
        Slot(at)
    }

    /// Returns the value of a key as the newest entry of the first lane. If the key is new, its value is `new()`,
    /// and the oldest entry of the lane makes space for it if there are `max` entries.
    pub fn renew(&mut self, key: K, max: usize, new: impl FnOnce() -> V) -> Option<&mut V> {
        let slot = match self.find(&key) {
            Some(slot) => {
                self.move_to(slot, 0);
                slot
            }
            None => {
                if self.len() >= max {
                    self.pop_oldest(0);
                }
                self.insert(key, new(), 0)
            }
        };
        self.get_mut(slot)
    }

    /// Moves an entry to the end of a lane, which may be its own.
    pub fn move_to(&mut self, slot: Slot, lane: usize) {
        let Some(queue) = self.lanes.get(lane) else { return };
        // The entry is last already, as when a single flow is busy.
        if queue.last == slot.0 {
            return;
        }
        if self.entry(slot.0).is_some() {
            self.unlink(slot.0);
            self.link(slot.0, lane);
        }
    }

    pub fn remove(&mut self, slot: Slot) -> Option<(K, V)> {
        self.detach(slot)?;
        let entry = self.entries.get_mut(slot.0 as usize)?.take()?;
        self.free.push(slot.0);
        Some((entry.key, entry.value))
    }

    /// Removes an entry and drops it in place, without moving it out.
    pub fn discard(&mut self, slot: Slot) {
        if self.detach(slot).is_none() {
            return;
        }
        if let Some(place) = self.entries.get_mut(slot.0 as usize) {
            *place = None;
            self.free.push(slot.0);
        }
    }

    /// Removes an entry from its lane and from the index.
    fn detach(&mut self, slot: Slot) -> Option<()> {
        let LaneEntry { tag, lane, previous: before, .. } = self.entry(slot.0)?;
        let (tag, lane, is_oldest) = (*tag, usize::from(*lane), *before == NO_SLOT);
        self.unlink(slot.0);
        if is_oldest {
            self.prefetch_next(lane);
        }
        self.index.remove(tag, slot.0);
        Some(())
    }

    /// Returns the second oldest entry of a lane.
    #[must_use]
    #[inline]
    pub fn second_oldest(&self, lane: usize) -> Option<Slot> {
        let oldest = self.entry(self.oldest(lane)?.0)?;
        (oldest.next != NO_SLOT).then_some(Slot(oldest.next))
    }

    /// Returns the entry that follows this one in its lane.
    #[must_use]
    pub fn next_in_lane(&self, slot: Slot) -> Option<Slot> {
        let after = self.entry(slot.0)?.next;
        (after != NO_SLOT).then_some(Slot(after))
    }

    /// Prefetches what removing the next entries of a lane will need. Old entries often expire one after the
    /// other, and loading one from memory takes longer than removing it.
    #[inline]
    fn prefetch_next(&self, lane: usize) {
        let Some(next) = self.second_oldest(lane).and_then(|slot| self.entry(slot.0)) else { return };
        prefetch(self.index.lookup_address(next.tag));
        prefetch_index(&self.entries, next.next as usize);
    }

    /// Removes the oldest entry of a lane and returns it.
    pub fn pop_oldest(&mut self, lane: usize) -> Option<(K, V)> {
        self.oldest(lane).and_then(|slot| self.remove(slot))
    }

    /// Iterates over the keys in order of their slot numbers; `None` for free places.
    pub fn keys_by_slot(&self) -> impl Iterator<Item = Option<&K>> {
        self.entries.iter().map(|entry| entry.as_ref().map(|entry| &entry.key))
    }

    #[inline]
    fn entry(&self, at: u32) -> Option<&LaneEntry<K, V>> {
        self.entries.get(at as usize)?.as_ref()
    }

    #[inline]
    fn entry_mut(&mut self, at: u32) -> Option<&mut LaneEntry<K, V>> {
        self.entries.get_mut(at as usize)?.as_mut()
    }

    fn link(&mut self, at: u32, lane: usize) {
        let Some(queue) = self.lanes.get_mut(lane) else { return };
        let last = std::mem::replace(&mut queue.last, at);
        queue.len += 1;
        if last == NO_SLOT {
            queue.first = at;
        }
        if let Some(entry) = self.entry_mut(last) {
            entry.next = at;
        }
        if let Some(entry) = self.entry_mut(at) {
            // No table has more than a few lanes.
            entry.lane = u8::try_from(lane).unwrap_or(u8::MAX);
            (entry.previous, entry.next) = (last, NO_SLOT);
        }
    }

    fn unlink(&mut self, at: u32) {
        let Some((lane, before, after)) = self.entry(at).map(|e| (e.lane, e.previous, e.next)) else {
            return;
        };
        if let Some(entry) = self.entry_mut(before) {
            entry.next = after;
        }
        if let Some(entry) = self.entry_mut(after) {
            entry.previous = before;
        }
        if let Some(queue) = self.lanes.get_mut(usize::from(lane)) {
            queue.len -= 1;
            if before == NO_SLOT {
                queue.first = after;
            }
            if after == NO_SLOT {
                queue.last = before;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::VecDeque;

    #[derive(Debug, Clone)]
    enum Operation {
        Touch(u8, usize),
        Remove(u8),
        Pop(usize),
    }

    fn step() -> impl Strategy<Value = Operation> {
        prop_oneof![
            (0u8..20, 0usize..3).prop_map(|(key, lane)| Operation::Touch(key, lane)),
            (0u8..20).prop_map(Operation::Remove),
            (0usize..3).prop_map(Operation::Pop),
        ]
    }

    proptest! {
        /// The table behaves like three plain queues.
        #[test]
        fn lanes_preserve_the_order_of_arrival(steps in proptest::collection::vec(step(), 0..200), seed: u64) {
            let mut lanes: LaneTable<u8, u8, 3> = LaneTable::new(seed);
            let mut model: [VecDeque<u8>; 3] = Default::default();
            for step in steps {
                match step {
                    Operation::Touch(key, lane) => {
                        model.iter_mut().for_each(|queue| queue.retain(|k| *k != key));
                        model[lane].push_back(key);
                        match lanes.find(&key) {
                            Some(slot) => lanes.move_to(slot, lane),
                            None => { lanes.insert(key, key, lane); }
                        }
                    }
                    Operation::Remove(key) => {
                        model.iter_mut().for_each(|queue| queue.retain(|k| *k != key));
                        if let Some(slot) = lanes.find(&key) {
                            prop_assert_eq!(lanes.remove(slot), Some((key, key)));
                        }
                    }
                    Operation::Pop(lane) => {
                        prop_assert_eq!(lanes.pop_oldest(lane).map(|(key, _)| key), model[lane].pop_front());
                    }
                }
                for (lane, queue) in model.iter().enumerate() {
                    prop_assert_eq!(lanes.lane_len(lane), queue.len());
                    let oldest = lanes.oldest(lane).and_then(|slot| lanes.key(slot).copied());
                    prop_assert_eq!(oldest, queue.front().copied());
                }
                prop_assert_eq!(lanes.len(), model.iter().map(VecDeque::len).sum::<usize>());
            }
        }
    }
}
