use super::*;

fn set_policy(test: &mut TestLedger, policy: Policy) {
    let policy = Box::new(Policy { mode: Mode::Enforce, ..policy });
    test.accepted(Command::PolicyApply { policy, base_version: 0 });
}

/// A proposal about a source that `web-0` has seen too.
fn witnessed(id: u128, witness: &str) -> Decision {
    Decision { sensors: vec![witness.into(), "web-0".into()], ..proposal(id, &format!("192.0.2.{id}")) }
}

/// Returns a ledger with a quota of two, in which `web-1` has led to four blocks.
fn beyond_quota(hosts: usize) -> TestLedger {
    let mut test = TestLedger::new().with_hosts(hosts);
    set_policy(&mut test, Policy { max_decisions_per_sensor: Some(2), ..Policy::default() });
    for id in 1..=4 {
        test.decided(propose(witnessed(id, "web-1")));
        test.reload();
    }
    test
}

fn enforced_on(test: &TestLedger, host: &str) -> Vec<u128> {
    let entries = test.ledger.entries().filter(|entry| !test.ledger.is_held_back_from(entry.rollout, host));
    entries.map(|entry| entry.decision.0).collect()
}

#[test]
fn beyond_its_quota_a_sensor_protects_only_its_own_host() {
    let mut test = beyond_quota(3);
    test.now += 1_800;
    for id in [1, 3] {
        let prolonged = test.decided(propose(witnessed(id, "web-1")));
        assert_eq!(prolonged.expires_at.as_secs(), test.now + 3_600);
    }
    assert_eq!((enforced_on(&test, "web-1"), enforced_on(&test, "web-0")), (vec![1, 2, 3, 4], vec![1, 2]));
    assert_eq!(Vec::from_iter(test.ledger.sensors_at_quota()), ["web-1"]);
    assert_eq!(test.ledger.pending_rollouts().count(), 0, "the leader does not promote them");
    assert_eq!(enforced_on(&beyond_quota(1), "web-0"), [1, 2, 3, 4], "a single host has no quota");
}

#[test]
fn another_witness_an_admin_or_an_import_ends_a_confinement() {
    let mut test = beyond_quota(3);
    test.decided(propose(witnessed(5, "web-1")));
    test.decided(propose(witnessed(3, "web-2")));
    test.decided(block(9, "192.0.2.4", 60));
    let entries = vec![ImportEntry { prefix: "192.0.2.5".parse().unwrap(), ttl_seconds: 60, reason: None }];
    let import =
        Import { first_id: DecisionId(10), verb: Verb::Block, kind: None, reason: "list".into(), entries };
    test.accepted(Command::Import(Box::new(import)));
    test.reload();
    assert_eq!((enforced_on(&test, "web-0"), test.ledger.holds().count()), (vec![1, 2, 3, 4, 5], 0));
}

#[test]
fn lifting_returns_the_quota_and_forgets_the_offences() {
    let mut test = beyond_quota(3);
    test.accepted(Command::UnblockDecisions {
        ids: (1..=4).map(DecisionId).collect(),
        reason: String::new(),
    });
    assert!(test.ledger.sensors_at_quota().is_empty() && test.ledger.offences.by_source.is_empty());
    assert_eq!(test.ledger.quotas, crate::quotas::Quotas::default());
}

#[test]
fn sources_that_may_be_forged_have_a_quota_of_their_own() {
    let mut test = beyond_quota(3);
    let forged = |id| Decision { verb: Verb::Throttle, proof: Proof::None, ..witnessed(id, "web-1") };
    let causes = [5, 6, 7].map(|id| test.decided(propose(forged(id))).simulated_because);
    assert_eq!(causes, [None, None, Some(SimulationCause::SensorQuota { sensor: "web-1".into(), limit: 2 })]);
}

#[test]
fn the_budgets_grow_with_the_fleet() {
    let small = TestLedger::new().with_hosts(100).ledger;
    assert_eq!(small.decision_limit(), 600);

    let mut test = TestLedger::in_version(7).with_hosts(10_000);
    for id in 0..=10_000 {
        let source = format!("198.18.{}.{}", id / 256, id % 256);
        let decision = Decision { sensors: vec![format!("web-{}", id % 10)], ..proposal(id, &source) };
        assert_eq!(test.decided(propose(decision)).is_simulated(), id == 10_000);
    }
    // The breaker of this version does too.
    test.set_left("web-0", true);
    for host in 0..=100 {
        let trip = Command::BreakerTrip { responder: format!("web-{host}"), resets: 0, why: String::new() };
        assert_eq!(test.accepted(trip), Outcome::Breaker { open: host == 100 });
    }
    set_policy(&mut test, Policy { max_new_decisions_per_minute: 700, ..Policy::default() });
    assert_eq!(test.ledger.decision_limit(), 700);
}
