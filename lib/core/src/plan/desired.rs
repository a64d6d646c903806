//! What the cluster wants a firewall to contain.

use super::{CanaryHolds, Element};
use crate::{
    change::{Change, Entry, NeverBlockList, SetDigest},
    decision::{DecisionId, Ports, Target, Verb},
    net::{NeverBlock, NeverBlockEntry, Prefix, is_protected_by, regions_protected_by},
    policy::Policy,
    rollout::{Hold, RolloutId},
    time::Timestamp,
    trace::TraceParent,
};
use std::{collections::BTreeMap, num::NonZeroU64, ops::Bound};

/// What is stored of an entry besides its element. It is small, since a responder may store a million.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct CompactEntry {
    /// Stored as bytes, because a `u128` is aligned to 16 bytes.
    decision: [u8; 16],
    expires_at: Timestamp,
    revision: u64,
    /// Never 0, since rollouts are numbered from 1.
    rollout: Option<NonZeroU64>,
}

impl From<&Entry> for CompactEntry {
    fn from(entry: &Entry) -> Self {
        Self {
            decision: entry.decision.0.to_ne_bytes(),
            expires_at: entry.expires_at,
            revision: entry.revision,
            rollout: entry.rollout.and_then(|rollout| NonZeroU64::new(rollout.0)),
        }
    }
}

impl CompactEntry {
    /// Returns the whole entry. Its trace context is empty, since it is not stored.
    fn to_entry(self, element: &Element) -> Entry {
        Entry {
            decision: DecisionId(u128::from_ne_bytes(self.decision)),
            verb: element.verb,
            target: element.target,
            expires_at: self.expires_at,
            trace: TraceParent::default(),
            revision: self.revision,
            rollout: self.rollout.map(|rollout| RolloutId(rollout.get())),
        }
    }
}

/// Collects the entries of a snapshot that arrives in several messages, before [`Desired::replace`] takes
/// them.
#[derive(Debug, Clone, Default)]
pub struct SnapshotBuilder(Vec<(Element, CompactEntry)>);

impl SnapshotBuilder {
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn extend(&mut self, entries: impl IntoIterator<Item = Entry>) {
        self.0.extend(
            entries.into_iter().map(|entry| (Element::from_entry(&entry), CompactEntry::from(&entry))),
        );
    }
}

/// The verb, whether the prefix is IPv4, and its length.
type PrefixLengthKey = (Verb, bool, u8);

fn prefix_length_key(element: &Element) -> Option<PrefixLengthKey> {
    match element.target {
        Target::Source(prefix) | Target::SourceAt(_, prefix) => {
            Some((element.verb, prefix.is_ipv4(), prefix.prefix_len()))
        }
        Target::Service(_) | Target::Flood(_) => None,
    }
}

/// What the cluster wants enforced at one revision, with the never-block lists of the cluster and of this
/// host.
#[derive(Debug, Clone)]
pub struct Desired {
    entries: BTreeMap<Element, CompactEntry>,
    /// Number of entries for each prefix length in use. A search for wider prefixes only has to try these
    /// lengths.
    lengths: BTreeMap<PrefixLengthKey, usize>,
    cluster_never_block: NeverBlockList,
    /// What must not be blocked on this host, including the built-in entries.
    host_never_block: NeverBlock,
    /// The addresses that this host leaves out of single decisions.
    host_holes: BTreeMap<DecisionId, Vec<Prefix>>,
    throttle_per_minute: u32,
    holds: CanaryHolds,
}

impl Default for Desired {
    /// Contains no entries except the built-in never-block list.
    fn default() -> Self {
        Self {
            entries: BTreeMap::new(),
            lengths: BTreeMap::new(),
            cluster_never_block: NeverBlockList::default(),
            host_never_block: NeverBlock::with_builtin([]),
            host_holes: BTreeMap::new(),
            throttle_per_minute: Policy::default().throttle_per_minute,
            holds: CanaryHolds::default(),
        }
    }
}

impl Desired {
    /// Applies a change of the ledger. Returns the previous entry with the same verb and target.
    pub fn apply(&mut self, change: Change) -> Option<Entry> {
        match change {
            Change::Put(entry) => self.insert(entry),
            Change::Remove { verb, target } => self.remove(verb, target),
            Change::NeverBlock(entries) => {
                self.cluster_never_block = entries.into_iter().collect();
                None
            }
            Change::NeverBlockPut(entry) => {
                self.cluster_never_block.insert(entry);
                None
            }
            Change::NeverBlockRemove(prefix) => {
                self.cluster_never_block.remove(&prefix);
                None
            }
            Change::ThrottlePerMinute(rate) => {
                self.throttle_per_minute = rate;
                None
            }
            Change::Hold(hold) => {
                let rollout = hold.rollout;
                let number = NonZeroU64::new(rollout.0);
                let elements =
                    self.entries.iter().filter(|(_, wanted)| number.is_some() && wanted.rollout == number);
                self.holds.hold(hold, elements.map(|(element, _)| *element));
                None
            }
            Change::Release(rollout) => {
                self.holds.release(rollout);
                None
            }
        }
    }

    pub fn insert(&mut self, entry: Entry) -> Option<Entry> {
        self.holds.insert(&entry);
        let rollout = entry.rollout;
        let element = Element::from_entry(&entry);
        let before =
            self.entries.insert(element, CompactEntry::from(&entry)).map(|before| before.to_entry(&element));
        if let Some(before) = before.as_ref().filter(|before| before.rollout != rollout) {
            self.holds.remove(before);
        }
        if let (None, Some(length)) = (&before, prefix_length_key(&element)) {
            *self.lengths.entry(length).or_default() += 1;
        }
        before
    }

    pub fn remove(&mut self, verb: Verb, target: Target) -> Option<Entry> {
        let element = Element { verb, target };
        let before = self.entries.remove(&element)?;
        if let Some(length) = prefix_length_key(&element)
            && let Some(count) = self.lengths.get_mut(&length)
        {
            *count -= 1;
            if *count == 0 {
                self.lengths.remove(&length);
            }
        }
        let before = before.to_entry(&element);
        self.holds.remove(&before);
        Some(before)
    }

    /// Replaces all entries, and the rollouts that are limited to their canaries. The old entries are dropped
    /// first, so that the two are never in memory together.
    pub fn replace(&mut self, entries: SnapshotBuilder, holds: Vec<Hold>) {
        self.entries = BTreeMap::new();
        self.entries = entries.0.into_iter().collect();
        self.lengths = BTreeMap::new();
        for length in self.entries.keys().filter_map(prefix_length_key) {
            *self.lengths.entry(length).or_default() += 1;
        }
        self.holds.replace(holds);
        for (element, wanted) in self.entries.iter().filter(|(_, wanted)| wanted.rollout.is_some()) {
            self.holds.insert(&wanted.to_entry(element));
        }
    }

    /// Sets the name by which this host may be a canary.
    pub fn set_own_name(&mut self, own: &str) {
        self.holds.set_own(own);
    }

    #[must_use]
    pub fn own_name(&self) -> &str {
        self.holds.own()
    }

    /// Returns the rollouts that are limited to their canaries.
    #[must_use]
    pub fn holds(&self) -> &CanaryHolds {
        &self.holds
    }

    /// Returns the elements of a rollout that is limited to its canaries.
    #[must_use]
    pub fn elements_of_rollout(&self, rollout: RolloutId) -> Vec<Element> {
        self.holds.elements(rollout).copied().collect()
    }

    /// Sets what must not be blocked on this host, whatever the cluster decides: its own addresses, gateways,
    /// resolvers …. Returns whether the list changed.
    pub fn set_host_never_block(&mut self, entries: Vec<NeverBlockEntry>) -> bool {
        let entries = NeverBlock::with_builtin(entries);
        let differs = self.host_never_block != entries;
        self.host_never_block = entries;
        differs
    }

    /// Copies the list of what must not be blocked on this host from another plan.
    pub fn copy_host_never_block(&mut self, other: &Self) {
        self.host_never_block = other.host_never_block.clone();
    }

    /// Returns why a source must not be stopped here, or `None` if it may be. The host's own list is searched
    /// first, because its reasons say more to the host's operator.
    #[must_use]
    pub fn never_block_entry(&self, source: &Prefix) -> Option<&NeverBlockEntry> {
        self.host_never_block
            .find_overlap(source)
            .or_else(|| self.cluster_never_block.prefixes().find_around(source))
    }

    /// Sets the addresses that this host leaves out of the networks of single decisions.
    pub fn set_host_holes(&mut self, holes: BTreeMap<DecisionId, Vec<Prefix>>) {
        self.host_holes = holes;
    }

    fn host_holes_of(&self, element: &Element) -> &[Prefix] {
        if self.host_holes.is_empty() {
            return &[];
        }
        self.entry(element).and_then(|entry| self.host_holes.get(&entry.decision)).map_or(&[], Vec::as_slice)
    }

    /// Returns whether an element stops an address that this host leaves out of another decision.
    pub(super) fn fills_hole(&self, element: &Element) -> bool {
        self.host_holes.values().flatten().any(|hole| {
            element.target.source().is_some_and(|source| source.overlaps(hole))
                && !self.host_holes_of(element).contains(hole)
        })
    }

    fn holes_of(&self, element: Element) -> impl Iterator<Item = Prefix> {
        let network = element.target.source().filter(|source| !source.is_host());
        network.into_iter().flat_map(move |network| {
            self.cluster_never_block
                .prefixes()
                .inside(network)
                .chain(self.host_holes_of(&element).iter().copied())
        })
    }

    /// Returns whether the cluster or this host allows a part of the element's network.
    #[must_use]
    pub fn has_holes(&self, element: &Element) -> bool {
        self.holes_of(*element).next().is_some()
    }

    /// Iterates over the elements that enforce this one: itself, or the parts of its network around the holes.
    pub fn parts_of(&self, element: Element) -> impl Iterator<Item = Element> + use<> {
        let network = element.target.source().filter(|_| self.has_holes(&element));
        let parts = network
            .map(|network| network.without(&Vec::from_iter(self.holes_of(element))))
            .into_iter()
            .flatten();
        let parts = parts
            .map(move |part| Element { target: Target::of_source(part, element.target.ports()), ..element });
        parts.chain(network.is_none().then_some(element))
    }

    /// Iterates over the wider entries that have holes, narrowest first.
    pub(super) fn split_around(&self, element: &Element) -> impl Iterator<Item = Entry> {
        self.containing(element).filter(|wider| self.has_holes(&Element::from_entry(wider)))
    }

    /// Returns the entry for which an element is in the firewall: its own, or that of which it is a part.
    #[must_use]
    pub fn entry_behind(&self, element: &Element) -> Option<Entry> {
        self.entry(element).or_else(|| self.split_around(element).next())
    }

    /// Returns the changes that add the cluster's holds, entries and never-block entries to an empty state.
    pub fn to_changes(&self) -> impl Iterator<Item = Change> {
        let never_block = self.cluster_never_block.entries().cloned().map(Change::NeverBlockPut);
        self.holds.all().map(Change::Hold).chain(self.entries().map(Change::Put)).chain(never_block)
    }

    /// Returns the cluster's never-block list.
    #[must_use]
    pub const fn cluster_never_block(&self) -> &NeverBlockList {
        &self.cluster_never_block
    }

    /// Returns the digest of the cluster's never-block list.
    #[must_use]
    pub fn never_block_digest(&self) -> SetDigest {
        self.cluster_never_block.digest()
    }

    /// Returns the next ports that a scoped block closes.
    fn ports_after(&self, ports: Option<Ports>) -> Option<Ports> {
        let last = Element { verb: Verb::Block, target: Target::last_source(ports) };
        self.entries
            .range((Bound::Excluded(last), Bound::Unbounded))
            .find_map(|(element, _)| element.target.ports())
    }

    /// Returns the elements that a never-block entry for `protected` forbids.
    #[must_use]
    pub fn protected_by(&self, protected: &Prefix) -> Vec<Element> {
        let scoped = std::iter::successors(self.ports_after(None), |ports| self.ports_after(Some(*ports)));
        let scoped: Vec<Ports> = scoped.collect();
        let places = regions_protected_by(protected).flat_map(|place| {
            let at_ports = scoped
                .iter()
                .map(move |ports| Element { verb: Verb::Block, target: Target::SourceAt(*ports, place) });
            [Element::throttle(place), Element::block(place)].into_iter().chain(at_ports)
        });
        let mut elements = Vec::new();
        for place in places {
            let candidates =
                self.within(&place).chain(self.containing(&place)).map(|entry| Element::from_entry(&entry));
            elements.extend(candidates.filter(|element| {
                element.target.source().is_some_and(|source| is_protected_by(&source, protected))
            }));
        }
        elements
    }

    #[must_use]
    pub fn throttle_per_minute(&self) -> u32 {
        self.throttle_per_minute
    }

    /// Iterates over all entries in order, without their trace contexts.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        self.entries.iter().map(|(element, wanted)| wanted.to_entry(element))
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    #[must_use]
    pub fn entry(&self, element: &Element) -> Option<Entry> {
        self.entries.get(element).map(|wanted| wanted.to_entry(element))
    }

    /// Iterates over the entries that an element enforces: its own, and those within it that it covers and
    /// that have no element of their own.
    pub fn entries_enforced_by(&self, element: &Element) -> impl Iterator<Item = Entry> {
        let behind = self.entry_behind(element);
        let until = behind.as_ref().map(|entry| entry.expires_at);
        let whole = behind.filter(|entry| entry.target != element.target);
        whole.into_iter().chain(self.within(element).filter(move |entry| Some(entry.expires_at) <= until))
    }

    /// Iterates over the entries with the element's verb whose targets lie within its target, including
    /// itself, widest first.
    pub fn within(&self, element: &Element) -> impl Iterator<Item = Entry> {
        // Prefixes are ordered by address, then by length, so those within a prefix follow it.
        self.entries.range(*element..=element.last_within()).map(|(element, wanted)| wanted.to_entry(element))
    }

    /// Iterates over the entries with the element's verb whose targets contain its target, except itself,
    /// narrowest first.
    pub fn containing(&self, element: &Element) -> impl Iterator<Item = Entry> {
        let Element { verb, target } = *element;
        target.source().into_iter().flat_map(move |prefix| {
            let (from, to) = ((verb, prefix.is_ipv4(), 0), (verb, prefix.is_ipv4(), prefix.prefix_len()));
            self.lengths.range(from..to).rev().filter_map(move |(&(_, _, len), _)| {
                let wider = Prefix::containing(prefix.address(), len);
                self.entry(&Element { verb, target: Target::of_source(wider, target.ports()) })
            })
        })
    }
}
