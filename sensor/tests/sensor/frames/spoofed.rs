//! Packets that anybody can send with a forged source address prove nothing about that address.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{self, ACK, FIN, Ipv4Endpoint, PSH, RST, SYN};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
    time::Timestamp,
};
use netguard_detect::packet::LinkType;
use netguard_sensor::{
    capture::Frame,
    pipeline::{Pipeline, PipelineSettings},
};
use std::net::Ipv4Addr;

const SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 2);

fn packet(from: Ipv4Endpoint, to: Ipv4Endpoint, numbers: (u32, u32), flags: u8) -> Vec<u8> {
    packets::tcp(from, to, flags, numbers, &[])
}

/// Returns the evidence from packets that are a millisecond apart.
fn records(packets: impl Iterator<Item = Vec<u8>>) -> Vec<EvidenceRecord> {
    let mut pipeline = Pipeline::new(PipelineSettings::replay());
    let mut now = Timestamp::from_secs(1_700_000_000);
    let mut records = Vec::new();
    for (number, packet) in packets.enumerate() {
        now = now.saturating_add(std::time::Duration::from_millis(1));
        pipeline.push(&Frame::new(now, LinkType::RawIp, &packet, 40));
        if number % 100 == 99 {
            records.extend(pipeline.flush(now));
        }
    }
    records.extend(pipeline.finish());
    records
}

fn assert_nobody_is_proven(records: &[EvidenceRecord], case: &str) {
    for record in records {
        if let Subject::Source(source) = record.subject
            && source != SERVER
        {
            assert_eq!(record.proof, Proof::None, "{case}: {record:?}");
            assert_eq!(record.counters.get(Fact::Handshake), 0, "{case}: {record:?}");
        }
    }
}

/// Returns a source in 1.0.0.0/8, different for each number.
fn source(number: u32) -> Ipv4Endpoint {
    (packets::source_address(number), packets::port(1_024 + number % 60_000))
}

#[test]
fn a_syn_flood_is_never_two_way_even_if_the_service_answers() {
    let flood = (0..2_000_u32).flat_map(|number| {
        let from = source(number);
        // The service answers and repeats its answer, but gets no reply.
        let answer = packet((SERVER, 80), from, (9_000, number + 1), SYN | ACK);
        [packet(from, (SERVER, 80), (number, 0), SYN), answer.clone(), answer]
    });
    let records = records(flood);
    assert_nobody_is_proven(&records, "SYN flood");
    let syns: u64 = records.iter().map(|record| record.counters.get(Fact::ServiceSyn)).sum();
    assert!(syns >= 2_000, "{syns}");
    let handshakes: u64 = records.iter().map(|record| record.counters.get(Fact::ServiceHandshake)).sum();
    assert_eq!(handshakes, 0);
}

#[test]
fn unsolicited_answers_and_packets_without_a_handshake_prove_nothing() {
    for (case, flags, answered) in [
        ("SYN-ACK without a SYN", SYN | ACK, true),
        ("SYN-ACK without a SYN, unanswered", SYN | ACK, false),
        ("ACK without a handshake", ACK, true),
        ("data without a handshake", ACK | PSH, true),
        ("data without a handshake, unanswered", ACK | PSH, false),
        ("an end without a beginning", FIN | ACK, true),
        ("a reset of nothing", RST, false),
        ("everything at once", FIN | SYN | RST | PSH | ACK, false),
    ] {
        let packets = (0..500_u32).flat_map(|number| {
            let from = source(number % 100);
            let to = (SERVER, u16::try_from(1 + number / 5 % 1_000).unwrap());
            let mut packets = vec![packet(from, to, (number, 77), flags)];
            if answered {
                packets.push(packet(to, from, (77, 0), RST));
            }
            packets
        });
        assert_nobody_is_proven(&records(packets), case);
    }
}

/// A spoofer cannot know the sequence number that the service chose.
#[test]
fn an_answer_with_a_guessed_number_is_no_handshake() {
    let guesses = (0..1_000_u32).flat_map(|number| {
        let from = source(number);
        let chosen = number.wrapping_mul(2_246_822_519);
        [
            packet(from, (SERVER, 80), (number, 0), SYN),
            packet((SERVER, 80), from, (chosen, number + 1), SYN | ACK),
            packet(from, (SERVER, 80), (number + 1, chosen.wrapping_add(2_000_000)), ACK),
        ]
    });
    assert_nobody_is_proven(&records(guesses), "guessed");
}
