//! What a judge says about evidence that leads to no decision.

use super::*;
use netguard_core::policy::KindSettings;

#[test]
fn evidence_that_the_policy_ignores_is_marked() {
    let subject = Subject::Source(SCANNER.parse().unwrap());
    let first = |mode| {
        let mut fixture = TestJudge::with_sensors(1);
        fixture.policy.mode = Mode::Enforce;
        let settings = KindSettings { mode: Some(mode), ..KindSettings::default() };
        fixture.policy.kinds.insert("icmp_tunnel".to_owned(), settings);
        fixture.observe("a", |r| r.counters.add(Fact::TunnelEcho, 9), SCANNER);
        fixture.judge.explain(&subject, &fixture.policy, fixture.now).remove(0)
    };
    let effective = first(Mode::Simulate);
    let Explanation::Evidence(evidence) = &effective else { panic!("{effective:?}") };
    assert_eq!((evidence.kind, evidence.value, evidence.mode), (Kind::IcmpTunnel, 9, Mode::Simulate));
    for (mode, why) in
        [(Mode::Observe, "only observes this detection"), (Mode::Off, "turns this detection off")]
    {
        let ignored = first(mode);
        assert_eq!(ignored, Explanation::Evidence(ExplainedEvidence { mode, ..evidence.clone() }));
        assert_eq!(
            ignored.to_string(),
            format!(
                "{effective}; it has no effect, because the policy {why} (`mode`, `kinds.icmp_tunnel.mode`, or the \
                 mode of the hosts' group)"
            )
        );
    }
}

#[test]
fn the_points_needed_are_named_only_if_some_kind_is_judged() {
    let subject = Subject::Source(SCANNER.parse().unwrap());
    let explained = |mode| {
        let mut fixture = TestJudge::with_sensors(1);
        fixture.observe("a", |r| (1..=5).for_each(|port| failed(r, 1, port)), SCANNER);
        fixture.policy.mode = mode;
        fixture.judge.explain(&subject, &fixture.policy, fixture.now)
    };
    let has_act_score = |explanations: &[Explanation]| {
        explanations.iter().any(|explanation| matches!(explanation, Explanation::ActScore { .. }))
    };
    let (judged, off) = (explained(Mode::Simulate), explained(Mode::Off));
    assert!(has_act_score(&judged), "{judged:?}");
    assert!(!off.is_empty() && !has_act_score(&off), "{off:?}");
}
