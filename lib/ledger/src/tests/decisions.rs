use super::*;
use netguard_core::{
    evidence::{EvidenceRecord, Fact, LoadShare},
    net::Protocol,
    policy::{HostGroup, Limits},
    subject::{Service, Subject},
};
use netguard_judge::{Arrival, Fleet, Judge};

#[test]
fn a_proposal_becomes_a_decision_with_times_of_the_ledger() {
    let mut test = TestLedger::new();
    let before = test.ledger.revision();
    let (outcome, changes) = test.apply(propose(proposal(1, "192.0.2.1")));
    let now = Timestamp::from_secs(test.now);
    let Ok(Outcome::Decisions(decisions)) = outcome else { panic!("{outcome:?}") };
    let decision = decisions[0].clone();
    assert_eq!((decision.created_at, decision.expires_at), (now, now.saturating_add(hours(1))));
    assert_eq!(decision.revision, before + 1);
    let entry = test.ledger.entries().next().unwrap();
    assert_eq!(changes, [Change::Put(entry.clone())]);
    assert_eq!(
        (entry.decision, entry.verb, entry.expires_at),
        (decision.id, Verb::Block, decision.expires_at)
    );
    assert_eq!(test.ledger.digest(), SetDigest::from_entries([&entry]));
    assert_eq!(test.ledger.next_expiry(), Some(decision.expires_at));
}

#[test]
fn an_unproven_source_can_only_be_throttled() {
    let mut test = TestLedger::new();
    let spoofable = Decision { proof: Proof::None, ..proposal(1, "192.0.2.1") };
    assert_eq!(test.refused(propose(spoofable.clone())), Refusal::Unproven { proof: "none".into() });
    let throttled = test.decided(propose(Decision { verb: Verb::Throttle, ..spoofable }));
    assert_eq!(throttled.verb, Verb::Throttle);
}

#[test]
fn each_verb_needs_its_type_of_target() {
    let mut test = TestLedger::new();
    let service = Target::Service(netguard_core::subject::Service {
        address: "10.0.0.1".parse().unwrap(),
        protocol: netguard_core::net::Protocol::TCP,
        port: 80,
    });
    let shield =
        Decision { verb: Verb::Shield, target: service, proof: Proof::None, ..proposal(1, "192.0.2.1") };
    assert_eq!(test.decided(propose(shield.clone())).target, service);
    for (verb, target) in [(Verb::Block, service), (Verb::Shield, proposal(1, "192.0.2.1").target)] {
        let wrong = Decision { verb, target, ..proposal(2, "192.0.2.1") };
        assert_eq!(test.refused(propose(wrong)), Refusal::VerbTarget { verb, target });
    }
    let shielded = Command::AdminBlock {
        id: DecisionId(3),
        verb: Verb::Shield,
        prefix: "192.0.2.1".parse().unwrap(),
        ttl_seconds: 60,
        reason: String::new(),
        canary: false,
    };
    assert!(matches!(test.refused(shielded), Refusal::VerbTarget { .. }));
    // The never-block list is about sources and does not affect the shields of services.
    test.accepted(never_block("1", &["10.0.0.1"]));
    assert_eq!(test.ledger.decision_count(), 1);
}

#[test]
fn the_widths_of_blocked_prefixes_are_bounded() {
    let mut test = TestLedger::new();
    for wide in ["192.0.2.0/31", "2001:db8::/63", "2001:db8::/96", "2001:db8::/48"] {
        assert!(matches!(test.refused(propose(proposal(1, wide))), Refusal::TooWide { .. }), "{wide}");
    }
    for (id, fine) in ["192.0.2.1", "2001:db8::/64", "2001:db8:1::1"].into_iter().enumerate() {
        test.decided(propose(proposal(id as u128, fine)));
    }
    for wide in ["0.0.0.0/0", "::/0", "8.0.0.0/7", "2001::/16"] {
        let refused = test.refused(block(9, wide, 60));
        assert!(matches!(refused, Refusal::TooWide { .. }), "{wide}: {refused:?}");
    }
    test.decided(block(10, "11.0.0.0/8", 60));
}

#[test]
fn ttls_are_bounded() {
    let mut test = TestLedger::new();
    let max = test.ledger.policy().max_ttl_seconds;
    for seconds in [0, max + 1, 100 * 365 * 24 * 3600, u64::MAX] {
        assert_eq!(test.refused(block(1, "192.0.2.1", seconds)), Refusal::Ttl { seconds, max });
    }
    test.decided(block(1, "192.0.2.1", max));
    let forever = Decision { expires_at: Timestamp::MAX_SANE, ..proposal(2, "192.0.2.2") };
    let clamped = test.decided(propose(forever));
    assert_eq!(clamped.expires_at.since(clamped.created_at), Duration::from_secs(max));
    let nothing = Decision { expires_at: Timestamp::from_secs(5), ..proposal(3, "192.0.2.3") };
    assert_eq!(test.refused(propose(nothing)), Refusal::Ttl { seconds: 0, max });
}

#[test]
fn the_mode_applies_to_detectors_and_not_to_admins() {
    let mut test = TestLedger::new();
    let mut policy = Policy::default();
    policy.kinds.entry(Kind::BruteForce.name().into()).or_default().mode = Some(Mode::Enforce);
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });

    let before = (test.ledger.revision(), test.ledger.digest());
    let (outcome, changes) = test.apply(propose(proposal(1, "192.0.2.1")));
    assert!(matches!(outcome, Ok(Outcome::Decisions(shown)) if shown[0].is_simulated()));
    assert_eq!((changes, test.ledger.revision(), test.ledger.digest()), (vec![], before.0, before.1));

    let both = Decision { kinds: vec![Kind::BruteForce, Kind::PortScan], ..proposal(2, "192.0.2.2") };
    assert!(!test.decided(propose(both)).is_simulated(), "one kind that enforces is enough");

    // The decision of an admin, or a proposal that is enforced, replaces the simulated one.
    let admins = test.decided(block(3, "192.0.2.1", 60));
    assert!(!admins.is_simulated());
    assert!(test.ledger.decision(DecisionId(1)).is_none());
    let why = &test.ledger.ended_decision(DecisionId(1)).unwrap().why;
    assert_eq!(*why, EndReason::Replaced { by: DecisionId(3) });
    // A simulated decision does not replace an enforced one.
    assert_eq!(test.accepted(propose(proposal(4, "192.0.2.1"))), Outcome::Unchanged);
}

#[test]
fn a_limit_of_a_group_leads_to_a_shield_in_the_policys_mode() {
    let group = HostGroup {
        hosts: vec!["10.0.0.0/24".parse().unwrap()],
        limits: Limits { syns: Some(2_000), ..Limits::default() },
        ..HostGroup::default()
    };
    let with =
        |mode| Policy { mode, groups: [("web".to_owned(), group.clone())].into(), ..Policy::default() };
    let shown = |policy: Policy| {
        let mut test = TestLedger::new();
        test.accepted(Command::PolicyApply { policy: Box::new(policy.clone()), base_version: 0 });
        let mut judge = Judge::new(7);
        let (mut shields, trace) = (Vec::new(), TraceParent::default());
        for sequence in 1..60 {
            let now = Timestamp::from_secs(test.now + sequence);
            let host = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::ANY, port: 0 };
            let mut record = EvidenceRecord::new(Subject::Service(host), now, now);
            record.counters.add(Fact::LoadSyn, 5_000);
            record.add_share(LoadShare { syns: 5_000, ..LoadShare::new(Protocol::TCP, 80) });
            let arrival = Arrival { sensor: "web-1", epoch: 1, sequence, trace: &trace, now };
            shields.extend(judge.observe(&arrival, &record, &policy, Fleet::with_one_judge(4)));
        }
        let proposed = shields.remove(0).into_decision(DecisionId(1), Timestamp::from_secs(test.now));
        let shield = test.decided(propose(proposed));
        (shield.target.to_string(), shield.is_simulated())
    };
    let target = "tcp/10.0.0.4:80".to_owned();
    assert_eq!(shown(with(Mode::Enforce)), (target.clone(), false));
    assert_eq!(shown(with(Mode::Simulate)), (target, true));

    // Unusual traffic is of the same kind, and only reported until that is enforced by name.
    let unusual = Decision { kinds: vec![Kind::Anomaly], verb: Verb::Throttle, ..proposal(2, "192.0.2.1") };
    assert!(TestLedger::new().decided(propose(unusual)).is_simulated());
}

#[test]
fn a_source_that_continues_keeps_its_decision() {
    let mut test = TestLedger::new();
    let first = test.decided(propose(proposal(1, "192.0.2.1")));
    assert_eq!(test.accepted(propose(proposal(2, "192.0.2.1"))), Outcome::Unchanged, "nothing is new");
    test.now += 60;
    let revision = test.ledger.revision();
    let more =
        Decision { kinds: vec![Kind::BruteForce], sensors: vec!["web-2".into()], ..proposal(3, "192.0.2.1") };
    let merged = test.decided(propose(more));
    assert_eq!(merged.id, first.id);
    assert_eq!(merged.kinds, [Kind::PortScan, Kind::BruteForce]);
    assert_eq!(merged.sensors, ["web-1", "web-2"]);
    assert_eq!(
        (merged.expires_at, test.ledger.revision()),
        (first.expires_at, revision),
        "too short an extension for a revision"
    );
    test.now += 600;
    let prolonged = test.decided(propose(proposal(4, "192.0.2.1")));
    assert_eq!(prolonged.expires_at, Timestamp::from_secs(test.now + 3600));
    assert_eq!((prolonged.id, test.ledger.revision()), (first.id, revision + 1));
    assert_eq!(test.ledger.decision_count(), 1);
}

#[test]
fn blocking_again_extends_and_never_shortens() {
    let mut test = TestLedger::new();
    let first = test.decided(block(1, "192.0.2.1", 600));
    let shorter = test.decided(block(2, "192.0.2.1", 60));
    assert_eq!((shorter.id, shorter.expires_at), (first.id, first.expires_at));
    let (outcome, changes) = test.apply(block(3, "192.0.2.1", 1200));
    let Ok(Outcome::Decisions(longer)) = outcome else { panic!("{outcome:?}") };
    assert_eq!(longer[0].id, first.id);
    assert!(matches!(&changes[..], [Change::Put(entry)] if entry.expires_at == longer[0].expires_at));
    assert_eq!(longer[0].expires_at, Timestamp::from_secs(test.now + 1200));
    assert_eq!(test.ledger.digest(), SetDigest::from_entries(&test.ledger.entries().collect::<Vec<_>>()));
}

#[test]
fn the_cause_of_a_simulation_outlives_a_long_reason_since_version_4() {
    let long = |id, source| Decision { reason: "x".repeat(1_020), ..proposal(id, source) };
    let policy = Policy { mode: Mode::Enforce, max_new_decisions_per_minute: 0, ..Policy::default() };
    let mut test = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });

    let (cut_off, whole) =
        (test.decided(propose(long(1, "192.0.2.1"))), test.decided(propose(proposal(2, "192.0.2.2"))));
    let stored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(stored.decisions().collect::<Vec<_>>(), [&cut_off, &whole], "as NetGuard 0.1.0 stores them");
    assert_eq!(cut_off.reason, format!("{} [si", "x".repeat(1_020)));
    assert_eq!(cut_off.simulated_because, Some(SimulationCause::Policy));
    let limit = Some(SimulationCause::DecisionLimit { per_minute: 0 });
    assert_eq!((whole.reason.as_str(), &whole.simulated_because), ("scanned", &limit));

    test.accepted(Command::RaiseVersion { to: NEWEST_VERSION });
    let decision = test.decided(propose(long(3, "192.0.2.3")));
    assert_eq!((decision.reason_text().len(), decision.simulated_because), (1_024, limit));
}

#[test]
fn decisions_above_the_limit_are_only_simulated() {
    let mut test = TestLedger::new();
    let policy = Policy { mode: Mode::Enforce, max_new_decisions_per_minute: 3, ..Policy::default() };
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
    let mut simulated = Vec::new();
    for n in 1..=5_u8 {
        test.now += 10;
        simulated.push(test.decided(propose(proposal(n.into(), &format!("192.0.2.{n}")))).is_simulated());
    }
    assert_eq!(simulated, [false, false, false, true, true]);
    let last = test.ledger.decision(DecisionId(5)).unwrap();
    assert_eq!(last.simulated_because, Some(SimulationCause::DecisionLimit { per_minute: 3 }));
    assert_eq!(last.reason_text(), "scanned [simulated: more than 3 new decisions within a minute]");
    let audited = test.ledger.audit(test.ledger.audit_last() - 1, 1).next().unwrap();
    assert!(audited.outcome.contains("simulated: more than 3 new decisions"), "{}", audited.outcome);
    // Admins are not limited, and a minute later judges are not either.
    assert!(!test.decided(block(6, "192.0.2.6", 60)).is_simulated());
    test.now += 31;
    let enforced = test.decided(propose(proposal(7, "192.0.2.5")));
    assert_eq!((enforced.id, enforced.is_simulated()), (DecisionId(7), false));
    assert!(test.ledger.decision(DecisionId(5)).is_none(), "replaced");
}

#[test]
fn unblocking_a_prefix_lifts_all_decisions_within_it() {
    let mut test = TestLedger::new();
    for (id, prefix) in ["192.0.2.1", "192.0.2.0/28", "192.0.0.0/16", "198.51.100.1"].into_iter().enumerate()
    {
        test.decided(block(id as u128, prefix, 60));
    }
    let unblock =
        |prefix: &str| Command::UnblockPrefix { prefix: prefix.parse().unwrap(), reason: "mistake".into() };
    assert!(
        matches!(test.accepted(unblock("192.0.2.0/24")), Outcome::Decisions(lifted) if lifted.len() == 2)
    );
    assert!(matches!(test.refused(unblock("192.0.2.0/24")), Refusal::NoDecision { .. }));
    let by_id = |id| Command::UnblockDecision { id: DecisionId(id), reason: String::new() };
    assert_eq!(test.decided(by_id(2)).id, DecisionId(2));
    assert!(matches!(test.refused(by_id(2)), Refusal::NoDecision { .. }));
    assert!(matches!(test.accepted(unblock("0.0.0.0/0")), Outcome::Decisions(lifted) if lifted.len() == 1));
    assert_eq!(test.ledger.digest(), SetDigest::default());
    let ended = &test.ledger.ended_decision(DecisionId(0)).unwrap().why;
    assert_eq!(*ended, EndReason::Unblocked { by: "leader@1".into(), reason: "mistake".into() });
}

#[test]
fn the_outcome_counts_every_lifted_decision_also_if_the_request_is_repeated() {
    let mut test = TestLedger::new();
    let all = MAX_DECISIONS_IN_OUTCOME + 234;
    for number in 0..all {
        test.decided(block(number as u128, &format!("198.51.{}.{}", number / 256, number % 256), 60));
    }
    let unblock = Command::UnblockPrefix { prefix: "198.51.0.0/16".parse().unwrap(), reason: String::new() };
    let (index, request) = test.request(unblock);
    let numbers = |applied: Applied| match applied.outcome {
        Ok(Outcome::Lifted { count, first }) => (count, first.len()),
        other => panic!("{other:?}"),
    };
    assert_eq!(numbers(test.ledger.apply(index, &request).0), (all as u64, MAX_DECISIONS_IN_OUTCOME));
    let (count, shown) = numbers(test.ledger.apply(index + 1, &request).0);
    assert!(count == all as u64 && shown < MAX_DECISIONS_IN_OUTCOME, "{count} {shown}");
}

#[test]
fn many_decisions_are_lifted_at_once_and_ended_ones_are_skipped() {
    let mut test = TestLedger::new();
    for (id, source) in (0..).zip(["192.0.2.1", "192.0.2.2", "192.0.2.3"]) {
        test.decided(block(id, source, 60));
    }
    let lift = |ids: &[u128]| Command::UnblockDecisions {
        ids: ids.iter().copied().map(DecisionId).collect(),
        reason: "a mistake".into(),
    };
    let before = test.ledger.revision();
    assert!(matches!(test.accepted(lift(&[0, 7, 2, 0])), Outcome::Decisions(lifted) if lifted.len() == 2));
    assert_eq!((test.ledger.revision(), test.ledger.decision_count()), (before + 1, 1));
    assert_eq!(test.accepted(lift(&[0, 2])), Outcome::Unchanged);
    assert!(matches!(test.refused(lift(&[1; MAX_UNBLOCK + 1])), Refusal::BadValue { .. }));
}

#[test]
fn everything_that_expired_ends_in_one_revision() {
    let mut test = TestLedger::new();
    test.decided(block(1, "192.0.2.1", 60));
    test.decided(block(2, "192.0.2.2", 60));
    test.decided(block(3, "192.0.2.3", 61));
    test.accepted(allow("203.0.113.1", Some(test.now + 60)));
    let before = test.ledger.revision();
    test.now += 59;
    assert_eq!(test.accepted(Command::Expire), Outcome::Unchanged);
    test.now += 1;
    assert_eq!(test.ledger.next_expiry(), Some(Timestamp::from_secs(test.now)));
    assert_eq!(test.accepted(Command::Expire), Outcome::Expired { decisions: 2, allowlist: 1, tokens: 0 });
    assert_eq!(test.ledger.revision(), before + 1);
    assert_eq!(test.ledger.next_expiry(), Some(Timestamp::from_secs(test.now + 1)));
    assert_eq!(test.ledger.ended_decision(DecisionId(1)).unwrap().why, EndReason::Expired);
    test.decided(block(4, "203.0.113.1", 60));
}

#[test]
fn ids_are_used_once_and_judges_cannot_decide_as_admins() {
    let mut test = TestLedger::new();
    test.decided(propose(proposal(1, "192.0.2.1")));
    assert!(matches!(test.refused(propose(proposal(1, "192.0.2.2"))), Refusal::BadValue { .. }));
    assert!(matches!(test.refused(block(1, "192.0.2.2", 60)), Refusal::BadValue { .. }));
    let as_admin = Decision { origin: Origin::Admin, ..proposal(2, "192.0.2.2") };
    assert!(matches!(test.refused(propose(as_admin)), Refusal::BadValue { .. }));
}

#[test]
fn decisions_about_a_returning_source_last_longer_until_a_quiet_week() {
    let mut test = TestLedger::new();
    let enforced = |test: &mut TestLedger, id, verb| {
        let decision = Decision { verb, ..proposal(id, "192.0.2.1") };
        let decision = test.decided(propose(decision));
        decision.expires_at.since(decision.created_at).as_secs()
    };
    // A proposal's own TTL is an hour here.
    assert_eq!(enforced(&mut test, 1, Verb::Throttle), 3_600);
    assert_eq!(enforced(&mut test, 2, Verb::Block), 3_600, "the same offence");
    test.now += 3_601;
    test.accepted(Command::Expire);
    assert_eq!(enforced(&mut test, 3, Verb::Block), 3_600, "the second step is an hour too");
    test.now += 3_601;
    test.accepted(Command::Expire);
    assert_eq!(enforced(&mut test, 4, Verb::Block), 24 * 3_600);
    let decision = test.ledger.decision(DecisionId(4)).unwrap();
    assert!(decision.reason.ends_with("[blocked or throttled 2 times before]"), "{}", decision.reason);
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    test.now += 24 * 3_600 + 1;
    test.accepted(Command::Expire);
    assert_eq!(enforced(&mut test, 5, Verb::Block), 7 * 24 * 3_600);
    test.accepted(Command::UnblockDecision { id: DecisionId(5), reason: "a mistake".into() });
    assert_eq!(enforced(&mut test, 6, Verb::Block), 3_600, "cleared by an admin");
    test.now += 8 * 24 * 3_600;
    test.accepted(Command::Expire);
    assert_eq!(enforced(&mut test, 7, Verb::Block), 3_600, "forgotten after a quiet week");
}

#[test]
fn the_blocks_of_pods_do_not_lengthen_those_of_later_owners_of_their_address() {
    let mut test = TestLedger::in_version(8);
    for id in 1..=4 {
        let kinds = vec![Kind::PortScan, Kind::Compromised];
        let decision = test.decided(propose(Decision { kinds, ..proposal(id, "10.244.1.7") }));
        assert_eq!(decision.expires_at.since(decision.created_at).as_secs(), 3_600);
        test.now += 3_601;
        test.accepted(Command::Expire);
    }
}

#[test]
fn decisions_that_overlap_a_prefix_are_found_by_their_targets() {
    let mut test = TestLedger::new();
    for (id, prefix) in
        [(1, "198.51.100.0/24"), (2, "198.51.100.7"), (3, "198.51.101.0/24"), (4, "203.0.113.7")]
    {
        test.decided(block(id, prefix, 60));
    }
    let overlapping = |prefix: &str| {
        let found = test.ledger.decisions_overlapping(prefix.parse().unwrap());
        let mut ids: Vec<u128> = found.map(|decision| decision.id.0).collect();
        ids.sort_unstable();
        ids
    };
    for (prefix, expected) in [
        ("198.51.100.7", vec![1, 2]),
        ("198.51.100.9", vec![1]),
        ("198.51.100.0/24", vec![1, 2]),
        ("198.51.0.0/16", vec![1, 2, 3]),
        ("192.0.2.0/24", vec![]),
    ] {
        assert_eq!(overlapping(prefix), expected, "{prefix}");
    }
}

#[test]
fn a_copy_shows_what_a_command_would_do() {
    let mut test = TestLedger::new();
    for (id, prefix) in [(1, "192.0.2.1"), (2, "192.0.2.2")] {
        test.decided(block(id, prefix, 60));
    }
    test.accepted(Command::UnblockDecision { id: DecisionId(1), reason: String::new() });
    let before = test.ledger.clone();
    let (index, request) =
        test.request(Command::UnblockDecision { id: DecisionId(2), reason: "a mistake".into() });
    let mut copy = before.clone();
    copy.apply(index, &request).0.outcome.unwrap();
    let ended: Vec<_> = copy.ended_after(before.ended_count()).map(|ended| ended.decision.id).collect();
    assert_eq!((ended, copy.ended_count()), (vec![DecisionId(2)], 2));
    assert!(copy.has_applied(request.id) && !before.has_applied(request.id));
    assert_eq!(before.decision_count(), 1, "the ledger itself is unchanged");
}
