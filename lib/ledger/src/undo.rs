//! Takes back what a person did to decisions or to the allowlist. Since version 8.
//!
//! Invariants: the earlier state comes from the ledger's own journal and never from the caller, so nobody can make up
//! a detection. An undo is refused as a whole if something that it would restore was changed meanwhile.

use super::{
    AllowEntry, AllowlistEntry, Change, Claim, Command, EndReason, Ledger, Outcome, Refusal,
    context::{Context, bad},
    offences::Offence,
    quotas::Charge,
    room::Rank,
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin},
    net::Prefix,
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::collections::BTreeSet;

/// Number of changes in the journal: twice what the console makes at once.
pub const MAX_UNDOABLE: usize = 200;
/// Maximum number of decisions of a change that can be undone, so that the journal has at most 10,000.
pub const MAX_UNDONE_DECISIONS: usize = 50;

/// The latest changes that can be undone, by their log indexes.
pub(crate) type Journal = RedBlackTreeMapSync<u64, Undoable>;

/// What a command has changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Undoable {
    /// The change in words, such as "the block of 203.0.113.7".
    pub(crate) what: String,
    pub(crate) decisions: Vec<ChangedDecision>,
    pub(crate) allowlist: Option<ChangedEntry>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChangedDecision {
    pub(crate) id: DecisionId,
    /// `None`: the command made it.
    pub(crate) before: Option<EarlierDecision>,
    /// Its origin, reason and end after the command. `None`: the command ended it.
    pub(crate) after: Option<Claim>,
}

/// A decision with all else that ends with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EarlierDecision {
    pub(crate) decision: Decision,
    pub(crate) claims: Vec<Claim>,
    pub(crate) offence: Option<Offence>,
    pub(crate) charge: Option<Charge>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChangedEntry {
    pub(crate) prefix: Prefix,
    pub(crate) before: Option<AllowlistEntry>,
    pub(crate) after: Option<AllowlistEntry>,
}

/// The outcome of an undo.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Undone {
    /// The change that was taken back, in words.
    pub what: String,
    /// The decisions that are as they were before it.
    pub restored: Vec<Decision>,
    /// The decisions that it had made.
    pub lifted: Vec<Decision>,
    /// The entry of the allowlist that is as it was before.
    pub allowed: Option<AllowEntry>,
    /// The entry that it had added.
    pub disallowed: Option<Prefix>,
}

impl Command {
    /// Returns what the command is called in an undo, and the entry of the allowlist that it changes. `None`: it
    /// cannot be undone.
    pub(super) const fn undone_as(&self) -> Option<(&'static str, Option<Prefix>)> {
        Some(match self {
            Self::AdminBlock { verb: netguard_core::decision::Verb::Throttle, .. } => {
                ("the throttle of", None)
            }
            Self::AdminBlock { .. } | Self::AdminBlockAt { .. } => ("the block of", None),
            Self::Prolong { .. } => ("the later end for", None),
            Self::UnblockPrefix { .. } | Self::UnblockDecision { .. } | Self::UnblockDecisions { .. } => {
                ("the unblock of", None)
            }
            Self::AllowlistAdd { prefix, .. } => ("the allowlist entry for", Some(*prefix)),
            Self::AllowlistRemove { prefix } => ("the removal from the allowlist of", Some(*prefix)),
            _ => return None,
        })
    }
}

impl Ledger {
    /// Returns whether the journal has the change with this log index.
    #[must_use]
    pub fn can_undo(&self, log_index: u64) -> bool {
        self.journal.contains_key(&log_index)
    }

    /// Records how a command has changed the ledger `before`.
    pub(super) fn record_undoable(&mut self, before: &Self, command: &Command, changes: &[Change]) {
        let Some((name, prefix)) = command.undone_as() else { return };
        let put = changes.iter().filter_map(|change| match change {
            Change::Put(entry) => Some(entry.decision),
            _ => None,
        });
        let ended = self.ended_after(before.ended_count()).map(|ended| ended.decision.id);
        let ids: BTreeSet<DecisionId> = put.chain(ended).take(MAX_UNDONE_DECISIONS + 1).collect();
        if ids.len() > MAX_UNDONE_DECISIONS {
            return;
        }
        let about = prefix.map_or_else(
            || super::audit::targets(ids.iter().filter_map(|id| self.decision(*id).or(before.decision(*id)))),
            |prefix| prefix.to_string(),
        );
        let decisions = ids.into_iter().map(|id| ChangedDecision {
            id,
            before: before.decision(id).map(|decision| before.with_belongings(decision)),
            after: self.decision(id).map(Claim::from_decision),
        });
        let allowlist = prefix.map(|prefix| ChangedEntry {
            prefix,
            before: before.allowlist_entry(&prefix).cloned(),
            after: self.allowlist_entry(&prefix).cloned(),
        });
        let undoable =
            Undoable { what: format!("{name} {about}"), decisions: decisions.collect(), allowlist };
        self.journal.insert_mut(self.log_index, undoable);
        if self.journal.size() > MAX_UNDOABLE
            && let Some(oldest) = self.journal.first().map(|(index, _)| *index)
        {
            self.journal.remove_mut(&oldest);
        }
    }

    fn with_belongings(&self, decision: &Decision) -> EarlierDecision {
        EarlierDecision {
            decision: decision.clone(),
            claims: self.claims.by_decision.get(&decision.id).cloned().unwrap_or_default(),
            offence: decision
                .target
                .source()
                .and_then(|source| self.offences.by_source.get(&source).copied()),
            charge: self.quotas.charges.get(&decision.id).cloned(),
        }
    }

    /// Restores the state before the change with this log index.
    pub(super) fn undo(
        &mut self,
        context: &mut Context<'_>,
        log_index: u64,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        let undoable = self.journal.get(&log_index).cloned().ok_or_else(|| {
            let takes = format!(
                "one of the last {MAX_UNDOABLE} changes of up to {MAX_UNDONE_DECISIONS} decisions or of an allowlist \
                 entry, and each only once"
            );
            bad("an undo", &takes)
        })?;
        context.audit_subject = Some(undoable.what.clone());
        // A refusal can follow the first steps, and must leave nothing of them.
        let mut restored = self.clone();
        let undone = restored.restore(context, undoable, reason).inspect_err(|_| context.changes.clear())?;
        restored.journal.remove_mut(&log_index);
        *self = restored;
        Ok(Outcome::Undone(Box::new(undone)))
    }

    fn restore(
        &mut self,
        context: &mut Context<'_>,
        undoable: Undoable,
        reason: &str,
    ) -> Result<Undone, Refusal> {
        let Undoable { what, decisions, allowlist } = undoable;
        let is_entry_changed = allowlist
            .as_ref()
            .is_some_and(|entry| self.allowlist_entry(&entry.prefix) != entry.after.as_ref());
        if is_entry_changed || decisions.iter().any(|changed| self.has_changed_since(changed)) {
            return Err(Refusal::ChangedMeanwhile { what });
        }
        let why = EndReason::Unblocked { by: context.actor.to_string(), reason: reason.to_owned() };
        let made: Vec<_> = decisions.iter().filter(|it| it.before.is_none()).map(|it| it.id).collect();
        let mut undone =
            Undone { lifted: self.end_decisions(context, &made, &why), what, ..Undone::default() };
        if let Some(entry) = allowlist {
            self.restore_entry(context, entry, &mut undone)?;
        }
        for earlier in decisions.into_iter().filter_map(|changed| changed.before) {
            let Decision { id, target, verb, expires_at, .. } = earlier.decision;
            if expires_at <= context.now {
                undone.lifted.extend(self.end_decisions(context, &[id], &why));
            } else if self.decision_on(target, verb).is_some_and(|live| live.id != id) {
                return Err(Refusal::ChangedMeanwhile { what: undone.what });
            } else {
                undone.restored.push(self.restore_decision(context, earlier)?);
            }
        }
        Ok(undone)
    }

    fn has_changed_since(&self, changed: &ChangedDecision) -> bool {
        match (self.decision(changed.id), &changed.after) {
            (None, None) => false,
            // New evidence updates the reason of an automatic decision.
            (Some(live), Some(after)) => {
                (live.origin, live.expires_at) != (after.origin, after.until)
                    || (live.origin == Origin::Admin && live.reason != after.reason)
            }
            _ => true,
        }
    }

    fn restore_entry(
        &mut self,
        context: &mut Context<'_>,
        ChangedEntry { prefix, before, after }: ChangedEntry,
        undone: &mut Undone,
    ) -> Result<(), Refusal> {
        let Some(before) = before.filter(|entry| entry.expires_at.is_none_or(|at| at > context.now)) else {
            if after.is_some() {
                self.allowlist_remove(context, prefix)?;
                undone.disallowed = Some(prefix);
            }
            return Ok(());
        };
        let entry = AllowEntry { prefix, reason: before.reason.clone(), expires_at: before.expires_at };
        let forbidden = self.insert_allowlist_entry(context, &entry, true)?.unwrap_or_default();
        undone.lifted.extend(self.end_decisions(context, &forbidden, &EndReason::Allowlisted { prefix }));
        // The entry keeps its author and its date.
        self.allowlist.insert(prefix, before);
        undone.allowed = Some(entry);
        Ok(())
    }

    fn restore_decision(
        &mut self,
        context: &mut Context<'_>,
        earlier: EarlierDecision,
    ) -> Result<Decision, Refusal> {
        let EarlierDecision { decision, mut claims, offence, charge } = earlier;
        claims.retain(|claim| claim.until > context.now);
        if self.decision(decision.id).is_some() {
            let decision = self.set_claims(&decision, claims);
            return Ok(self.reinsert_decision(context, decision));
        }
        let mut rollout = None;
        if let Some(source) = decision.target.source() {
            if self.is_judged(&decision) {
                self.check_target(&decision)?;
            } else {
                self.check_never_block(&source)?;
            }
            if !decision.is_simulated() {
                self.check_share(&source)?;
                rollout = self.join_rollout(context, decision.verb, &source, false)?;
            }
            if let Some(offence) = offence {
                self.offences.restore(source, offence);
            }
        }
        let evicted = self.find_room(Rank::Admin, false)?;
        self.evict(context, evicted);
        if let Some(charge) = charge {
            self.quotas.charge(decision.id, charge);
        }
        let decision = self.set_claims(&decision, claims);
        Ok(self.insert_with_rollout(context, decision, rollout))
    }
}
