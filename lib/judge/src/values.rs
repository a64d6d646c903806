//! Counts distinct values in as little memory as their number needs.

use super::bitmap::{Bitmap, CoarseBitmap, FineBitmap};
use netguard_core::evidence::{Distinct, DistinctValues, estimate};
use serde::{Deserialize, Serialize};

/// Number of values stored exactly; a bitmap replaces more. Equals the number that a sensor sends exactly.
pub(super) const EXACT_MAX: usize = 64;
/// The same limit in slow rings, see [`CompactDistinct::coarsen`].
pub(super) const EXACT_MAX_COARSE: usize = 16;

/// Counts distinct values like [`Distinct`], which it is filled from: exactly while there are few. Most sources try
/// one port on one host, so the first values need no allocation. Ports and IPv4 addresses take half the memory of
/// other values.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[allow(clippy::box_collection, reason = "two words instead of four, in each of a million sets")]
pub(super) enum CompactDistinct {
    /// The number of values, and the values in any order.
    Few(u8, [u32; 3]),
    /// Sorted values.
    Short(Box<Vec<u32>>),
    Long(Box<Vec<u64>>),
    Fine(Box<FineBitmap>),
    /// For slow rings.
    Coarse(Box<CoarseBitmap>),
}

impl Default for CompactDistinct {
    fn default() -> Self {
        Self::Few(0, [0; 3])
    }
}

impl CompactDistinct {
    /// Returns the values while they are stored exactly.
    pub(super) fn exact(&self) -> Option<impl Iterator<Item = u64> + '_> {
        let (short, long): (&[u32], &[u64]) = match self {
            Self::Few(count, few) => (few.get(..usize::from(*count)).unwrap_or_default(), &[]),
            Self::Short(values) => (values, &[]),
            Self::Long(values) => (&[], values),
            Self::Fine(_) | Self::Coarse(_) => return None,
        };
        Some(short.iter().map(|value| u64::from(*value)).chain(long.iter().copied()))
    }

    pub(super) fn insert(&mut self, value: u64) {
        match (&mut *self, u32::try_from(value)) {
            (Self::Few(count, few), Ok(value)) => {
                if few.iter().take(usize::from(*count)).any(|known| *known == value) {
                    return;
                }
                if let Some(place) = few.get_mut(usize::from(*count)) {
                    *place = value;
                    *count += 1;
                    return;
                }
                let mut values: Vec<u32> = Vec::with_capacity(few.len() + 1);
                values.extend(few.iter().chain([&value]));
                values.sort_unstable();
                *self = Self::Short(Box::new(values));
            }
            (Self::Short(values), Ok(value)) => {
                if let Err(at) = values.binary_search(&value) {
                    values.insert(at, value);
                }
            }
            (Self::Long(values), _) => {
                if let Err(at) = values.binary_search(&value) {
                    values.insert(at, value);
                }
            }
            (Self::Fine(bits), _) => bits.add_values(std::iter::once(value)),
            (Self::Coarse(bits), _) => bits.add_values(std::iter::once(value)),
            (Self::Few(..) | Self::Short(_), Err(_)) => {
                let mut values: Vec<u64> = self.exact().into_iter().flatten().chain([value]).collect();
                values.sort_unstable();
                *self = Self::Long(Box::new(values));
            }
        }
        if self.exact_len() > EXACT_MAX {
            *self = Self::Fine(self.to_bitmap());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self, Self::Few(0, _))
    }

    /// Whether the values equal those of `other`. False if there are too many to compare.
    pub(super) fn equals(&self, other: &Distinct) -> bool {
        let DistinctValues::Exact(other) = other.values() else { return false };
        self.exact_count() == Some(other.len())
            && self.exact().into_iter().flatten().all(|value| other.binary_search(&value).is_ok())
    }

    /// As [`Self::equals`], for another compact set.
    pub(super) fn equals_exactly(&self, other: &Self) -> bool {
        let has = |value| other.exact().into_iter().flatten().any(|known| known == value);
        let count = self.exact_count();
        count.is_some() && count == other.exact_count() && self.exact().into_iter().flatten().all(has)
    }

    /// Returns the number of values while they are stored exactly.
    fn exact_count(&self) -> Option<usize> {
        match self {
            Self::Few(count, _) => Some(usize::from(*count)),
            Self::Short(_) | Self::Long(_) => Some(self.exact_len()),
            Self::Fine(_) | Self::Coarse(_) => None,
        }
    }

    /// Returns the number of values that are stored exactly in an allocation.
    fn exact_len(&self) -> usize {
        match self {
            Self::Short(values) => values.len(),
            Self::Long(values) => values.len(),
            _ => 0,
        }
    }

    /// Converts exact values to a bitmap.
    fn to_bitmap<const WORDS: usize>(&self) -> Box<Bitmap<WORDS>> {
        let mut bits = Box::new(Bitmap::new());
        if let Some(values) = self.exact() {
            bits.add_values(values);
        }
        bits
    }

    pub(super) fn add(&mut self, added: &Distinct) {
        match (added.values(), &mut *self) {
            (DistinctValues::Exact(values), Self::Fine(own)) => own.add_values(values.iter().copied()),
            (DistinctValues::Exact(values), Self::Coarse(own)) => own.add_values(values.iter().copied()),
            (DistinctValues::Exact(values), _) => values.iter().for_each(|value| self.insert(*value)),
            (DistinctValues::Sketch(sketch), Self::Fine(own)) => own.add_sketch(sketch),
            (DistinctValues::Sketch(sketch), Self::Coarse(own)) => own.add_sketch(sketch),
            (DistinctValues::Sketch(sketch), _) => {
                let mut bits = self.to_bitmap();
                bits.add_sketch(sketch);
                *self = Self::Fine(bits);
            }
        }
    }

    pub(super) fn merge(&mut self, added: &Self) {
        match (added, &mut *self) {
            (Self::Fine(added), Self::Fine(own)) => own.merge(added),
            (Self::Fine(added), Self::Coarse(own)) => own.merge(added),
            (Self::Fine(added), _) => {
                let mut bits = self.to_bitmap();
                bits.merge(added);
                *self = Self::Fine(bits);
            }
            (Self::Coarse(added), _) => {
                let mut bits = self.to_coarse_bitmap();
                bits.merge(added);
                *self = Self::Coarse(bits);
            }
            (_, Self::Fine(own)) => own.add_values(added.exact().into_iter().flatten()),
            (_, Self::Coarse(own)) => own.add_values(added.exact().into_iter().flatten()),
            _ => added.exact().into_iter().flatten().for_each(|value| self.insert(value)),
        }
    }

    /// Limits the number of exact values; a larger set is converted to a coarse bitmap. Keeps bitmaps unchanged if
    /// any number is allowed.
    pub(super) fn coarsen(&mut self, max_exact: usize) {
        let is_many = matches!(self, Self::Fine(_)) && max_exact < usize::MAX;
        if is_many || self.exact_len() > max_exact {
            *self = Self::Coarse(self.to_coarse_bitmap());
        }
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        match self {
            Self::Short(values) => values.shrink_to_fit(),
            Self::Long(values) => values.shrink_to_fit(),
            _ => {}
        }
    }

    fn to_coarse_bitmap(&self) -> Box<CoarseBitmap> {
        let mut bits = self.to_bitmap();
        match self {
            Self::Fine(own) => bits.merge(own),
            Self::Coarse(own) => bits.merge(own),
            _ => {}
        }
        bits
    }

    pub(super) fn count(&self) -> u64 {
        match self {
            Self::Few(count, _) => u64::from(*count),
            Self::Short(values) => values.len() as u64,
            Self::Long(values) => values.len() as u64,
            Self::Fine(bits) => estimate(bits.estimate()),
            Self::Coarse(bits) => estimate(bits.estimate()),
        }
    }

    /// Returns the number of distinct values in all `sets` together; exact if all sets are.
    pub(super) fn count_union<'a>(mut sets: impl Iterator<Item = &'a Self>) -> u64 {
        let Some(first) = sets.next() else { return 0 };
        let Some(second) = sets.next() else { return first.count() };
        let mut values: Vec<u64> = Vec::new();
        let (mut many, mut slow): (Option<FineBitmap>, Option<CoarseBitmap>) = (None, None);
        for set in [first, second].into_iter().chain(sets) {
            match set {
                Self::Few(count, few) => {
                    values.extend(few.iter().take(usize::from(*count)).map(|value| u64::from(*value)));
                }
                Self::Short(set_values) => values.extend(set_values.iter().map(|value| u64::from(*value))),
                Self::Long(set_values) => values.extend_from_slice(set_values),
                Self::Fine(set_values) => many.get_or_insert_with(FineBitmap::new).merge(set_values),
                Self::Coarse(set_values) => slow.get_or_insert_with(CoarseBitmap::new).merge(set_values),
            }
        }
        // A stable sort uses the parts that are already sorted.
        values.sort();
        values.dedup();
        match (many, slow) {
            (None, None) => values.len() as u64,
            (Some(mut many), None) => {
                many.add_values(values.into_iter());
                estimate(many.estimate())
            }
            (many, Some(mut slow)) => {
                many.iter().for_each(|many| slow.merge(many));
                slow.add_values(values.into_iter());
                estimate(slow.estimate())
            }
        }
    }

    /// Removes values from `end` on, while they are stored exactly.
    pub(super) fn retain_below(&mut self, end: u16) {
        let end = u64::from(end);
        if self.exact().is_some_and(|mut values| values.any(|value| value >= end)) {
            let all = std::mem::take(self);
            all.exact()
                .into_iter()
                .flatten()
                .filter(|value| *value < end)
                .for_each(|value| self.insert(value));
        }
    }

    /// Returns the approximate memory beyond the value itself.
    pub(super) fn weight(&self) -> usize {
        match self {
            Self::Few(..) => 0,
            Self::Short(values) => size_of::<Vec<u32>>() + values.capacity() * size_of::<u32>(),
            Self::Long(values) => size_of::<Vec<u64>>() + values.capacity() * size_of::<u64>(),
            Self::Fine(_) => size_of::<FineBitmap>(),
            Self::Coarse(_) => size_of::<CoarseBitmap>(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_set_takes_two_words() {
        assert_eq!(size_of::<CompactDistinct>(), 16);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn counts_equal_those_of_the_source(
            sets in proptest::collection::vec(
                proptest::collection::vec(prop_oneof![0u64..100, any::<u64>()], 0..120),
                1..6,
            ),
        ) {
            let (mut values, mut distinct) = (CompactDistinct::default(), Distinct::default());
            let mut parts = Vec::new();
            for set in sets {
                let mut added = Distinct::default();
                set.into_iter().for_each(|value| added.insert(value));
                values.add(&added);
                distinct.merge(&added);
                let mut part = CompactDistinct::default();
                part.add(&added);
                parts.push(part);
            }
            let mut merged = CompactDistinct::default();
            parts.iter().for_each(|part| merged.merge(part));
            let count = distinct.count();
            for found in [values.count(), merged.count(), CompactDistinct::count_union(parts.iter())] {
                prop_assert!((count * 8 / 10..=count * 12 / 10).contains(&found), "{found} of {count}");
                prop_assert!(count > 64 || found == count);
            }
            let mut slow = values.clone();
            slow.coarsen(EXACT_MAX_COARSE);
            parts.iter_mut().for_each(|part| part.coarsen(EXACT_MAX_COARSE));
            for found in [slow.count(), CompactDistinct::count_union(parts.iter()), CompactDistinct::count_union([&values, &slow].into_iter())] {
                prop_assert!((count * 7 / 10..=count * 13 / 10 + 1).contains(&found), "{found} of {count}");
                prop_assert!(count > 16 || found == count);
            }
            prop_assert!(slow.weight() <= 160);
        }
    }
}
