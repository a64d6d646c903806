//! Finds the decisions and exemptions that were lifted between two states of the ledger.

use netguard_core::{decision::Target, time::Timestamp};
use netguard_ledger::Ledger;

/// Returns the targets with which the judge has to start anew, each with the time of its lift. `before` is the state
/// that the judge knows, `None` for a new judge: sensors send it old evidence again.
pub(super) fn since(before: Option<&Ledger>, ledger: &Ledger, now: Timestamp) -> Vec<(Target, Timestamp)> {
    let known = before.map_or(0, Ledger::ended_count);
    let ended = ledger.ended_after(known).filter(|ended| ended.why.is_lifted());
    // A clock that is ahead must not exempt a source.
    let mut lifted: Vec<_> = ended.map(|ended| (ended.decision.target, ended.ended_at.min(now))).collect();
    let Some(before) = before else { return lifted };
    let at = ledger.now().min(now);
    if (ledger.ended_after(known).count() as u64) < ledger.ended_count().saturating_sub(known) {
        // More decisions have ended than the ledger keeps. Those that ended early count as lifted.
        let is_gone =
            |id, target, verb| ledger.decision(id).or_else(|| ledger.decision_on(target, verb)).is_none();
        let early = before
            .decisions()
            .filter(|it| it.expires_at > ledger.now() && is_gone(it.id, it.target, it.verb));
        lifted.extend(early.map(|decision| (decision.target, at)));
    }
    if before.never_block().digest() != ledger.never_block().digest() {
        let prefixes = before.never_block().entries().map(|entry| entry.prefix);
        let removed = prefixes.filter(|prefix| ledger.never_block().get(prefix).is_none());
        lifted.extend(removed.map(|prefix| (Target::Source(prefix), at)));
    }
    lifted
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{DecisionId, Verb},
        net::Prefix,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Command, MAX_ENDED, Request, RequestId};
    use std::{collections::BTreeSet, net::Ipv4Addr};

    const NOW: Timestamp = Timestamp::from_secs(1_000);

    fn after(before: &Ledger, command: Command) -> Ledger {
        let (mut ledger, index) = (before.clone(), before.log_index() + 1);
        let (id, trace) = (RequestId(index.into()), TraceParent::default());
        let request = Request { id, at: NOW, actor: Actor::Leader(1), trace, command };
        ledger.apply(index, &request).0.outcome.unwrap();
        ledger
    }

    fn source(number: u32) -> Prefix {
        Prefix::host(Ipv4Addr::from(0xc612_0000 + number).into())
    }

    fn with_blocks(count: u32) -> Ledger {
        (0..count).fold(Ledger::new(), |ledger, number| {
            let (id, prefix, reason) = (DecisionId(number.into()), source(number), String::new());
            after(
                &ledger,
                Command::AdminBlock { id, verb: Verb::Block, prefix, ttl_seconds: 60, reason, canary: false },
            )
        })
    }

    #[test]
    fn each_lift_is_found_once_and_again_by_a_new_judge() {
        let (blocked, prefix) = (with_blocks(2), source(0));
        let allowed =
            after(&blocked, Command::AllowlistAdd { prefix, reason: "office".into(), expires_at: None });
        let removed = after(&allowed, Command::AllowlistRemove { prefix });
        let lifted = [(Target::Source(prefix), NOW)];
        assert_eq!(since(Some(&blocked), &allowed, NOW), lifted);
        assert!(since(Some(&allowed), &allowed, NOW).is_empty());
        assert_eq!(since(Some(&allowed), &removed, NOW), lifted);
        assert_eq!(since(None, &allowed, NOW), lifted);
    }

    #[test]
    fn more_lifts_are_found_than_the_ledger_keeps() {
        let blocked = with_blocks(u32::try_from(MAX_ENDED).unwrap() + 5);
        let prefix = "198.18.0.0/16".parse().unwrap();
        let free = after(&blocked, Command::UnblockPrefix { prefix, reason: String::new() });
        let lifted: BTreeSet<_> = since(Some(&blocked), &free, NOW).into_iter().collect();
        assert_eq!(lifted.len(), MAX_ENDED + 5);
    }
}
