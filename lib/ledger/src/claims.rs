//! Claims: the separate reasons for one decision, each with its own end. A source that a daily list and
//! fail2ban both block has one decision with two claims.
//!
//! Invariants: a decision lasts until its last claim ends, and the end of one claim leaves the others in
//! force. The first claim is the displayed one: the decision carries its origin and reason. Only decisions
//! with several claims have an entry in [`Claims`]; the single claim of any other decision, as of all that
//! NetGuard 0.1.0 stored, is derived from the decision.

use super::{EndReason, Ledger, Outcome, Refusal, clock::ClockStep, context::Context, expiry::Expiry};
use netguard_core::{
    decision::{Claim, Decision, DecisionId, MAX_CLAIMS, MAX_KINDS, MERGED_CLAIMS, Origin},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;

/// The claims of all decisions that have more than one.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Claims {
    pub(crate) by_decision: RedBlackTreeMapSync<DecisionId, Vec<Claim>>,
}

impl Claims {
    /// Returns when each displayed claim ends; the decision displays another one from then on.
    pub(super) fn expiries(&self) -> impl Iterator<Item = (Timestamp, Expiry)> {
        self.by_decision.iter().filter_map(|(id, claims)| Some((claims.first()?.until, Expiry::Claim(*id))))
    }

    /// Moves the ends of claims when the ledger's clock is set, so that each has as much time left as before.
    pub(super) fn shift(&mut self, ids: impl IntoIterator<Item = DecisionId>, step: ClockStep) {
        for id in ids {
            for claim in self.by_decision.get_mut(&id).into_iter().flatten() {
                claim.until = step.shift(claim.until);
            }
        }
    }
}

/// Adds a claim or renews an existing one. No claim is ever shortened.
fn add(claims: &mut Vec<Claim>, claim: Claim) {
    if let Some(known) = claims.iter_mut().find(|known| known.is_renewed_by(&claim)) {
        *known = Claim { until: claim.until.max(known.until), kind: claim.kind.or(known.kind), ..claim };
        return;
    }
    if claims.len() < MAX_CLAIMS {
        claims.push(claim);
    } else if let Some(more) = claims.iter_mut().find(|known| known.is_merged()) {
        more.until = more.until.max(claim.until);
    } else if let Some(last) = claims.pop() {
        let until = last.until.max(claim.until);
        claims.push(Claim { origin: Origin::Import, reason: MERGED_CLAIMS.to_owned(), kind: None, until });
    }
}

impl Ledger {
    /// Returns the claims on an enforced decision that have not ended, the displayed one first.
    #[must_use]
    pub fn claims_on(&self, decision: &Decision) -> Vec<Claim> {
        let mut claims = self.claims.by_decision.get(&decision.id).cloned().unwrap_or_default();
        // New evidence updates the decision's reason, not that of the stored claim.
        let shown = Claim::from_decision(decision);
        match claims.first_mut() {
            Some(first) => first.reason = shown.reason,
            None => claims.push(shown),
        }
        claims.retain(|claim| claim.until > self.now);
        claims
    }

    /// Returns the reasons of the claims on a decision that has several, the displayed one first.
    pub fn claim_reasons(&self, id: DecisionId) -> impl Iterator<Item = &str> {
        let claims = self.claims.by_decision.get(&id).into_iter().flatten();
        claims.filter(move |claim| claim.until > self.now).map(|claim| claim.reason.as_str())
    }

    /// Adds a claim to a live decision and returns the decision for the caller to store. An admin's claim is
    /// displayed before all others, and an imported one in place of another import that ends sooner;
    /// otherwise the displayed claim stays.
    pub(super) fn with_claim(&mut self, live: &Decision, claim: Claim) -> Decision {
        let mut claims = self.claims_on(live);
        let is_from_admin = claim.origin == Origin::Admin;
        add(&mut claims, claim);
        let longest = longest(&claims);
        let shown = if is_from_admin {
            claims.iter().position(|claim| claim.origin == Origin::Admin)
        } else {
            let is_import =
                |place: usize| claims.get(place).is_some_and(|claim| claim.origin == Origin::Import);
            Some(longest).filter(|longest| is_import(0) && is_import(*longest))
        };
        claims.swap(0, shown.unwrap_or(0));
        self.set_claims(live, claims)
    }

    /// Stores the claims of a live decision. Returns the decision with the origin, reason, end and kinds that
    /// follow from them, for the caller to store.
    pub(super) fn set_claims(&mut self, live: &Decision, claims: Vec<Claim>) -> Decision {
        let mut decision = live.clone();
        self.forget_claims(live.id);
        let Some(shown) = claims.first() else { return decision };
        decision.origin = shown.origin;
        decision.reason.clone_from(&shown.reason);
        decision.expires_at = claims.iter().map(|claim| claim.until).max().unwrap_or(live.expires_at);
        let is_from_evidence = |claim: &Claim| matches!(claim.origin, Origin::Detector | Origin::Decoy);
        if !claims.iter().any(is_from_evidence) {
            // Without evidence, only the kinds that imports gave are left.
            decision.kinds = claims.iter().filter_map(|claim| claim.kind).collect();
            decision.kinds.sort_unstable();
            decision.kinds.dedup();
            decision.kinds.truncate(MAX_KINDS);
        }
        if claims.len() > 1 {
            self.derived.expiries.insert_mut((shown.until, Expiry::Claim(live.id)));
            self.claims.by_decision.insert_mut(live.id, claims);
        }
        decision
    }

    /// Removes the stored claims of a decision that ends or whose claims are replaced.
    pub(super) fn forget_claims(&mut self, id: DecisionId) {
        if let Some(shown) = self.claims.by_decision.get(&id).and_then(|claims| claims.first()) {
            self.derived.expiries.remove_mut(&(shown.until, Expiry::Claim(id)));
            self.claims.by_decision.remove_mut(&id);
        }
    }

    /// Displays the longest remaining claim after the displayed one has ended.
    pub(super) fn show_next_claim(&mut self, context: &mut Context<'_>, id: DecisionId) {
        let Some(live) = self.decisions.live.get(&id).cloned() else { return };
        let mut claims = self.claims_on(&live);
        if !claims.is_empty() {
            show_longest(&mut claims);
            let decision = self.set_claims(&live, claims);
            self.update_decision(context, &live, decision);
        }
    }

    /// Ends the claim that was imported with the reason `imported_for`. The decision ends only if it has no
    /// other claim.
    ///
    /// Errors: no enforced decision has this id, or it has no such claim.
    pub(super) fn release(
        &mut self,
        context: &mut Context<'_>,
        id: DecisionId,
        imported_for: &str,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        let live = self.decisions.live.get(&id).filter(|live| !live.is_simulated()).cloned();
        let live = live.ok_or_else(|| Refusal::NoDecision { what: id.to_string() })?;
        let mut claims = self.claims_on(&live);
        let is_released = |claim: &Claim| {
            claim.origin == Origin::Import && claim.reason == imported_for && !claim.is_merged()
        };
        let was_shown = claims.first().is_some_and(is_released);
        let before = claims.len();
        claims.retain(|claim| !is_released(claim));
        if claims.len() == before {
            return Err(Refusal::NoDecision { what: format!("{id} for `{imported_for}`") });
        }
        if claims.is_empty() {
            let why = EndReason::Unblocked { by: context.actor.to_string(), reason: reason.to_owned() };
            return Ok(self.lift(context, &[id], &why));
        }
        if was_shown {
            show_longest(&mut claims);
        }
        let decision = self.set_claims(&live, claims);
        context.audit_note = Some("it continues for other reasons".to_owned());
        Ok(Outcome::Released(Box::new(self.update_decision(context, &live, decision))))
    }

    /// Stores a live decision after its claims changed. Responders receive a new revision only if its end or
    /// origin changed: they do not use the reason.
    pub(super) fn update_decision(
        &mut self,
        context: &mut Context<'_>,
        live: &Decision,
        decision: Decision,
    ) -> Decision {
        if (decision.expires_at, decision.origin) != (live.expires_at, live.origin)
            || self.leaves_confinement(&decision)
        {
            return self.reinsert_decision(context, decision);
        }
        self.decisions.put(decision.clone());
        decision
    }

    /// Stores a live decision under a new revision, and keeps it in its pending rollout if it has one.
    pub(super) fn reinsert_decision(&mut self, context: &mut Context<'_>, decision: Decision) -> Decision {
        let rollout = self.rollouts.pending_for(decision.id).map(|rollout| rollout.id);
        if self.leaves_confinement(&decision) {
            let decision = self.insert_decision(context, decision);
            self.end_empty_rollouts(context, rollout.into_iter().collect());
            return decision;
        }
        self.insert_with_rollout(context, decision, rollout)
    }
}

/// Returns the index of the claim that ends last, the first of several. The merged claim is chosen only if it
/// is the only one.
fn longest(claims: &[Claim]) -> usize {
    let places = claims.iter().enumerate().rev();
    places.max_by_key(|(_, claim)| (!claim.is_merged(), claim.until)).map_or(0, |(place, _)| place)
}

/// Moves the longest claim to the front, where it is the displayed one.
pub(super) fn show_longest(claims: &mut [Claim]) {
    let place = longest(claims);
    if place < claims.len() {
        claims.swap(0, place);
    }
}
