//! Reads and tracks the contents of our sets.

use super::{
    expiry_counts::ExpiryCounts,
    ipset::{IpSet, SetOptions},
    sets::{Family, Set},
};
use crate::backend::Stopped;
use netguard_core::{
    plan::{Action, Element},
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    time::Duration,
};

/// Default maximum number of elements in one set: four times what a ledger may have. Memory is only used for
/// existing elements.
pub(super) const MAX_ELEMENTS: u32 = 1 << 22;
/// Maximum timeout in the kernel, in seconds (`IPSET_MAX_TIMEOUT`): 24 days and 20 hours.
pub(super) const MAX_TIMEOUT_SECONDS: u32 = 2_147_483;
/// An element with a longer lifetime than the kernel's maximum is renewed when less than this is left of its
/// timeout.
const RENEW_BELOW_SECONDS: u32 = MAX_TIMEOUT_SECONDS / 2;
/// With at least this many elements, whole sets are read and written.
pub(super) const BULK_THRESHOLD: usize = 2_000;

/// Elements with their expiry times.
pub(super) type Elements = BTreeMap<Element, Timestamp>;

/// What the responder knows about our sets in addition to the kernel's data.
#[derive(Debug)]
pub(super) struct SetContents {
    pub ipset: IpSet,
    pub max_elements: u32,
    /// The sets for the IP versions that this host supports.
    pub sets: Vec<Set>,
    pub expiry_counts: BTreeMap<Set, ExpiryCounts>,
    /// Elements with a longer lifetime than the kernel's maximum, with their expiry times.
    pub long_lived: Elements,
    /// The elements written last. The kernel reports whether it holds a single element, but not its timeout.
    pub last_written: Elements,
}

impl SetContents {
    pub(super) fn new(ipset: IpSet, max_elements: u32, families: &[Family]) -> Self {
        Self {
            ipset,
            max_elements,
            sets: Set::all().filter(|set| families.contains(&set.family)).collect(),
            expiry_counts: BTreeMap::new(),
            long_lived: BTreeMap::new(),
            last_written: BTreeMap::new(),
        }
    }

    /// Returns the options for creating a decision set with an expected size of `count` elements.
    pub(super) fn set_options(&self, set: Set, count: u64) -> SetOptions {
        SetOptions {
            kind: set.set_type(),
            family: set.family,
            timeout: 0,
            counters: true,
            max_elements: self.max_elements,
            hash_size: u32::try_from(count / 2).unwrap_or(u32::MAX).clamp(1024, self.max_elements.max(1024)),
            netmask: None,
        }
    }

    /// Returns all elements. Removes those that NetGuard did not add, and describes them in `faults`.
    pub(super) fn read_all(&mut self, now: Timestamp, faults: &mut Vec<String>) -> io::Result<Elements> {
        let mut elements = Elements::new();
        let mut expiry_counts = BTreeMap::new();
        for set in self.sets.clone() {
            let mut counts = ExpiryCounts::default();
            let mut foreign = Vec::new();
            let long = &self.long_lived;
            self.ipset.dump(set, &set.name(), |found| {
                if found.is_foreign {
                    foreign.push(found.element);
                    return;
                }
                let until = expiry_of(long, &found.element, found.timeout, now);
                counts.add(found.timeout.map_or(until, |left| now.saturating_add(to_duration(left))));
                elements.insert(found.element, until);
            })?;
            if let Some(first) = foreign.first() {
                faults.push(format!("{} had {}, which NetGuard did not add", set.name(), first.target));
                self.ipset.remove(&set.name(), &foreign)?;
            }
            expiry_counts.insert(set, counts);
        }
        self.expiry_counts = expiry_counts;
        self.last_written.clear();
        self.long_lived.retain(|element, until| *until > now && elements.contains_key(element));
        Ok(elements)
    }

    /// Returns the renewals of those `held` elements that would end before their time, because that is beyond the
    /// kernel's longest timeout.
    pub(super) fn due_renewals(&self, held: &Elements) -> Vec<Action> {
        let due = self
            .long_lived
            .iter()
            .filter(|(element, until)| held.get(element).is_some_and(|end| end < until));
        due.map(|(element, until)| Action::Extend { element: *element, expires_at: *until }).collect()
    }

    /// Whether the kernel's number of elements cannot be explained by what was written.
    pub(super) fn has_unexpected_counts(&mut self, now: Timestamp) -> io::Result<bool> {
        for (set, counts) in &self.expiry_counts {
            let count = self.ipset.read_header(&set.name())?.map_or(0, |head| u64::from(head.count));
            if !counts.count_range(now).contains(&count) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns which of these elements the kernel holds, and until when.
    pub(super) fn read(&mut self, wanted: &BTreeSet<Element>, now: Timestamp) -> io::Result<Elements> {
        let mut held = Elements::new();
        let mut unknown: BTreeMap<Set, BTreeSet<Element>> = BTreeMap::new();
        for element in wanted {
            let set = Set::of(element);
            match self.last_written.get(element) {
                // Reading the whole set is faster than one request for each element.
                _ if wanted.len() >= BULK_THRESHOLD => {
                    unknown.entry(set).or_default().insert(*element);
                }
                Some(&until) => {
                    if self.ipset.contains(set, element)? {
                        held.insert(*element, until);
                    }
                }
                None => {
                    if self.ipset.contains(set, element)? {
                        unknown.entry(set).or_default().insert(*element);
                    }
                }
            }
        }
        for (set, requested) in unknown {
            let long = &self.long_lived;
            self.ipset.dump(set, &set.name(), |found| {
                if requested.contains(&found.element) && !found.is_foreign {
                    held.insert(found.element, expiry_of(long, &found.element, found.timeout, now));
                }
            })?;
        }
        Ok(held)
    }

    /// Returns the `limit` elements that stopped most packets.
    pub(super) fn top_stopped(&mut self, limit: usize) -> io::Result<Vec<(Element, Stopped)>> {
        // The list is cut whenever it reaches twice the limit, so that a million elements need no memory.
        let mut top: Vec<(Element, Stopped)> = Vec::new();
        let cut = |top: &mut Vec<(Element, Stopped)>| {
            top.sort_unstable_by(|(a, x), (b, y)| y.packets.cmp(&x.packets).then(a.cmp(b)));
            top.truncate(limit);
        };
        for set in self.sets.clone().into_iter().filter(|set| !set.is_shield()) {
            self.ipset.dump(set, &set.name(), |found| {
                if found.stopped.packets > 0 && !found.is_foreign {
                    top.push((found.element, found.stopped));
                    if top.len() >= limit.saturating_mul(2).max(64) {
                        cut(&mut top);
                    }
                }
            })?;
        }
        cut(&mut top);
        Ok(top)
    }
}

/// Returns the expiry time of an element with `timeout` seconds left in the kernel. For an element with a
/// longer lifetime than the kernel's maximum, this is the wanted expiry time, as long as it need not be
/// renewed yet.
fn expiry_of(long: &Elements, element: &Element, timeout: Option<u32>, now: Timestamp) -> Timestamp {
    let Some(left) = timeout else { return Timestamp::MAX_SANE };
    match long.get(element) {
        Some(&until) if left >= RENEW_BELOW_SECONDS => until,
        _ => now.saturating_add(to_duration(left)),
    }
}

pub(super) fn to_duration(seconds: u32) -> Duration {
    Duration::from_secs(u64::from(seconds))
}
