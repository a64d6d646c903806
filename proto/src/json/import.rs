//! The results of importing lists.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct ImportResult {
    pub dry_run: bool,
    pub read: usize,
    pub made: u64,
    pub prolonged: u64,
    pub unchanged: u64,
    pub refused: u64,
    /// The refused entries for which the list of decisions has no room.
    pub without_room: u64,
    /// The first refused lines.
    pub refusals: Vec<RefusedEntry>,
    /// How a file was read.
    #[serde(flatten)]
    #[schemars(skip)]
    pub reading: Option<netguard_core::feed::Reading>,
    pub revision: u64,
    /// When the first and the last of the decisions in force end.
    pub first_end: Option<String>,
    pub first_end_us: u64,
    pub last_end: Option<String>,
    pub last_end_us: u64,
    /// Entries that the list blocks for longer than the policy allows.
    pub shortened: u64,
    pub max_ttl_seconds: u64,
    /// The rollouts that enforce the new decisions on canaries first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rollouts: Vec<u64>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RefusedEntry {
    pub line: u32,
    pub entry: String,
    pub why: String,
}

/// The most characters shown of a refused entry.
const MAX_ENTRY_CHARS: usize = 64;

impl RefusedEntry {
    #[must_use]
    pub fn new(line: u32, entry: &str, why: &str) -> Self {
        Self { line, entry: entry.chars().take(MAX_ENTRY_CHARS).collect(), why: why.to_owned() }
    }
}

impl ImportResult {
    /// Adds up the results of one request, except for its refused entries.
    pub fn add_counts(&mut self, response: &v1::ImportResponse) {
        self.made += u64::from(response.made);
        self.without_room += u64::from(response.without_room);
        if let Some(room) = response.room.filter(|_| self.dry_run) {
            // Each request of a dry run finds the room that the real ones before it would have used.
            let beyond = self.made.saturating_sub(room);
            self.made -= beyond;
            self.refused += beyond;
            self.without_room += beyond;
        }
        self.prolonged += u64::from(response.prolonged);
        self.unchanged += u64::from(response.unchanged);
        self.shortened += u64::from(response.shortened);
        (self.revision, self.max_ttl_seconds) = (response.revision, response.max_ttl_seconds);
        if response.first_end > 0 && (self.first_end_us == 0 || response.first_end < self.first_end_us) {
            self.first_end_us = response.first_end;
        }
        self.last_end_us = self.last_end_us.max(response.last_end);
        (self.first_end, self.last_end) = (format_iso(self.first_end_us), format_iso(self.last_end_us));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_requests_of_a_dry_run_share_the_room() {
        let response = v1::ImportResponse { made: 2_000, room: Some(3_000), ..v1::ImportResponse::default() };
        let mut result = ImportResult { dry_run: true, ..ImportResult::default() };
        (0..3).for_each(|_| result.add_counts(&response));
        assert_eq!((result.made, result.refused, result.without_room), (3_000, 3_000, 3_000));
    }
}
