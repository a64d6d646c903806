//! Large changes that are enforced on a few hosts first.

use super::{
    Change, EndReason, Ledger, MAX_STEP, Outcome, Refusal, clock::ClockStep, context::Context,
    decisions::Decisions,
};
use netguard_core::{
    decision::{DecisionId, Verb},
    identity::is_name,
    net::Prefix,
    rollout::{Hold, MAX_CANARIES, MAX_PENDING_ROLLOUTS, Rollout, RolloutId, RolloutState},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Maximum number of ended rollouts that are kept to be shown.
pub const MAX_PAST_ROLLOUTS: usize = 64;
/// Decisions of the same actor join a rollout for this time after it was opened, since a list is sent in many
/// commands.
const JOIN_WINDOW: Duration = Duration::from_secs(60);
const BURST_WINDOW_SECONDS: u64 = 60;

/// All rollouts, and the one to which each live decision belongs. A decision keeps its rollout after that
/// ended, so that the end of a rollout is a single change for responders.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rollouts {
    /// Since version 7, a reverted rollout stays here, without canaries, until its last decision is lifted.
    pub(crate) pending: RedBlackTreeMapSync<RolloutId, Rollout>,
    pub(crate) past: RedBlackTreeMapSync<RolloutId, Rollout>,
    pub(crate) members: RedBlackTreeMapSync<DecisionId, RolloutId>,
    pub(crate) opened_so_far: u64,
    /// Number of new decisions by admins, imports and feeds in each second of the last minute.
    pub(crate) burst: Vec<(u64, u32)>,
}

impl Rollouts {
    /// Returns the rollout to which a live decision belongs, even if it has ended.
    pub(super) fn id_for(&self, id: DecisionId) -> Option<RolloutId> {
        self.members.get(&id).copied()
    }

    /// Returns the rollout that still limits a decision to its canaries.
    pub(super) fn pending_for(&self, id: DecisionId) -> Option<&Rollout> {
        self.pending.get(self.members.get(&id)?)
    }

    /// Assigns a decision to a rollout, or removes it from the one to which it belongs.
    pub(super) fn assign(&mut self, id: DecisionId, rollout: Option<RolloutId>) {
        let before = self.id_for(id);
        if before == rollout {
            return;
        }
        if let Some(before) = before {
            self.members.remove_mut(&id);
            self.update_count(before, |decisions| decisions.saturating_sub(1));
        }
        if let Some(rollout) = rollout {
            self.members.insert_mut(id, rollout);
            self.update_count(rollout, |decisions| decisions.saturating_add(1));
        }
    }

    fn update_count(&mut self, id: RolloutId, change: impl FnOnce(u64) -> u64) {
        if let Some(rollout) = self.pending.get_mut(&id) {
            rollout.decisions = change(rollout.decisions);
        }
    }

    /// Returns whether the counts of the rollouts match the decisions.
    pub(super) fn is_consistent(&self, decisions: &Decisions) -> bool {
        let mut counts: BTreeMap<RolloutId, u64> = BTreeMap::new();
        self.members.values().for_each(|rollout| *counts.entry(*rollout).or_default() += 1);
        self.members.keys().all(|id| decisions.live.contains_key(id))
            && self.pending.values().all(|rollout| {
                matches!(rollout.state, RolloutState::Canary | RolloutState::Reverted)
                    && counts.get(&rollout.id).copied().unwrap_or_default() == rollout.decisions
            })
    }

    /// Returns the number of new decisions of the last minute.
    fn recent(&self, now: Timestamp) -> u64 {
        let recent = self.burst.iter().filter(|(at, _)| at + BURST_WINDOW_SECONDS > now.as_secs());
        recent.map(|(_, count)| u64::from(*count)).sum()
    }

    /// Counts a new decision.
    fn count_new(&mut self, now: Timestamp) {
        let second = now.as_secs();
        self.burst.retain(|(at, _)| at + BURST_WINDOW_SECONDS > second);
        match self.burst.last_mut() {
            Some((at, count)) if *at == second => *count = count.saturating_add(1),
            _ => self.burst.push((second, 1)),
        }
    }

    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let pending: Vec<RolloutId> = self.pending.keys().copied().collect();
        for id in pending {
            if let Some(rollout) =
                self.pending.get_mut(&id).filter(|rollout| step.applies_to(rollout.opened_at))
            {
                rollout.opened_at = step.shift(rollout.opened_at);
                rollout.staged_at = rollout.staged_at.map(|at| step.shift(at));
            }
        }
        step.shift_seconds(&mut self.burst);
    }

    fn close(&mut self, rollout: Rollout) {
        self.pending.remove_mut(&rollout.id);
        self.past.insert_mut(rollout.id, rollout);
        while self.past.size() > MAX_PAST_ROLLOUTS {
            let Some(oldest) = self.past.first().map(|(id, _)| *id) else { break };
            self.past.remove_mut(&oldest);
        }
    }
}

fn hold_of(rollout: &Rollout) -> Hold {
    Hold { rollout: rollout.id, canaries: rollout.canaries.clone() }
}

impl Ledger {
    /// Iterates over the rollouts that are limited to their canaries, in the form that responders receive.
    pub fn holds(&self) -> impl Iterator<Item = Hold> {
        self.rollouts.pending.values().map(hold_of)
    }

    /// Iterates over the rollouts that are limited to their canaries, then over those that ended lately, each
    /// oldest first.
    pub fn rollouts(&self) -> impl Iterator<Item = &Rollout> {
        let pending = self.rollouts.pending.values().filter(|rollout| rollout.state == RolloutState::Canary);
        pending.chain(self.rollouts.past.values())
    }

    /// Iterates over the rollouts that wait for the reports of their canaries.
    pub fn pending_rollouts(&self) -> impl Iterator<Item = &Rollout> {
        self.rollouts
            .pending
            .values()
            .filter(|rollout| rollout.state == RolloutState::Canary && !rollout.is_confinement())
    }

    /// Returns a reverted rollout that still has decisions. Each further command to revert it lifts some of them.
    #[must_use]
    pub fn unfinished_revert(&self) -> Option<&Rollout> {
        self.rollouts.pending.values().find(|rollout| rollout.state == RolloutState::Reverted)
    }

    /// Returns the number of decisions that later steps of reverts will lift.
    #[must_use]
    pub fn reverted_count(&self) -> u64 {
        let reverted =
            self.rollouts.pending.values().filter(|rollout| rollout.state == RolloutState::Reverted);
        reverted.map(|rollout| rollout.decisions).sum()
    }

    /// Returns whether a decision only waits to be lifted. A new one about its target replaces it.
    pub(super) fn is_reverted(&self, id: DecisionId) -> bool {
        self.rollouts.pending_for(id).is_some_and(|rollout| rollout.state == RolloutState::Reverted)
    }

    #[must_use]
    pub fn rollout(&self, id: RolloutId) -> Option<&Rollout> {
        self.rollouts.past.get(&id).or_else(|| self.rollouts.pending.get(&id))
    }

    /// Returns whether a rollout is limited to its canaries and this responder is none of them.
    #[must_use]
    pub fn is_held_back_from(&self, rollout: Option<RolloutId>, responder: &str) -> bool {
        let pending = rollout.and_then(|id| self.rollouts.pending.get(&id));
        pending.is_some_and(|rollout| !rollout.canaries.iter().any(|canary| canary == responder))
    }

    /// Returns the rollout to which a live decision belongs, if it is still stored.
    #[must_use]
    pub fn rollout_of(&self, id: DecisionId) -> Option<&Rollout> {
        self.rollout(self.rollouts.id_for(id)?)
    }

    /// Returns the rollout to which a new decision belongs if it is large: one that the same actor opened a
    /// moment ago, or a new one. If there are no responders, there is no rollout, because none could be a
    /// canary.
    ///
    /// Errors: [`Refusal::Full`] if too many rollouts are limited to their canaries.
    pub(super) fn join_rollout(
        &mut self,
        context: &mut Context<'_>,
        verb: Verb,
        prefix: &Prefix,
        is_requested: bool,
    ) -> Result<Option<RolloutId>, Refusal> {
        let settings = self.policy().canary.clone();
        let is_burst = self.rollouts.recent(context.now) >= u64::from(settings.burst);
        let is_large = is_requested || settings.enabled && (is_burst || settings.is_wide(prefix));
        if !is_large || self.count_responders(context.now, 1) == 0 {
            self.rollouts.count_new(context.now);
            return Ok(None);
        }
        let actor = context.actor.to_string();
        let open = self
            .rollouts
            .pending
            .values()
            .filter(|rollout| rollout.state == RolloutState::Canary)
            .rfind(|rollout| rollout.opened_by == actor && context.now.since(rollout.opened_at) < JOIN_WINDOW)
            .cloned();
        let rollout = match open {
            Some(rollout) => Rollout { revision: context.revision, ..rollout },
            None => {
                if self.rollouts.pending.size() >= MAX_PENDING_ROLLOUTS {
                    let what = "the list of rollouts with their canaries".to_owned();
                    return Err(Refusal::Full { what, limit: MAX_PENDING_ROLLOUTS as u64 });
                }
                let what = if is_burst && !is_requested && !settings.is_wide(prefix) {
                    format!("{verb} {prefix} and more: past {} within a minute", settings.burst)
                } else {
                    format!("{verb} {prefix}")
                };
                self.open_rollout(context, what, actor, Vec::new())
            }
        };
        self.rollouts.count_new(context.now);
        let id = rollout.id;
        context.audit_note = Some(format!("rollout {id}: canaries first"));
        self.rollouts.pending.insert_mut(id, rollout);
        Ok(Some(id))
    }

    pub(super) fn open_rollout(
        &mut self,
        context: &mut Context<'_>,
        what: String,
        opened_by: String,
        canaries: Vec<String>,
    ) -> Rollout {
        self.rollouts.opened_so_far += 1;
        let rollout = Rollout {
            id: RolloutId(self.rollouts.opened_so_far),
            state: RolloutState::Canary,
            what,
            opened_by,
            opened_at: context.now,
            canaries,
            staged_at: None,
            decisions: 0,
            revision: context.revision,
            ended_at: None,
            why: String::new(),
        };
        self.decisions.digest.insert_hold(&hold_of(&rollout));
        context.changes.push(Change::Hold(hold_of(&rollout)));
        self.rollouts.pending.insert_mut(rollout.id, rollout.clone());
        rollout
    }

    fn pending_rollout(&self, id: RolloutId) -> Result<Rollout, Refusal> {
        let pending = self.rollouts.pending.get(&id).filter(|rollout| rollout.state == RolloutState::Canary);
        pending.cloned().ok_or(Refusal::NoRollout { id })
    }

    pub(super) fn rollout_stage(
        &mut self,
        context: &mut Context<'_>,
        id: RolloutId,
        canaries: &[String],
    ) -> Result<Outcome, Refusal> {
        let mut rollout = self.pending_rollout(id)?;
        let mut canaries = canaries.to_vec();
        canaries.sort_unstable();
        canaries.dedup();
        if canaries.len() > MAX_CANARIES || canaries.iter().any(|canary| !is_name(canary)) {
            return Err(Refusal::BadValue {
                what: "a rollout's canaries".to_owned(),
                takes: format!("at most {MAX_CANARIES} names of responders"),
            });
        }
        if canaries == rollout.canaries {
            return Ok(Outcome::Unchanged);
        }
        self.decisions.digest.remove_hold(&hold_of(&rollout));
        rollout.canaries = canaries;
        rollout.staged_at = Some(context.now);
        rollout.revision = context.revision;
        self.decisions.digest.insert_hold(&hold_of(&rollout));
        context.changes.push(Change::Hold(hold_of(&rollout)));
        self.rollouts.pending.insert_mut(id, rollout.clone());
        Ok(Outcome::Rollout(Box::new(rollout)))
    }

    pub(super) fn rollout_promote(
        &mut self,
        context: &mut Context<'_>,
        id: RolloutId,
        why: &str,
    ) -> Result<Outcome, Refusal> {
        let Some(rollout) = self.check_end(context, id, RolloutState::All, why)? else {
            return Ok(Outcome::Unchanged);
        };
        Ok(Outcome::Rollout(Box::new(self.end_rollout(context, rollout, RolloutState::All, why))))
    }

    pub(super) fn rollout_revert(
        &mut self,
        context: &mut Context<'_>,
        id: RolloutId,
        why: &str,
    ) -> Result<Outcome, Refusal> {
        if let Some(reverted) = self.rollouts.pending.get(&id).filter(|it| it.state == RolloutState::Reverted)
        {
            let why = reverted.why.clone();
            self.lift_members(context, id, why);
            return Ok(Outcome::Done);
        }
        let Some(rollout) = self.check_end(context, id, RolloutState::Reverted, why)? else {
            return Ok(Outcome::Unchanged);
        };
        // The rollout ends before its decisions, so that these do not end it as an empty one.
        let ended = self.end_rollout(context, rollout, RolloutState::Reverted, why);
        self.lift_members(context, id, why.to_owned());
        Ok(Outcome::Rollout(Box::new(ended)))
    }

    fn lifted_at_once(&self) -> usize {
        if self.version() >= 7 { MAX_STEP } else { usize::MAX }
    }

    fn lift_members(&mut self, context: &mut Context<'_>, rollout: RolloutId, why: String) {
        let members = self.rollouts.members.iter().filter(|(_, member_of)| **member_of == rollout);
        let step: Vec<DecisionId> = members.map(|(member, _)| *member).take(self.lifted_at_once()).collect();
        self.lift_decisions(context, &step, &EndReason::Reverted { rollout, why });
    }

    /// Returns the rollout to end, or `None` if it has ended with the same state already and the command
    /// changes nothing.
    fn check_end(
        &self,
        context: &Context<'_>,
        id: RolloutId,
        state: RolloutState,
        why: &str,
    ) -> Result<Option<Rollout>, Refusal> {
        context.check_text("a reason", why)?;
        if self.rollouts.past.get(&id).is_some_and(|past| past.state == state) {
            return Ok(None);
        }
        self.pending_rollout(id).map(Some)
    }

    fn end_rollout(
        &mut self,
        context: &mut Context<'_>,
        mut rollout: Rollout,
        state: RolloutState,
        why: &str,
    ) -> Rollout {
        self.decisions.digest.remove_hold(&hold_of(&rollout));
        rollout.state = state;
        rollout.revision = context.revision;
        rollout.ended_at = Some(context.now);
        why.clone_into(&mut rollout.why);
        self.rollouts.close(rollout.clone());
        if state == RolloutState::Reverted && rollout.decisions > self.lifted_at_once() as u64 {
            // Without canaries, no host enforces the decisions that later steps lift.
            let rest = Rollout { canaries: Vec::new(), ..rollout.clone() };
            self.decisions.digest.insert_hold(&hold_of(&rest));
            context.changes.push(Change::Hold(hold_of(&rest)));
            self.rollouts.pending.insert_mut(rest.id, rest);
        } else {
            context.changes.push(Change::Release(rollout.id));
        }
        rollout
    }

    /// Ends the rollouts that lost their last decision.
    pub(super) fn end_empty_rollouts(&mut self, context: &mut Context<'_>, touched: BTreeSet<RolloutId>) {
        for id in touched {
            let Some(rollout) = self.rollouts.pending.get(&id).filter(|it| it.decisions == 0).cloned() else {
                continue;
            };
            if rollout.state == RolloutState::Reverted {
                self.decisions.digest.remove_hold(&hold_of(&rollout));
                context.changes.push(Change::Release(id));
                self.rollouts.pending.remove_mut(&id);
            } else {
                self.end_rollout(context, rollout, RolloutState::Empty, "nothing of it is left");
            }
        }
    }
}
