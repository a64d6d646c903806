//! Remembers when this node last heard from the leader.

use openraft::raft::AppendEntriesResponse;
use std::{
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    time::Duration,
};
use tokio::time::Instant;

/// Records when this node last accepted a log message from the leader, and whether this node is a leader that hands
/// over the leadership.
#[derive(Debug)]
pub(super) struct LeaderContact {
    started_at: Instant,
    /// Milliseconds from `started_at` to the last message.
    last_message_ms: AtomicU64,
    /// The highest term in which another member has stood for election.
    requested_term: AtomicU64,
    pub(super) is_handing_over: AtomicBool,
}

impl LeaderContact {
    pub(super) fn new() -> Self {
        Self {
            started_at: Instant::now(),
            last_message_ms: AtomicU64::new(0),
            requested_term: AtomicU64::new(0),
            is_handing_over: AtomicBool::new(false),
        }
    }

    pub(super) fn on_append(&self, answer: &AppendEntriesResponse<u64>) {
        if !matches!(answer, AppendEntriesResponse::HigherVote(_)) {
            self.record_message();
        }
    }

    pub(super) fn on_snapshot(&self) {
        self.record_message();
    }

    pub(super) fn on_vote_request(&self, term: u64) {
        self.requested_term.fetch_max(term, Ordering::Relaxed);
    }

    /// Returns the number of terms after `own` that other candidates have taken already.
    pub(super) fn terms_taken_after(&self, own: u64) -> u64 {
        self.requested_term.load(Ordering::Relaxed).saturating_sub(own)
    }

    fn record_message(&self) {
        let since = u64::try_from(self.started_at.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last_message_ms.fetch_max(since, Ordering::Relaxed);
    }

    /// Returns the time since the last message, or since the start if there was none.
    pub(super) fn silence(&self) -> Duration {
        let last = self.last_message_ms.load(Ordering::Relaxed);
        self.started_at.elapsed().saturating_sub(Duration::from_millis(last))
    }
}
