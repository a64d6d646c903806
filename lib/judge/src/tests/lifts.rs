//! Evidence before and after a decision was lifted.

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn scan(source: &str, at: Timestamp) -> EvidenceRecord {
    let mut record = about(Subject::Source(source.parse().unwrap()), at);
    (1..=20).for_each(|port| failed(&mut record, 1, port));
    record
}

#[test]
fn only_evidence_after_a_lift_decides_again_and_at_once() {
    for (source, lifted) in
        [(SCANNER, SCANNER), (SCANNER, "198.51.100.0/24"), ("2001:db8::7", "2001:db8::/64")]
    {
        let mut fixture = TestJudge::with_sensors(1);
        let old = scan(source, fixture.now);
        assert_eq!(fixture.observe_record("a", &old).len(), 1);
        fixture.advance(SECOND);
        fixture.judge.lift(&[(Target::Source(lifted.parse().unwrap()), fixture.now)]);
        fixture.advance(SECOND);

        assert_eq!(fixture.observe_record("b", &old), [], "it was still on its way");
        let timed_out = EvidenceRecord { first_packet: old.first_packet, ..scan(source, fixture.now) };
        assert_eq!(fixture.observe_record("a", &timed_out), [], "the sensor waited for answers");
        assert_eq!(fixture.observe("a", |record| failed(record, 1, 99), source), [], "one port is no scan");
        let again = scan(source, fixture.now);
        assert_eq!(fixture.observe_record("a", &again).len(), 1, "the same ports count again");
    }
}

#[test]
fn a_lift_leaves_other_sources_as_they_are() {
    let mut fixture = TestJudge::with_sensors(1);
    let old = scan(SCANNER, fixture.now);
    fixture.advance(SECOND);
    let other = [(Target::Source("198.51.100.8".parse().unwrap()), fixture.now)];
    fixture.judge.lift(&other);
    assert_eq!(verbs(&fixture.observe_record("a", &old)), throttled(Kind::PortScan));
    fixture.judge.lift(&other);
    assert_eq!(fixture.observe_record("a", &old), [], "it is proposed already");
}
