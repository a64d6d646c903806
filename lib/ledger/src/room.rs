//! Shares the room in the list of decisions, so that nothing less important keeps a proven attacker free.
//!
//! Invariants since version 5: imports leave room for detections, and both leave room for admins. In a full list, a
//! new decision evicts one of a lower [`Rank`]. Those of admins and imports, and enforced ones about proven
//! sources, are never evicted.

use super::{EndReason, Ledger, Refusal, context::Context};
use netguard_core::{
    decision::{Budget, Decision, DecisionId, Origin},
    time::Timestamp,
};
use rpds::RedBlackTreeSetSync;

/// Maximum number of live decisions: a quarter of what a responder accepts.
pub const MAX_DECISIONS: usize = 250_000;
/// Number of decisions from which on only admins can add more without evicting one.
const MAX_WITHOUT_ADMINS: usize = MAX_DECISIONS - 5_000;
/// Number of decisions that cannot be evicted from which on imports add no more: twice the 100,000 addresses with
/// which the kernel's sets were measured.
const MAX_WITH_IMPORTS: usize = 200_000;
/// Maximum number of live decisions of any rank before version 5.
const MAX_BEFORE_VERSION_5: usize = 200_000;

/// How important a decision is, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    SimulatedForgeable,
    SimulatedProven,
    Forgeable,
    Shield,
    Import,
    Proven,
    Admin,
}

impl Rank {
    /// Returns the rank that a decision has if it is simulated or not.
    pub(super) fn of(decision: &Decision, is_simulated: bool) -> Self {
        match (decision.origin, Budget::of(decision.verb, decision.proof)) {
            (_, Budget::Proven) if is_simulated => Self::SimulatedProven,
            _ if is_simulated => Self::SimulatedForgeable,
            (Origin::Admin, _) => Self::Admin,
            (Origin::Import | Origin::Feed, _) => Self::Import,
            (_, Budget::Proven) => Self::Proven,
            (_, Budget::Shields) => Self::Shield,
            (_, Budget::Forgeable) => Self::Forgeable,
        }
    }
}

/// The live decisions that may be evicted, in that order: by rank, and then by their end.
#[derive(Debug, Clone, Default)]
pub(crate) struct Evictable(RedBlackTreeSetSync<(Rank, Timestamp, DecisionId)>);

impl Evictable {
    pub(super) fn of<'a>(decisions: impl Iterator<Item = &'a Decision>) -> Self {
        Self(decisions.filter_map(Self::key).collect())
    }

    fn key(decision: &Decision) -> Option<(Rank, Timestamp, DecisionId)> {
        let rank = Rank::of(decision, decision.is_simulated());
        (rank < Rank::Import).then_some((rank, decision.expires_at, decision.id))
    }

    pub(super) fn insert(&mut self, decision: &Decision) {
        if let Some(key) = Self::key(decision) {
            self.0.insert_mut(key);
        }
    }

    pub(super) fn remove(&mut self, decision: &Decision) {
        if let Some(key) = Self::key(decision) {
            self.0.remove_mut(&key);
        }
    }
}

/// The room for decisions about proven attackers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DecisionRoom {
    /// Number of live decisions that do not give way to them.
    pub used: usize,
    pub limit: usize,
}

impl DecisionRoom {
    /// Returns whether four fifths are used. That is so before an import is cut.
    #[must_use]
    pub const fn is_nearly_full(&self) -> bool {
        self.used >= self.limit - self.limit / 5
    }

    /// Returns whether a decision about a proven attacker would be refused.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.used >= self.limit
    }
}

/// The names of what is full, in refusals.
const LIST: &str = "the list of decisions";
const IMPORTS: &str = "the room for imports in the list of decisions";

impl Refusal {
    /// Returns whether a decision was refused because the list has no room for it.
    #[must_use]
    pub fn is_lack_of_room(&self) -> bool {
        matches!(self, Self::Full { what, .. } if [LIST, IMPORTS].contains(&what.as_str()))
    }
}

fn full(what: &str, limit: usize) -> Refusal {
    Refusal::Full { what: what.to_owned(), limit: limit as u64 }
}

impl Ledger {
    /// Returns the room for decisions about proven attackers.
    #[must_use]
    pub fn decision_room(&self) -> DecisionRoom {
        let count = self.decision_count();
        if self.version() < 5 {
            return DecisionRoom { used: count, limit: MAX_BEFORE_VERSION_5 };
        }
        DecisionRoom {
            used: count.saturating_sub(self.decisions.evictable.0.size()),
            limit: MAX_WITHOUT_ADMINS,
        }
    }

    /// Returns the number of decisions that imports may still add.
    #[must_use]
    pub fn import_room(&self) -> usize {
        let DecisionRoom { used, limit } = self.decision_room();
        limit.min(MAX_WITH_IMPORTS).saturating_sub(used)
    }

    /// Checks that there is room for a new decision, and returns the decision that has to be evicted for it.
    /// `replaces` says whether it takes the place of a simulated one.
    ///
    /// Errors: [`Refusal::Full`].
    pub(super) fn find_room(&self, rank: Rank, replaces: bool) -> Result<Option<DecisionId>, Refusal> {
        if self.version() < 5 {
            return if self.decision_room().is_full() {
                Err(full(LIST, MAX_BEFORE_VERSION_5))
            } else {
                Ok(None)
            };
        }
        if rank == Rank::Import && self.import_room() == 0 {
            return Err(full(IMPORTS, MAX_WITH_IMPORTS));
        }
        let limit = if rank == Rank::Admin { MAX_DECISIONS } else { MAX_WITHOUT_ADMINS };
        if replaces || self.decision_count() < limit {
            return Ok(None);
        }
        let lower = self.decisions.evictable.0.iter().take_while(|(lower, ..)| *lower < rank);
        // A throttle that an import or an admin claims too is theirs as well.
        let evicted = lower.map(|(.., id)| *id).find(|id| !self.claims.by_decision.contains_key(id));
        evicted.map(Some).ok_or_else(|| full(LIST, limit))
    }

    /// Ends the decision that [`Self::find_room`] returned.
    pub(super) fn evict(&mut self, context: &mut Context<'_>, evicted: Option<DecisionId>) {
        if let Some(id) = evicted {
            self.end_decisions(context, &[id], &EndReason::Evicted);
        }
    }
}
