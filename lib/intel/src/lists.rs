//! Lists of addresses that take effect at once, and what all lists share: encodings, cells, ranges and durations.
//!
//! Only the coordinator decides what a valid address is: here, its text is only extracted.

mod addresses;
pub mod cells;
pub mod csv;
pub mod decode;
pub mod durations;
pub(crate) mod range;

pub use crate::{formats::Syntax, reader::Purpose, unreadable::MAX_REJECTED};
pub use addresses::read;

use crate::UnreadableList;
use netguard_core::feed::Reading;

/// Maximum number of entries in an input.
pub const MAX_ENTRIES: usize = 1_000_000;
/// The duration of an entry that another program blocks for ever.
pub const FOREVER: u64 = u64::MAX;
/// Maximum number of characters that are shown of a rejected line.
const MAX_SHOWN: usize = 64;
/// Maximum length of a reason in the cluster, in bytes.
const MAX_REASON: usize = 512;

/// A source to enforce.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The number of its line, from 1; in a document, its position in the list.
    pub line: u32,
    /// The text as it is in the list, not validated yet.
    pub prefix: String,
    /// `None`: the list names no duration; [`FOREVER`]: it blocks the source without an end.
    pub ttl_seconds: Option<u64>,
    pub reason: Option<String>,
}

/// A line that is not understood, or that contains no source to enforce.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedLine {
    pub line: u32,
    /// The beginning of the line.
    pub text: String,
    pub why: String,
}

/// The content of a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct List {
    pub entries: Vec<Entry>,
    pub rejected: Vec<RejectedLine>,
    /// Number of rejected lines beyond [`MAX_REJECTED`].
    pub more_rejected: usize,
    pub reading: Reading,
}

impl List {
    pub(crate) fn push(
        &mut self,
        line: u32,
        prefix: &str,
        ttl_seconds: Option<u64>,
        reason: Option<&str>,
    ) -> Result<(), UnreadableList> {
        if self.entries.len() >= MAX_ENTRIES {
            return Err(UnreadableList::TooMany(MAX_ENTRIES));
        }
        let reason = reason.map(one_line).filter(|reason| !reason.is_empty());
        self.entries.push(Entry { line, prefix: prefix.to_owned(), ttl_seconds, reason });
        Ok(())
    }

    pub(crate) fn reject(&mut self, line: u32, text: &str, why: impl Into<String>) {
        if self.rejected.len() < MAX_REJECTED {
            let text = text.chars().take(MAX_SHOWN).collect();
            self.rejected.push(RejectedLine { line, text, why: why.into() });
        } else {
            self.more_rejected += 1;
        }
    }
}

/// Converts a reason to the form that the cluster accepts: one line of at most [`MAX_REASON`] bytes.
fn one_line(reason: &str) -> String {
    let mut line: String = reason.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    line.truncate(
        (0..=MAX_REASON.min(line.len())).rev().find(|end| line.is_char_boundary(*end)).unwrap_or(0),
    );
    line.trim().to_owned()
}
