//! Live and ended decisions.

use super::{
    Change, Claim, Entry, Ledger, LedgerError, Outcome, Refusal, SetDigest, context::Context, expiry::Expiry,
    import::RequestedDecision, propose::is_report_only, request_cache::MAX_CACHED_DECISIONS, room::Evictable,
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Ports, Target, Verb},
    net::{Prefix, PrefixLengths, is_protected_by, regions_protected_by},
    rollout::RolloutId,
    time::Timestamp,
};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use std::{collections::BTreeSet, ops::Bound, time::Duration};

/// Maximum number of ended decisions that are kept for `explain`.
pub const MAX_ENDED: usize = 1_000;
/// Maximum number of decisions that one [`super::Command::UnblockDecisions`] lifts: the outcome contains all
/// of them.
pub const MAX_UNBLOCK: usize = MAX_DECISIONS_IN_OUTCOME;
/// Maximum number of decisions in one outcome, which also has the number of all.
pub const MAX_DECISIONS_IN_OUTCOME: usize = 1_000;

/// A decision that is no longer live, and why it ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndedDecision {
    pub decision: Decision,
    pub ended_at: Timestamp,
    pub why: EndReason,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndReason {
    Expired,
    Unblocked {
        by: String,
        reason: String,
    },
    Allowlisted {
        prefix: Prefix,
    },
    /// A coordinator added an address of the target to its never-block list.
    NeverBlock {
        owner: String,
    },
    /// A new decision replaced this simulated or reverted one.
    Replaced {
        by: DecisionId,
    },
    /// The rollout was reverted.
    Reverted {
        rollout: RolloutId,
        why: String,
    },
    /// The list of decisions was full, and a more important one needed the room. Since version 5.
    Evicted,
}

impl EndReason {
    /// Returns whether the decision was taken back, so that the evidence which led to it no longer counts.
    #[must_use]
    pub const fn is_lifted(&self) -> bool {
        matches!(
            self,
            Self::Unblocked { .. }
                | Self::Allowlisted { .. }
                | Self::NeverBlock { .. }
                | Self::Reverted { .. }
        )
    }
}

/// A key that sorts decisions from oldest to newest: by time of creation, then revision, then id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Recency {
    pub created_at: Timestamp,
    pub revision: u64,
    pub id: DecisionId,
}

impl From<&Decision> for Recency {
    fn from(decision: &Decision) -> Self {
        Self { created_at: decision.created_at, revision: decision.revision, id: decision.id }
    }
}

/// The live decisions, at most one for each verb and target, and those that ended last.
#[derive(Debug, Clone, Default)]
pub(crate) struct Decisions {
    pub(crate) live: RedBlackTreeMapSync<DecisionId, Decision>,
    pub(crate) ended: RedBlackTreeMapSync<u64, EndedDecision>,
    pub(crate) ended_so_far: u64,
    pub(crate) digest: SetDigest,
    /// Number of newly enforced automatic decisions in each second of the last minute. Since version 5, only of
    /// those about proven sources.
    pub(crate) new_by_second: Vec<(u64, u32)>,
    /// The same for sources that may be forged. Stored since version 5.
    pub(crate) forgeable_by_second: Vec<(u64, u32)>,
    /// The same for shields. Stored since version 5.
    pub(crate) shields_by_second: Vec<(u64, u32)>,
    pub(crate) evictable: Evictable,
    pub(crate) by_target: RedBlackTreeMapSync<(Target, Verb), DecisionId>,
    /// Prefix lengths of the sources in `by_target`, counted once for each verb.
    pub(crate) lengths: PrefixLengths,
    pub(crate) by_recency: RedBlackTreeSetSync<Recency>,
}

impl Decisions {
    pub(super) fn find(&self, target: Target, verb: Verb) -> Option<&Decision> {
        self.live.get(self.by_target.get(&(target, verb))?)
    }

    pub(super) fn index(&mut self) -> Result<(), LedgerError> {
        self.by_target = RedBlackTreeMapSync::new_sync();
        self.lengths = PrefixLengths::default();
        self.evictable = Evictable::of(self.live.values());
        self.by_recency = self.live.values().map(Recency::from).collect();
        for (id, target, verb) in self.live.values().map(|d| (d.id, d.target, d.verb)).collect::<Vec<_>>() {
            self.add_to_index(target, verb, id);
        }
        if self.by_target.size() == self.live.size() {
            Ok(())
        } else {
            Err(LedgerError::Damaged("there are two decisions about one target"))
        }
    }

    /// Stores a live decision and updates the indexes except `by_target`. A decision that it replaces must have the
    /// same target and verb.
    pub(super) fn put(&mut self, decision: Decision) {
        let (replaced, recency) = (self.live.get(&decision.id).map(Recency::from), Recency::from(&decision));
        if replaced != Some(recency) {
            if let Some(replaced) = replaced {
                self.by_recency.remove_mut(&replaced);
            }
            self.by_recency.insert_mut(recency);
        }
        if let Some(replaced) = self.live.get(&decision.id) {
            self.evictable.remove(replaced);
        }
        self.evictable.insert(&decision);
        self.live.insert_mut(decision.id, decision);
    }

    fn remove(&mut self, decision: &Decision) {
        self.live.remove_mut(&decision.id);
        self.evictable.remove(decision);
        self.by_recency.remove_mut(&Recency::from(decision));
        self.remove_from_index(decision.target, decision.verb);
    }

    fn add_to_index(&mut self, target: Target, verb: Verb, id: DecisionId) {
        if let Some(source) = target.source()
            && !self.by_target.contains_key(&(target, verb))
        {
            self.lengths.add(&source);
        }
        self.by_target.insert_mut((target, verb), id);
    }

    fn remove_from_index(&mut self, target: Target, verb: Verb) {
        if self.by_target.remove_mut(&(target, verb))
            && let Some(source) = target.source()
        {
            self.lengths.remove(&source);
        }
    }

    /// Iterates over the live decisions about sources that overlap `region`.
    pub(super) fn overlapping(&self, region: Prefix) -> impl Iterator<Item = &Decision> {
        let last = Prefix::host(region.last_address());
        self.scopes().flat_map(move |ports| {
            let at = move |prefix| Target::of_source(prefix, ports);
            let within = self.by_target.range((at(region), Verb::Shield)..=(at(last), Verb::Block));
            let around = self.lengths.wider_prefixes(region).flat_map(move |wider| {
                [Verb::Throttle, Verb::Block].into_iter().filter_map(move |verb| self.find(at(wider), verb))
            });
            around.chain(within.filter_map(|(_, id)| self.live.get(id)))
        })
    }

    /// Iterates over `None`, which stands for all ports, and the ports of the live scoped blocks.
    pub(super) fn scopes(&self) -> impl Iterator<Item = Option<Ports>> {
        std::iter::successors(Some(None), |ports| {
            let later = (Bound::Excluded((Target::last_source(*ports), Verb::Block)), Bound::Unbounded);
            self.by_target
                .range::<(Target, Verb), _>(later)
                .find_map(|((target, _), _)| target.ports())
                .map(Some)
        })
    }
}

impl Ledger {
    /// Returns a decision in the form that responders receive.
    pub(super) fn entry(&self, decision: &Decision) -> Entry {
        Entry {
            decision: decision.id,
            verb: decision.verb,
            target: decision.target,
            expires_at: decision.expires_at,
            trace: decision.trace.clone(),
            revision: decision.revision,
            rollout: self.rollouts.id_for(decision.id),
        }
    }

    pub(super) fn compute_digest(&self) -> SetDigest {
        let entries: Vec<Entry> = self.entries().collect();
        let mut digest = SetDigest::from_entries(&entries);
        self.holds().for_each(|hold| digest.insert_hold(&hold));
        digest
    }

    /// Stores a decision that all hosts enforce at once. Replaces the one with the same id.
    pub(super) fn insert_decision(&mut self, context: &mut Context<'_>, decision: Decision) -> Decision {
        self.insert_with_rollout(context, decision, None)
    }

    /// Stores a decision as [`Self::insert_decision`] does, as part of a rollout if there is one.
    pub(super) fn insert_with_rollout(
        &mut self,
        context: &mut Context<'_>,
        mut decision: Decision,
        rollout: Option<RolloutId>,
    ) -> Decision {
        if let Some(before) = self.decisions.live.get(&decision.id).cloned() {
            if !before.is_simulated() {
                let entry = self.entry(&before);
                self.decisions.digest.remove(&entry);
                self.derived.share.remove(&before);
                if before.origin != decision.origin && self.version() >= 4 {
                    self.removals.note_removed(context.revision, &before, &context.earlier_parts(&before));
                }
            }
            self.derived.expiries.remove_mut(&(before.expires_at, Expiry::Decision(before.id)));
        }
        decision.revision = context.revision;
        self.rollouts.assign(decision.id, rollout);
        if !decision.is_simulated() {
            let entry = self.entry(&decision);
            self.decisions.digest.insert(&entry);
            self.derived.share.insert(&decision);
            context.changes.push(Change::Put(entry));
        } else {
            // Nothing changes for responders, so there is no new revision.
            decision.revision = self.revision;
        }
        self.derived.expiries.insert_mut((decision.expires_at, Expiry::Decision(decision.id)));
        self.decisions.add_to_index(decision.target, decision.verb, decision.id);
        self.decisions.put(decision.clone());
        decision
    }

    /// Ends decisions and adds them to the list of ended ones.
    pub(super) fn end_decisions(
        &mut self,
        context: &mut Context<'_>,
        ids: &[DecisionId],
        why: &EndReason,
    ) -> Vec<Decision> {
        let mut ended = Vec::with_capacity(ids.len().min(MAX_DECISIONS_IN_OUTCOME));
        let mut rollouts = BTreeSet::new();
        for id in ids {
            let Some(decision) = self.decisions.live.get(id).cloned() else { continue };
            let entry = self.entry(&decision);
            rollouts.extend(entry.rollout);
            self.decisions.remove(&decision);
            self.derived.expiries.remove_mut(&(decision.expires_at, Expiry::Decision(*id)));
            self.rollouts.assign(*id, None);
            self.forget_claims(*id);
            self.quotas.refund(*id);
            if !decision.is_simulated() {
                self.decisions.digest.remove(&entry);
                self.derived.share.remove(&decision);
                context.changes.push(Change::Remove { verb: decision.verb, target: decision.target });
                if self.version() >= 4 {
                    self.removals.note_ended(context.revision, &decision, &context.earlier_parts(&decision));
                } else {
                    self.removals.note_removed(
                        context.revision,
                        &decision,
                        &context.earlier_parts(&decision),
                    );
                }
            }
            self.forget_offence(&decision, why);
            let kept = EndedDecision { decision: decision.clone(), ended_at: context.now, why: why.clone() };
            self.decisions.ended.insert_mut(self.decisions.ended_so_far, kept);
            self.decisions.ended_so_far += 1;
            if self.decisions.ended.size() > MAX_ENDED
                && let Some(oldest) = self.decisions.ended.first().map(|(number, _)| *number)
            {
                self.decisions.ended.remove_mut(&oldest);
            }
            if ended.len() < MAX_DECISIONS_IN_OUTCOME {
                ended.push(decision);
            }
        }
        self.end_empty_rollouts(context, rollouts);
        ended
    }

    /// Ends decisions as [`Self::end_decisions`] does, and adds their number to the audit entry.
    pub(super) fn lift_decisions(
        &mut self,
        context: &mut Context<'_>,
        ids: &[DecisionId],
        why: &EndReason,
    ) -> Vec<Decision> {
        context.audit_note = Some(format!("{} lifted", ids.len()));
        self.end_decisions(context, ids, why)
    }

    /// Lifts decisions as [`Self::lift_decisions`] does, and returns the outcome of the command.
    pub(super) fn lift(&mut self, context: &mut Context<'_>, ids: &[DecisionId], why: &EndReason) -> Outcome {
        let lifted = self.lift_decisions(context, ids, why);
        if self.version() >= 4 && ids.len() > MAX_CACHED_DECISIONS {
            return Outcome::Lifted { count: ids.len() as u64, first: lifted };
        }
        Outcome::Decisions(lifted)
    }

    /// Returns the ids of the live decisions that a never-block entry for one of these prefixes forbids.
    /// Alerts are not among them, since they block nobody.
    pub(super) fn protected_ids<'a>(
        &self,
        prefixes: impl IntoIterator<Item = &'a Prefix>,
    ) -> Vec<DecisionId> {
        let mut ids = BTreeSet::new();
        for protected in prefixes {
            for decision in
                regions_protected_by(protected).flat_map(|region| self.decisions.overlapping(region))
            {
                let is_alert = decision.is_simulated() && is_report_only(decision);
                if !is_alert
                    && decision.target.source().is_some_and(|source| is_protected_by(&source, protected))
                {
                    ids.insert(decision.id);
                }
            }
        }
        ids.into_iter().collect()
    }

    /// Makes an admin's decision, which is enforced in every mode of the policy. If the target has a decision
    /// already, the later expiry counts, so that a second block never shortens the first one. To shorten a
    /// decision, an admin has to lift it first. A large decision is enforced on canaries first, unless it is
    /// in force on all hosts already.
    #[allow(clippy::too_many_arguments, reason = "the fields of one command")]
    pub(super) fn admin_block(
        &mut self,
        context: &mut Context<'_>,
        id: DecisionId,
        verb: Verb,
        (prefix, ports): (Prefix, Option<Ports>),
        ttl_seconds: u64,
        reason: &str,
        canary: bool,
    ) -> Result<Outcome, Refusal> {
        let requested = RequestedDecision {
            id,
            origin: Origin::Admin,
            verb,
            prefix,
            ports,
            kind: None,
            ttl_seconds,
            reason,
            canary,
        };
        self.check_requested(context, &requested)?;
        let expires_at = context.now.saturating_add(Duration::from_secs(ttl_seconds));
        let decision = match self.decisions.find(Target::of_source(prefix, ports), verb).cloned() {
            Some(live) if !live.is_simulated() && !self.is_reverted(live.id) => {
                let (origin, reason) = (Origin::Admin, reason.to_owned());
                let decision = if self.version() >= 4 {
                    self.with_claim(&live, Claim { origin, reason, kind: None, until: expires_at })
                } else {
                    Decision { origin, reason, expires_at: live.expires_at.max(expires_at), ..live }
                };
                self.reinsert_decision(context, decision)
            }
            simulated => self.create_requested(context, &requested, simulated.as_ref())?,
        };
        Ok(Outcome::Decisions(vec![decision]))
    }

    pub(super) fn unblock_prefix(
        &mut self,
        context: &mut Context<'_>,
        prefix: &Prefix,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        let within =
            |source: &Prefix| source.prefix_len() >= prefix.prefix_len() && prefix.contains(source.address());
        let mut ids: Vec<DecisionId> = self
            .decisions_overlapping(*prefix)
            .filter(|decision| decision.target.source().as_ref().is_some_and(within))
            .map(|decision| decision.id)
            .collect();
        ids.sort_unstable();
        if ids.is_empty() {
            return Err(Refusal::NoDecision { what: prefix.to_string() });
        }
        let why = EndReason::Unblocked { by: context.actor.to_string(), reason: reason.to_owned() };
        Ok(self.lift(context, &ids, &why))
    }

    pub(super) fn unblock_decision(
        &mut self,
        context: &mut Context<'_>,
        id: DecisionId,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        if self.decision(id).is_none() {
            return Err(Refusal::NoDecision { what: id.to_string() });
        }
        let why = EndReason::Unblocked { by: context.actor.to_string(), reason: reason.to_owned() };
        Ok(self.lift(context, &[id], &why))
    }

    /// Lifts those of the decisions that have not ended.
    pub(super) fn unblock_decisions(
        &mut self,
        context: &mut Context<'_>,
        ids: &[DecisionId],
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        if ids.len() > MAX_UNBLOCK {
            return Err(Refusal::BadValue {
                what: "a list of decisions to lift".to_owned(),
                takes: format!("at most {MAX_UNBLOCK} at once"),
            });
        }
        let live: BTreeSet<_> = ids.iter().filter(|id| self.decisions.live.contains_key(*id)).collect();
        let live: Vec<DecisionId> = live.into_iter().copied().collect();
        if live.is_empty() {
            return Ok(Outcome::Unchanged);
        }
        let why = EndReason::Unblocked { by: context.actor.to_string(), reason: reason.to_owned() };
        Ok(self.lift(context, &live, &why))
    }

    pub(super) fn check_new_id(&self, id: DecisionId) -> Result<(), Refusal> {
        if self.decision(id).is_some() {
            return Err(Refusal::BadValue {
                what: "a decision's id".to_owned(),
                takes: "a new one: this id is in use, try again".to_owned(),
            });
        }
        Ok(())
    }
}
