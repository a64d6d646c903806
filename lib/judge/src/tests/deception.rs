//! Decoys and honeytokens.

use super::*;
use netguard_core::{
    decision::{DecisionId, Origin},
    policy::KindSettings,
};

const MINUTE: Duration = Duration::from_secs(60);
const ACT: &[Fact] = &[Fact::DecoyAct];

fn touch(record: &mut EvidenceRecord, decoy: u64, facts: &[Fact]) {
    record.proof = Proof::Decoy;
    record.counters.add(Fact::DecoyContact, 3);
    record.objects_mut(Fact::DecoyContact).insert(decoy);
    facts.iter().for_each(|fact| record.counters.add(*fact, 1));
    record.add_contact(format!("was at decoy {decoy}"));
}

impl TestJudge {
    fn touch(&mut self, decoy: u64, facts: &[Fact]) -> Vec<(Verb, Kind, String)> {
        verbs(&self.observe("web-1", |record| touch(record, decoy, facts), SCANNER))
    }
}

#[test]
fn one_decoy_only_throttles_however_often_it_is_contacted() {
    let mut test = TestJudge::with_sensors(1);
    for _ in 0..50 {
        assert_eq!(test.touch(1, &[]), throttled(Kind::DecoyContact));
        assert_eq!(test.touch(1, &[]), []);
        test.advance(10 * MINUTE);
    }
    assert_eq!((test.judge.take_warnings(), test.judge.take_detections()), (vec![], vec![]));
}

#[test]
fn a_second_decoy_only_throttles_since_a_web_page_can_cause_the_contacts() {
    for minutes in [59, 61] {
        let mut test = TestJudge::with_sensors(1);
        test.touch(1, &[]);
        test.advance(minutes * MINUTE);
        test.judge.tick(test.now);
        assert_eq!(test.touch(2, &[]), throttled(Kind::DecoyContact));
        assert_eq!(test.touch(2, ACT), blocked(Kind::Decoy), "an act is an offence of its own");
    }
}

#[test]
fn a_password_blocks_at_once_and_only_once() {
    let mut test = TestJudge::with_sensors(1);
    test.touch(1, &[]);
    let proposal = test.observe("web-1", |record| touch(record, 1, ACT), SCANNER).remove(0);
    let made = proposal.into_decision(DecisionId(1), test.now);
    assert_eq!((made.verb, made.origin, made.proof), (Verb::Block, Origin::Decoy, Proof::Decoy));
    assert_eq!(made.reason, "was at decoy 1 (decoy: 1 attempt)");
    assert!(made.is_simulated(), "the default mode");
    let explained = test.explain(&Subject::from(&made.target));
    assert_eq!(explained[0], "1 s ago, 198.51.100.7 was at decoy 1, reported by web-1");
    test.advance(11 * MINUTE);
    assert_eq!(test.observe("web-1", |record| failed(record, 1, 80), SCANNER), []);
    assert_eq!(test.touch(1, &[]), throttled(Kind::DecoyContact));
    test.advance(120 * MINUTE);
    test.judge.tick(test.now);
    assert_eq!((test.judge.len(), test.judge.bytes()), (0, 0));
}

#[test]
fn touches_neither_add_to_other_evidence_nor_hide_it() {
    let mut test = TestJudge::with_sensors(1);
    test.policy.mode = Mode::Enforce;
    let simulated = KindSettings { mode: Some(Mode::Simulate), ..KindSettings::default() };
    test.policy.kinds.insert("decoy".into(), simulated);
    test.touch(1, &[]);
    assert_eq!(test.observe("web-1", |record| logins(record, 5), SCANNER), []);
    assert_eq!(test.touch(1, &[]), []);
    test.touch(2, ACT);
    assert_eq!(verbs(&test.observe("web-1", |record| logins(record, 1), SCANNER)), blocked(Kind::BruteForce));
}

#[test]
fn a_colleague_is_blocked_only_for_a_second_act() {
    let (mut test, act) = (TestJudge::with_sensors(1), [Fact::OwnNetwork, Fact::DecoyAct]);
    assert_eq!(test.touch(1, &[Fact::OwnNetwork]), throttled(Kind::DecoyContact));
    assert_eq!(test.judge.take_detections(), []);
    assert_eq!(test.touch(1, &act), throttled(Kind::Decoy));
    test.sequence -= 1;
    assert_eq!(test.touch(1, &act), [], "the same batch again");
    assert_eq!(test.touch(2, &[Fact::OwnNetwork]), []);
    assert_eq!(test.touch(1, &act), blocked(Kind::Decoy));
    assert_eq!(test.judge.take_detections().len(), 1);
}

#[test]
fn neighbours_do_not_answer_for_each_other() {
    let mut test = TestJudge::with_sensors(1);
    for decoy in 1..5 {
        let source = format!("2001:db8::{decoy}");
        let proposals = test.observe("web-1", |record| touch(record, decoy, &[]), &source);
        assert_eq!(verbs(&proposals), [(Verb::Throttle, Kind::DecoyContact, source)]);
    }
}

#[test]
fn a_honeytoken_blocks_only_a_proven_source() {
    let mut test = TestJudge::with_sensors(1);
    for (proof, expected) in [(Proof::None, vec![]), (Proof::Handshake, blocked(Kind::Honeytoken))] {
        let used = |record: &mut EvidenceRecord| {
            record.counters.add(Fact::Honeytoken, 1);
            record.proof = proof;
        };
        assert_eq!(verbs(&test.observe("web-1", used, SCANNER)), expected);
    }
    let inside = [Fact::OwnNetwork, Fact::DecoyAct, Fact::Honeytoken];
    assert_eq!(TestJudge::with_sensors(1).touch(1, &inside), blocked(Kind::Honeytoken));
}

#[test]
fn the_policy_exempts_from_decoys() {
    let changes: [fn(&mut Policy); 4] = [
        |policy| policy.mode = Mode::Off,
        |policy| policy.mode = Mode::Observe,
        |policy| policy.trusted.scanners.push(SCANNER.parse().unwrap()),
        |policy| policy.trusted.proxies.push(SCANNER.parse().unwrap()),
    ];
    for change in changes {
        let mut test = TestJudge::with_sensors(1);
        change(&mut test.policy);
        assert_eq!(test.touch(1, &[Fact::DecoyAct, Fact::Honeytoken]), []);
    }
}

#[test]
fn the_touches_of_a_source_are_bounded() {
    let mut test = TestJudge::with_sensors(1);
    for decoy in 0..1_000 {
        test.touch(decoy, ACT);
    }
    assert!(test.judge.bytes() < 8 << 10, "{}", test.judge.bytes());
}
