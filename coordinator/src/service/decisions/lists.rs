//! Imported lists, in the place of their decisions.

use netguard_core::{
    decision::{Decision, Origin},
    time::Timestamp,
};
use netguard_ledger::Ledger;
use std::{cmp::Reverse, collections::HashMap};

/// The most lists that are named. An import can give each of its entries another reason.
const MAX_LISTS: usize = 100;

/// The decisions in force that were imported with one reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListInForce {
    pub(crate) name: String,
    /// When the newest of them was made.
    pub(crate) at: Timestamp,
    pub(crate) decisions: u64,
}

/// Returns whether lists are the only reasons for a decision.
pub(super) fn is_entry(ledger: &Ledger, decision: &Decision) -> bool {
    let is_list = |origin: Origin| matches!(origin, Origin::Import | Origin::Feed);
    is_list(decision.origin)
        && (ledger.claim_reasons(decision.id).next().is_none()
            || ledger.claims_on(decision).iter().all(|claim| is_list(claim.origin)))
}

/// Returns the newest lists with these entries, and a note if there are more. An entry counts for each list that has it.
pub(super) fn group<'a>(
    ledger: &'a Ledger,
    entries: impl Iterator<Item = &'a Decision>,
) -> (Vec<ListInForce>, Option<String>) {
    let mut lists: HashMap<&str, (Timestamp, u64)> = HashMap::new();
    for decision in entries {
        let mut reasons = ledger.claim_reasons(decision.id);
        let first = reasons.next().unwrap_or(decision.reason.as_str());
        for reason in [first].into_iter().chain(reasons) {
            let (at, count) = lists.entry(reason).or_default();
            *at = decision.created_at.max(*at);
            *count += 1;
        }
    }
    let all = lists.len();
    let mut newest: Vec<_> =
        lists.into_iter().map(|(name, (at, count))| (Reverse(at), name, count)).collect();
    newest.sort_unstable();
    let named = newest.into_iter().take(MAX_LISTS);
    let named =
        named.map(|(Reverse(at), name, decisions)| ListInForce { name: name.to_owned(), at, decisions });
    let note =
        (all > MAX_LISTS).then(|| format!("Only the newest {MAX_LISTS} of {all} imported lists are named."));
    (named.collect(), note)
}
