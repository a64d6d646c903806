//! Determines what a subscriber gets next, without IO, from any source of revisions.
//!
//! Invariants, tested with random schedules: a subscriber that applies what it gets in order has exactly the ledger's
//! decisions at every revision; revisions never decrease; each delta names the revision before it.

use netguard_cluster::{
    raft::{Consensus, RevisionChanges},
    simulation::{PlantedFault, is_planted},
};
use netguard_ledger::Ledger;
use netguard_proto::convert::Digest;
use std::sync::Arc;

/// After this many deltas a digest is sent, as soon as the subscriber has caught up.
const DIGEST_AFTER_DELTAS: u64 = 64;

/// A source of revisions.
pub(super) trait RevisionSource {
    fn ledger(&self) -> Arc<Ledger>;
    /// Returns every revision after `revision`, or `None` if they are not all stored any more.
    fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>>;
}

impl RevisionSource for Consensus {
    fn ledger(&self) -> Arc<Ledger> {
        Self::ledger(self)
    }

    fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>> {
        Self::changes_after(self, revision)
    }
}

/// The next message, or the reason why there is none.
#[derive(Debug)]
pub(super) enum NextPush {
    Snapshot(Arc<Ledger>),
    Deltas(Vec<Arc<RevisionChanges>>),
    Digest(Digest),
    /// The subscriber has everything.
    Nothing,
    /// This coordinator is behind the subscriber. `at` is the subscriber's revision, `here` this coordinator's.
    Behind {
        at: u64,
        here: u64,
    },
}

/// The position of one subscriber.
#[derive(Debug, Clone)]
pub(super) struct Feed {
    ledger_id: String,
    /// The subscriber's revision after everything that was sent; `None`: it needs a snapshot.
    revision: Option<u64>,
    /// The oldest revision that a snapshot may have, because the subscriber's firewall already enforces it.
    at_least: u64,
    deltas_since_digest: u64,
    digest_due: bool,
}

impl Feed {
    /// Creates a feed for a subscriber that has `from_revision` of `ledger_id`. 0 means that it has nothing to continue
    /// from.
    pub(super) fn new(from_revision: u64, ledger_id: String) -> Self {
        let at = (from_revision > 0 && !ledger_id.is_empty()).then_some(from_revision);
        Self { ledger_id, revision: at, at_least: 0, deltas_since_digest: 0, digest_due: true }
    }

    /// Sets the revision that the subscriber's firewall already enforces.
    pub(super) fn not_before(self, at_least: u64) -> Self {
        Self { at_least, ..self }
    }

    /// Requests a digest.
    pub(super) fn request_digest(&mut self) {
        self.digest_due = true;
    }

    /// Lets the deltas so far cause no digest, because they were sent as one.
    pub(super) fn postpone_digest(&mut self) {
        self.deltas_since_digest = 0;
    }

    /// Requests a snapshot of any age, because the cluster has lost the subscriber's revision.
    pub(super) fn request_any_snapshot(&mut self) {
        (self.revision, self.at_least) = (None, 0);
    }

    /// Whether the subscriber's revision is one of this ledger, and not of one that a recovery has replaced.
    pub(super) fn continues(&self, ledger: &Ledger) -> bool {
        self.ledger_id == ledger.id()
    }

    /// Whether the subscriber can continue from its revision, without a snapshot.
    pub(super) fn can_resume(&self, source: &impl RevisionSource) -> bool {
        let ledger = source.ledger();
        self.continues(&ledger)
            && self.revision.is_some_and(|at| at > ledger.revision() || source.changes_after(at).is_some())
    }

    /// Returns the next message. The feed counts it as sent.
    pub(super) fn next(&mut self, source: &impl RevisionSource) -> NextPush {
        let ledger = source.ledger();
        if ledger.id().is_empty() {
            // This node has no ledger yet, so it cannot know anything about the subscriber.
            return NextPush::Behind { at: self.revision.unwrap_or(0), here: 0 };
        }
        let keeps_revision =
            is_planted(PlantedFault::RevisionReusedAfterRestore) && !self.ledger_id.is_empty();
        if ledger.id() != self.ledger_id && !keeps_revision {
            return self.snapshot(ledger);
        }
        let Some(at) = self.revision else {
            return if self.at_least > ledger.revision() {
                NextPush::Behind { at: self.at_least, here: ledger.revision() }
            } else {
                self.snapshot(ledger)
            };
        };
        if at > ledger.revision() {
            if is_planted(PlantedFault::OlderStateSent) {
                return self.snapshot(ledger);
            }
            return NextPush::Behind { at, here: ledger.revision() };
        }
        if at == ledger.revision() {
            let is_due = self.digest_due || self.deltas_since_digest >= DIGEST_AFTER_DELTAS;
            if !is_due {
                return NextPush::Nothing;
            }
            self.digest_due = false;
            self.deltas_since_digest = 0;
            let never_block = ledger.never_block().digest();
            return NextPush::Digest(Digest { revision: at, entries: ledger.digest(), never_block });
        }
        match source.changes_after(at) {
            Some(changes) if changes.is_empty() => NextPush::Nothing,
            Some(changes) if is_continuous(at, &changes) => {
                self.deltas_since_digest += changes.len() as u64;
                self.revision = changes.last().map(|last| last.revision);
                if is_planted(PlantedFault::RevisionSentTwice) && changes.len() > 1 {
                    self.revision = changes.last().map(|last| last.previous);
                }
                NextPush::Deltas(changes)
            }
            // The changes are too old, or do not follow the subscriber's revision.
            _ => self.snapshot(ledger),
        }
    }

    fn snapshot(&mut self, ledger: Arc<Ledger>) -> NextPush {
        self.ledger_id = ledger.id().to_owned();
        self.revision = Some(ledger.revision());
        self.deltas_since_digest = 0;
        self.digest_due = true;
        NextPush::Snapshot(ledger)
    }
}

fn is_continuous(at: u64, changes: &[Arc<RevisionChanges>]) -> bool {
    let mut at = at;
    changes.iter().all(|change| std::mem::replace(&mut at, change.revision) == change.previous)
}

#[cfg(test)]
mod tests;
