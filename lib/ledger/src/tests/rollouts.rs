use super::*;
use netguard_core::{
    identity::Role,
    policy::CanarySettings,
    rollout::{Hold, RolloutId, RolloutState},
};

const FIRST: RolloutId = RolloutId(1);

/// Creates a ledger that enforces decisions and has `count` responders, `web-1`, `web-2` ….
fn with_responders(count: u64) -> TestLedger {
    with_responders_in(NEWEST_VERSION, count)
}

fn with_responders_in(version: u16, count: u64) -> TestLedger {
    let mut test = TestLedger::in_version(version);
    for n in 1..=count {
        let id = TokenId(n);
        let secret_sha256 = [1; 32];
        let (role, name) = (Role::Responder, None);
        test.accepted(Command::TokenCreate { id, secret_sha256, role, name, ttl_seconds: 60 });
        let certificate_expires_at = Timestamp::from_secs(2_000_000);
        let agent = format!("web-{n}");
        test.accepted(Command::Enrol { token: id, secret_sha256, agent, certificate_expires_at });
    }
    test
}

fn stage(canaries: &[&str]) -> Command {
    Command::RolloutStage { id: FIRST, canaries: canaries.iter().map(|id| (*id).to_owned()).collect() }
}

fn promote() -> Command {
    Command::RolloutPromote { id: FIRST, why: "healthy".into() }
}

fn revert() -> Command {
    Command::RolloutRevert { id: FIRST, why: "web-1: 1 of 1 known peers stopped".into() }
}

fn trip(responder: &str, resets: u64) -> Command {
    Command::BreakerTrip { responder: responder.into(), resets, why: "3 of 9 known peers".into() }
}

fn hold(canaries: &[&str]) -> Change {
    Change::Hold(Hold { rollout: FIRST, canaries: canaries.iter().map(|id| (*id).to_owned()).collect() })
}

#[test]
fn a_large_decision_is_enforced_on_canaries_first_and_then_everywhere() {
    let mut test = with_responders(3);
    let (outcome, changes) = test.apply(block(1, "10.0.0.0/12", 60));
    assert!(matches!(outcome, Ok(Outcome::Decisions(made)) if made.len() == 1));
    assert_eq!(changes[0], hold(&[]), "sent before the decisions that it limits");
    assert!(matches!(&changes[1], Change::Put(entry) if entry.rollout == Some(FIRST)));
    let (_, changes) = test.apply(stage(&["web-2", "web-1", "web-2"]));
    assert_eq!(changes, [hold(&["web-1", "web-2"])]);
    assert_eq!(test.accepted(stage(&["web-1", "web-2"])), Outcome::Unchanged);

    let (outcome, changes) = test.apply(promote());
    let Ok(Outcome::Rollout(rollout)) = outcome else { panic!("{outcome:?}") };
    assert_eq!((rollout.state, rollout.decisions, &*rollout.why), (RolloutState::All, 1, "healthy"));
    assert_eq!(changes, [Change::Release(FIRST)], "one change, however many decisions the rollout has");
    assert_eq!(test.accepted(promote()), Outcome::Unchanged);
    assert_eq!(test.refused(revert()), Refusal::NoRollout { id: FIRST });
    assert_eq!(test.ledger.holds().count(), 0);
    assert_eq!(test.ledger.decision_count(), 1);
    assert_eq!(test.ledger.rollout_of(DecisionId(1)).map(|rollout| rollout.id), Some(FIRST));
}

#[test]
fn a_reverted_rollout_leaves_only_its_reason() {
    let mut test = with_responders(1);
    test.decided(block(1, "10.0.0.0/12", 60));
    test.decided(staged(2, "192.0.2.1", 60));
    test.decided(block(3, "192.0.2.2", 60));
    test.accepted(stage(&["web-1"]));
    let (outcome, changes) = test.apply(revert());
    let Ok(Outcome::Rollout(rollout)) = outcome else { panic!("{outcome:?}") };
    assert_eq!((rollout.state, rollout.decisions), (RolloutState::Reverted, 2));
    assert_eq!(changes.len(), 3, "{changes:?}");
    assert_eq!(test.ledger.decisions().map(|decision| decision.id.0).collect::<Vec<_>>(), [3]);
    let why = EndReason::Reverted { rollout: FIRST, why: "web-1: 1 of 1 known peers stopped".into() };
    assert_eq!(test.ledger.ended_decision(DecisionId(1)).unwrap().why, why);
    assert_eq!(test.accepted(revert()), Outcome::Unchanged);
    assert_eq!(test.refused(promote()), Refusal::NoRollout { id: FIRST });
    let last = test.ledger.audit(test.ledger.audit_last() - 3, 1).next().unwrap();
    assert_eq!(last.action, "rollout.revert");
    assert_eq!(last.outcome, "rollout 1: reverted (2 lifted)");
}

#[test]
fn single_addresses_need_no_canaries_and_a_burst_does() {
    let mut test = with_responders(1);
    let canary = CanarySettings { burst: 3, ..CanarySettings::default() };
    let policy = Policy { mode: Mode::Enforce, canary, ..Policy::default() };
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
    for n in 1..=5_u128 {
        test.decided(block(n, &format!("192.0.2.{n}"), 600));
    }
    let rollouts: Vec<_> = test.ledger.entries().map(|entry| entry.rollout).collect();
    assert_eq!(rollouts, [None, None, None, Some(FIRST), Some(FIRST)]);
    assert!(test.ledger.rollout(FIRST).unwrap().what.contains("past 3 within a minute"));
    for n in 1..=5_u128 {
        test.decided(propose(proposal(100 + n, &format!("198.51.100.{n}"))));
    }
    assert!(
        test.ledger.entries().skip(5).all(|entry| entry.rollout.is_none()),
        "automatic decisions have a limit of their own"
    );
    test.now += 61;
    test.decided(block(6, "192.0.2.6", 600));
    assert_eq!(test.ledger.rollout_of(DecisionId(6)), None);
}

#[test]
fn decisions_in_force_and_proven_sources_need_no_canaries() {
    let mut test = with_responders(1);
    test.decided(block(1, "10.0.0.0/12", 60));
    test.accepted(promote());
    test.decided(block(2, "10.0.0.0/12", 600));
    assert_eq!(test.ledger.pending_rollouts().count(), 0, "prolonged on all hosts at once");

    test.decided(staged(3, "192.0.2.1", 60));
    let (_, changes) = test.apply(propose(proposal(4, "192.0.2.1")));
    assert!(matches!(&changes[0], Change::Put(entry) if entry.rollout.is_none()), "{changes:?}");
    assert_eq!(changes[1], Change::Release(RolloutId(2)), "it has no decisions left");
    assert_eq!(test.ledger.rollout(RolloutId(2)).unwrap().state, RolloutState::Empty);
}

#[test]
fn a_rollout_ends_with_its_last_decision_and_needs_a_responder() {
    let mut test = with_responders(1);
    test.decided(block(1, "10.0.0.0/12", 60));
    test.now += 60;
    let (_, changes) = test.apply(Command::Expire);
    assert_eq!(changes.last(), Some(&Change::Release(FIRST)));
    assert_eq!(test.ledger.rollout(FIRST).unwrap().state, RolloutState::Empty);

    let mut alone = TestLedger::new();
    alone.decided(block(1, "10.0.0.0/12", 60));
    assert_eq!(alone.ledger.pending_rollouts().count(), 0, "there is no responder");
}

#[test]
fn rollouts_are_bounded() {
    let mut test = with_responders(1);
    for n in 0..MAX_PENDING_ROLLOUTS as u128 {
        test.decided(block(n, &format!("10.{n}.0.0/16"), 36_000));
        test.now += 60;
    }
    let refused = test.refused(block(1_000, "172.16.0.0/16", 60));
    assert!(matches!(refused, Refusal::Full { .. }), "{refused}");
    for id in 1..=MAX_PENDING_ROLLOUTS as u64 {
        test.accepted(Command::RolloutPromote { id: RolloutId(id), why: String::new() });
    }
    test.decided(block(1_001, "172.16.0.0/16", 60));
    test.accepted(Command::RolloutPromote { id: RolloutId(65), why: String::new() });
    assert_eq!(test.ledger.rollouts().count(), MAX_PAST_ROLLOUTS);
    assert_eq!(test.ledger.rollout(FIRST), None, "the oldest is forgotten");
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.to_bytes().unwrap(), test.ledger.to_bytes().unwrap());
}

#[test]
fn version_7_applies_the_commands_of_its_breaker_as_its_release_does() {
    let mut test = with_responders_in(7, 3);
    assert_eq!(test.accepted(trip("web-1", 0)), Outcome::Breaker { open: false });
    assert_eq!(test.accepted(trip("web-1", 0)), Outcome::Unchanged, "one responder counts once");
    assert!(!test.decided(propose(proposal(1, "192.0.2.1"))).is_simulated());
    assert_eq!(test.accepted(trip("web-2", 0)), Outcome::Breaker { open: true });
    let decision = test.decided(propose(proposal(2, "192.0.2.2")));
    assert_eq!(decision.simulated_because, Some(SimulationCause::CircuitBreaker));
    assert!(!test.decided(block(3, "192.0.2.3", 60)).is_simulated(), "an admin's decision is enforced");

    let (reset, revision) = (test.ledger.breaker_closing().unwrap(), test.ledger.revision());
    assert_eq!(test.accepted(reset.clone()), Outcome::Breaker { open: false });
    assert_eq!(test.ledger.revision(), revision + 1);
    assert_eq!(test.accepted(reset), Outcome::Unchanged);
    assert!(!test.decided(propose(proposal(4, "192.0.2.4"))).is_simulated());
    assert_eq!(test.accepted(trip("web-3", 0)), Outcome::Unchanged, "reported before the reset");
    assert!(test.ledger.breaker_closing().is_none());
}

#[test]
fn an_open_breaker_ends_with_version_8_and_nothing_opens_it_again() {
    let mut test = with_responders_in(7, 1);
    assert_eq!(test.accepted(trip("web-1", 0)), Outcome::Breaker { open: true });
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert!(test.decided(propose(proposal(1, "192.0.2.1"))).is_simulated());

    test.accepted(Command::RaiseVersion { to: 8 });
    assert_eq!(test.accepted(trip("web-1", 0)), Outcome::Unchanged);
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert!(!test.decided(propose(proposal(2, "192.0.2.1"))).is_simulated());
}

#[test]
fn the_blocked_share_of_all_addresses_is_bounded() {
    let mut test = TestLedger::new();
    for n in 0..64_u128 {
        test.decided(block(n, &format!("{}.0.0.0/8", n + 11), 60));
    }
    let refused = test.refused(block(100, "100.0.0.0/16", 60));
    assert!(matches!(refused, Refusal::AddressShare { percent: 25, .. }), "{refused}");
    test.decided(block(101, "192.0.2.1", 60));
    test.decided(block(102, "2001:db8::/32", 60));
    test.accepted(Command::UnblockDecision { id: DecisionId(5), reason: String::new() });
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    test.ledger = restored;
    test.decided(block(103, "100.0.0.0/16", 60));
}

#[test]
fn a_large_revert_ends_enforcement_at_once_and_spares_later_decisions() {
    let mut test = with_responders(2);
    let source = |n: u128| format!("198.18.{}.{}", n / 250, n % 250);
    for n in 0..2_502 {
        test.accepted(staged(n, &source(n), 600));
    }
    test.accepted(stage(&["web-1"]));
    let (_, changes) = test.apply(revert());
    assert_eq!((&changes[0], changes.len()), (&hold(&[]), 1 + MAX_STEP));
    assert_eq!(test.refused(promote()), Refusal::NoRollout { id: FIRST });

    // The next leader may know only a snapshot.
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    test.accepted(block(9_000, &source(2_500), 600));
    test.accepted(propose(proposal(9_001, &source(2_501))));
    assert_eq!(test.ledger.unfinished_revert().map(|rollout| rollout.decisions), Some(1_500));
    assert_eq!(test.apply(revert()).1.len(), MAX_STEP);
    assert_eq!(test.apply(revert()).1[500..], [Change::Release(FIRST)]);

    assert_eq!(test.accepted(revert()), Outcome::Unchanged);
    assert_eq!(Vec::from_iter(test.ledger.entries().map(|entry| entry.decision.0)), [9_000, 9_001]);
    let shown = test.ledger.rollout(FIRST).unwrap();
    assert_eq!((shown.state, shown.decisions), (RolloutState::Reverted, 2_502));
    assert_eq!(test.ledger.digest(), test.ledger.compute_digest());
}
