//! The end of a node's log when it started, which a restarted leader has to apply before it answers reads.
//!
//! openraft lets a node that led the last term continue as its leader. That node does not know any more which entries of
//! the term it had acknowledged, and would answer reads without the latest ones. So all entries that it has count as
//! acknowledged.

use super::log::{RaftLog, last_index};
use crate::store::Log;
use openraft::storage::RaftLogStorage as _;

/// The term of the last vote and the index of the last log entry when the node started.
#[derive(Debug, Clone, Copy)]
pub(super) struct LogAtStart {
    term: u64,
    last_index: u64,
}

impl LogAtStart {
    /// Errors: the log cannot be read.
    pub(super) async fn read(store: &Log, log: &mut RaftLog) -> anyhow::Result<Self> {
        let vote = log.read_vote().await?.unwrap_or_default();
        Ok(Self { term: vote.leader_id().term, last_index: last_index(store)? })
    }

    /// Returns the log index up to which this node may have acknowledged entries before it started, if it leads in
    /// `term`. A leader that was elected later begins with an entry of its own, which follows all of them: 0.
    pub(super) const fn acknowledged_by_leader_of(self, term: u64) -> u64 {
        if term <= self.term { self.last_index } else { 0 }
    }
}
