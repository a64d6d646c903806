//! Outbound evidence about a monitored host, from the finding to the reason.

use super::*;
use netguard_detect::{
    evidence::{Accumulator, EvidenceLimits, MonitoredNetworks},
    outbound::{Finding, FindingKind},
};

fn finding(sign: FindingKind, peer: &str, count: u64, at: Timestamp) -> Finding {
    let since = at.saturating_sub(Duration::from_secs(300));
    Finding { host: SCANNER.parse().unwrap(), kind: sign, peer: peer.to_owned(), count, since, at }
}

#[test]
fn each_finding_leads_to_a_reason_of_its_own() {
    let mut fixture = TestJudge::with_sensors(1);
    let mut accumulator = Accumulator::new(MonitoredNetworks::Any, EvidenceLimits::default(), 1);
    let mut proposals = Vec::new();
    for (sign, peer, count) in [
        (FindingKind::Beacon, "192.0.2.1:443", 3),
        (FindingKind::Anomaly, "tcp server on port 22, flows 900 (usually 12)", 7),
        (FindingKind::Upload, "192.0.2.9, where up to 4 MiB an hour are usual", 700),
    ] {
        assert!(accumulator.add_outbound(&finding(sign, peer, count, fixture.now)));
        let other = finding(FindingKind::DnsTunnel, "example.org", 1, fixture.now);
        assert!(!accumulator.add_outbound(&other), "a record names only one peer");
        for record in accumulator.flush(fixture.now) {
            proposals.extend(fixture.observe_record("a", &record));
        }
        fixture.advance(Duration::from_secs(4_000));
        // Nothing is pending, and the next record begins now.
        assert_eq!(accumulator.flush(fixture.now), []);
    }
    let reasons: Vec<_> = proposals.iter().map(|proposal| proposal.reason.as_str()).collect();
    assert_eq!(
        reasons,
        [
            "7 windows of 5 min with far more traffic than usual, such as tcp server on port 22, flows 900 (usually 12) \
             within 5 min (anomaly)",
            "700 MiB sent out, most of it to 192.0.2.9, where up to 4 MiB an hour are usual within 5 min (exfiltration)",
        ]
    );
    assert!(
        proposals.iter().all(|proposal| proposal.verb == Verb::Throttle && proposal.proof == Proof::None)
    );
}

#[test]
fn a_peak_of_visitors_is_no_sign_and_a_peak_of_calls_is() {
    let signs = |peer| {
        let mut fixture = TestJudge::with_sensors(1);
        let mut accumulator = Accumulator::new(MonitoredNetworks::Any, EvidenceLimits::default(), 1);
        accumulator.add_outbound(&finding(FindingKind::Anomaly, peer, 7, fixture.now));
        for record in accumulator.flush(fixture.now) {
            fixture.observe_record("a", &record);
        }
        fixture.judge.take_signs().len()
    };
    assert_eq!(["tcp server on port 443, flows 900", "client, flows 900"].map(signs), [0, 1]);
}
