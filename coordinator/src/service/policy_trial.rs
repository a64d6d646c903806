//! Turns what judges would propose under another policy into what the ledger would decide.

use super::error::describe_refusal;
use crate::evidence::policy_preview::PreviewedChange;
use netguard_core::{decision::Verb, kind::Kind, net::Prefix, policy::is_report_only_by_default};
use netguard_judge::DecisionChange;
use netguard_ledger::{Ledger, Refusal};
use std::collections::BTreeSet;

/// The effect of a decision that the ledger would refuse.
const SPARED: &str = "spared";

/// Applies the ledger's checks to proposals, and lists one whose mode changes only as the enforced one.
pub(super) fn as_decided(ledger: &Ledger, proposals: Vec<PreviewedChange>) -> Vec<PreviewedChange> {
    let key = |it: &PreviewedChange| (it.verb.clone(), it.target.clone());
    let is_kept = |it: &PreviewedChange| it.effect == DecisionChange::Kept.name();
    let switched: BTreeSet<_> =
        proposals.iter().filter(|it| !it.simulated && !is_kept(it)).map(key).collect();
    let decided = proposals.into_iter().filter_map(|it| match refusal(ledger, &it) {
        _ if it.simulated && switched.contains(&key(&it)) => None,
        None => Some(it),
        Some(_) if it.effect == DecisionChange::Lost.name() => None,
        Some(why) => {
            Some(PreviewedChange { effect: SPARED.to_owned(), reason: describe_refusal(&why), ..it })
        }
    });
    decided.collect()
}

fn refusal(ledger: &Ledger, proposal: &PreviewedChange) -> Option<Refusal> {
    let source: Prefix = proposal.target.split(' ').next()?.parse().ok()?;
    let verb = [Verb::Block, Verb::Throttle].into_iter().find(|verb| verb.name() == proposal.verb)?;
    let only_reports =
        |name: &String| Kind::built_in(name).is_some_and(|kind| is_report_only_by_default(kind, verb));
    let is_alert = proposal.simulated && proposal.kinds.iter().all(only_reports);
    ledger.check_automatic(&source).err().filter(|_| !is_alert)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{time::Timestamp, trace::TraceParent};
    use netguard_ledger::{Actor, Command, Request, RequestId};

    #[test]
    fn a_decision_is_listed_once_and_the_allowlist_spares() {
        let mut ledger = Ledger::new();
        let command = Command::AllowlistAdd {
            prefix: "203.0.113.7".parse().unwrap(),
            reason: String::new(),
            expires_at: None,
        };
        let (at, trace) = (Timestamp::from_secs(1), TraceParent::default());
        ledger.apply(1, &Request { id: RequestId(1), at, actor: Actor::Leader(1), trace, command });
        let proposal = |effect: &str, target: &str, simulated| PreviewedChange {
            effect: effect.into(),
            verb: "block".into(),
            target: target.into(),
            kinds: vec!["brute_force".into()],
            score: 100,
            simulated,
            reason: String::new(),
        };
        let targets = ["203.0.113.7 (only ssh)", "203.0.113.70"];
        let enforced =
            targets.into_iter().flat_map(|it| [proposal("gained", it, false), proposal("lost", it, true)]);
        let decided = as_decided(&ledger, enforced.collect());
        let listed: Vec<_> = decided.iter().map(|it| (it.effect.as_str(), it.target.as_str())).collect();
        assert_eq!(listed, [("spared", targets[0]), ("gained", targets[1])]);
    }
}
