//! The audit trail.

use super::{Sentence, format_iso};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::VecDeque;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct AuditEntry from entry: v1::AuditEntry where {
        let words = Sentence::new(&entry.actor, &entry.action, &entry.subject, &entry.outcome);
    } {
        pub number: u64,
        pub at: Option<String> = format_iso(entry.at),
        pub at_us: u64 = entry.at,
        pub actor: String,
        pub action: String,
        pub subject: String,
        pub outcome: String,
        pub log_index: u64,
        pub traceparent: String,
        /// A sentence with person, action, target and reason.
        pub sentence: String = words.to_string(),
        /// The address, host, person or other object of the action.
        pub target: String = words.target.clone(),
        /// The reason that the person gave.
        pub reason: String = words.reason.clone(),
    }
}

impl AuditEntry {
    /// Returns the parts of its sentence.
    #[must_use]
    pub fn words(&self) -> Sentence {
        Sentence::new(&self.actor, &self.action, &self.subject, &self.outcome)
    }
}

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Audit {
    pub entries: VecDeque<AuditEntry>,
    /// The number after which the trail continues.
    pub next: u64,
}

/// The result of `netguard audit verify`.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct AuditCheck {
    /// The numbers of the first and the last entry that were checked.
    pub first: u64,
    pub last: u64,
    /// The number of heads that match the trail.
    pub matching_heads: usize,
    /// The number of heads that cover only entries which the cluster does not keep any more.
    pub old_heads: usize,
    /// The number of heads of this cluster whose signature is not valid.
    pub unsigned_heads: usize,
    /// The number of heads that cannot be read.
    pub damaged_heads: usize,
    /// The number of heads of other clusters.
    pub foreign_heads: usize,
    /// The changes of the trail that are certain.
    pub faults: Vec<String>,
    /// Signs of a change that may have another cause. If both lists are empty, nobody has changed the trail.
    pub doubts: Vec<String>,
}
