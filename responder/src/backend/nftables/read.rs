//! Reads elements from the kernel.

use super::{
    Elements, Nftables,
    listing::Listing,
    netlink::RawElement,
    netlink_error,
    sets::Set,
    shards::{KernelSet, ShardedSets},
};
use crate::backend::BackendError;
use netguard_core::{plan::Element, time::Timestamp};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// If at least this many elements of one set are wanted, the whole set is read, which is faster than one
/// request for each.
const READ_WHOLE_SET_FROM: usize = 512;
/// A set that grows from nothing to its largest size doubles fewer times than this.
const DUMPS_DURING_RESIZING: usize = 16;

impl Nftables {
    /// Returns all elements of the table. Remembers which sharded sets have elements outside their shards, so
    /// that these are moved.
    pub(super) fn read_all(&mut self, listing: &Listing, now: Timestamp) -> Result<Elements, BackendError> {
        let began = std::time::Instant::now();
        let mut elements = Vec::new();
        let sharded = listing.sharded_sets();
        self.outside_shards.clear();
        for set in Set::ALWAYS.iter().copied().chain(listing.on_demand_sets()) {
            if sharded.contains(set) {
                let held = elements.len();
                self.read_into(&mut elements, KernelSet::unsharded(set), (now, began))?;
                if elements.len() > held {
                    self.outside_shards.insert(set);
                }
            }
            for place in sharded.kernel_sets_of(set) {
                self.read_into(&mut elements, place, (now, began))?;
            }
        }
        // Building the map from sorted elements needs no copy and leaves no unused memory.
        elements.sort_unstable();
        Ok(elements.into_iter().collect())
    }

    fn read_into(
        &mut self,
        elements: &mut Vec<(Element, Timestamp)>,
        place: KernelSet,
        (now, began): (Timestamp, std::time::Instant),
    ) -> Result<(), BackendError> {
        // Elements that cannot be converted are not ours: the set has another type. The rest of a timeout
        // counts from when the kernel reports it, which for a million elements may be seconds after `now`.
        let read = |raw: RawElement<'_>| {
            Some((place.set.element(raw.key)?, raw.expires_at(now.saturating_add(began.elapsed()))))
        };
        let netlink = self.netlink()?;
        append_whole(elements, || netlink.dump(&place.to_string(), read)).map_err(netlink_error)
    }

    /// Returns which of these elements the kernel holds, and until when.
    pub(super) fn read_elements(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<Elements, BackendError> {
        let began = std::time::Instant::now();
        let mut by_place: BTreeMap<KernelSet, Vec<Element>> = BTreeMap::new();
        for element in elements {
            if let Some(place) = self.config.sharded.locate(element) {
                by_place.entry(place).or_default().push(*element);
            }
        }
        let mut held = Elements::new();
        for (place, wanted) in by_place {
            // The kernel reports what is left of a timeout, and the earlier sets may have taken seconds.
            let now = now.saturating_add(began.elapsed());
            if wanted.len() >= READ_WHOLE_SET_FROM {
                let all = self.read_set(place, now)?;
                held.extend(wanted.iter().filter_map(|element| Some((*element, *all.get(element)?))));
                continue;
            }
            for element in wanted {
                let until = self
                    .netlink()?
                    .element(place, &Set::key(&element), |raw| Some(raw.expires_at(now)))
                    .map_err(netlink_error)?;
                held.extend(until.map(|until| (element, until)));
            }
        }
        Ok(held)
    }

    /// Returns the elements of one kernel set.
    pub(super) fn read_set(&mut self, place: KernelSet, now: Timestamp) -> Result<Elements, BackendError> {
        let mut held = Vec::new();
        self.read_into(&mut held, place, (now, std::time::Instant::now()))?;
        Ok(held.into_iter().collect())
    }

    /// Counts the elements of each set.
    pub(super) fn count_elements(&mut self, elements: &Elements) {
        self.counts.clear();
        elements
            .keys()
            .filter_map(Set::for_element)
            .for_each(|set| *self.counts.entry(set).or_default() += 1);
    }
}

/// Appends all elements of a set, perhaps some of them several times.
///
/// After a large change, the kernel resizes a set in the background. That changes the order between two pieces of a
/// dump, which then repeats some elements in place of others, without any error.
fn append_whole(
    elements: &mut Vec<(Element, Timestamp)>,
    mut dump: impl FnMut() -> io::Result<Vec<(Element, Timestamp)>>,
) -> io::Result<()> {
    for _ in 0..DUMPS_DURING_RESIZING {
        let mut found = dump()?;
        found.sort_unstable();
        let is_whole = found.array_windows().all(|[(one, _), (next, _)]| one != next);
        elements.append(&mut found);
        if is_whole {
            break;
        }
    }
    Ok(())
}

/// Returns the sets that have more elements than [`SHARD_ABOVE`](super::shards::SHARD_ABOVE) and can be
/// sharded.
pub(super) fn oversized_sets<'a>(
    held: impl Iterator<Item = (&'a Set, &'a usize)>,
    sharded: &ShardedSets,
) -> BTreeSet<Set> {
    use super::shards::{SHARD_ABOVE, can_be_sharded};
    held.filter(|(set, held)| **held > SHARD_ABOVE && can_be_sharded(**set) && !sharded.contains(**set))
        .map(|(set, _)| *set)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance::block;

    #[test]
    fn a_dump_that_repeats_an_element_is_followed_by_another() {
        let held = |last| (block(&format!("192.0.2.{last}")), Timestamp::from_secs(600));
        let mut dumps = [[1, 2, 1], [2, 1, 2], [3, 1, 2], [7, 8, 9]].into_iter();
        let mut elements = Vec::new();
        append_whole(&mut elements, || Ok(dumps.next().unwrap().map(held).to_vec())).unwrap();
        assert_eq!(Elements::from_iter(elements), Elements::from([1, 2, 3].map(held)));
    }
}
