//! The operator's allowlist, and the addresses that hosts need.

use super::*;
use netguard_core::net::Prefix;

fn prefix(text: &str) -> Prefix {
    text.parse().unwrap()
}

fn list(prefixes: &[&str], wide: bool) -> Command {
    let entry = |text: &&str| AllowEntry { prefix: prefix(text), reason: "partner".into(), expires_at: None };
    Command::Allow(Box::new(Allow { entries: prefixes.iter().map(entry).collect(), wide }))
}

fn allowed(outcome: Outcome) -> Allowed {
    match outcome {
        Outcome::Allowed(allowed) => allowed,
        other => panic!("{other:?}"),
    }
}

#[test]
fn responders_get_only_the_changes_of_the_allowlist() {
    let mut test = TestLedger::new();
    test.accepted(never_block("1", &["192.0.2.1"]));
    for number in 0..100 {
        test.accepted(allow(&format!("198.51.100.{number}"), None));
    }
    let entry = |text: &str, why: &str| NeverBlockEntry { prefix: prefix(text), why: why.into() };
    let (_, changes) = test.apply(allow("203.0.113.0/24", None));
    assert_eq!(changes, [Change::NeverBlockPut(entry("203.0.113.0/24", "allowlist: office"))]);
    let remove = |text: &str| Command::AllowlistRemove { prefix: prefix(text) };
    let (_, changes) = test.apply(remove("203.0.113.0/24"));
    assert_eq!(changes, [Change::NeverBlockRemove(prefix("203.0.113.0/24"))]);

    // If a prefix has two reasons, responders get the coordinator's, which stays when the operator's is
    // removed.
    let before = test.ledger.revision();
    let (_, changes) = test.apply(allow("192.0.2.1", None));
    assert_eq!(changes, [Change::NeverBlockPut(entry("192.0.2.1", "gateway"))]);
    let (_, changes) = test.apply(remove("192.0.2.1"));
    assert_eq!(changes, [Change::NeverBlockPut(entry("192.0.2.1", "gateway"))]);
    assert_eq!(test.ledger.revision(), before + 2, "each is a revision");
    test.accepted(allow("192.0.2.1", None));
    let (_, changes) = test.apply(never_block("1", &["192.0.2.2"]));
    assert_eq!(
        changes,
        [
            Change::NeverBlockPut(entry("192.0.2.1", "allowlist: office")),
            Change::NeverBlockPut(entry("192.0.2.2", "gateway")),
        ]
    );
}

#[test]
fn each_entry_of_an_allowlist_command_is_checked_separately() {
    let mut test = TestLedger::new();
    test.decided(block(1, "192.0.2.1", 60));
    test.accepted(list(&["198.51.100.1"], false));
    let audited = test.ledger.audit_last();
    let outcome = test.accepted(list(&["192.0.2.0/24", "0.0.0.0/0", "198.51.100.1", "203.0.113.1"], false));
    let allowed = allowed(outcome);
    assert_eq!((allowed.lifted, allowed.unchanged), (1, vec![2]));
    assert!(matches!(allowed.refused.as_slice(), [(1, Refusal::BadValue { .. })]));
    let listed: Vec<_> = test.ledger.allowlist().map(|entry| entry.prefix.to_string()).collect();
    assert_eq!(listed, ["192.0.2.0/24", "198.51.100.1", "203.0.113.1"]);
    let entry = test.ledger.audit(audited, 10).next().unwrap();
    assert_eq!(
        (entry.subject.as_str(), entry.outcome.as_str()),
        ("4 entries", "allowed (2 added, 1 unchanged, 1 refused, 1 lifted)")
    );
    let many = vec!["192.0.2.1"; MAX_ALLOW + 1];
    assert!(matches!(test.refused(list(&many, false)), Refusal::BadValue { .. }));
}

#[test]
fn an_allowlist_covers_a_large_share_of_all_addresses_only_if_confirmed() {
    let mut test = TestLedger::new();
    for half in ["0.0.0.0/1", "128.0.0.0/1", "2000::/4"] {
        let refused = test.refused(allow(half, None));
        assert!(matches!(refused, Refusal::AllowedShare { percent: 10, .. }), "{half}: {refused:?}");
    }
    // 25 of 256 parts are less than a tenth. An entry within another one is not counted again.
    for part in 1..=25 {
        test.accepted(allow(&format!("{part}.0.0.0/8"), None));
    }
    test.accepted(allow("25.16.0.0/12", None));
    assert!(matches!(test.refused(allow("26.0.0.0/8", None)), Refusal::AllowedShare { .. }));
    assert_eq!(allowed(test.accepted(list(&["26.0.0.0/8"], false))).refused.len(), 1);
    test.accepted(allow("26.1.2.0/24", None));
    test.accepted(allow("2001:db8::/32", None));
    assert_eq!(allowed(test.accepted(list(&["128.0.0.0/1"], true))).refused, []);
}

/// Replicas of both versions must contain the same entries.
#[test]
fn a_cluster_of_version_3_accepts_wide_entries_as_before() {
    let mut ledger = Ledger::new();
    let request = Request {
        id: RequestId(1),
        at: Timestamp::from_secs(1_000_000),
        actor: Actor::Leader(1),
        trace: TraceParent::default(),
        command: allow("0.0.0.0/1", None),
    };
    assert_eq!(ledger.apply(1, &request).0.outcome, Ok(Outcome::Decisions(vec![])));
}

#[test]
fn never_blocked_addresses_are_refused_in_every_form() {
    let mut test = TestLedger::new();
    test.accepted(never_block("1", &["10.0.0.1"]));
    test.accepted(allow("203.0.113.0/24", None));
    for source in ["10.0.0.1", "::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00:1::1", "127.0.0.1", "224.0.0.1"]
    {
        assert!(matches!(test.refused(propose(proposal(1, source))), Refusal::NeverBlock { .. }), "{source}");
        assert!(matches!(test.refused(block(1, source, 60)), Refusal::NeverBlock { .. }), "{source}");
    }
    assert!(matches!(test.refused(block(1, "10.0.0.0/8", 60)), Refusal::NeverBlock { .. }));
    assert_eq!(
        test.refused(block(1, "203.0.113.9", 60)),
        Refusal::Allowlisted {
            prefix: "203.0.113.9".parse().unwrap(),
            entry: "203.0.113.0/24".parse().unwrap(),
            why: "office".into(),
        }
    );
    assert!(matches!(test.refused(propose(proposal(1, "64:ff9b::cb00:7109"))), Refusal::Allowlisted { .. }));
}

#[test]
fn alerts_are_made_for_never_blocked_and_allowlisted_sources() {
    let mut test = TestLedger::new();
    test.accepted(never_block("1", &["10.0.0.1"]));
    let alert = |id, source| Decision {
        kinds: vec![Kind::Beacon],
        verb: Verb::Throttle,
        proof: Proof::None,
        ..proposal(id, source)
    };
    assert!(test.decided(propose(alert(1, "10.0.0.1"))).is_simulated());
    assert!(test.decided(propose(alert(2, "10.0.0.2"))).is_simulated());
    test.decided(propose(proposal(3, "10.0.0.3")));
    let lifted = test.decided(allow("10.0.0.0/24", None));
    assert_eq!(lifted.id, DecisionId(3), "the block is lifted, the alerts are not");
    assert_eq!(test.accepted(never_block("2", &["10.0.0.2"])), Outcome::Decisions(vec![]));
    assert_eq!(test.ledger.decisions().map(|decision| decision.id.0).collect::<Vec<_>>(), [1, 2]);

    // If the kind is enforced by name, its decisions are enforced and the lists apply to them.
    let mut policy = Policy { mode: Mode::Enforce, ..Policy::default() };
    policy.kinds.entry(Kind::Beacon.name().into()).or_default().mode = Some(Mode::Enforce);
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
    assert!(matches!(test.refused(propose(alert(4, "10.0.0.1"))), Refusal::NeverBlock { .. }));
    let only_shown = Decision { simulated_because: Some(SimulationCause::Policy), ..alert(5, "10.0.0.4") };
    assert!(test.decided(propose(only_shown)).is_simulated(), "a group of hosts may do less than the policy");
}

#[test]
fn an_allowlist_entry_lifts_the_decisions_that_it_overlaps() {
    let mut test = TestLedger::new();
    for (id, source) in
        ["192.0.2.1", "192.0.2.2", "198.51.100.1", "64:ff9b::c000:201"].into_iter().enumerate()
    {
        test.decided(propose(proposal(id as u128, source)));
    }
    let (outcome, changes) = test.apply(allow("192.0.2.0/24", None));
    assert!(matches!(outcome, Ok(Outcome::Decisions(lifted)) if lifted.len() == 3));
    let removed = changes.iter().filter(|change| matches!(change, Change::Remove { .. })).count();
    let published = changes
        .iter()
        .any(|change| matches!(change, Change::NeverBlockPut(entry) if entry.why == "allowlist: office"));
    assert_eq!((removed, published), (3, true));
    assert_eq!(test.ledger.decisions().map(|decision| decision.id.0).collect::<Vec<_>>(), [2]);
    let ended = test.ledger.ended_decision(DecisionId(0)).unwrap();
    assert_eq!(ended.why, EndReason::Allowlisted { prefix: "192.0.2.0/24".parse().unwrap() });

    assert_eq!(test.accepted(allow("192.0.2.0/24", None)), Outcome::Unchanged);
    let remove = |prefix: &str| Command::AllowlistRemove { prefix: prefix.parse().unwrap() };
    assert!(matches!(test.refused(remove("192.0.2.0/25")), Refusal::NotAllowlisted { .. }));
    test.accepted(remove("192.0.2.0/24"));
    test.decided(propose(proposal(9, "192.0.2.1")));
    assert!(matches!(test.refused(allow("0.0.0.0/0", None)), Refusal::BadValue { .. }));
    let past = test.now;
    assert!(matches!(test.refused(allow("192.0.2.3", Some(past))), Refusal::BadValue { .. }));
}

#[test]
fn each_coordinator_changes_only_its_own_never_block_entries() {
    let mut test = TestLedger::new();
    test.decided(block(1, "10.0.0.0/24", 60));
    test.accepted(never_block("1", &["192.0.2.1"]));
    let lifted = test.decided(never_block("2", &["10.0.0.1", "192.0.2.1"]));
    assert_eq!(lifted.id, DecisionId(1));
    test.accepted(never_block("1", &[]));
    assert!(
        matches!(test.refused(block(2, "192.0.2.1", 60)), Refusal::NeverBlock { .. }),
        "coordinator 2 still has the entry"
    );
    assert_eq!(test.accepted(never_block("1", &[])), Outcome::Unchanged);
    let before = test.ledger.revision();
    test.accepted(never_block("2", &[]));
    assert_eq!(test.ledger.revision(), before + 1);
    test.decided(block(2, "192.0.2.1", 60));
    let many: Vec<String> =
        (0..=MAX_NEVER_BLOCK_PER_OWNER).map(|n| format!("10.1.{}.{}", n / 256, n % 256)).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    assert!(matches!(test.refused(never_block("3", &many)), Refusal::Full { .. }));
}

#[test]
fn an_allowed_address_is_a_hole_in_its_network_until_its_entry_ends() {
    let mut test = TestLedger::new();
    let network = test.decided(block(1, "198.51.100.0/30", 3_600));
    test.decided(block(2, "198.51.100.1", 3_600));
    let removed = |test: &TestLedger| -> Vec<String> {
        let last = test.ledger.removals().take_while(|it| it.revision == test.ledger.revision());
        last.map(|it| it.source.to_string()).collect()
    };
    let is_blocked = |test: &TestLedger, last: u8| {
        test.ledger.decisions_covering([198, 51, 100, last].into(), Verb::Block).next().is_some()
    };
    test.accepted(allow("198.51.100.1", Some(test.now + 60)));
    assert_eq!([0, 1, 2].map(|last| is_blocked(&test, last)), [true, false, true]);
    assert_eq!(test.ledger.parts_of(&network), ["198.51.100.0", "198.51.100.2/31"].map(prefix));
    assert_eq!(removed(&test), ["198.51.100.0/30", "198.51.100.1"]);
    let parts = ["198.51.100.0/30", "198.51.100.2/31", "198.51.100.2"];
    assert_eq!(parts.map(|it| test.ledger.decisions_with_part(prefix(it), Verb::Block).count()), [0, 1, 0]);
    assert!(matches!(test.refused(block(3, "198.51.100.1", 60)), Refusal::Allowlisted { .. }));

    test.now += 61;
    test.accepted(Command::Expire);
    assert!(is_blocked(&test, 1));
    assert_eq!(removed(&test), ["198.51.100.2/31", "198.51.100.0"]);
}
