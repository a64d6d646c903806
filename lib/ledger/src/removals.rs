//! Sources that are no longer blocked, for bouncers that poll for changes.

use netguard_core::{
    decision::{Decision, DecisionId, Origin, Verb},
    net::Prefix,
};
use rpds::RedBlackTreeMapSync;

/// Maximum number of removals that are kept. A bouncer that polls every 10 s misses one only if more than
/// this number end between two of its polls.
pub const MAX_REMOVALS: usize = 65_536;

/// A source that is no longer enforced, because its decision expired or was lifted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Removal {
    /// The revision in which it was removed.
    pub revision: u64,
    pub decision: DecisionId,
    pub origin: Origin,
    pub verb: Verb,
    pub source: Prefix,
}

/// The sources that are no longer enforced, for bouncers that poll for changes.
///
/// Invariant: a bouncer may keep a list for each origin. So a source that ends under one origin is also noted
/// for every other origin under which it was enforced lately.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Removals {
    pub(crate) entries: RedBlackTreeMapSync<u64, Removal>,
    pub(crate) removed_so_far: u64,
    /// Every removal of a later revision is in `entries`.
    pub(crate) complete_after: u64,
    /// The number of the latest removal of each source, by verb and origin.
    pub(crate) newest: RedBlackTreeMapSync<(Prefix, Verb, Origin), u64>,
}

impl Removals {
    /// Notes that these parts of a source are no longer enforced under the origin of this decision.
    pub(super) fn note_removed(&mut self, revision: u64, gone: &Decision, parts: &[Prefix]) {
        let Decision { id: decision, origin, verb, .. } = *gone;
        for &source in parts {
            self.push(Removal { revision, decision, origin, verb, source });
        }
    }

    /// Notes a removal as [`Self::note_removed`] does, and for every other origin under which a bouncer may still
    /// have the source.
    pub(super) fn note_ended(&mut self, revision: u64, gone: &Decision, parts: &[Prefix]) {
        for &source in parts {
            let Decision { id: decision, verb, .. } = *gone;
            for origin in Origin::ALL {
                if origin != gone.origin && self.newest.contains_key(&(source, verb, origin)) {
                    self.push(Removal { revision, decision, origin, verb, source });
                }
            }
        }
        self.note_removed(revision, gone, parts);
    }

    fn push(&mut self, removal: Removal) {
        self.newest.insert_mut((removal.source, removal.verb, removal.origin), self.removed_so_far);
        self.entries.insert_mut(self.removed_so_far, removal);
        self.removed_so_far += 1;
        if self.entries.size() > MAX_REMOVALS
            && let Some((number, oldest)) = self.entries.first().map(|(number, oldest)| (*number, *oldest))
        {
            self.complete_after = oldest.revision;
            self.entries.remove_mut(&number);
            let key = (oldest.source, oldest.verb, oldest.origin);
            if self.newest.get(&key) == Some(&number) {
                self.newest.remove_mut(&key);
            }
        }
    }

    /// Computes the fields that are not stored.
    pub(super) fn index(&mut self) {
        let newest =
            self.entries.iter().map(|(number, gone)| ((gone.source, gone.verb, gone.origin), *number));
        self.newest = newest.collect();
    }

    /// Iterates over the removals, oldest first.
    pub(super) fn oldest_first(&self) -> impl DoubleEndedIterator<Item = &Removal> {
        self.entries.values()
    }

    pub(super) const fn complete_after(&self) -> u64 {
        self.complete_after
    }
}
