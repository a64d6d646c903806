//! Sources that thousands of sensors report, and slow attacks amid noise.

use super::*;

/// Sends a record from each of the hosts within about a minute, and returns the proposals.
fn round(fixture: &mut TestJudge, hosts: u32, fill: impl Fn(&mut EvidenceRecord, u32)) -> Vec<Proposal> {
    let mut proposals = Vec::new();
    for number in 0..hosts {
        proposals.extend(fixture.observe(&format!("host-{number}"), |record| fill(record, number), SCANNER));
        fixture.advance(Duration::from_secs(60) / hosts);
    }
    proposals
}

fn wait(fixture: &mut TestJudge, seconds: u64) {
    fixture.advance(Duration::from_secs(seconds));
    fixture.judge.tick(fixture.now);
}

fn monitored(record: &mut EvidenceRecord, number: u32) {
    record.counters.add(Fact::PayloadSession, 30);
    failed(record, number, 9100);
}

fn assert_monitoring_is_no_sweep(hosts: u32) {
    let mut fixture = TestJudge::with_sensors(hosts as usize);
    assert_eq!(verbs(&round(&mut fixture, hosts, monitored)), []);
    // The next rounds begin while the previous one leaves the fast window, and the slow one.
    for pause in [275, 3_560] {
        wait(&mut fixture, pause);
        let proposals = round(&mut fixture, hosts, |record, number| failed(record, number, 9100));
        assert_eq!(verbs(&proposals), [], "{hosts} hosts after {pause} s");
    }
    assert_eq!(fixture.judge.take_warnings(), []);

    let mut fixture = TestJudge::with_sensors(hosts as usize);
    let sweep = round(&mut fixture, hosts, |record, number| failed(record, number, 9100));
    assert_eq!(verbs(&sweep), throttled(Kind::PortSweep));
}

#[test]
fn monitoring_that_finds_a_port_closed_on_every_host_is_no_sweep() {
    [100, 600, 2_000].into_iter().for_each(assert_monitoring_is_no_sweep);
}

#[test]
fn monitoring_of_twenty_containers_on_each_host_is_no_sweep() {
    let mut fixture = TestJudge::with_sensors(30);
    for container in 0..20 {
        let proposals = round(&mut fixture, 30, |record, number| monitored(record, number * 20 + container));
        assert_eq!(verbs(&proposals), []);
    }
}

#[test]
fn a_client_of_many_hosts_that_sweeps_the_others_is_found() {
    let mut fixture = TestJudge::with_sensors(2_000);
    assert_eq!(round(&mut fixture, 600, monitored), []);
    let sweep = round(&mut fixture, 900, |record, number| failed(record, number, 9100));
    assert_eq!(verbs(&sweep), throttled(Kind::PortSweep));
}

#[test]
fn health_checks_during_a_restart_of_all_backends_are_no_sweep() {
    for (checks, expected) in [(3, Vec::new()), (1, throttled(Kind::PortSweep))] {
        let mut fixture = TestJudge::with_sensors(600);
        for _ in 0..checks {
            assert_eq!(round(&mut fixture, 600, |record, number| touched(record, number, 8080)), []);
        }
        let proposals = round(&mut fixture, 600, |record, number| failed(record, number, 8080));
        assert_eq!(verbs(&proposals), expected);
    }
}

#[test]
fn health_checks_count_although_they_arrive_after_a_later_failure() {
    let mut fixture = TestJudge::with_sensors(600);
    assert_eq!(round(&mut fixture, 20, |record, number| failed(record, number, 8080)), []);
    for _ in 0..3 {
        assert_eq!(round(&mut fixture, 600, |record, number| touched(record, number, 8080)), []);
    }
    assert_eq!(round(&mut fixture, 600, |record, number| failed(record, number, 8080)), []);
    let key = (PolicyScope::default(), SubjectKey::Source(SCANNER.parse().unwrap()));
    assert_eq!(fixture.judge.subjects.get(&key).unwrap().reporters.familiar(), 600);
}

#[test]
fn another_stopped_service_on_each_of_many_hosts_is_no_scan() {
    let mut fixture = TestJudge::with_sensors(2_000);
    let stopped = |record: &mut EvidenceRecord, number| {
        record.counters.add(Fact::PayloadSession, 30);
        failed(record, number, 9000 + u16::try_from(number).unwrap());
    };
    assert_eq!(verbs(&round(&mut fixture, 300, stopped)), []);
    let scan = fixture.observe("host-0", |record| (1..100).for_each(|port| failed(record, 0, port)), SCANNER);
    assert_eq!(verbs(&scan), throttled(Kind::PortScan));
}

#[test]
fn checks_of_ssh_on_every_host_are_no_spray_whatever_the_error_of_the_estimate() {
    for first in (0..8).map(|fleet| fleet * 100_000) {
        let mut fixture = TestJudge::with_sensors(10_000);
        for hosts in [0..10_000, 10_000..10_001, 10_001..10_002] {
            let checked = |record: &mut EvidenceRecord| {
                for number in hosts {
                    record.objects_mut(Fact::FirstFailedLogin).insert_endpoint(host(first + number), 22);
                    record.counters.add(Fact::FirstFailedLogin, 1);
                    record.counters.add(Fact::ExcusedEndpoint, 1);
                }
            };
            assert_eq!(verbs(&fixture.observe("gateway", checked, SCANNER)), []);
            wait(&mut fixture, 2_400);
        }
    }
}

/// Sends these batches of every sensor, each with one refused login. A sensor makes ten batches a second.
fn send_logins(fixture: &mut TestJudge, sensors: u64, sequences: &[u64]) {
    for &sequence in sequences {
        let at = Timestamp::from_secs(START + sequence / 10);
        let mut record = about(Subject::Source(SCANNER.parse().unwrap()), at);
        logins(&mut record, 1);
        for number in 0..sensors {
            let (sensor, trace) = (&format!("host-{number}"), &TraceParent::default());
            let arrival = Arrival { sensor, epoch: 1, sequence, trace, now: fixture.now };
            fixture.judge.observe(&arrival, &record, &fixture.policy, fixture.fleet);
        }
    }
}

fn counted_logins(fixture: &TestJudge) -> u64 {
    let key = (PolicyScope::default(), SubjectKey::Source(SCANNER.parse().unwrap()));
    fixture.judge.subjects.get(&key).unwrap().rings.everything().counts.short_sessions
}

fn assert_evidence_counts_once(sensors: u64) {
    let mut fixture = TestJudge::with_sensors(10_000);
    wait(&mut fixture, 1_000);
    let fresh_first = [9_900, 9_910, 9_920, 100, 9_930, 1_500, 3_000, 9_940, 4_500, 6_000];
    for _ in 0..2 {
        send_logins(&mut fixture, sensors, &fresh_first);
        wait(&mut fixture, 60);
        assert_eq!(counted_logins(&fixture), 10 * sensors);
    }
    assert!(fixture.judge.bytes() as u64 <= 16_000 + 160 * sensors, "{}", fixture.judge.bytes());

    wait(&mut fixture, 600);
    assert!(fixture.judge.bytes() as u64 <= 4_000 + 2 * sensors, "{}", fixture.judge.bytes());
    send_logins(&mut fixture, sensors, &[17_000, 9_940, 12_000, 100]);
    assert_eq!(counted_logins(&fixture), 12 * sensors, "after a silence");
}

#[test]
fn evidence_of_many_sensors_counts_once_though_fresh_batches_come_first() {
    [1, 30, 100, 600].into_iter().for_each(assert_evidence_counts_once);
}

#[test]
fn a_backlog_counts_after_many_fresh_batches() {
    let mut fixture = TestJudge::with_sensors(1);
    wait(&mut fixture, 300);
    let batches: Vec<u64> = (0..10).chain(2_800..3_000).chain(10..2_800).step_by(2).collect();
    send_logins(&mut fixture, 1, &batches);
    send_logins(&mut fixture, 1, &batches);
    assert_eq!(counted_logins(&fixture), 1_500);
}

#[test]
fn an_hour_of_evidence_that_arrives_at_once_counts_at_its_own_times() {
    let mut fixture = TestJudge::with_sensors(1);
    wait(&mut fixture, 3_500);
    fixture.sequence = 40_000;
    for step in 0..35 {
        let at = Timestamp::from_secs(START + u64::from(step) * 100);
        let mut source = about(Subject::Source(SCANNER.parse().unwrap()), at);
        logins(&mut source, u64::from(step % 2));
        failed(&mut source, 1, step);
        let service = Service { address: host(1), protocol: Protocol::TCP, port: 80 };
        let mut service = about(Subject::Service(service), at);
        service.counters.add(Fact::ServiceSyn, 100);
        service.counters.add(Fact::ServiceSynAck, 100);
        assert_eq!([source, service].map(|record| fixture.observe_record("host-0", &record)), [[], []]);
        wait(&mut fixture, 0);
    }
    send_logins(&mut fixture, 1, &[34_000]);
    assert_eq!(counted_logins(&fixture), 18, "an earlier batch can still be repeated");
}

#[test]
fn a_slow_sweep_is_found_though_noise_replaces_all_subjects_between_its_probes() {
    // As with 100,000 new sources a second and 200,000 subjects, the table is replaced every two seconds.
    let mut fixture = TestJudge::with_sensors(200);
    fixture.judge.limits.subjects = 100;
    let (mut noise, mut proposals) = (0x0b00_0000.., Vec::new());
    for number in 0..30 {
        let sensor = format!("host-{number}");
        proposals.extend(fixture.observe(&sensor, |record| failed(record, number, 22), SCANNER));
        for source in noise.by_ref().take(36 * 50) {
            let (sensor, source) =
                (format!("host-{}", source % 200), Ipv4Addr::from_bits(source).to_string());
            fixture.observe(&sensor, |record| failed(record, 1, 23), &source);
            fixture.advance(Duration::from_millis(20));
        }
    }
    assert_eq!(verbs(&proposals), throttled(Kind::PortSweep));
}

#[test]
fn the_witness_is_the_sensor_with_most_evidence_against_the_source() {
    let mut fixture = TestJudge::with_sensors(2);
    let works = |record: &mut EvidenceRecord| record.counters.add(Fact::PayloadSession, 500);
    fixture.observe("b", works, SCANNER);
    let mut proposals = fixture.observe("a", |record| logins(record, 40), SCANNER);
    wait(&mut fixture, 301);
    proposals.extend(fixture.observe("b", works, SCANNER));
    let witnesses: Vec<_> = proposals.iter().map(|proposal| proposal.witness.as_deref()).collect();
    assert_eq!(witnesses, [Some("a"); 2]);
}

mod long {
    use super::*;

    #[test]
    fn monitoring_of_ten_thousand_hosts_is_no_sweep() {
        assert_monitoring_is_no_sweep(10_000);
    }

    #[test]
    fn evidence_of_ten_thousand_sensors_counts_once() {
        assert_evidence_counts_once(10_000);
    }

    #[test]
    fn a_router_that_requests_ten_thousand_hosts_is_no_sweep() {
        let mut fixture = TestJudge::with_sensors(10_000);
        let requested = |record: &mut EvidenceRecord, number| {
            record.counters.add(Fact::ArpRequest, 1);
            record.looked_for.insert_address(host(number));
        };
        assert_eq!(verbs(&round(&mut fixture, 10_000, requested)), []);
    }
}
