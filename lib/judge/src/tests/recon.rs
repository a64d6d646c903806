//! Scans and sweeps, and traffic that only looks like one.

use super::*;
use netguard_core::policy::KindSettings;

#[test]
fn an_unproven_scan_is_throttled_and_a_proven_one_blocked() {
    let mut fixture = TestJudge::with_sensors(1);
    for port in 1..15 {
        assert_eq!(fixture.observe("a", |r| failed(r, 1, port), SCANNER), []);
    }
    let throttle = fixture.observe("a", |r| failed(r, 1, 15), SCANNER);
    assert_eq!(verbs(&throttle), throttled(Kind::PortScan));
    assert_eq!(
        throttle[0].reason,
        "failed connections to 15 ports on 1 host within 1 s (port_scan, not proven: the address may be forged)"
    );
    assert_eq!(throttle[0].proof, Proof::None);
    assert_eq!(
        fixture.observe("a", |r| touched(r, 1, 22), SCANNER),
        [],
        "one endpoint may be somebody's health check"
    );
    let second = |r: &mut EvidenceRecord| {
        touched(r, 1, 80);
        r.proof = Proof::Handshake;
    };
    let block = fixture.observe("a", second, SCANNER);
    assert_eq!(verbs(&block), blocked(Kind::PortScan));
    assert_eq!(
        block[0].reason,
        "failed connections to 15 ports on 1 host within 1 s (port_scan, proven by 2 completed handshakes)"
    );
    assert_eq!((block[0].proof, block[0].score.total_milli), (Proof::Handshake, 80_000));
    assert_eq!(fixture.observe("a", |r| failed(r, 1, 99), SCANNER), [], "the proposal is not repeated");
}

#[test]
fn ports_of_a_scan_add_up_over_the_fleet_and_the_same_port_counts_once() {
    let mut fixture = TestJudge::with_sensors(30);
    for sensor in 0..30 {
        let name = format!("s{sensor}");
        fixture
            .policy
            .kinds
            .insert("port_sweep".into(), KindSettings { mode: Some(Mode::Off), ..Default::default() });
        assert_eq!(fixture.observe(&name, |r| failed(r, sensor, 443), SCANNER), []);
    }
    let mut fixture = TestJudge::with_sensors(100);
    let proposals: Vec<_> = (0..4u32)
        .flat_map(|sensor| {
            let record = |r: &mut EvidenceRecord| {
                (0..4).for_each(|port| failed(r, sensor, u16::try_from(sensor * 4 + port + 1).unwrap()));
            };
            fixture.observe(&format!("s{sensor}"), record, SCANNER)
        })
        .collect();
    assert_eq!(verbs(&proposals), throttled(Kind::PortScan));
    assert_eq!(proposals[0].sensors, ["s0", "s1", "s2", "s3"]);
}

#[test]
fn a_slow_sweep_is_detected_by_adding_up_the_evidence_of_sensors() {
    for pause in [Duration::from_secs(1), Duration::from_secs(100), Duration::from_secs(600)] {
        let mut fixture = TestJudge::with_sensors(4);
        for sensor in 0..3 {
            assert_eq!(fixture.observe(&format!("s{sensor}"), |r| failed(r, sensor, 8080), SCANNER), []);
            fixture.advance(pause);
            fixture.judge.tick(fixture.now);
        }
        let throttle = fixture.observe("s3", |r| failed(r, 3, 8080), SCANNER);
        assert_eq!(verbs(&throttle), throttled(Kind::PortSweep), "{pause:?}");
        assert_eq!((throttle[0].score.parts[0].measured, throttle[0].score.parts[0].threshold), (4, 4));
    }
}

#[test]
fn a_single_sensor_needs_the_full_threshold_of_a_sweep() {
    let mut fixture = TestJudge::with_sensors(1);
    for number in 0..24 {
        assert_eq!(fixture.observe("a", |r| failed(r, number, 23), SCANNER), []);
    }
    assert_eq!(verbs(&fixture.observe("a", |r| failed(r, 24, 23), SCANNER)), throttled(Kind::PortSweep));
}

#[test]
fn a_busy_client_that_meets_some_dead_hosts_is_ignored() {
    let mut fixture = TestJudge::with_sensors(1);
    for number in 0..60 {
        let record = |r: &mut EvidenceRecord| {
            failed(r, number, 53);
            r.counters.add(Fact::UdpAttempt, 6);
        };
        assert_eq!(fixture.observe("a", record, SCANNER), []);
    }
}

#[test]
fn a_monitoring_host_that_fails_once_on_each_host_is_ignored() {
    let mut fixture = TestJudge::with_sensors(4);
    for sensor in 0..4 {
        let name = format!("s{sensor}");
        fixture.observe(&name, |r| r.counters.add(Fact::PayloadSession, 30), SCANNER);
        assert_eq!(fixture.observe(&name, |r| failed(r, sensor, 9100), SCANNER), []);
    }
}

#[test]
fn a_scan_counts_a_fifth_less_if_most_connections_of_its_source_work() {
    let scan = |working: u64, ports: u16| {
        let mut fixture = TestJudge::with_sensors(1);
        fixture.observe("a", |r| r.counters.add(Fact::PayloadSession, working), SCANNER);
        let proposals = fixture.observe("a", |r| (1..=ports).for_each(|port| failed(r, 1, port)), SCANNER);
        proposals.iter().map(|proposal| proposal.score.total_milli).collect::<Vec<_>>()
    };
    assert_eq!(scan(10, 15), [80_000]);
    assert_eq!(scan(100, 15), [0; 0], "64 points");
    assert_eq!(scan(100, 19), [81_024]);
}

#[test]
fn retries_of_a_restarting_service_are_no_sweep() {
    let sweep = |working: u64, ports: u16| {
        let mut fixture = TestJudge::with_sensors(6);
        let mut proposals = Vec::new();
        for sensor in 0..6 {
            let name = format!("s{sensor}");
            fixture.observe(&name, |r| r.counters.add(Fact::PayloadSession, working), SCANNER);
            for time in 0..20 {
                proposals.extend(fixture.observe(
                    &name,
                    |r| failed(r, sensor, 8_080 + time % ports),
                    SCANNER,
                ));
            }
        }
        verbs(&proposals)
    };
    assert_eq!(sweep(2, 1), []);
    assert_eq!(sweep(1, 1), throttled(Kind::PortSweep), "one connection cancels no failed port");
    assert_eq!(sweep(2, 2), throttled(Kind::PortSweep));
}

#[test]
fn arp_requests_for_hosts_with_sensors_are_no_scan() {
    let request = |hosts: u32| {
        let mut fixture = TestJudge::with_sensors(120);
        let mut proposals = Vec::new();
        // Each sensor reports the same few requests, ten times a second.
        for first in (0..hosts).step_by(10) {
            let few = first..hosts.min(first + 10);
            for sensor in 0..120 {
                let record = |r: &mut EvidenceRecord| {
                    r.counters.add(Fact::ArpRequest, few.len() as u64);
                    few.clone().for_each(|number| r.looked_for.insert_address(host(number)));
                };
                proposals.extend(fixture.observe(&format!("s{sensor}"), record, SCANNER));
            }
            fixture.advance(Duration::from_millis(100));
        }
        proposals.iter().map(|proposal| proposal.kinds[0]).collect::<Vec<_>>()
    };
    assert_eq!(request(125), []);
    assert_eq!(request(254), [Kind::ArpScan]);
}

#[test]
fn peer_to_peer_traffic_is_neither_scan_nor_sweep() {
    let mut fixture = TestJudge::with_sensors(1);
    for peer in 0..200u16 {
        let record = |r: &mut EvidenceRecord| {
            failed(r, u32::from(peer), 20_000 + peer);
            r.counters.add(Fact::Silent, 1);
        };
        assert_eq!(fixture.observe("a", record, "10.0.2.15"), [], "peer {peer}");
    }
    let mut fixture = TestJudge::with_sensors(1);
    let mut proposals = Vec::new();
    for number in 0..40 {
        let record = |r: &mut EvidenceRecord| (0..40).for_each(|port| failed(r, number, 100 + port));
        proposals.extend(fixture.observe("a", record, SCANNER));
    }
    assert!(!proposals.is_empty(), "many ports on each of many hosts are a scan");
}

#[test]
fn a_sweep_is_detected_among_peer_to_peer_traffic() {
    let mut fixture = TestJudge::with_sensors(1);
    let mut proposals = Vec::new();
    for n in 0..26u16 {
        proposals.extend(fixture.observe("a", |r| failed(r, u32::from(n), 20_000 + n), SCANNER));
        proposals.extend(fixture.observe("a", |r| failed(r, 1_000 + u32::from(n), 23), SCANNER));
        fixture.advance(Duration::from_secs(8));
    }
    assert_eq!(verbs(&proposals), throttled(Kind::PortSweep));
}

#[test]
fn an_attacker_who_changes_the_address_within_a_64_is_throttled_there() {
    let mut fixture = TestJudge::with_sensors(1);
    let mut proposals = Vec::new();
    for port in 1..=15u16 {
        assert_eq!(proposals, []);
        proposals = fixture.observe("a", |r| failed(r, 1, port), &format!("2001:db8:1:2::{port:x}"));
    }
    assert_eq!(verbs(&proposals), [(Verb::Throttle, Kind::PortScan, "2001:db8:1:2::/64".to_owned())]);

    let mut fixture = TestJudge::with_sensors(1);
    let mut proposals = Vec::new();
    for port in 1..=15 {
        proposals.extend(fixture.observe("a", |r| failed(r, 1, port), "2001:db8:1:2::1"));
    }
    assert_eq!(verbs(&proposals), [(Verb::Throttle, Kind::PortScan, "2001:db8:1:2::1".to_owned())]);
    assert_eq!(
        fixture.observe("a", |r| failed(r, 1, 99), "2001:db8:1:2::2"),
        [],
        "a neighbour is not affected"
    );
}

#[test]
fn a_scan_in_the_name_of_a_health_checker_blocks_nobody() {
    let mut fixture = TestJudge::with_sensors(1);
    let mut proposals = Vec::new();
    for _ in 0..10 {
        let checks = |r: &mut EvidenceRecord| {
            [80, 443].into_iter().for_each(|port| touched(r, 1, port));
            r.proof = Proof::Handshake;
        };
        proposals.extend(fixture.observe("a", checks, SCANNER));
        fixture.advance(Duration::from_secs(2));
    }
    (1..=40).for_each(|port| proposals.extend(fixture.observe("a", |r| failed(r, 1, port), SCANNER)));
    assert_eq!(verbs(&proposals), throttled(Kind::PortScan));
}
