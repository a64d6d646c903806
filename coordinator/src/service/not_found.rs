//! Adds to "not found" refusals of `unblock` and `allowlist remove` what the admin probably looks for.

use super::error::ServiceError;
use netguard_core::{
    decision::{Decision, DecisionId, Verb},
    net::Prefix,
};
use netguard_ledger::{EndReason, Ledger};
use netguard_proto::error::ErrorKind;

/// Explains that no decision is about exactly this source, and names a wider one that blocks it.
pub(super) fn name_covering_decision(error: ServiceError, ledger: &Ledger, source: Prefix) -> ServiceError {
    match (error.kind(), describe_covering_decision(ledger, source)) {
        (ErrorKind::NotFound, Some(wider)) => ServiceError::not_found(wider),
        _ => error,
    }
}

/// Names another decision that is in force against this source, and how to lift it.
pub(super) fn describe_covering_decision(ledger: &Ledger, source: Prefix) -> Option<String> {
    let Decision { verb, target, .. } = [Verb::Block, Verb::Throttle]
        .into_iter()
        .flat_map(|verb| ledger.decisions_covering(source.address(), verb))
        .find(|decision| !decision.is_simulated())?;
    let network = target.source()?;
    if network == source {
        let state = participle(*verb);
        return Some(format!(
            "{source} is still {state} for another reason: `netguard unblock {source}` ends that"
        ));
    }
    Some(format!(
        "{source} is {} with {target}: `netguard allowlist add {source}` frees only this address, and \
         `netguard unblock {network}` the whole network",
        participle(*verb)
    ))
}

/// Explains how the decision with this id ended, if it did recently.
pub(super) fn name_ended_decision(error: ServiceError, ledger: &Ledger, id: DecisionId) -> ServiceError {
    let Some(ended) = ledger.ended_decision(id).filter(|_| error.kind() == ErrorKind::NotFound) else {
        return error;
    };
    let Decision { target, .. } = ended.decision;
    let why = match &ended.why {
        EndReason::Expired => "it expired",
        EndReason::Unblocked { .. } => "somebody unblocked it",
        EndReason::Allowlisted { .. } => "its target was put on the allowlist",
        EndReason::NeverBlock { .. } => "its target must never be blocked",
        EndReason::Replaced { .. } => "another decision replaced it",
        EndReason::Reverted { .. } => "its rollout was reverted",
        EndReason::Evicted => "a more important decision took its place in the full list",
    };
    let current = ledger.decisions().find(|decision| decision.target == target && !decision.is_simulated());
    let current_note = current.map_or_else(String::new, |current| {
        format!("; {target} is now {} by decision {}", participle(current.verb), current.id)
    });
    ServiceError::not_found(format!("decision {id} about {target} has already ended: {why}{current_note}"))
}

/// Explains that no allowlist entry is exactly this prefix, and names one that covers it.
pub(super) fn name_covering_entry(error: ServiceError, ledger: &Ledger, prefix: Prefix) -> ServiceError {
    let covers =
        |wider: &Prefix| wider.prefix_len() < prefix.prefix_len() && wider.contains(prefix.address());
    if error.kind() != ErrorKind::NotFound {
        return error;
    }
    if let Some(wider) = ledger.allowlist().find(|entry| covers(&entry.prefix)) {
        return ServiceError::not_found(format!(
            "{prefix} is allowed by the entry {}: `netguard allowlist remove {}` removes that",
            wider.prefix, wider.prefix
        ));
    }
    match ledger.never_block().find_overlap(&prefix) {
        Some(entry) => ServiceError::not_found(format!(
            "{prefix} is not on the allowlist, but the entry {} protects it: {}",
            entry.prefix, entry.why
        )),
        None => error,
    }
}

/// Returns the participle for a decision's effect on its target.
pub(super) const fn participle(verb: Verb) -> &'static str {
    match verb {
        Verb::Shield => "shielded",
        Verb::Throttle => "throttled",
        Verb::Block => "blocked",
    }
}
