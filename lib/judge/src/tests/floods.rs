//! Floods of services, and connections without payload.

use super::*;
use netguard_core::{
    evidence::PacketPattern,
    net::Protocol,
    signature::{Flood, LengthRange, Packets, Signature},
    subject::Service,
};

fn service(at: Timestamp, syns: u64, syn_acks: u64, handshakes: u64) -> EvidenceRecord {
    let address = "10.0.0.4".parse().unwrap();
    let mut record = about(Subject::Service(Service { address, protocol: Protocol::TCP, port: 80 }), at);
    record.counters.add(Fact::ServiceSyn, syns);
    record.counters.add(Fact::ServiceSynAck, syn_acks);
    record.counters.add(Fact::ServiceHandshake, handshakes);
    record
}

#[test]
fn a_syn_flood_shields_the_service_and_names_no_source() {
    let mut fixture = TestJudge::with_sensors(4);
    let shield = fixture.observe_record("a", &service(fixture.now, 1_200, 1_100, 20));
    assert_eq!(verbs(&shield), [(Verb::Shield, Kind::SynFlood, "tcp/10.0.0.4:80".to_owned())]);
    assert_eq!(
        shield[0].reason,
        "1180 of 1200 SYNs to tcp/10.0.0.4:80 without a handshake, 20 handshakes completed within 1 s (syn_flood)"
    );
}

#[test]
fn many_connections_without_payload_are_blocked() {
    let mut fixture = TestJudge::with_sensors(1);
    let record = |r: &mut EvidenceRecord| {
        touched(r, 1, 80);
        r.counters.add(Fact::EmptySession, 119);
        r.proof = Proof::Handshake;
    };
    let block = fixture.observe("a", record, SCANNER);
    assert_eq!(verbs(&block), blocked(Kind::SynFlood));
    assert_eq!(
        block[0].reason,
        "120 connections to 1 endpoint without sending data within 1 s (syn_flood, proven by 120 completed handshakes)"
    );
    let mut fixture = TestJudge::with_sensors(1);
    for _ in 0..300 {
        let health_checks = |r: &mut EvidenceRecord| {
            (1..=50).for_each(|port| touched(r, 1, port));
            r.proof = Proof::Handshake;
        };
        assert_eq!(fixture.observe("a", health_checks, SCANNER), []);
        fixture.advance(Duration::from_secs(1));
    }
}

#[test]
fn floods_are_distinguished_from_busy_and_dead_services() {
    let run = |syns, syn_acks, handshakes, refused| {
        let mut fixture = TestJudge::with_sensors(4);
        let mut proposals = Vec::new();
        for _ in 0..120 {
            let mut record = service(fixture.now, syns, syn_acks, handshakes);
            record.counters.add(Fact::Refused, refused);
            proposals.extend(fixture.observe_record("a", &record));
            fixture.advance(Duration::from_secs(1));
        }
        proposals.len()
    };
    assert_eq!(run(3, 3, 0, 0), 1, "slow, but half-open connections accumulate");
    assert_eq!(run(2_000, 2_000, 1_800, 0), 0, "busy, with some loss");
    assert_eq!(run(20, 0, 0, 20), 0, "dead: its clients are refused");
    assert_eq!(run(20, 0, 0, 0), 0, "filtered: its clients get no answer");
    assert_eq!(run(200, 0, 0, 0), 1, "only one direction is seen");
}

/// Datagrams within a second to one port of a host: responses from servers on these ports, and unanswered ones from
/// many hosts.
fn datagrams(
    fixture: &TestJudge,
    unsolicited: u64,
    unanswered: u64,
    streams: &[(u16, u16, u16)],
) -> EvidenceRecord {
    let service = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::UDP, port: 9_987 };
    let mut record = about(Subject::Service(service), fixture.now);
    record.counters.add(Fact::HostUnsolicited, unsolicited);
    record.counters.add(Fact::HostDatagram, unanswered);
    for (source_port, shortest, longest) in streams.iter().copied() {
        record.add_stream(PacketPattern { source_port, shortest, longest, packets: 16 });
    }
    record
}

fn targets(proposals: &[Proposal]) -> Vec<String> {
    proposals.iter().map(|proposal| proposal.target.to_string()).collect()
}

#[test]
fn a_shield_has_the_signature_of_the_flood_and_follows_it() {
    let mut fixture = TestJudge::with_sensors(4);
    let dns = datagrams(&fixture, 2_000, 0, &[(53, 600, 1_400)]);
    let shield = fixture.observe_record("a", &dns);
    let lengths = LengthRange::covering(600, u16::MAX);
    let signature = Signature { source_port: 53, lengths, packets: Packets::Unsolicited };
    let Subject::Service(service) = dns.subject else { unreachable!() };
    assert_eq!(shield[0].target, Target::Flood(Flood { service, signature }));
    assert_eq!(fixture.observe_record("a", &dns), [], "the shield is still active");
    fixture.advance(Duration::from_secs(20));
    let both = datagrams(&fixture, 2_000, 0, &[(53, 620, 1_300), (123, 468, 468)]);
    let ntp = "udp/10.0.0.4:9987 (unasked answers from port 123 of 385 bytes and more)";
    assert_eq!(targets(&fixture.observe_record("a", &both)), [ntp], "the flood changed");
    fixture.advance(Duration::from_secs(20));
    let random = datagrams(&fixture, 0, 9_000, &[(0, 30, 1_400)]);
    assert_eq!(targets(&fixture.observe_record("a", &random)), ["udp/10.0.0.4:9987"], "nothing in common");
    let mut fixture = TestJudge::with_sensors(4);
    let alike = datagrams(&fixture, 0, 9_000, &[(0, 128, 128)]);
    let shield = fixture.observe_record("a", &alike);
    assert_eq!(targets(&shield), ["udp/10.0.0.4:9987 (packets of 97 to 128 bytes)"]);
}

/// Sends this number of datagrams each second, for an hour, and returns the seconds in which a shield was proposed.
fn proposed_at(fixture: &mut TestJudge, each_second: impl Fn(u64) -> u64) -> Vec<u64> {
    let mut proposed = Vec::new();
    for second in 0..3_600 {
        let record = datagrams(fixture, 0, each_second(second), &[(0, 128, 128)]);
        if !fixture.observe_record("a", &record).is_empty() {
            proposed.push(second);
        }
        fixture.advance(Duration::from_secs(1));
    }
    proposed
}

#[test]
fn a_shield_outlasts_a_fluctuating_flood_and_ends_after_it() {
    // 500 datagrams a second raise a shield, and more than 250 keep it up.
    let fluctuating = |second| if second % 120 < 30 { 700 } else { 300 };
    let kept = proposed_at(&mut TestJudge::with_sensors(4), fluctuating);
    assert!(kept.windows(2).all(|pair| pair[1] - pair[0] < 310), "there is always a shield: {kept:?}");
    assert_eq!(kept.len(), 12, "no more proposals than needed: {kept:?}");
    let weak = proposed_at(&mut TestJudge::with_sensors(4), |_| 300);
    assert!(weak.is_empty(), "a load that keeps a shield up raises none");
    let over = proposed_at(&mut TestJudge::with_sensors(4), |second| if second < 1_000 { 700 } else { 200 });
    assert!(over.last().is_some_and(|last| *last < 1_010), "{over:?}");
}

#[test]
fn a_flood_whose_signature_keeps_changing_is_shielded_as_a_whole() {
    let mut fixture = TestJudge::with_sensors(4);
    let mut shields = Vec::new();
    for port in 1..200 {
        let record = datagrams(&fixture, 2_000, 0, &[(port, 468, 468)]);
        shields.extend(targets(&fixture.observe_record("a", &record)));
        fixture.advance(Duration::from_secs(1));
    }
    assert_eq!(shields.len(), 5, "{shields:?}");
    assert_eq!(shields[4], "udp/10.0.0.4:9987 (unasked answers)");
}
