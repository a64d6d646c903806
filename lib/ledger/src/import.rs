//! Blocklists from other systems.

use super::{Claim, EndReason, Ledger, Outcome, Refusal, context::Context, room::Rank};
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Ports, Proof, Score, Target, Verb},
    kind::Kind,
    net::Prefix,
};
use serde::Serialize;
use std::time::Duration;

/// Maximum number of entries of one import command. Each takes about 20 bytes, and all are changes of the
/// same revision.
pub const MAX_IMPORT: usize = 1_000;

/// A blocklist from another system, or a part of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Import {
    /// Entry `i` becomes decision `first_id + i`, modulo 2^128.
    pub first_id: DecisionId,
    pub verb: Verb,
    pub kind: Option<Kind>,
    /// The reason for entries that have none of their own.
    pub reason: String,
    pub entries: Vec<ImportEntry>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ImportEntry {
    pub prefix: Prefix,
    pub ttl_seconds: u64,
    pub reason: Option<String>,
}

/// The number of entries of an import for each result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Imported {
    pub made: u32,
    pub prolonged: u32,
    pub unchanged: u32,
    /// Refused entries by their indexes in the command, ascending, with the reasons.
    pub refused: Vec<(u32, Refusal)>,
}

/// A decision that an admin or an import requests, and that is enforced in every mode of the policy.
#[derive(Debug)]
pub(super) struct RequestedDecision<'a> {
    pub(super) id: DecisionId,
    pub(super) origin: Origin,
    pub(super) verb: Verb,
    pub(super) prefix: Prefix,
    pub(super) ports: Option<Ports>,
    pub(super) kind: Option<Kind>,
    pub(super) ttl_seconds: u64,
    pub(super) reason: &'a str,
    /// Whether it is enforced on canaries first even if it is small.
    pub(super) canary: bool,
}

impl Ledger {
    /// Imports each entry as if it were the only one: a refused entry has no effect on the others.
    pub(super) fn import(
        &mut self,
        context: &mut Context<'_>,
        import: &Import,
        origin: Origin,
        ports: Option<Ports>,
    ) -> Result<Outcome, Refusal> {
        if import.entries.len() > MAX_IMPORT {
            return Err(Refusal::BadValue {
                what: "an import".to_owned(),
                takes: format!("at most {MAX_IMPORT} entries at once"),
            });
        }
        // A list is sent in parts of this size, so a full part belongs to a large list.
        let canary = import.entries.len() as u64 >= u64::from(self.policy().canary.burst);
        let mut imported = Imported::default();
        for (index, entry) in (0_u32..).zip(&import.entries) {
            let requested = RequestedDecision {
                id: DecisionId(import.first_id.0.wrapping_add(u128::from(index))),
                origin,
                verb: import.verb,
                prefix: entry.prefix,
                ports,
                kind: import.kind,
                ttl_seconds: entry.ttl_seconds,
                reason: entry.reason.as_deref().unwrap_or(&import.reason),
                canary: canary && self.policy().canary.enabled,
            };
            match self.import_one(context, &requested) {
                Ok(true) => imported.made += 1,
                Ok(false) => imported.prolonged += 1,
                Err(None) => imported.unchanged += 1,
                Err(Some(refusal)) => imported.refused.push((index, refusal)),
            }
        }
        context.audit_note = Some(format!(
            "{} made, {} prolonged, {} unchanged, {} refused",
            imported.made,
            imported.prolonged,
            imported.unchanged,
            imported.refused.len()
        ));
        Ok(Outcome::Imported(imported))
    }

    /// Imports one entry. Returns whether it led to a new decision, and `Err(None)` if a decision was in
    /// force for as long already. A decision that was made here keeps its origin and its reason until its own
    /// end: an import only prolongs it.
    fn import_one(
        &mut self,
        context: &mut Context<'_>,
        requested: &RequestedDecision<'_>,
    ) -> Result<bool, Option<Refusal>> {
        self.check_requested(context, requested).map_err(Some)?;
        let expires_at = context.now.saturating_add(Duration::from_secs(requested.ttl_seconds));
        match self
            .decisions
            .find(Target::of_source(requested.prefix, requested.ports), requested.verb)
            .cloned()
        {
            Some(reverted) if self.is_reverted(reverted.id) => {
                self.create_requested(context, requested, Some(&reverted)).map_err(Some)?;
                Ok(true)
            }
            Some(live) if !live.is_simulated() && self.version() >= 4 => {
                let RequestedDecision { origin, kind, reason, .. } = *requested;
                let claim = Claim { origin, reason: reason.to_owned(), kind, until: expires_at };
                let claimed = self.with_claim(&live, claim);
                let is_longer = claimed.expires_at > live.expires_at;
                self.update_decision(context, &live, claimed);
                if is_longer { Ok(false) } else { Err(None) }
            }
            Some(live) if !live.is_simulated() && live.expires_at >= expires_at => Err(None),
            Some(live) if !live.is_simulated() => {
                self.reinsert_decision(context, Decision { expires_at, ..live });
                Ok(false)
            }
            simulated => {
                self.create_requested(context, requested, simulated.as_ref()).map_err(Some)?;
                Ok(true)
            }
        }
    }

    /// Checks what applies to every requested decision: verb, prefix length, TTL, reason, never-block list and
    /// id.
    pub(super) fn check_requested(
        &self,
        context: &Context<'_>,
        requested: &RequestedDecision<'_>,
    ) -> Result<(), Refusal> {
        let RequestedDecision { id, verb, prefix, ttl_seconds, .. } = *requested;
        if verb == Verb::Shield {
            return Err(Refusal::VerbTarget { verb, target: Target::Source(prefix) });
        }
        let policy = self.policy();
        let widest = if prefix.is_ipv4() { policy.widest_ipv4_prefix } else { policy.widest_ipv6_prefix };
        if prefix.prefix_len() < widest.max(1) {
            return Err(Refusal::TooWide { prefix, widest: widest.max(1) });
        }
        let max = policy.max_ttl_seconds;
        if !(1..=max).contains(&ttl_seconds) {
            return Err(Refusal::Ttl { seconds: ttl_seconds, max });
        }
        context.check_text("reason", requested.reason)?;
        self.check_never_block(&prefix)?;
        self.check_new_id(id)
    }

    /// Makes a decision that passed the checks, and replaces a simulated or reverted one about the same target.
    pub(super) fn create_requested(
        &mut self,
        context: &mut Context<'_>,
        requested: &RequestedDecision<'_>,
        replaced: Option<&Decision>,
    ) -> Result<Decision, Refusal> {
        let rank = if requested.origin == Origin::Admin { Rank::Admin } else { Rank::Import };
        let evicted = self.find_room(rank, replaced.is_some())?;
        self.check_share(&requested.prefix)?;
        let rollout = self.join_rollout(context, requested.verb, &requested.prefix, requested.canary)?;
        self.evict(context, evicted);
        if let Some(replaced) = replaced {
            self.end_decisions(context, &[replaced.id], &EndReason::Replaced { by: requested.id });
        }
        let decision = Decision {
            id: requested.id,
            verb: requested.verb,
            target: Target::of_source(requested.prefix, requested.ports),
            origin: requested.origin,
            kinds: requested.kind.into_iter().collect(),
            score: Score::default(),
            proof: Proof::None,
            sensors: Vec::new(),
            sample_flows: Vec::new(),
            reason: requested.reason.to_owned(),
            created_at: context.now,
            expires_at: context.now.saturating_add(Duration::from_secs(requested.ttl_seconds)),
            revision: 0,
            trace: context.trace.clone(),
            simulated_because: None,
            first_packet_at: None,
            threshold_at: None,
            service: None,
            behaviour: None,
        };
        Ok(self.insert_with_rollout(context, decision, rollout))
    }
}
