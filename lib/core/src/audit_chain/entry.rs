//! An entry of the audit trail.

use super::{AuditLeaf, is_by_person};
use crate::{time::Timestamp, trace::TraceParent};
use serde::{Deserialize, Serialize};

/// A command and its outcome, also if it was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEntry {
    /// From 1, without gaps.
    pub number: u64,
    pub log_index: u64,
    pub at: Timestamp,
    pub actor: String,
    pub action: String,
    pub subject: String,
    pub outcome: String,
    pub trace: TraceParent,
}

impl AuditEntry {
    /// Returns whether the entry is about an action of an admin or of a person at a console, even if it was refused.
    pub fn is_by_person(&self) -> bool {
        is_by_person(&self.actor, &self.action)
    }

    /// Returns the leaf of the entry in the trees that prove that the trail is complete.
    #[must_use]
    pub fn leaf(&self) -> AuditLeaf {
        let Self { actor, action, subject, outcome, trace, .. } = self;
        let texts: [&str; 5] = [actor, action, subject, outcome, trace.as_str()];
        AuditLeaf::new(self.number, self.log_index, self.at.as_micros(), texts)
    }
}
