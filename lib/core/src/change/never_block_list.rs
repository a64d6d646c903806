//! The addresses that responders never block.

use super::SetDigest;
use crate::net::{NeverBlockEntry, Prefix, PrefixMap};

/// The never-block list that responders receive, including the allowlist. It has one entry for each prefix.
#[derive(Debug, Clone, Default)]
pub struct NeverBlockList {
    entries: PrefixMap<NeverBlockEntry>,
    digest: SetDigest,
}

impl NeverBlockList {
    /// Adds an entry, or changes the reason for its prefix.
    pub fn insert(&mut self, entry: NeverBlockEntry) {
        if self.entries.get(&entry.prefix).is_none() {
            self.digest.insert_prefix(&entry.prefix);
        }
        self.entries.insert(entry.prefix, entry);
    }

    pub fn remove(&mut self, prefix: &Prefix) {
        if self.entries.remove(prefix) {
            self.digest.remove_prefix(prefix);
        }
    }

    #[must_use]
    pub fn get(&self, prefix: &Prefix) -> Option<&NeverBlockEntry> {
        self.entries.get(prefix)
    }

    /// Returns the first entry that overlaps `prefix` or the IPv4 addresses embedded in it.
    #[must_use]
    pub fn find_overlap(&self, prefix: &Prefix) -> Option<&NeverBlockEntry> {
        self.entries.find_overlap(prefix)
    }

    pub(crate) const fn prefixes(&self) -> &PrefixMap<NeverBlockEntry> {
        &self.entries
    }

    /// Iterates over the entries in the order of their prefixes.
    pub fn entries(&self) -> impl Iterator<Item = &NeverBlockEntry> {
        self.entries.values()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the digest of the prefixes, which does not depend on the reasons.
    #[must_use]
    pub fn digest(&self) -> SetDigest {
        self.digest
    }
}

/// Keeps the first of several entries for one prefix.
impl FromIterator<NeverBlockEntry> for NeverBlockList {
    fn from_iter<I: IntoIterator<Item = NeverBlockEntry>>(entries: I) -> Self {
        let mut list = Self::default();
        for entry in entries {
            if list.get(&entry.prefix).is_none() {
                list.insert(entry);
            }
        }
        list
    }
}
