//! What the ledger sends to responders: entries, their changes, and digests of both.

mod digest;
mod never_block_list;

pub use digest::SetDigest;
pub use never_block_list::NeverBlockList;

use crate::{
    decision::{DecisionId, Target, Verb},
    net::{NeverBlockEntry, Prefix},
    rollout::{Hold, RolloutId},
    time::Timestamp,
    trace::TraceParent,
};
use serde::{Deserialize, Serialize};

/// A decision in the form that responders receive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub decision: DecisionId,
    pub verb: Verb,
    pub target: Target,
    pub expires_at: Timestamp,
    pub trace: TraceParent,
    pub revision: u64,
    /// The rollout to which it belongs. While that is limited to its canaries, only these enforce it.
    pub rollout: Option<RolloutId>,
}

/// A change of the ledger that is sent to responders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds an entry, or replaces the one with the same verb and target.
    Put(Entry),
    Remove {
        verb: Verb,
        target: Target,
    },
    /// Replaces the whole never-block list, including the allowlist. A responder does so for a snapshot; the ledger
    /// itself publishes differences.
    NeverBlock(Vec<NeverBlockEntry>),
    /// Adds a prefix to the never-block list, or changes its reason.
    NeverBlockPut(NeverBlockEntry),
    /// Removes a prefix from the never-block list.
    NeverBlockRemove(Prefix),
    ThrottlePerMinute(u32),
    /// Limits a rollout to these canaries, instead of the previous ones.
    Hold(Hold),
    /// Ends the limit of a rollout to its canaries, so that all hosts enforce its remaining decisions.
    Release(RolloutId),
}
