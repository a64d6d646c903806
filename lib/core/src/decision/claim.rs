//! The separate reasons for one decision, each with its own end.

use super::{Decision, Origin};
use crate::{kind::Kind, time::Timestamp};
use serde::{Deserialize, Serialize};

/// Maximum number of claims stored for one decision. Few sources are blocked by more hosts and lists than
/// this.
pub const MAX_CLAIMS: usize = 16;

/// Reason of the claim into which all claims beyond [`MAX_CLAIMS`] are merged. It lasts until the latest of
/// their ends and cannot be released early, so no source is unblocked too soon.
pub const MERGED_CLAIMS: &str = "(more reasons)";

/// One reason for a decision, and when it ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub origin: Origin,
    pub reason: String,
    /// The detection kind that an imported list gave, if any.
    pub kind: Option<Kind>,
    pub until: Timestamp,
}

impl Claim {
    pub fn from_decision(decision: &Decision) -> Self {
        let Decision { origin, ref reason, ref kinds, expires_at: until, .. } = *decision;
        let kind = kinds.first().copied().filter(|_| origin == Origin::Import);
        Self { origin, reason: reason.clone(), kind, until }
    }

    /// Returns whether `later` replaces this claim. Imports and feeds are distinguished by their reason,
    /// which stays the same. Detectors and admins give a new reason each time, so there is one claim for each
    /// of these origins.
    pub fn is_renewed_by(&self, later: &Self) -> bool {
        let has_fixed_reason = matches!(self.origin, Origin::Import | Origin::Feed);
        self.origin == later.origin && (!has_fixed_reason || self.reason == later.reason)
    }

    /// Returns whether this is the claim that stands for all beyond [`MAX_CLAIMS`].
    pub fn is_merged(&self) -> bool {
        self.origin == Origin::Import && self.reason == MERGED_CLAIMS
    }
}
