use super::{
    super::{comparison::tests::truth, truth::Sources},
    *,
};
use netguard_core::{evidence::Fact, kind::Kind, policy::Mode};
use std::net::IpAddr;

const OUTSIDE: &str = "198.18.0.7";
const INSIDE: &str = "192.168.1.10";

/// Creates a capture that begins at this time in seconds. One second later, `source` tries these closed
/// ports.
fn capture(start: u64, source: &str, ports: std::ops::Range<u16>) -> CaptureEvidence {
    let at = Timestamp::from_secs(start + 1);
    let mut record = EvidenceRecord::new(Subject::Source(source.parse().unwrap()), at, at);
    for port in ports {
        record.counters.add(Fact::Attempt, 1);
        record.counters.add(Fact::Refused, 1);
        record.failed_ports.insert_port(port);
        record.failed_hosts.insert_address(IpAddr::from([10, 0, 0, 1]));
    }
    let begins_at = Timestamp::from_secs(start);
    CaptureEvidence {
        packets: 1,
        begins_at,
        ends_at: at,
        sent: vec![(at, record)],
        read_error: None,
        samples: vec![],
        feeds: Default::default(),
    }
}

fn scan(path: &str, sources: &str) -> Truth {
    Truth { path: path.to_owned(), ..truth(TruthLabel::Attack, &[Kind::PortScan], sources) }
}

fn merged(captures: &[(&Truth, CaptureEvidence)]) -> MergedResult {
    MergedResult::new(captures, &Policy { mode: Mode::Enforce, ..Policy::default() })
}

#[test]
fn evidence_of_all_captures_is_combined_even_if_they_are_years_apart() {
    let truths = [scan("a", OUTSIDE), scan("b", OUTSIDE)];
    let [a, b] = &truths;
    let together = merged(&[(a, capture(1_000, OUTSIDE, 1..9)), (b, capture(1_700_000_000, OUTSIDE, 9..17))]);
    assert_eq!((together.sensors, together.attack), (2, Recall { files: 2, found: 2 }));
    assert_eq!((together.missed, together.innocent), (vec![], vec![]));
}

#[test]
fn the_same_private_address_is_a_different_host_in_each_capture() {
    let truths = [scan("a", INSIDE), scan("b", INSIDE)];
    let [a, b] = &truths;
    let together = merged(&[(a, capture(1_000, INSIDE, 1..9)), (b, capture(2_000, INSIDE, 9..17))]);
    assert_eq!(together.missed, ["a", "b"], "neither scanned enough ports alone");
    let together = merged(&[(a, capture(1_000, INSIDE, 1..20)), (b, capture(2_000, INSIDE, 9..17))]);
    assert_eq!(together.missed, ["b"]);
}

#[test]
fn a_public_source_is_an_attacker_if_any_capture_names_it() {
    let quiet = Truth { path: "quiet".to_owned(), ..truth(TruthLabel::Benign, &[], "-") };
    let innocent = |source: &str| {
        let attack = scan("a", source);
        let merged = merged(&[(&attack, capture(0, source, 1..2)), (&quiet, capture(0, source, 1..20))]);
        merged
            .innocent
            .into_iter()
            .map(|unjustified| (unjustified.seen_in, unjustified.decision.target.without_ports().to_string()))
            .collect::<Vec<_>>()
    };
    assert_eq!(innocent(OUTSIDE), []);
    assert_eq!(innocent(INSIDE), [(vec!["quiet".to_owned()], INSIDE.to_owned())]);
}

#[test]
fn only_a_block_is_wrong_if_sources_are_spoofed() {
    let flood = Truth { sources: Sources::Unattributable, ..scan("a", OUTSIDE) };
    let together = merged(&[(&flood, capture(0, OUTSIDE, 1..20)), (&flood, capture(0, OUTSIDE, 1..20))]);
    assert_eq!(together.innocent, [], "a throttle is right, since the source may be forged");
}
