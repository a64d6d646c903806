//! Decides whether a decision of the judge is made, and whether it is enforced.

use super::{Claim, EndReason, Ledger, Outcome, Refusal, context::Context, quotas::Reach, room::Rank};
use netguard_core::{
    decision::{
        Behaviour, Budget, Decision, MAX_KINDS, MAX_SAMPLE_FLOWS, MAX_SENSORS, Origin, Proof,
        SimulationCause, Target, Verb, split_reason_text,
    },
    escape::beginning,
    kind::Kind,
    net::Prefix,
    policy::{self, Mode},
    rollout::RolloutId,
    time::Timestamp,
};
use std::time::Duration;

/// Longest reason of an automatic decision, in bytes. A longer one is truncated.
const MAX_REASON: usize = 1024;
/// Maximum number of parts of a score. It is the number of kinds in the first version of the ledger, so that all
/// versions cut alike; a judge names at most one kind of each family.
const MAX_SCORE_PARTS: usize = 29;
/// While an attack lasts, its decision is proposed repeatedly. It is prolonged only if that adds at
/// least one part in this number of its TTL, so that a long attack does not become a stream of revisions.
const PROLONG_FRACTION: u32 = 10;
const RATE_WINDOW_SECONDS: u64 = 60;
/// Longest decision about an address from which somebody has logged in.
const MAX_USER_TTL: Duration = Duration::from_secs(3_600);

impl Ledger {
    /// Makes an automatic decision. Everything is checked again, because the proposer may have had an older
    /// ledger.
    pub(super) fn propose(
        &mut self,
        context: &mut Context<'_>,
        proposed: &Decision,
    ) -> Result<Outcome, Refusal> {
        let ttl = self.check_proposal(proposed)?;
        let mut live = self.decisions.find(proposed.target, proposed.verb).cloned();
        let reverted = live.take_if(|live| self.is_reverted(live.id));
        if proposed.rests_on_contacts()
            && live.as_ref().is_some_and(|live| !live.rests_on_contacts() && !live.is_simulated())
        {
            // A contact neither prolongs nor explains what was decided for a better reason.
            return Ok(Outcome::Unchanged);
        }
        if proposed.rests_on_model()
            && live.as_ref().is_some_and(|live| !live.rests_on_model() && !live.is_simulated())
        {
            return Ok(Outcome::Unchanged);
        }
        let mut decision = normalized(proposed, context.now, ttl);
        // A temporary cause applies only to what would be a new decision. That is known below.
        let cause = self.simulation_cause(proposed, live.as_ref(), context.now);
        let enforced = live.as_ref().filter(|live| !live.is_simulated()).map(|live| live.id);
        let reach = if cause.is_none() { self.reach_of(proposed, enforced) } else { Reach::Unlimited };
        let (temporary, lasting) = match (cause, &reach) {
            (_, Reach::Nowhere(cause)) => (None, Some(cause.clone())),
            (Some(cause), _) if cause.is_temporary() => (Some(cause), None),
            (cause, _) => (None, cause),
        };
        if let Some(cause @ SimulationCause::ForeignService { .. }) = &lasting {
            context.audit_note = Some(format!("simulated: {cause}"));
        }
        decision.simulated_because = lasting;
        self.truncate_reason(&mut decision);
        let (before, ttl) =
            self.extend_for_offences(&mut decision, ttl, self.longest_ttl(proposed), context.now);

        match live {
            Some(live) if !live.is_simulated() && decision.is_simulated() => Ok(Outcome::Unchanged),
            Some(live) if live.is_simulated() == decision.is_simulated() => {
                self.record_offence(&decision, before, context.now);
                let confinement = self.charge(context, live.id, reach);
                Ok(self.merge_into_live(context, live, decision, ttl, confinement))
            }
            live => {
                if live.as_ref().is_none_or(|live| live.id != decision.id) {
                    self.check_new_id(decision.id)?;
                }
                let rank = Rank::of(&decision, decision.is_simulated() || temporary.is_some());
                let evicted = self.find_room(rank, live.is_some() || reverted.is_some())?;
                self.evict(context, evicted);
                if !decision.is_simulated() && temporary != Some(SimulationCause::CircuitBreaker) {
                    self.count_new_decision(self.budget_of(&decision), context.now, temporary.is_none());
                }
                if let Some(cause) = temporary {
                    context.audit_note = Some(format!("simulated: {cause}"));
                    decision.simulated_because = Some(cause);
                    self.truncate_reason(&mut decision);
                    if let Some(live) = live {
                        return Ok(self.merge_into_live(context, live, decision, ttl, None));
                    }
                }
                if let Some(replaced) = live.or(reverted) {
                    self.end_decisions(context, &[replaced.id], &EndReason::Replaced { by: decision.id });
                }
                self.record_offence(&decision, before, context.now);
                let confinement = self.charge(context, decision.id, reach);
                Ok(Outcome::Decisions(vec![self.insert_with_rollout(context, decision, confinement)]))
            }
        }
    }

    /// Returns whether a judge made the decision from evidence.
    pub(super) fn is_judged(&self, decision: &Decision) -> bool {
        decision.origin == Origin::Detector || (decision.origin == Origin::Decoy && self.version() >= 5)
    }

    fn longest_ttl(&self, proposed: &Decision) -> Duration {
        let is_user = proposed.behaviour.as_ref().is_some_and(|it| it.is_user);
        self.policy().max_ttl().min(if is_user { MAX_USER_TTL } else { Duration::MAX })
    }

    /// Checks a proposal by itself. Returns the duration of its decision.
    fn check_proposal(&self, proposed: &Decision) -> Result<Duration, Refusal> {
        let Decision { verb, target, .. } = *proposed;
        if proposed.origin == Origin::Admin {
            return Err(Refusal::BadValue {
                what: "a proposal's origin".to_owned(),
                takes: "anything but admin: admins block by their own command".to_owned(),
            });
        }
        match (verb, &target) {
            (Verb::Shield, Target::Service(_) | Target::Flood(_)) => {}
            (Verb::Block | Verb::Throttle, Target::Source(prefix))
            | (Verb::Block, Target::SourceAt(_, prefix)) => {
                if self.is_botnet(proposed) {
                    self.check_foreign(*prefix)?;
                } else {
                    check_width(prefix)?;
                }
                self.check_target(proposed)?;
            }
            _ => {
                return Err(Refusal::VerbTarget {
                    verb,
                    target: target.source().map_or(target, Target::Source),
                });
            }
        }
        if verb == Verb::Block && self.is_judged(proposed) && proposed.proof < Proof::Handshake {
            return Err(Refusal::Unproven { proof: proposed.proof.name().to_owned() });
        }
        if self.version() >= 5
            && (proposed.kinds.contains(&Kind::Model)
                || (verb != Verb::Throttle && proposed.rests_on_model()))
        {
            return Err(Refusal::BadValue {
                what: format!("a {verb}"),
                takes: "other evidence than that of a model".to_owned(),
            });
        }
        let ttl = proposed.expires_at.since(proposed.created_at).min(self.longest_ttl(proposed));
        if ttl < Duration::from_secs(1) {
            return Err(Refusal::Ttl { seconds: 0, max: self.policy().max_ttl_seconds });
        }
        Ok(ttl)
    }

    /// Checks that the ledger may contain a decision about the target of a proposal. The never-block list and
    /// the allowlist do not apply to alerts, since they block nobody.
    ///
    /// Errors: those of [`Self::check_never_block`].
    pub fn check_target(&self, proposed: &Decision) -> Result<(), Refusal> {
        match &proposed.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix)
                if self.cause_before_limits(proposed).is_none() || !is_report_only(proposed) =>
            {
                self.check_automatic(prefix)
            }
            _ => Ok(()),
        }
    }

    /// Checks that an automatic decision may stop a source.
    ///
    /// Errors: those of [`Self::check_never_block`].
    pub fn check_automatic(&self, source: &Prefix) -> Result<(), Refusal> {
        // The allowed address may have caused the evidence about its network.
        self.refuse_protected(source, self.allowlist.find_overlap(source))
    }

    /// Returns why a proposal is only simulated, or `None` if it is enforced as far as its quota allows.
    ///
    /// `live` is the decision that is in force for the same verb and target. The circuit breaker and the limit
    /// of new decisions do not apply if it is enforced already.
    fn simulation_cause(
        &self,
        proposed: &Decision,
        live: Option<&Decision>,
        now: Timestamp,
    ) -> Option<SimulationCause> {
        let cause = self.cause_before_limits(proposed).or_else(|| self.foreign_service(proposed));
        if cause.is_some() || live.is_some_and(|live| !live.is_simulated()) {
            return cause;
        }
        if self.breaker.open_since.is_some() {
            return Some(SimulationCause::CircuitBreaker);
        }
        let per_minute = self.decision_limit();
        (self.count_in_budget(self.budget_of(proposed), now) >= u64::from(per_minute))
            .then_some(SimulationCause::DecisionLimit { per_minute })
    }

    /// Returns the cause that the proposer gives, or that none of the proposal's kinds has the mode `enforce`.
    fn cause_before_limits(&self, proposed: &Decision) -> Option<SimulationCause> {
        let (policy, kinds) = (self.policy(), &proposed.kinds);
        let has_enforce_mode = |kind: &Kind| policy.mode_of(*kind, proposed.verb) == Mode::Enforce;
        let is_enabled =
            if kinds.is_empty() { policy.mode == Mode::Enforce } else { kinds.iter().any(has_enforce_mode) };
        let of_policy = || (!is_enabled).then(|| SimulationCause::of_unenforced(&proposed.target));
        proposed.simulated_because.clone().or_else(of_policy)
    }

    /// Truncates the reason of a proposal, so that its text has at most [`MAX_REASON`] bytes together with the
    /// cause of a simulation. In version 3 the cause is a part of the stored text, and lost if it does not fit.
    fn truncate_reason(&self, decision: &mut Decision) {
        if self.version() >= 4 {
            let cause_len = decision.reason_text().len() - decision.reason.len();
            decision.reason = beginning(&decision.reason, MAX_REASON.saturating_sub(cause_len)).to_owned();
            return;
        }
        let text = beginning(&decision.reason_text(), MAX_REASON).to_owned();
        (decision.reason, decision.simulated_because) =
            split_reason_text(text, decision.is_simulated(), &decision.target);
    }

    /// Extends a decision about a source that was blocked or throttled before. Returns the number of earlier
    /// decisions, and the duration of this one.
    fn extend_for_offences(
        &self,
        decision: &mut Decision,
        ttl: Duration,
        longest: Duration,
        now: Timestamp,
    ) -> (u32, Duration) {
        match self.repeat_offence(decision, now).map(|(before, longer)| (before, longer.min(longest))) {
            Some((before, longer)) if longer > ttl => {
                decision.expires_at = now.saturating_add(longer);
                // All replicas write the same text, also those of NetGuard 0.1.0.
                let was = if self.version() >= 4 { "blocked or throttled" } else { "dealt with" };
                decision.reason = format!("{} [{was} {} before]", decision.reason, times_text(before));
                self.truncate_reason(decision);
                (before, longer)
            }
            known => (known.map_or(0, |(before, _)| before), ttl),
        }
    }

    /// Merges a proposal into the live decision about the same target, which keeps its id.
    fn merge_into_live(
        &mut self,
        context: &mut Context<'_>,
        live: Decision,
        newer: Decision,
        ttl: Duration,
        confinement: Option<RolloutId>,
    ) -> Outcome {
        let is_shared = live.origin != newer.origin || self.claims.by_decision.contains_key(&live.id);
        let has_claims = self.version() >= 4 && !live.is_simulated();
        let no_longer_needs_model = live.rests_on_model() && !newer.rests_on_model();
        let mut merged = live.clone();
        if has_claims && is_shared {
            merged = self.renew_claim(&live, &newer, ttl);
        } else if newer.expires_at >= live.expires_at.saturating_add(ttl / PROLONG_FRACTION) {
            merged.expires_at = newer.expires_at;
        }
        merged.kinds.extend(newer.kinds);
        merged.kinds.sort_unstable();
        merged.kinds.dedup();
        merged.kinds.truncate(MAX_KINDS);
        merged.sensors.extend(newer.sensors);
        merged.sensors.sort_unstable();
        merged.sensors.dedup();
        merged.sensors.truncate(MAX_SENSORS);
        merged.proof = live.proof.max(newer.proof);
        merged.behaviour = Behaviour::kept(&[&live.behaviour, &newer.behaviour]);
        if merged.kinds != live.kinds || merged.sensors != live.sensors || no_longer_needs_model {
            merged.score = newer.score;
            merged.service = newer.service.or(live.service);
            let replaces_reason =
                if has_claims { merged.origin == newer.origin } else { live.origin != Origin::Admin };
            if replaces_reason {
                merged.reason = newer.reason;
                merged.simulated_because = newer.simulated_because;
            }
        }
        // A proven source does not wait for the canaries of an imported list.
        let pending =
            self.rollouts.pending_for(live.id).map(|rollout| rollout.id).filter(|_| confinement.is_none());
        if merged == live && pending.is_none() {
            return Outcome::Unchanged;
        }
        if (merged.expires_at, merged.origin) == (live.expires_at, live.origin) && pending.is_none() {
            // The change is only visible to people. It does not affect responders, so there is no new revision.
            self.decisions.put(merged.clone());
            return Outcome::Decisions(vec![merged]);
        }
        let merged = self.insert_with_rollout(context, merged, confinement);
        self.end_empty_rollouts(context, pending.into_iter().collect());
        Outcome::Decisions(vec![merged])
    }

    /// Returns a decision with several claims after a proposal renewed its own claim.
    fn renew_claim(&mut self, live: &Decision, newer: &Decision, ttl: Duration) -> Decision {
        let Decision { origin, ref reason, expires_at: until, .. } = *newer;
        let own = self.claims_on(live).into_iter().find(|claim| claim.origin == origin);
        if own.is_some_and(|own| until < own.until.saturating_add(ttl / PROLONG_FRACTION)) {
            return live.clone();
        }
        self.with_claim(live, Claim { origin, reason: reason.clone(), kind: None, until })
    }

    /// Returns the number of automatic decisions that were newly enforced within the minute before `now`, in the
    /// budget that has most.
    #[must_use]
    pub fn count_new_decisions(&self, now: Timestamp) -> u64 {
        Budget::ALL.into_iter().map(|budget| self.count_in_budget(budget, now)).max().unwrap_or_default()
    }

    /// Returns the most new automatic decisions a minute that each budget allows now.
    #[must_use]
    pub fn decision_limit(&self) -> u32 {
        self.policy().decision_limit(if self.version() >= 5 { self.sensor_count() } else { 0 })
    }

    /// Returns the budget that a proposal counts towards. Before version 5 all share one.
    fn budget_of(&self, proposed: &Decision) -> Budget {
        if self.version() >= 5 { Budget::of(proposed.verb, proposed.proof) } else { Budget::Proven }
    }

    fn count_in_budget(&self, budget: Budget, now: Timestamp) -> u64 {
        let counts = match budget {
            Budget::Proven => &self.decisions.new_by_second,
            Budget::Forgeable => &self.decisions.forgeable_by_second,
            Budget::Shields => &self.decisions.shields_by_second,
        };
        let recent = counts.iter().filter(|(at, _)| at + RATE_WINDOW_SECONDS > now.as_secs());
        recent.map(|(_, count)| u64::from(*count)).sum()
    }

    /// Forgets decisions that were newly enforced more than a minute ago, and counts one at `now` if there is
    /// one.
    fn count_new_decision(&mut self, budget: Budget, now: Timestamp, is_enforced: bool) {
        let second = now.as_secs();
        let counts = match budget {
            Budget::Proven => &mut self.decisions.new_by_second,
            Budget::Forgeable => &mut self.decisions.forgeable_by_second,
            Budget::Shields => &mut self.decisions.shields_by_second,
        };
        counts.retain(|(at, _)| at + RATE_WINDOW_SECONDS > second);
        if !is_enforced {
            return;
        }
        match counts.last_mut() {
            Some((at, count)) if *at == second => *count += 1,
            _ => counts.push((second, 1)),
        }
    }
}

/// Returns whether all kinds of a decision are only reported by default.
pub(super) fn is_report_only(decision: &Decision) -> bool {
    let is_alert = |kind: &Kind| match kind {
        // Only the judge has the rule packs.
        Kind::Rule(_) => decision.simulated_because == Some(SimulationCause::ReportOnlyRule),
        kind => policy::is_report_only_by_default(*kind, decision.verb),
    };
    !decision.kinds.is_empty() && decision.kinds.iter().all(is_alert)
}

/// Checks that an automatic decision is about one address, or about one IPv6 /64, which is usually one
/// customer.
fn check_width(prefix: &Prefix) -> Result<(), Refusal> {
    let fits = if prefix.is_ipv4() { prefix.is_host() } else { matches!(prefix.prefix_len(), 64 | 128) };
    if fits {
        return Ok(());
    }
    Err(Refusal::TooWide { prefix: *prefix, widest: if prefix.is_ipv4() { 32 } else { 64 } })
}

/// Returns the proposal with sorted and bounded lists, and with times by the ledger's clock.
fn normalized(proposed: &Decision, now: Timestamp, ttl: Duration) -> Decision {
    let mut decision = proposed.clone();
    decision.kinds.sort_unstable();
    decision.kinds.dedup();
    decision.kinds.truncate(MAX_KINDS);
    decision.score.parts.truncate(MAX_SCORE_PARTS);
    decision.sensors.sort_unstable();
    decision.sensors.dedup();
    decision.sensors.truncate(MAX_SENSORS);
    decision.sample_flows.truncate(MAX_SAMPLE_FLOWS);
    decision.behaviour = Behaviour::kept(&[&proposed.behaviour]);
    decision.created_at = now;
    decision.expires_at = now.saturating_add(ttl);
    decision
}

fn times_text(count: u32) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}
