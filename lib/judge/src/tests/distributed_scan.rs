//! Scans that use another source address for each port.

use super::*;
use netguard_core::policy::{KindSettings, Mode};

const OURS: u32 = 7;

/// Lets this number of sources fail one after the other, each on the port that `port` returns.
fn from_many(
    fixture: &mut TestJudge,
    sources: u32,
    pause: Duration,
    port: impl Fn(u32) -> u16,
) -> Vec<Proposal> {
    let mut proposals = Vec::new();
    for number in 0..sources {
        let source = Ipv4Addr::from(0x0b00_0000 + number * 257).to_string();
        let record = |record: &mut EvidenceRecord| {
            failed(record, OURS, port(number));
            record.add_destination(host(OURS));
        };
        proposals.extend(fixture.observe("a", record, &source));
        fixture.advance(pause);
    }
    proposals
}

fn each(number: u32) -> u16 {
    u16::try_from(number).unwrap() + 1
}

#[test]
fn a_distributed_scan_is_reported_once_and_blocks_nobody() {
    let second = Duration::from_secs(1);
    let mut fixture = TestJudge::with_sensors(1);
    fixture.policy.mode = Mode::Enforce;
    let by_name = KindSettings { mode: Some(Mode::Enforce), ..KindSettings::default() };
    fixture.policy.kinds.insert("port_scan".into(), by_name);
    let reported = from_many(&mut fixture, 1_000, second, each);
    assert_eq!(verbs(&reported), [(Verb::Shield, Kind::PortScan, "ip/10.0.0.7:0".to_owned())]);
    assert!(reported[0].is_simulated() && reported[0].proof == Proof::None);
    let reason = &reported[0].reason;
    assert!(
        reason.contains(" ports of 10.0.0.7 within ") && reason.ends_with(" min (port_scan)"),
        "{reason}"
    );
    let any = Service { address: host(OURS), protocol: Protocol::ANY, port: 0 };
    let lines = fixture.explain(&Subject::Service(any));
    assert!(
        lines.iter().any(|line| line.contains("ports with failed connections, each from another source")),
        "{lines:#?}"
    );
    fixture.judge.allow_repeated_proposal(&reported[0].target, Verb::Shield);
    assert_eq!(from_many(&mut fixture, 1, second, each).len(), 1, "a refused proposal is repeated");
}

#[test]
fn a_distributed_scan_is_detected_within_an_hour_too() {
    let reported = from_many(&mut TestJudge::with_sensors(1), 1_000, Duration::from_millis(3_500), each);
    assert_eq!(reported.len(), 1);
}

#[test]
fn several_judges_with_a_share_of_the_sources_each_detect_it() {
    let reported = |judges| {
        let mut fixture = TestJudge::with_sensors(1);
        fixture.fleet.judges = judges;
        from_many(&mut fixture, 333, Duration::from_millis(10_500), each).len()
    };
    assert_eq!((reported(1), reported(3)), (0, 1));
}

#[test]
fn background_noise_is_no_scan() {
    // One failure in three seconds, half of them on the most frequently scanned ports.
    let usual = |number: u32| {
        if number.is_multiple_of(2) { [23, 22, 445, 80][number as usize / 2 % 4] } else { each(number) }
    };
    assert_eq!(from_many(&mut TestJudge::with_sensors(1), 3_000, Duration::from_secs(3), usual), []);
    let mut fixture = TestJudge::with_sensors(1);
    assert_eq!(
        from_many(&mut fixture, 3_000, Duration::from_millis(50), |_| 443),
        [],
        "a service that is down"
    );
    let late = |number: u32| 40_000 + each(number);
    assert_eq!(
        from_many(&mut fixture, 3_000, Duration::from_millis(50), late),
        [],
        "late responses behind a gateway"
    );
}

#[test]
fn a_flood_of_forged_addresses_evicts_no_subject() {
    let mut fixture = TestJudge::with_sensors(1);
    fixture.judge.limits = crate::eviction::JudgeLimits { subjects: 800, bytes: 64 << 20 };
    from_many(&mut fixture, 750, Duration::from_millis(1), |_| 443);
    assert_eq!((fixture.judge.len(), fixture.judge.evicted()), (751, 0));
    let record = |record: &mut EvidenceRecord| {
        failed(record, 8, 443);
        record.add_destination(host(8));
    };
    fixture.observe("a", record, SCANNER);
    assert_eq!(fixture.judge.len(), 752, "the source, but no further host");
}
