//! The imported lists. A long list arrives in batches, each with an event of its own.

use std::collections::BTreeMap;

/// The most lists that are remembered: one every five minutes for a month.
const MAX_LISTS: usize = 10_000;
/// The most lists in an answer.
const MAX_LISTED: usize = 100;
/// The longest pause between two batches of a list, in microseconds.
const MAX_PAUSE: u64 = 30_000_000;
/// The most lists that are imported at the same time.
const MAX_CONCURRENT: usize = 16;

/// An imported list, in the place of its decisions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImportedList {
    /// The reason that the import gave. Empty if it is not known.
    pub name: String,
    pub actor: String,
    /// The time of its first batch.
    pub at: u64,
    pub decisions: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Imports {
    /// By their numbers, which begin with 1, and each with the time of its last batch.
    lists: BTreeMap<u32, (ImportedList, u64)>,
    /// The list of the last batch.
    current: u32,
}

impl Imports {
    pub(crate) fn add_batch(&mut self, at: u64, actor: &str, name: &str) {
        let mut recent = self.lists.iter_mut().rev().take(MAX_CONCURRENT);
        let continued = recent.find(|(_, (list, last_at))| {
            list.actor == actor && list.name == name && at.abs_diff(*last_at) <= MAX_PAUSE
        });
        if let Some((number, (_, last_at))) = continued {
            *last_at = at;
            self.current = *number;
            return;
        }
        self.current = self.lists.last_key_value().map_or(1, |(last, _)| last.saturating_add(1));
        let list = ImportedList { name: name.to_owned(), actor: actor.to_owned(), at, decisions: 0 };
        self.lists.insert(self.current, (list, at));
        if self.lists.len() > MAX_LISTS {
            self.lists.pop_first();
        }
    }

    /// Returns the number of the list to which a decision that was imported at this time belongs, or 0.
    pub(crate) fn current(&self, at: u64) -> u32 {
        // The decisions of a batch have its time. Others belong to a batch whose event is lost.
        let is_of_batch = self.lists.get(&self.current).is_some_and(|(_, last)| at == *last);
        if is_of_batch { self.current } else { 0 }
    }

    pub(crate) fn name(&self, number: u32) -> &str {
        self.lists.get(&number).map_or("", |(list, _)| list.name.as_str())
    }

    /// Returns the newest lists, newest first. `decisions` has the number of decisions for the number of each list.
    pub(crate) fn newest(&self, decisions: &BTreeMap<u32, u64>) -> Vec<ImportedList> {
        let lists = decisions.iter().rev().filter_map(|(number, decisions)| {
            let (list, _) = self.lists.get(number)?;
            Some(ImportedList { decisions: *decisions, ..list.clone() })
        });
        lists.take(MAX_LISTED).collect()
    }
}
