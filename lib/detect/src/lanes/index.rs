//! A hash index of slots.

use prefetch_index::prefetch_index;

/// Prefetches the cache line at an address.
#[inline]
pub(crate) fn prefetch(address: usize) {
    // The crate only prefetches elements of slices. Address this one relative to an empty slice of bytes.
    let origin: &[u8] = &[];
    prefetch_index(origin, address.wrapping_sub(origin.as_ptr().addr()));
}

/// Number of words in a new index.
const MIN_WORDS: usize = 16;
/// From this number of words on (2 MiB), the index is filled further: a cache miss costs more than probing a
/// few more words.
const LARGE_INDEX: usize = 1 << 18;

/// Maps keyed hashes to slots by open addressing with linear probing. At most half full, or three quarters if
/// it is large, so that nearly every lookup reads a single cache line.
///
/// A word contains the tag, which is half of the hash, and the slot number plus one; zero means empty. The
/// upper bits of the tag determine the preferred position of a word, so words can be moved without reading
/// their keys.
#[derive(Debug)]
pub(crate) struct Index {
    words: Vec<u64>,
    /// Number of bits by which a tag is shifted right to get its preferred position.
    shift: u32,
    len: usize,
}

impl Index {
    /// Creates an index for at least this number of entries.
    pub(crate) fn with_capacity(entries: usize) -> Self {
        let words = entries.saturating_mul(2).next_power_of_two().clamp(MIN_WORDS, 1 << 31);
        // The kernel provides zeroed pages, which use physical memory only once they are written.
        Self { words: vec![0; words], shift: 32 - words.trailing_zeros(), len: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the number of entries at which the index grows.
    #[inline]
    fn max_len(&self) -> usize {
        let words = self.words.len();
        if words < LARGE_INDEX { words / 2 } else { words / 4 * 3 }
    }

    #[inline]
    fn preferred_position(&self, tag: u32) -> usize {
        (tag >> self.shift) as usize
    }

    #[inline]
    fn word(&self, at: usize) -> u64 {
        self.words.get(at & (self.words.len() - 1)).copied().unwrap_or(0)
    }

    /// Returns the slot with this tag that `is_match` accepts.
    #[inline]
    pub(crate) fn find(&self, tag: u32, is_match: impl Fn(u32) -> bool) -> Option<u32> {
        let mut at = self.preferred_position(tag);
        loop {
            let (found, slot) = unpack(self.word(at))?;
            if found == tag && is_match(slot) {
                return Some(slot);
            }
            at += 1;
        }
    }

    /// Predicts the slot of a tag from the first two words alone; 0 if neither has the tag. Written without
    /// branches, which the CPU could not predict in a flood of unknown keys.
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "halves of a word")]
    pub(crate) fn predict(&self, tag: u32) -> u32 {
        let home = self.preferred_position(tag);
        let slot = |word: u64| {
            let mask = u32::from((word >> 32) as u32 == tag).wrapping_neg();
            (word as u32).wrapping_sub(1) & mask
        };
        slot(self.word(home)) | slot(self.word(home + 1))
    }

    /// Returns the address where a lookup of this tag begins, for [`prefetch`].
    #[inline]
    pub(crate) fn lookup_address(&self, tag: u32) -> usize {
        self.words.as_ptr().wrapping_add(self.preferred_position(tag)).addr()
    }

    pub(crate) fn insert(&mut self, tag: u32, slot: u32) {
        if self.len >= self.max_len() {
            self.grow();
        }
        self.place(pack(tag, slot));
        self.len += 1;
    }

    pub(crate) fn remove(&mut self, tag: u32, slot: u32) {
        let mask = self.words.len() - 1;
        let word = pack(tag, slot);
        let mut hole = self.preferred_position(tag);
        loop {
            match self.word(hole) {
                0 => return,
                found if found == word => break,
                _ => hole += 1,
            }
        }
        self.len -= 1;
        // Move the following words up to close the gap, unless that would put one before its preferred
        // position.
        let mut at = hole;
        loop {
            at += 1;
            let word = self.word(at);
            let Some((tag, _)) = unpack(word) else { break };
            let distance = at.wrapping_sub(self.preferred_position(tag)) & mask;
            if distance >= at.wrapping_sub(hole) & mask {
                self.set(hole, word);
                hole = at;
            }
        }
        self.set(hole, 0);
    }

    fn set(&mut self, at: usize, word: u64) {
        let mask = self.words.len() - 1;
        if let Some(place) = self.words.get_mut(at & mask) {
            *place = word;
        }
    }

    fn place(&mut self, word: u64) {
        let Some((tag, _)) = unpack(word) else { return };
        let mut at = self.preferred_position(tag);
        while self.word(at) != 0 {
            at += 1;
        }
        self.set(at, word);
    }

    fn grow(&mut self) {
        let larger = Self::with_capacity(self.words.len());
        let words = std::mem::replace(&mut self.words, larger.words);
        self.shift = larger.shift;
        words.into_iter().for_each(|word| self.place(word));
    }
}

#[inline]
fn pack(tag: u32, slot: u32) -> u64 {
    u64::from(tag) << 32 | u64::from(slot.saturating_add(1))
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "halves of a word")]
fn unpack(word: u64) -> Option<(u32, u32)> {
    (word != 0).then(|| ((word >> 32) as u32, (word as u32).wrapping_sub(1)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        /// Behaves like a map, also with tags that share a position and where the words wrap around.
        #[test]
        fn the_index_behaves_like_a_map(
            steps in proptest::collection::vec((any::<bool>(), prop_oneof![0u32..4, (u32::MAX - 3)..u32::MAX, any::<u32>()], 0u32..40), 0..300),
        ) {
            let mut index = Index::with_capacity(0);
            let mut model = BTreeMap::new();
            for (insert, tag, slot) in steps {
                if insert && !model.contains_key(&slot) {
                    index.insert(tag, slot);
                    model.insert(slot, tag);
                } else if let Some(tag) = model.remove(&slot) {
                    index.remove(tag, slot);
                }
                prop_assert_eq!(index.len(), model.len());
                for (slot, tag) in &model {
                    prop_assert_eq!(index.find(*tag, |found| found == *slot), Some(*slot));
                }
                prop_assert_eq!(index.find(tag, |found| !model.contains_key(&found)), None);
            }
        }
    }
}
