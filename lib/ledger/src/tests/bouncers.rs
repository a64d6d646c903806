//! Imports, and what the ledger stores for bouncers.

use super::*;
use netguard_core::net::Prefix;

fn import(first_id: u128, sources: &[(&str, u64)]) -> Command {
    let entries = sources
        .iter()
        .map(|(source, ttl_seconds)| ImportEntry {
            prefix: source.parse().unwrap(),
            ttl_seconds: *ttl_seconds,
            reason: None,
        })
        .collect();
    Command::Import(Box::new(Import {
        first_id: DecisionId(first_id),
        verb: Verb::Block,
        kind: Some(Kind::BruteForce),
        reason: "a list".into(),
        entries,
    }))
}

fn imported(outcome: Outcome) -> Imported {
    match outcome {
        Outcome::Imported(imported) => imported,
        other => panic!("{other:?}"),
    }
}

const LIST: [(&str, u64); 8] = [
    ("192.0.2.1", 3600),
    ("192.0.2.0/24", 60),
    ("192.0.2.1", 60),
    ("192.0.2.1", 7200),
    ("127.0.0.1", 60),
    ("0.0.0.0/0", 60),
    ("2001:db8::1", u64::MAX),
    ("64:ff9b::7f00:1", 60),
];

#[test]
fn an_import_has_the_same_result_as_its_entries_one_by_one() {
    let mut together = TestLedger::new();
    let whole = imported(together.accepted(import(100, &LIST)));
    assert_eq!((whole.made, whole.prolonged, whole.unchanged), (2, 1, 1));
    let refused: Vec<u32> = whole.refused.iter().map(|(place, _)| *place).collect();
    assert_eq!(refused, [4, 5, 6, 7]);
    assert!(matches!(whole.refused[0].1, Refusal::NeverBlock { .. }));
    assert!(matches!(whole.refused[1].1, Refusal::TooWide { .. }));
    assert!(matches!(whole.refused[2].1, Refusal::Ttl { .. }));

    let mut alone = TestLedger::new();
    let mut sum = Imported::default();
    for (place, entry) in LIST.iter().enumerate() {
        let one = imported(alone.accepted(import(100 + place as u128, &[*entry])));
        sum.made += one.made;
        sum.prolonged += one.prolonged;
        sum.unchanged += one.unchanged;
        sum.refused.extend(one.refused.into_iter().map(|(_, why)| (u32::try_from(place).unwrap(), why)));
    }
    assert_eq!(sum, whole);
    let without_revision = |ledger: &Ledger| -> Vec<Decision> {
        ledger.decisions().map(|d| Decision { revision: 0, ..d.clone() }).collect()
    };
    assert_eq!(without_revision(&alone.ledger), without_revision(&together.ledger));
    assert_eq!(alone.ledger.digest(), together.ledger.digest());
    assert_eq!(
        together.ledger.audit(0, 100).last().unwrap().outcome,
        "imported (2 made, 1 prolonged, 1 unchanged, 4 refused)"
    );
}

#[test]
fn an_import_prolongs_an_admins_decision_and_keeps_its_reason() {
    let mut test = TestLedger::new();
    let own = test.decided(block(1, "192.0.2.1", 60));
    assert_eq!(imported(test.accepted(import(9, &[("192.0.2.1", 3600)]))).prolonged, 1);
    let now = test.ledger.decision(own.id).unwrap();
    assert_eq!((now.origin, now.reason.as_str()), (Origin::Admin, own.reason.as_str()));
    assert!(now.expires_at > own.expires_at);
    let too_many = vec![("192.0.2.9", 60); MAX_IMPORT + 1];
    assert!(matches!(test.refused(import(10, &too_many)), Refusal::BadValue { .. }));
}

#[test]
fn removals_are_listed_by_revision_for_every_reason() {
    let mut test = TestLedger::new();
    test.accepted(block(1, "192.0.2.1", 60));
    test.accepted(block(2, "192.0.2.2", 3600));
    let before = test.ledger.revision();
    test.now += 61;
    test.accepted(Command::Expire);
    test.accepted(Command::UnblockDecision { id: DecisionId(2), reason: String::new() });
    let gone: Vec<(u64, String)> =
        test.ledger.removals().map(|gone| (gone.revision, gone.source.to_string())).collect();
    assert_eq!(gone, [(before + 2, "192.0.2.2".into()), (before + 1, "192.0.2.1".into())]);
    assert_eq!(test.ledger.removals_complete_after(), 0);
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.removals().collect::<Vec<_>>(), test.ledger.removals().collect::<Vec<_>>());
}

/// The origins under which `source` ended, newest first.
fn gone_from(ledger: &Ledger, source: &str) -> Vec<Origin> {
    let source: Prefix = source.parse().unwrap();
    ledger.removals().filter(|gone| gone.source == source).map(|gone| gone.origin).collect()
}

#[test]
fn a_removed_source_is_listed_for_every_origin_that_it_had() {
    let mut test = TestLedger::new();
    // An admin takes over a detector's decision, and lifts it.
    test.decided(propose(proposal(1, "192.0.2.1")));
    test.accepted(block(2, "192.0.2.1", 7200));
    let decision = test.ledger.decision(DecisionId(1)).unwrap();
    assert_eq!((decision.origin, decision.revision), (Origin::Admin, test.ledger.revision()));
    let before = test.ledger.revision();
    test.accepted(Command::UnblockDecision { id: DecisionId(1), reason: String::new() });
    let origins: Vec<Origin> =
        test.ledger.removals().take_while(|gone| gone.revision > before).map(|gone| gone.origin).collect();
    assert_eq!(origins, [Origin::Admin, Origin::Detector]);

    // An admin lifts a decision, and a detector makes a new one before any bouncer polled.
    test.accepted(block(3, "192.0.2.2", 7200));
    test.accepted(Command::UnblockDecision { id: DecisionId(3), reason: String::new() });
    test.decided(propose(proposal(4, "192.0.2.2")));
    assert_eq!(gone_from(&test.ledger, "192.0.2.2"), [Origin::Admin]);
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    for mut ledger in [test.ledger.clone(), restored] {
        let (index, request) =
            test.request(Command::UnblockDecision { id: DecisionId(4), reason: String::new() });
        ledger.apply(index, &request).0.outcome.unwrap();
        assert_eq!(gone_from(&ledger, "192.0.2.2"), [Origin::Detector, Origin::Admin, Origin::Admin]);
    }
}

#[test]
fn a_bouncer_is_found_by_its_key_until_it_is_deleted() {
    let mut test = TestLedger::new();
    let add = |name: &str, byte: u8| Command::BouncerAdd { name: name.into(), key_sha256: [byte; 32] };
    test.accepted(add("web-1", 1));
    test.accepted(add("web-2", 2));
    assert!(matches!(test.refused(add("web-1", 3)), Refusal::BouncerExists { .. }));
    assert!(matches!(test.refused(add("../x", 3)), Refusal::BadValue { .. }));
    let name = |ledger: &Ledger, byte: u8| ledger.bouncer_with_key(&[byte; 32]).map(|b| b.name.clone());
    assert_eq!(name(&test.ledger, 2).as_deref(), Some("web-2"));
    assert_eq!(name(&test.ledger, 3), None);
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(name(&restored, 1).as_deref(), Some("web-1"));
    test.accepted(Command::BouncerRemove { name: "web-1".into() });
    assert_eq!(name(&test.ledger, 1), None);
    assert!(matches!(
        test.refused(Command::BouncerRemove { name: "web-1".into() }),
        Refusal::NoBouncer { .. }
    ));
}

#[test]
fn decisions_that_cover_an_address_are_found_by_prefix_length() {
    let mut test = TestLedger::new();
    for (id, source) in ["192.0.2.1", "192.0.2.0/24", "192.0.0.0/16", "198.51.100.1"].iter().enumerate() {
        test.accepted(block(id as u128 + 1, source, 60));
    }
    let covering = |address: &str| -> Vec<String> {
        let address = address.parse().unwrap();
        test.ledger.decisions_covering(address, Verb::Block).map(|d| d.target.to_string()).collect()
    };
    assert_eq!(covering("192.0.2.1"), ["192.0.2.1", "192.0.2.0/24", "192.0.0.0/16"]);
    assert_eq!(covering("::ffff:192.0.3.1"), ["192.0.0.0/16"]);
    assert!(covering("2001:db8::1").is_empty());
    let after: Vec<u128> = test.ledger.decisions_after(Some(DecisionId(2))).map(|d| d.id.0).collect();
    assert_eq!(after, [3, 4]);
}

#[test]
fn a_state_of_an_unknown_version_is_refused() {
    let mut test = TestLedger::new();
    test.accepted(block(1, "192.0.2.1", 60));
    let whole = test.ledger.to_bytes().unwrap();
    assert_eq!(Ledger::from_bytes(&whole).unwrap().to_bytes().unwrap(), whole);
    let older = [&[1][..], &whole[1..]].concat();
    assert!(matches!(Ledger::from_bytes(&older), Err(LedgerError::Version { found: 1 })));
    let longer = [&whole[..], &[0]].concat();
    assert!(matches!(Ledger::from_bytes(&longer), Err(LedgerError::Damaged(_))));
}

#[test]
fn the_latest_removals_are_kept_and_missing_ones_are_known() {
    let mut test = TestLedger::new();
    let gone = test.decided(block(1, "192.0.2.1", 60));
    let last = MAX_REMOVALS as u64 + 5;
    for revision in 1..=last {
        test.ledger.removals.note_removed(revision, &gone, gone.target.source().as_slice());
    }
    assert_eq!(test.ledger.removals().count(), MAX_REMOVALS);
    assert_eq!(test.ledger.removals_complete_after(), 5);
    assert_eq!(test.ledger.removals().last().map(|gone| gone.revision), Some(6));
}
