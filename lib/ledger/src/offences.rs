//! Counts how often a source was blocked or throttled, so that decisions last longer if it comes back.
//!
//! Invariants: only enforced decisions count, contacts with decoys and throttles that rest on a model do not, and a throttle that
//! becomes a block counts once. At most [`MAX_OFFENDERS`] sources are stored, and those whose last decisions ended first
//! are dropped first.

use super::{Ledger, clock::ClockStep, decisions::EndReason};
use netguard_core::{
    decision::{Decision, Verb},
    kind::Kind,
    net::Prefix,
    time::Timestamp,
};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use std::time::Duration;

/// Maximum number of sources that are stored: half as many as live decisions.
pub const MAX_OFFENDERS: usize = 100_000;
/// Maximum number of sources that one command drops, so that none takes long.
const MAX_DROPPED_AT_ONCE: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Offence {
    pub(crate) count: u32,
    /// When the last decision ends.
    pub(crate) until: Timestamp,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Offences {
    pub(crate) by_source: RedBlackTreeMapSync<Prefix, Offence>,
    pub(crate) by_end: RedBlackTreeSetSync<(Timestamp, Prefix)>,
}

impl Offences {
    pub(super) fn index(&mut self) {
        self.by_end = self.by_source.iter().map(|(source, offence)| (offence.until, *source)).collect();
    }

    /// Returns the number of offences of a source, or 0 if its last decision ended before `since`.
    fn count(&self, source: &Prefix, since: Timestamp) -> u32 {
        self.by_source.get(source).filter(|offence| offence.until > since).map_or(0, |offence| offence.count)
    }

    fn set(&mut self, source: Prefix, count: u32, until: Timestamp, since: Timestamp) {
        self.forget(&source);
        self.by_source.insert_mut(source, Offence { count, until });
        self.by_end.insert_mut((until, source));
        for _ in 0..MAX_DROPPED_AT_ONCE {
            let Some((until, oldest)) = self.by_end.first().copied() else { break };
            if until > since && self.by_source.size() <= MAX_OFFENDERS {
                break;
            }
            self.forget(&oldest);
        }
    }

    /// Records offences again that an unblock had cleared.
    pub(super) fn restore(&mut self, source: Prefix, offence: Offence) {
        self.set(source, offence.count, offence.until, Timestamp::default());
    }

    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let affected: Vec<Prefix> = self
            .by_source
            .iter()
            .filter(|(_, offence)| step.applies_to(offence.until))
            .map(|(source, _)| *source)
            .collect();
        for source in affected {
            if let Some(offence) = self.by_source.get_mut(&source) {
                offence.until = step.shift(offence.until);
            }
        }
        self.index();
    }

    pub(super) fn forget(&mut self, source: &Prefix) {
        if let Some(offence) = self.by_source.get(source).copied() {
            self.by_source.remove_mut(source);
            self.by_end.remove_mut(&(offence.until, *source));
        }
    }
}

impl Ledger {
    /// Returns the number of earlier blocks and throttles of a proposal's source, and the duration of the new
    /// decision that follows from it. Returns `None` if there were none, or if its kinds have a fixed TTL.
    pub(super) fn repeat_offence(&self, proposed: &Decision, now: Timestamp) -> Option<(u32, Duration)> {
        let source = self.offender(proposed)?;
        let count = self.offences.count(&source, now.saturating_sub(self.policy().forgotten_after()));
        let is_in_force = [Verb::Throttle, Verb::Block].into_iter().any(|verb| {
            self.decisions_about(source, verb)
                .any(|live| !live.is_simulated() && !live.rests_on_contacts() && !live.rests_on_model())
        });
        let before = if is_in_force { count.saturating_sub(1) } else { count };
        let ttl = self.policy().ladder_ttl(&proposed.kinds, usize::try_from(before).unwrap_or(usize::MAX))?;
        (before > 0).then_some((before, ttl))
    }

    /// Records an enforced decision that follows `before` earlier ones.
    pub(super) fn record_offence(&mut self, decision: &Decision, before: u32, now: Timestamp) {
        if let Some(source) = self.offender(decision) {
            let since = now.saturating_sub(self.policy().forgotten_after());
            self.offences.set(source, before.saturating_add(1), decision.expires_at, since);
        }
    }

    /// Forgets the offences of a source if an operator or the never-block list cleared it.
    pub(super) fn forget_offence(&mut self, decision: &Decision, why: &EndReason) {
        if let (
            Some(source),
            EndReason::Unblocked { .. } | EndReason::Allowlisted { .. } | EndReason::NeverBlock { .. },
        ) = (self.offender(decision), why)
        {
            self.offences.forget(&source);
        }
    }

    fn offender(&self, decision: &Decision) -> Option<Prefix> {
        // Another pod will have its address.
        let is_of_pod = self.version() >= 8 && decision.kinds.contains(&Kind::Compromised);
        let counts = !decision.is_simulated()
            && self.is_judged(decision)
            && !decision.rests_on_contacts()
            && !decision.rests_on_model()
            && !is_of_pod;
        decision.target.source().filter(|_| counts)
    }
}
