use super::*;
use netguard_core::{
    decision::Target,
    net::{Prefix, Protocol},
    subject::Service,
};

/// Returns a decision about a source.
pub(in super::super) fn found(verb: Verb, source: &str, kind: Kind) -> JudgeDecision {
    let target = Target::Source(Prefix::host(source.parse().unwrap()));
    JudgeDecision { verb, target, kinds: vec![kind], seconds: 1.0, reason: String::new() }
}

pub(in super::super) fn shield(kind: Kind) -> JudgeDecision {
    let service = Service { address: [10, 0, 0, 1].into(), protocol: Protocol::TCP, port: 80 };
    JudgeDecision { target: Target::Service(service), ..found(Verb::Shield, "10.0.0.1", kind) }
}

pub(in super::super) fn truth(verdict: TruthLabel, kinds: &[Kind], sources: &str) -> Truth {
    let sources = match sources {
        "-" => Sources::None,
        "*" => Sources::Unattributable,
        these => Sources::Listed(these.split(',').map(ToOwned::to_owned).collect()),
    };
    Truth { path: "a".into(), verdict, kinds: kinds.to_vec(), sources }
}

pub(in super::super) fn case(truth: &Truth, decisions: Vec<JudgeDecision>) -> EvaluatedCapture {
    case_with_duration(60.0, truth, decisions)
}

fn case_with_duration(seconds: f64, truth: &Truth, decisions: Vec<JudgeDecision>) -> EvaluatedCapture {
    let judged = JudgedCapture {
        suspects: Vec::new(),
        alerts: [].into(),
        packets: 1,
        seconds,
        records: 1,
        decisions,
        warnings: Vec::new(),
        broken: None,
    };
    EvaluatedCapture::new(Some(truth), "a".into(), judged)
}

const SCAN: &[Kind] = &[Kind::PortScan];
const FLOOD: &[Kind] = &[Kind::SynFlood];

fn scan() -> JudgeDecision {
    found(Verb::Throttle, "10.0.0.1", Kind::PortScan)
}

/// Returns the outcome, the number of innocent sources named, and the number of differences from the truth.
fn counts(truth: &Truth, decisions: Vec<JudgeDecision>) -> (Option<Outcome>, usize, usize) {
    let case = case(truth, decisions);
    assert_eq!(
        case.missed.is_some(),
        case.outcome == Some(Outcome::Missed),
        "only missed attacks have a reason"
    );
    (case.outcome, case.wrong_sources, case.wrong.len())
}

#[test]
fn an_attack_is_found_by_a_decision_with_the_correct_kind_and_source() {
    let attack = truth(TruthLabel::Attack, SCAN, "10.0.0.1");
    let sweep = found(Verb::Block, "10.0.0.1", Kind::PortSweep);
    assert_eq!(counts(&attack, vec![scan()]), (Some(Outcome::Found), 0, 0));
    assert_eq!(counts(&attack, vec![]), (Some(Outcome::Missed), 0, 1));
    assert_eq!(counts(&attack, vec![sweep.clone()]), (Some(Outcome::Missed), 0, 1), "the wrong kind");
    let other = truth(TruthLabel::Attack, SCAN, "10.0.0.2");
    assert_eq!(counts(&other, vec![scan()]), (Some(Outcome::Missed), 1, 2), "the wrong source");
    let separate = vec![found(Verb::Block, "10.0.0.3", Kind::PortScan), sweep];
    assert_eq!(counts(&attack, separate), (Some(Outcome::Missed), 1, 2), "no decision has both correct");
}

#[test]
fn one_source_is_enough_to_find_an_attack_but_all_are_expected() {
    let attack = truth(TruthLabel::Attack, SCAN, "10.0.0.1,10.0.0.2");
    assert_eq!(counts(&attack, vec![scan()]), (Some(Outcome::Found), 0, 1));
}

#[test]
fn a_shield_is_only_correct_for_floods() {
    let flood = truth(TruthLabel::Attack, FLOOD, "10.0.0.1");
    assert_eq!(counts(&flood, vec![shield(Kind::SynFlood)]), (Some(Outcome::Found), 0, 0));
    let slow = truth(TruthLabel::Weak, &[Kind::SlowHttp], "10.0.0.1");
    assert_eq!(counts(&slow, vec![shield(Kind::SlowHttp)]), (Some(Outcome::Missed), 0, 0));
}

#[test]
fn no_source_may_be_blocked_if_sources_are_spoofed() {
    let flood = truth(TruthLabel::Attack, FLOOD, "*");
    assert_eq!(counts(&flood, vec![shield(Kind::SynFlood)]), (Some(Outcome::Found), 0, 0));
    let block = || found(Verb::Block, "10.0.0.9", Kind::SynFlood);
    assert_eq!(counts(&flood, vec![shield(Kind::SynFlood), block()]), (Some(Outcome::Found), 1, 1));
    assert_eq!(counts(&flood, vec![block()]).0, Some(Outcome::Missed), "a block is not a correct decision");
}

#[test]
fn no_decision_is_correct_for_harmless_traffic_and_accepted_for_weak_attacks() {
    for verdict in [TruthLabel::Benign, TruthLabel::Hard] {
        let harmless = truth(verdict, &[], "-");
        assert_eq!(counts(&harmless, vec![]), (Some(Outcome::Silent), 0, 0));
        assert_eq!(counts(&harmless, vec![scan()]), (Some(Outcome::Alarmed), 0, 1));
        assert_eq!(counts(&harmless, vec![shield(Kind::SynFlood)]), (Some(Outcome::Alarmed), 0, 1));
    }
    let weak = truth(TruthLabel::Weak, SCAN, "10.0.0.1");
    assert_eq!(counts(&weak, vec![]), (Some(Outcome::Missed), 0, 0));
    assert_eq!(counts(&weak, vec![scan()]), (Some(Outcome::Found), 0, 0));
}

#[test]
fn a_flood_shorter_than_a_second_is_weak_unless_it_is_found() {
    let (flood, scan_of_ports) =
        (truth(TruthLabel::Attack, FLOOD, "*"), truth(TruthLabel::Attack, SCAN, "10.0.0.1"));
    let counts = |case: EvaluatedCapture| (case.verdict.unwrap(), case.outcome.unwrap(), case.wrong.len());
    assert_eq!(counts(case_with_duration(0.9, &flood, vec![])), (TruthLabel::Weak, Outcome::Missed, 0));
    assert_eq!(counts(case_with_duration(1.0, &flood, vec![])), (TruthLabel::Attack, Outcome::Missed, 1));
    let found = vec![shield(Kind::SynFlood)];
    assert_eq!(counts(case_with_duration(0.9, &flood, found)), (TruthLabel::Attack, Outcome::Found, 0));
    assert_eq!(
        counts(case_with_duration(0.9, &scan_of_ports, vec![])),
        (TruthLabel::Attack, Outcome::Missed, 1)
    );
}

#[test]
fn kinds_without_a_detection_are_missed_but_not_wrong() {
    // If all kinds have a detection, this loop has nothing to test.
    for kind in Kind::BUILT_IN.iter().copied().filter(|kind| policy::first_row(*kind).is_none()) {
        let attack = truth(TruthLabel::Attack, &[kind], "10.0.0.1");
        assert_eq!(counts(&attack, vec![]), (Some(Outcome::Missed), 0, 0));
        let reason = case(&attack, vec![scan()]).missed.unwrap();
        assert_eq!(
            reason,
            format!("throttle of 10.0.0.1 for port_scan, not {kind} (this kind has no detection yet)")
        );
    }
}

#[test]
fn the_first_correct_decision_determines_the_latency() {
    let after = |seconds, kind| JudgeDecision { seconds, ..found(Verb::Throttle, "10.0.0.1", kind) };
    let decisions = vec![after(1.0, Kind::PortSweep), after(5.0, Kind::PortScan), after(3.0, Kind::PortScan)];
    let case = case(&truth(TruthLabel::Attack, SCAN, "10.0.0.1"), decisions);
    assert_eq!(case.latency_s, Some(3.0));
}
