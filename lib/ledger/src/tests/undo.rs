//! Tests that an undo restores the earlier state, and that a longer block differs only in its end.

use super::*;

const SOURCE: &str = "203.0.113.7";

fn prolong(id: u128, ttl_seconds: u64) -> Command {
    Command::Prolong { ids: vec![DecisionId(id)], ttl_seconds, reason: "again".into() }
}

fn undo(log_index: u64) -> Command {
    Command::Undo { log_index, reason: String::new() }
}

/// Returns all that an undo has to restore. A restored decision has a new revision, by which responders get it.
fn state(ledger: &Ledger) -> String {
    let decisions =
        ledger.decisions().map(|it| (Decision { revision: 0, ..it.clone() }, ledger.claims_on(it)));
    let offences: Vec<_> = ledger.offences.by_source.iter().collect();
    format!("{:?} {:?} {offences:?}", Vec::from_iter(decisions), Vec::from_iter(ledger.allowlist()))
}

/// Returns a ledger with a detected attacker that is also blocked by hand, a blocked network, and an allowed one.
fn busy() -> TestLedger {
    let mut test = TestLedger::new();
    for command in [
        propose(proposal(1, SOURCE)),
        block(2, SOURCE, 60),
        propose(proposal(3, "203.0.113.9")),
        block(4, "203.0.113.0/28", 600),
        allow("198.51.100.0/24", None),
    ] {
        test.accepted(command);
    }
    test
}

#[test]
fn an_undo_restores_origin_reason_scope_and_end() {
    for change in [
        block(9, "192.0.2.1", 60),
        block(9, "203.0.113.9", 86_400),
        prolong(1, 86_400),
        prolong(3, 86_400),
        Command::UnblockPrefix { prefix: "203.0.113.0/24".parse().unwrap(), reason: "all".into() },
        Command::UnblockDecision { id: DecisionId(1), reason: String::new() },
        allow(SOURCE, None),
        allow("198.51.100.0/24", Some(2_000_000)),
        Command::AllowlistRemove { prefix: "198.51.100.0/24".parse().unwrap() },
    ] {
        let mut test = busy();
        let (before, log_index) = (state(&test.ledger), test.next);
        test.accepted(change.clone());
        assert_ne!(state(&test.ledger), before, "{change:?}");
        test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
        test.now += 10;
        test.accepted(undo(log_index));
        assert_eq!(state(&test.ledger), before, "{change:?}");
        assert_eq!(test.ledger.digest(), test.ledger.compute_digest(), "{change:?}");
        assert!(
            matches!(test.refused(undo(log_index)), Refusal::BadValue { .. }),
            "{change:?} is undone once"
        );
    }
}

#[test]
fn an_undo_overwrites_no_later_change() {
    let unblock = || Command::UnblockDecision { id: DecisionId(3), reason: String::new() };
    for (change, later) in [
        (block(9, "192.0.2.1", 60), block(10, "192.0.2.1", 600)),
        (unblock(), block(10, "203.0.113.9", 60)),
        (unblock(), allow("203.0.113.9", None)),
        (allow("203.0.113.9", None), allow("203.0.113.8/30", None)),
        (allow("192.0.2.1", None), allow("192.0.2.1", Some(2_000_000))),
    ] {
        let mut test = busy();
        let log_index = test.next;
        test.accepted(change.clone());
        test.accepted(later);
        let before = state(&test.ledger);
        test.refused(undo(log_index));
        assert_eq!(state(&test.ledger), before, "{change:?}");
    }
}

#[test]
fn a_longer_block_differs_only_in_its_end_and_the_trail_has_target_and_reason() {
    let mut test = busy();
    let before = test.ledger.decision(DecisionId(3)).unwrap().clone();
    let longer = test.decided(prolong(3, 86_400));
    assert_eq!(
        longer,
        Decision { expires_at: Timestamp::from_secs(test.now + 86_400), revision: longer.revision, ..before }
    );
    assert_eq!(test.accepted(prolong(3, 60)), Outcome::Unchanged);
    test.accepted(Command::UnblockDecision { id: DecisionId(3), reason: "a customer".into() });
    assert_eq!(test.ledger.latest_audit(u64::MAX, 1).next().unwrap().subject, "203.0.113.9: a customer");
}

#[test]
fn the_trail_has_the_target_of_a_change_without_effect() {
    let mut test = TestLedger::new();
    let (prefix, log_index) = (SOURCE.parse().unwrap(), test.next);
    let (id, verb, reason) = (DecisionId(1), Verb::Throttle, String::new());
    test.accepted(Command::AdminBlock { id, verb, prefix, ttl_seconds: 600, reason, canary: false });
    let number = test.ledger.latest_audit(u64::MAX, 1).next().unwrap().number;
    test.accepted(prolong(1, 60));
    test.accepted(undo(log_index));
    test.refused(undo(log_index));
    test.accepted(Command::UnblockDecisions { ids: vec![id], reason: String::new() });
    let subjects: Vec<_> = test.ledger.latest_audit(u64::MAX, 4).map(|it| it.subject.as_str()).collect();
    let again = format!("change {number} about {SOURCE}");
    assert_eq!(
        subjects,
        [SOURCE, &again, "the throttle of 203.0.113.7", "throttle of 203.0.113.7 for 60 s: again"]
    );
}

#[test]
fn a_cluster_in_an_older_version_stores_no_journal_and_writes_its_own_subjects() {
    let mut test = TestLedger::in_version(7);
    let log_index = test.next;
    test.accepted(block(1, SOURCE, 60));
    assert!(!test.ledger.can_undo(log_index) && test.ledger.to_bytes().is_ok());
    assert_eq!(test.ledger.latest_audit(u64::MAX, 1).next().unwrap().subject, "block 203.0.113.7 for 60 s");
}
