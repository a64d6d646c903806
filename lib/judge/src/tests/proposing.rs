//! When a decision is proposed, what it contains, and when it is repeated.

use super::*;
use netguard_core::{
    decision::DecisionId,
    policy::{HostGroup, KindSettings, Mode, Suppression},
};

#[test]
fn slow_and_fast_password_guessing_is_blocked() {
    let mut fixture = TestJudge::with_sensors(2);
    for _ in 0..5 {
        assert_eq!(fixture.observe("a", |r| logins(r, 1), SCANNER), []);
        fixture.advance(Duration::from_secs(4));
    }
    let block = fixture.observe("a", |r| logins(r, 1), SCANNER);
    assert_eq!(verbs(&block), blocked(Kind::BruteForce));
    assert_eq!(
        block[0].reason,
        "6 refused logins on port 22 within 20 s (brute_force, proven by completed handshakes)"
    );
    let mut fixture = TestJudge::with_sensors(2);
    let mut proposals = Vec::new();
    for attempt in 0..30 {
        assert_eq!(proposals, [], "attempt {attempt}");
        proposals = fixture.observe(if attempt % 2 == 0 { "a" } else { "b" }, |r| logins(r, 1), SCANNER);
        fixture.advance(Duration::from_secs(55));
        if !proposals.is_empty() {
            break;
        }
    }
    assert_eq!(verbs(&proposals), blocked(Kind::BruteForce));
}

#[test]
fn a_proposal_is_repeated_only_after_half_its_ttl_and_with_fresh_evidence() {
    let mut fixture = TestJudge::with_sensors(1);
    let scan = |fixture: &mut TestJudge| {
        fixture.observe("a", |r| (1..=15).for_each(|port| failed(r, 1, port)), SCANNER)
    };
    assert_eq!(scan(&mut fixture).len(), 1);
    fixture.advance(Duration::from_secs(299));
    fixture.judge.tick(fixture.now);
    assert_eq!(scan(&mut fixture), []);
    fixture.advance(Duration::from_secs(301));
    assert_eq!(fixture.observe("a", |r| failed(r, 1, 1), SCANNER), [], "one port is not fresh evidence");
    assert_eq!(verbs(&scan(&mut fixture)), throttled(Kind::PortScan), "a repeated proposal");

    let target = Target::Source(SCANNER.parse().unwrap());
    fixture.judge.allow_repeated_proposal(&target, Verb::Throttle);
    assert_eq!(verbs(&scan(&mut fixture)), throttled(Kind::PortScan), "the ledger refused the previous one");
}

#[test]
fn a_simulated_decision_is_proposed_again_once_it_would_be_enforced() {
    let mut fixture = TestJudge::with_sensors(1);
    let scan = |fixture: &mut TestJudge| {
        fixture.observe("a", |r| (1..=15).for_each(|port| failed(r, 1, port)), SCANNER)
    };
    assert_eq!(scan(&mut fixture).len(), 1);
    assert_eq!(scan(&mut fixture), []);
    fixture.policy.mode = Mode::Enforce;
    assert_eq!(verbs(&scan(&mut fixture)), throttled(Kind::PortScan));
    assert_eq!(scan(&mut fixture), []);
}

#[test]
fn two_kinds_support_each_other_unless_they_depend_on_the_same_packets() {
    let mut fixture = TestJudge::with_sensors(1);
    fixture.observe("a", |r| (1..=12).for_each(|port| failed(r, 1, port)), SCANNER);
    assert_eq!(fixture.observe("a", |r| logins(r, 2), SCANNER), [], "64 and half of 26");
    let throttle = fixture.observe("a", |r| logins(r, 1), SCANNER);
    assert_eq!(throttle[0].verb, Verb::Throttle, "proven logins do not prove a scan");
    assert_eq!(throttle[0].kinds, [Kind::PortScan, Kind::BruteForce]);
    assert_eq!(throttle[0].score.total_milli, 64_000 + 20_000);

    let mut fixture = TestJudge::with_sensors(1);
    let record = |r: &mut EvidenceRecord| (1..=14).for_each(|n| failed(r, n, 80));
    assert_eq!(fixture.observe("a", record, SCANNER), []);
    let record = |r: &mut EvidenceRecord| (1..=14).for_each(|n| failed(r, 1, n));
    assert_eq!(fixture.observe("a", record, SCANNER), []);
}

#[test]
fn a_decision_contains_its_times_sensors_and_sample_flows() {
    let mut fixture = TestJudge::with_sensors(1);
    let first = fixture.now;
    fixture.observe("a", |r| (1..=8).for_each(|port| failed(r, 1, port)), SCANNER);
    fixture.advance(Duration::from_secs(30));
    let record = |r: &mut EvidenceRecord| {
        (8..=20).for_each(|port| failed(r, 1, port));
        r.flows = vec!["1:LQU9qZlK+B5F3KDmev6m5PMibrg=".into()];
    };
    let proposal = fixture.observe("a", record, SCANNER).remove(0);
    let decision = proposal.clone().into_decision(DecisionId(5), fixture.now);
    assert!(decision.is_simulated(), "a new installation must not lock anybody out");
    assert_eq!((decision.first_packet_at, decision.threshold_at), (Some(first), Some(fixture.now)));
    assert_eq!(decision.expires_at, fixture.now.saturating_add(Duration::from_secs(600)));
    assert_eq!(
        (decision.sensors, decision.sample_flows),
        (vec!["a".to_owned()], vec!["1:LQU9qZlK+B5F3KDmev6m5PMibrg=".to_owned()])
    );
    let subject = Subject::Source(SCANNER.parse().unwrap());
    assert_eq!(
        fixture.explain(&subject),
        [
            "198.51.100.7: port_scan: 20 ports with failed connections within 5 min (threshold 15), 100.0 points; \
             not proven (0 of 2 completed handshakes): at most a throttle",
            "198.51.100.7: a decision needs 80 points; reported by 1 sensor",
            "198.51.100.7: throttle proposed 1 s ago; it can be proposed again in 5 min",
            "198.51.100.7 is an unknown client: no host has seen it log in to SSH, mail or FTP, or use a website as a browser does",
        ]
    );
}

#[test]
fn a_warning_is_sent_once_and_observed_kinds_decide_nothing() {
    let mut fixture = TestJudge::with_sensors(1);
    let scan = |ports| move |r: &mut EvidenceRecord| (1..=ports).for_each(|port| failed(r, 1, port));
    fixture.observe("a", scan(9), SCANNER);
    assert_eq!(fixture.judge.take_warnings(), [], "48 points");
    fixture.observe("a", scan(10), SCANNER);
    let warnings = fixture.judge.take_warnings();
    assert_eq!(warnings.len(), 1);
    assert_eq!((&*warnings[0].kinds, warnings[0].score.total_milli), (&[Kind::PortScan][..], 53_280));
    assert_eq!(
        warnings[0].reason,
        "failed connections to 10 ports on 1 host within 1 s (port_scan, not proven: the address may be forged)"
    );
    fixture.observe("a", scan(11), SCANNER);
    assert_eq!(fixture.judge.take_warnings(), [], "the warning is not repeated");

    let mut fixture = TestJudge::with_sensors(1);
    fixture.policy.mode = Mode::Observe;
    assert_eq!(fixture.observe("a", scan(40), SCANNER), []);
    assert_eq!(fixture.judge.take_warnings()[0].score.total_milli, 100_000);
    fixture.policy.mode = Mode::Off;
    assert_eq!(fixture.observe("a", scan(40), "198.51.100.8"), []);
    assert_eq!(fixture.judge.take_warnings(), []);
}

#[test]
fn trusted_and_suppressed_sources_are_ignored() {
    let scan = |fixture: &mut TestJudge, host| {
        let record = |r: &mut EvidenceRecord| {
            (1..=20).for_each(|port| failed(r, host, port));
            r.add_destination(self::host(host));
        };
        fixture.observe("a", record, SCANNER)
    };
    let mut fixture = TestJudge::with_sensors(1);
    fixture.policy.trusted.monitoring = vec![SCANNER.parse().unwrap()];
    assert_eq!(scan(&mut fixture, 1), []);
    assert_eq!(fixture.observe("a", |r| logins(r, 6), SCANNER), []);
    fixture.policy.trusted.monitoring.clear();
    assert_eq!(verbs(&scan(&mut fixture, 1)), blocked(Kind::BruteForce), "the evidence was stored");

    let mut fixture = TestJudge::with_sensors(1);
    fixture.policy.suppressions = vec![Suppression {
        sources: vec!["198.51.100.0/24".parse().unwrap()],
        targets: vec![host(1).to_string().parse().unwrap()],
        kinds: vec!["port_scan".into()],
        reason: "a laboratory".into(),
    }];
    assert_eq!(scan(&mut fixture, 1), []);
    let subject = Subject::Source(SCANNER.parse().unwrap());
    let explanation = fixture.explain(&subject).pop().unwrap();
    assert_eq!(explanation, "the policy suppresses port_scan of 198.51.100.7 at 10.0.0.1: a laboratory");
    assert_eq!(verbs(&scan(&mut fixture, 2)), throttled(Kind::PortScan), "other hosts are not affected");
}

#[test]
fn evidence_about_a_group_is_explained_under_the_next_policy_too() {
    let mut fixture = TestJudge::with_sensors(1);
    let laboratory = HostGroup { hosts: vec![host(1).to_string().parse().unwrap()], ..HostGroup::default() };
    fixture.policy.groups.insert("laboratory".into(), laboratory);
    let record = |r: &mut EvidenceRecord| {
        (1..=9).for_each(|port| failed(r, 1, port));
        r.add_destination(host(1));
    };
    fixture.observe("a", record, SCANNER);
    fixture.policy.act_score = 70;
    fixture.observe("a", |r| failed(r, 2, 1), "198.51.100.9");
    let subject = Subject::Source(SCANNER.parse().unwrap());
    let explanation = fixture.explain(&subject);
    assert!(
        explanation[0].starts_with("198.51.100.7: port_scan: 9 ports with failed connections"),
        "{explanation:?}"
    );
}

#[test]
fn a_scan_is_detected_though_its_targets_change_their_group_meanwhile() {
    let mut fixture = TestJudge::with_sensors(2);
    let scan = |fixture: &mut TestJudge, ports: std::ops::RangeInclusive<u16>| {
        let record = |r: &mut EvidenceRecord| {
            ports.for_each(|port| failed(r, 1, port));
            r.add_destination(host(1));
        };
        verbs(&fixture.observe("a", record, SCANNER))
    };
    let grouped = |name: &str| {
        let hosts = vec![host(1).to_string().parse().unwrap()];
        [(name.to_owned(), HostGroup { hosts, ..HostGroup::default() })].into()
    };
    assert_eq!(scan(&mut fixture, 1..=13), []);
    fixture.policy.groups = grouped("web");
    assert_eq!(scan(&mut fixture, 14..=14), [], "fourteen ports");
    fixture.policy.groups = grouped("shop");
    assert_eq!(scan(&mut fixture, 15..=15), throttled(Kind::PortScan));

    // Evidence from long before the change is not copied.
    fixture.advance(Duration::from_secs(3_700));
    assert_eq!(scan(&mut fixture, 1..=14), []);
    fixture.policy.groups = grouped("web");
    fixture.advance(Duration::from_secs(3_700));
    assert_eq!(scan(&mut fixture, 15..=15), []);
}

#[test]
fn a_group_has_its_own_thresholds_and_its_evidence_counts_nowhere_else() {
    let mut fixture = TestJudge::with_sensors(2);
    let lax = KindSettings { threshold: Some(100), ..KindSettings::default() };
    let laboratory = HostGroup {
        hosts: vec![host(1).to_string().parse().unwrap()],
        kinds: [("port_scan".to_owned(), lax)].into(),
        ..HostGroup::default()
    };
    fixture.policy.groups.insert("laboratory".into(), laboratory);
    let mut scan = |host, ports: std::ops::RangeInclusive<u16>| {
        let record = |r: &mut EvidenceRecord| {
            ports.for_each(|port| failed(r, host, port));
            r.add_destination(self::host(host));
        };
        fixture.observe("a", record, SCANNER)
    };
    assert_eq!(scan(1, 1..=60), []);
    assert_eq!(scan(2, 1..=14), [], "the sixty ports of the other group do not count");
    assert_eq!(verbs(&scan(1, 61..=115)), throttled(Kind::PortScan));
}
