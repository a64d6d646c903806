//! Setting the ledger's clock.
//!
//! Invariant: everything that expires has as much time left after the clock was set as before. An expiry that
//! people gave as a date keeps that date, unless it would be over at once.

use super::{Ledger, Outcome, TokenState, context::Context};
use netguard_core::{net::Prefix, time::Timestamp};
use std::time::Duration;

/// A smaller difference is ignored, because the clock continues while the command is on its way.
const MIN_STEP: Duration = Duration::from_secs(1);

/// The state of the ledger's clock.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Clock {
    /// The log index of the last command that set the clock, or 0 if none did.
    pub(crate) set_at: u64,
    /// Allowlist entries that would have expired when the clock was set ahead.
    pub(crate) postponed: Vec<PostponedExpiry>,
}

/// An allowlist entry whose expiry was postponed, because it would have expired when the clock was set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PostponedExpiry {
    pub(crate) prefix: Prefix,
    /// The expiry that an operator gave it.
    pub(crate) given: Timestamp,
    /// The expiry that it has instead.
    pub(crate) until: Timestamp,
}

/// A change of the clock from one time to another.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClockStep {
    from: Timestamp,
    to: Timestamp,
    /// Whether everything created before `to` already has the right expiry.
    only_later: bool,
}

impl ClockStep {
    /// Returns the time that corresponds to `at` after the change.
    pub(super) fn shift(self, at: Timestamp) -> Timestamp {
        at.saturating_add(self.to.since(self.from)).saturating_sub(self.from.since(self.to))
    }

    /// Returns whether the times of something created at `made_at` have to be shifted.
    pub(super) fn applies_to(self, made_at: Timestamp) -> bool {
        !self.only_later || made_at > self.to
    }

    /// Shifts the seconds of counts by second.
    pub(super) fn shift_seconds(self, counted: &mut [(u64, u32)]) {
        for (second, _) in counted {
            *second = self.shift(Timestamp::from_secs(*second)).as_secs();
        }
    }
}

impl Ledger {
    /// Returns the log index of the last command that set the clock, or 0 if none did.
    #[must_use]
    pub fn clock_set_at(&self) -> u64 {
        self.clock.set_at
    }

    /// Sets the clock ahead or back. A ledger whose clock was never set may come from NetGuard 0.1.0, where
    /// one wrong clock set the cluster's time ahead, and the time then stood still. There, only what was
    /// created since then is shifted.
    pub(super) fn set_clock(&mut self, context: &mut Context<'_>, to: Timestamp) -> Outcome {
        let to = to.min(Timestamp::MAX_SANE);
        let step =
            ClockStep { from: context.now, to, only_later: self.clock.set_at == 0 && to < context.now };
        self.clock.set_at = self.log_index;
        if step.from.since(to).max(to.since(step.from)) < MIN_STEP {
            return Outcome::Unchanged;
        }
        self.now = to;
        context.now = to;
        let affected = self.decisions().filter(|decision| step.applies_to(decision.created_at)).cloned();
        let affected: Vec<_> = affected.collect();
        self.claims.shift(affected.iter().map(|decision| decision.id), step);
        for mut decision in affected {
            decision.created_at = step.shift(decision.created_at);
            decision.expires_at = step.shift(decision.expires_at);
            decision.first_packet_at = decision.first_packet_at.map(|at| step.shift(at));
            decision.threshold_at = decision.threshold_at.map(|at| step.shift(at));
            let rollout = self.rollouts.id_for(decision.id);
            self.insert_with_rollout(context, decision, rollout);
        }
        self.offences.shift(step);
        self.rollouts.shift(step);
        self.contents.shift(step);
        self.feeds.shift(step);
        self.models.shift(step);
        self.pauses.shift(step);
        self.alerts.shift(step);
        self.relay.shift(step);
        self.people.shift(step);
        step.shift_seconds(&mut self.decisions.new_by_second);
        step.shift_seconds(&mut self.decisions.forgeable_by_second);
        step.shift_seconds(&mut self.decisions.shields_by_second);
        self.shift_tokens(step);
        self.shift_allowlist(step);
        self.derive_expiries();
        Outcome::Done
    }

    fn shift_tokens(&mut self, step: ClockStep) {
        let is_affected =
            |token: &&super::Token| token.state == TokenState::Open && step.applies_to(token.created_at);
        let affected: Vec<_> =
            self.registry.tokens.values().filter(is_affected).map(|token| token.id).collect();
        for id in affected {
            if let Some(token) = self.registry.tokens.get_mut(&id) {
                token.created_at = step.shift(token.created_at);
                token.expires_at = step.shift(token.expires_at);
            }
        }
    }

    /// Shifts the allowlist. An entry expires at the date that an operator gave it. If that would be over at
    /// once, the entry keeps the time that it had left, until the clock is set back.
    fn shift_allowlist(&mut self, step: ClockStep) {
        for PostponedExpiry { prefix, given, until } in std::mem::take(&mut self.clock.postponed) {
            // The entry may have been renewed or removed since.
            if let Some(entry) =
                self.allowlist.get_mut(&prefix).filter(|entry| entry.expires_at == Some(until))
            {
                entry.expires_at = Some(given);
                if given <= step.to {
                    self.clock.postponed.push(PostponedExpiry { prefix, given, until: step.shift(until) });
                }
            }
        }
        let postponed = self.allowlist.values().filter_map(|entry| {
            let given = entry.expires_at.filter(|given| (step.from..=step.to).contains(given))?;
            let is_known = self.clock.postponed.iter().any(|postponed| postponed.prefix == entry.prefix);
            (!is_known).then(|| PostponedExpiry { prefix: entry.prefix, given, until: step.shift(given) })
        });
        let postponed: Vec<_> = postponed.collect();
        self.clock.postponed.extend(postponed);
        for PostponedExpiry { prefix, until, .. } in self.clock.postponed.clone() {
            if let Some(entry) = self.allowlist.get_mut(&prefix) {
                entry.expires_at = Some(until);
            }
        }
    }
}
