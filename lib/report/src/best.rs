//! Keeps the first entries of an order, out of any number of them.

use std::collections::BTreeMap;

/// The entries with the lowest keys, or those with the highest.
#[derive(Debug)]
pub(crate) struct Best<K, V> {
    entries: BTreeMap<K, V>,
    limit: usize,
    is_ascending: bool,
}

impl<K: Ord, V> Best<K, V> {
    pub(crate) fn new(limit: usize, is_ascending: bool) -> Self {
        Self { entries: BTreeMap::new(), limit, is_ascending }
    }

    /// Returns the key of the last entry, if a further entry would displace it.
    pub(crate) fn last(&self) -> Option<&K> {
        if self.entries.len() < self.limit {
            return None;
        }
        let last =
            if self.is_ascending { self.entries.last_key_value() } else { self.entries.first_key_value() };
        last.map(|(key, _)| key)
    }

    /// Returns whether an entry with this key would be kept.
    pub(crate) fn admits(&self, key: &K) -> bool {
        self.last().is_none_or(|last| if self.is_ascending { key < last } else { key > last })
    }

    /// Adds an entry if it is among the first ones. Only then is its value made.
    pub(crate) fn offer(&mut self, key: K, value: impl FnOnce() -> V) {
        if !self.admits(&key) {
            return;
        }
        self.entries.insert(key, value());
        if self.entries.len() > self.limit {
            let _ = if self.is_ascending { self.entries.pop_last() } else { self.entries.pop_first() };
        }
    }

    pub(crate) fn into_sorted(self) -> Vec<(K, V)> {
        let entries = self.entries.into_iter();
        if self.is_ascending { entries.collect() } else { entries.rev().collect() }
    }
}
