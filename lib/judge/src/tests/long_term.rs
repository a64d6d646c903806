//! Scans that take a day, and clients that fail all day without scanning.

use super::*;
use proptest::prelude::*;

const MINUTE: u64 = 60;

/// A host's number, and what its sensor reports.
type SensorFailure = (u32, Box<dyn FnOnce(&mut EvidenceRecord)>);

impl TestJudge {
    /// Lets this number of seconds pass, with a tick each minute.
    fn advance_with_ticks(&mut self, seconds: u64) {
        for _ in 0..seconds / MINUTE {
            self.advance(Duration::from_secs(MINUTE));
            self.judge.tick(self.now);
        }
        self.advance(Duration::from_secs(seconds % MINUTE));
    }

    fn evidence(&self) -> Vec<Explanation> {
        let subject = Subject::Source(SCANNER.parse().unwrap());
        let mut explanations = self.judge.explain(&subject, &self.policy, self.now);
        explanations.retain(|explanation| matches!(explanation, Explanation::Evidence(_)));
        explanations
    }
}

/// Returns the proposals from a day of such records, one every `pause` seconds.
fn day(mut fixture: TestJudge, pause: u64, failure: impl Fn(u32) -> SensorFailure) -> Vec<Proposal> {
    let mut proposals = Vec::new();
    for number in 0..u32::try_from(24 * 3600 / pause).unwrap() {
        let (host, record) = failure(number);
        proposals.extend(fixture.observe(&format!("host-{host}"), record, SCANNER));
        fixture.advance_with_ticks(pause);
    }
    proposals
}

fn port(number: u32) -> u16 {
    u16::try_from(number % 32_000).unwrap() + 1
}

/// A failed connection, after this number of connections that worked.
fn failure(host: u32, port: u16, worked: u64) -> SensorFailure {
    let record = move |record: &mut EvidenceRecord| {
        failed(record, host, port);
        record.counters.add(Fact::PayloadSession, worked);
    };
    (host, Box::new(record))
}

#[test]
fn one_port_in_five_minutes_is_a_scan_by_the_end_of_the_day() {
    let found = day(TestJudge::with_sensors(1), 300, |number| failure(1, port(number), 0));
    assert_eq!(verbs(&found[..1]), throttled(Kind::PortScan));
    // Above the exact limit the number is an estimate with an error of 7 %.
    let measured = found[0].score.parts[0].measured;
    assert!((60..65).contains(&measured), "{measured}");
    let reason = format!("failed connections to {measured} ports on 1 host within ");
    assert!(found[0].reason.starts_with(&reason), "{}", found[0].reason);
    assert!(
        ["5 h", "6 h"].iter().any(|hours| found[0].reason[reason.len()..].starts_with(hours)),
        "{}",
        found[0].reason
    );
    let mut fixture = TestJudge::with_sensors(1);
    for number in 0..40 {
        fixture.observe("a", |record| failed(record, 1, port(number)), SCANNER);
        fixture.advance_with_ticks(300);
    }
    let expected = "198.51.100.7: port_scan: 40 ports with failed connections, minus successful connections, within 24 h \
                    (threshold 60), 53.2 points";
    let lines: Vec<_> = fixture.evidence().iter().map(ToString::to_string).collect();
    assert!(lines.iter().any(|line| line.starts_with(expected)), "{lines:#?}");
}

#[test]
fn one_port_in_five_minutes_is_a_scan_of_a_fleet_too() {
    for hosts in [3, 20, 100] {
        let found = day(TestJudge::with_sensors(hosts as usize), 300, |number| {
            failure(number % hosts, port(number / hosts), 0)
        });
        assert!(!found.is_empty(), "{hosts}");
        assert!(found.iter().all(|proposal| proposal.verb == Verb::Throttle));
    }
}

#[test]
fn a_slow_scan_that_connects_to_open_ports_is_blocked() {
    let found = day(TestJudge::with_sensors(1), 300, |number| {
        let record = move |record: &mut EvidenceRecord| {
            if number % 10 < 2 {
                touched(record, 1, port(number));
                record.proof = Proof::Handshake;
            } else {
                failed(record, 1, port(number));
            }
        };
        (1, Box::new(record))
    });
    assert_eq!(found.iter().map(|proposal| proposal.verb).max(), Some(Verb::Block));
}

#[test]
fn sources_that_fail_all_day_without_scanning_are_ignored() {
    let found = |fixture, pause, failure: &dyn Fn(u32) -> SensorFailure| verbs(&day(fixture, pause, failure));
    let fleet = || TestJudge::with_sensors(4);
    // Thousands of clients behind one address, some of which try services that do not exist.
    let office = |number: u32| failure(number % 4, port(number / 8), 40);
    assert_eq!(found(fleet(), 120, &office), []);
    // A failed transfer is repeated, each time on another port.
    let passive_ftp = |number: u32| failure(1, 40_000 + port(number), 0);
    assert_eq!(found(fleet(), 600, &passive_ftp), []);
    // The same, if the server has a hundred ports for it.
    let in_range = |number: u32| failure(1, 10_000 + port(number * 37 % 100), u64::from(number % 2));
    assert_eq!(found(fleet(), 1_200, &in_range), []);
    // A service that is down, whose clients use no other service.
    let away = |number: u32| failure(number % 2, 443, 0);
    assert_eq!(found(fleet(), 120, &away), []);
    // Monitoring of a hundred services, a fifth of which are down.
    let monitoring = |number: u32| failure(number % 4, port(number % 100), 4);
    assert_eq!(found(fleet(), 240, &monitoring), []);
}

#[test]
fn a_single_failure_is_kept_for_an_hour_and_a_scan_for_a_day() {
    let mut fixture = TestJudge::with_sensors(1);
    fixture.observe("a", |record| failed(record, 1, 23), SCANNER);
    fixture.advance_with_ticks(2 * 3600);
    assert_eq!(fixture.judge.len(), 0);
    for number in 0..20 {
        fixture.observe("a", |record| failed(record, 1, port(number)), SCANNER);
        fixture.advance_with_ticks(300);
    }
    fixture.advance_with_ticks(20 * 3600);
    assert_eq!(fixture.judge.len(), 1);
    assert!(fixture.judge.bytes() < 512, "{}", fixture.judge.bytes());
    fixture.advance_with_ticks(9 * 3600);
    assert_eq!((fixture.judge.len(), fixture.judge.bytes()), (0, 0));
}

#[test]
fn an_address_is_not_judged_for_a_scan_that_stopped_hours_ago() {
    let mut fixture = TestJudge::with_sensors(1);
    for number in 0..80 {
        fixture.observe("a", |record| failed(record, 1, port(number)), SCANNER);
        fixture.advance_with_ticks(300);
    }
    fixture.advance_with_ticks(3 * 3600);
    let login = |record: &mut EvidenceRecord| logins(record, 1);
    assert_eq!(fixture.observe("a", login, SCANNER), [], "the address may belong to somebody else now");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// A sensor that was disconnected sends the evidence of up to five minutes later.
    #[test]
    fn late_evidence_counts_like_evidence_in_time(
        tries in proptest::collection::vec((0u64..20 * 3600, 1u16..200, 0u64..300), 1..80),
    ) {
        let explained = |is_late: bool| {
            let mut fixture = TestJudge::with_sensors(1);
            let mut records: Vec<_> =
                tries.iter().map(|(at, port, late)| (at + if is_late { *late } else { 0 }, *at, *port)).collect();
            records.sort_unstable();
            for (now, at, port) in records {
                let now = Timestamp::from_secs(START + now);
                while fixture.now < now {
                    fixture.advance_with_ticks(MINUTE.min(now.since(fixture.now).as_secs()).max(1));
                }
                let at = Timestamp::from_secs(START + at);
                let mut record = about(Subject::Source(SCANNER.parse().unwrap()), at);
                failed(&mut record, 1, port);
                fixture.observe_record("a", &record);
            }
            let end = START + 21 * 3600;
            fixture.advance_with_ticks(end - fixture.now.as_secs());
            fixture.evidence()
        };
        prop_assert_eq!(explained(false), explained(true));
    }
}
