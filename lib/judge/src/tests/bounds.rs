//! Wrong clocks, and limits on the number of subjects.

use super::*;
use crate::eviction;
use netguard_core::{net::Protocol, subject::Service};

#[test]
fn records_with_wrong_times_do_no_harm() {
    let mut fixture = TestJudge::with_sensors(1);
    for at in [Timestamp::default(), Timestamp::from_secs(START - 90_000)] {
        let mut record = about(Subject::Source(SCANNER.parse().unwrap()), at);
        (1..=100).for_each(|port| failed(&mut record, 1, port));
        assert_eq!(fixture.observe_record("a", &record), [], "too old");
    }
    let mut record = about(Subject::Source(SCANNER.parse().unwrap()), Timestamp::MAX_SANE);
    (1..=15).for_each(|port| failed(&mut record, 1, port));
    assert_eq!(fixture.observe_record("a", &record).len(), 1, "a future time counts as now");
    fixture.advance(Duration::from_secs(7200));
    fixture.judge.tick(fixture.now);
    let subject = Subject::Source(SCANNER.parse().unwrap());
    assert_eq!(fixture.explain(&subject), Vec::<String>::new(), "and expires like current evidence");
}

#[test]
fn memory_is_bounded_and_suspicious_subjects_are_kept() {
    let mut fixture = TestJudge::with_sensors(2);
    fixture.judge.limits = eviction::JudgeLimits { subjects: 1_000, bytes: 1 << 20 };
    fixture.observe("b", |r| (1..=12).for_each(|port| failed(r, 1, port)), SCANNER);
    fixture.observe("b", |r| (1..=15).for_each(|port| failed(r, 1, port)), "198.51.100.8");
    for number in 0..20_000u32 {
        let source = IpAddr::V4(Ipv4Addr::from(0x0b00_0000 + number)).to_string();
        fixture.observe("a", |r| failed(r, 1, 80), &source);
        assert!(fixture.judge.len() <= 1_000 && fixture.judge.bytes() <= (1 << 20) + (1 << 16));
    }
    assert!(fixture.judge.evicted() >= 19_000);
    let throttle = fixture.observe("b", |r| (13..=15).for_each(|port| failed(r, 1, port)), SCANNER);
    assert_eq!(verbs(&throttle), throttled(Kind::PortScan), "the first twelve ports were kept");
    assert_eq!(
        fixture.observe("b", |r| failed(r, 1, 16), "198.51.100.8"),
        [],
        "the earlier proposal was kept too"
    );
    fixture.advance(Duration::from_secs(30 * 3600));
    fixture.judge.tick(fixture.now);
    assert_eq!((fixture.judge.len(), fixture.judge.bytes()), (0, 0), "all memory is released");
}

#[test]
fn an_idle_subject_takes_a_few_hundred_bytes() {
    let mut fixture = TestJudge::with_sensors(1);
    fixture.observe("a", |r| failed(r, 1, 80), SCANNER);
    fixture.advance(Duration::from_secs(400));
    fixture.judge.tick(fixture.now);
    assert!((100..400).contains(&fixture.judge.bytes()), "{}", fixture.judge.bytes());
}

#[test]
fn saturated_counters_lead_to_a_finite_score() {
    let mut fixture = TestJudge::with_sensors(2);
    let service = Service { address: host(1), protocol: Protocol::TCP, port: 80 };
    let subjects = [Subject::Source(SCANNER.parse().unwrap()), Subject::Service(service)];
    let mut proposals = Vec::new();
    for sensor in ["a", "b", "a", "b"] {
        for subject in &subjects {
            let mut record = about(subject.clone(), fixture.now);
            (1..=100).for_each(|port| failed(&mut record, 1, port));
            // Adding to a saturated counter does not overflow.
            for fact in Fact::ALL.iter().chain(Fact::ALL) {
                record.counters.add(*fact, u64::MAX);
            }
            let full =
                LoginShape { port: 22, sessions: u64::MAX, short_sessions: u64::MAX, long_sessions: 0 };
            record.add_shape(full);
            record.proof = Proof::Handshake;
            proposals.extend(fixture.observe_record(sensor, &record));
        }
        fixture.advance(Duration::from_secs(1));
    }
    assert!(!proposals.is_empty());
    for proposal in proposals {
        let limit = u64::try_from(Kind::BUILT_IN.len()).unwrap() * 10 * 100 * 1_000;
        assert!((1..limit).contains(&proposal.score.total_milli), "{:?}", proposal.score);
    }
}
