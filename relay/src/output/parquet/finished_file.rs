//! A Parquet file that waits for its upload.

use std::{
    fs::File,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
};

/// A complete file that was not uploaded yet.
#[derive(Debug)]
pub(super) struct FinishedFile {
    /// The path below the destination.
    pub(super) path: String,
    pub(super) file: File,
    /// The beginning of its name.
    pub(super) first: String,
    pub(super) installation: String,
    /// The sorted hashes of the ids of its events.
    pub(super) events: Vec<u64>,
}

pub(super) fn hash(id: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(id)
}

impl FinishedFile {
    /// Returns whether this file has the first and the last event of the file with this name.
    pub(super) fn repeats(&self, name: &str) -> bool {
        let Some(ids) = name.strip_suffix(".parquet").and_then(|it| it.strip_prefix(&self.installation))
        else {
            return false;
        };
        let has = |id: Option<&str>| id.is_some_and(|id| self.events.binary_search(&hash(id)).is_ok());
        ids.match_indices('-').any(|(dash, _)| has(ids.get(..dash)) && has(ids.get(dash + 1..)))
    }
}
