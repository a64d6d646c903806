//! Hostile packets through the whole pipeline: packets that their receiver drops are no evidence, connections in
//! fragments are seen, and packets with impossible addresses make no flow.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{
    self, ACK, Ipv4Endpoint, RST, SYN, fragment, internet_checksum, ipv4, with_checksums,
};
use netguard_core::time::Timestamp;
use netguard_detect::{
    flow::{FlowState, FlowSummary},
    packet::LinkType,
};
use netguard_sensor::{
    capture::{Checksum, Frame},
    pipeline::{ChecksumPolicy, Pipeline, PipelineSettings},
};
use std::net::Ipv4Addr;

const CLIENT: Ipv4Endpoint = (Ipv4Addr::new(198, 51, 100, 7), 40_000);
const SERVER: Ipv4Endpoint = (Ipv4Addr::new(192, 0, 2, 2), 22);

fn tcp(from: Ipv4Endpoint, to: Ipv4Endpoint, flags: u8, numbers: (u32, u32)) -> Vec<u8> {
    with_checksums(packets::tcp(from, to, flags, numbers, &[]))
}

/// Flips a bit of the checksum.
fn with_wrong_checksum(mut packet: Vec<u8>) -> Vec<u8> {
    packet[36] ^= 1;
    packet
}

fn handshake() -> [Vec<u8>; 3] {
    [
        tcp(CLIENT, SERVER, SYN, (100, 0)),
        tcp(SERVER, CLIENT, SYN | ACK, (500, 101)),
        tcp(CLIENT, SERVER, ACK, (101, 501)),
    ]
}

fn run(
    policy: ChecksumPolicy,
    checksum: Checksum,
    packets: impl IntoIterator<Item = Vec<u8>>,
) -> (Pipeline, Vec<FlowSummary>) {
    let settings = PipelineSettings { checksums: policy, flow_events: true, ..PipelineSettings::replay() };
    let mut pipeline = Pipeline::new(settings);
    for (number, bytes) in packets.into_iter().enumerate() {
        let at = Timestamp::from_micros(1_700_000_000_000_000 + u64::try_from(number).unwrap() * 1_000);
        let length = u32::try_from(bytes.len()).unwrap();
        pipeline.push(&Frame { checksum, ..Frame::new(at, LinkType::RawIp, &bytes, length) });
    }
    let _ = pipeline.finish();
    let flows = pipeline.take_flows();
    (pipeline, flows)
}

fn count(pipeline: &Pipeline, name: &str) -> u64 {
    pipeline.counters().get(name).map_or(0, |(count, _)| *count)
}

#[test]
fn a_segment_with_a_wrong_checksum_neither_establishes_nor_resets() {
    let [syn, syn_ack, ack] = handshake();
    let reset = with_wrong_checksum(tcp(SERVER, CLIENT, RST | ACK, (501, 101)));
    let established = [syn.clone(), syn_ack.clone(), ack.clone()];
    for policy in [ChecksumPolicy::Auto, ChecksumPolicy::Verify] {
        let with_reset = established.clone().into_iter().chain([reset.clone()]);
        let (pipeline, flows) = run(policy, Checksum::Verify, with_reset);
        assert_eq!((flows.len(), flows[0].state), (1, FlowState::Established));
        assert_eq!((count(&pipeline, "checksum.wrong"), flows[0].to_client.packets), (1, 1));
        // With a wrong checksum in any packet of the handshake there is no connection.
        for which in 0..3 {
            let mut packets = established.clone();
            packets[which] = with_wrong_checksum(packets[which].clone());
            let (pipeline, flows) = run(policy, Checksum::Verify, packets);
            assert!(
                flows.iter().all(|flow| flow.state != FlowState::Established || flow.picked_up),
                "{which}"
            );
            assert_eq!(count(&pipeline, "checksum.wrong"), 1);
        }
    }
    // The checksum of the IPv4 header.
    let mut header = syn.clone();
    header[8] = 63;
    let (pipeline, flows) = run(ChecksumPolicy::Auto, Checksum::Verify, [header]);
    assert_eq!((flows.len(), count(&pipeline, "checksum.wrong_header")), (0, 1));
    // Checksums that the network interface has verified, and checksums that the operator does not want to be verified.
    let all_wrong = || [&syn, &syn_ack, &ack].map(|packet| with_wrong_checksum(packet.clone()));
    for (policy, checksum) in
        [(ChecksumPolicy::Auto, Checksum::Trusted), (ChecksumPolicy::Ignore, Checksum::Verify)]
    {
        let (_, flows) = run(policy, checksum, all_wrong());
        assert_eq!(flows[0].state, FlowState::Established);
    }
    let (_, flows) = run(ChecksumPolicy::Verify, Checksum::Trusted, all_wrong());
    assert!(flows.is_empty());
}

/// In a capture made on the sending host, packets whose checksum was not written yet are not lost. If a sender's
/// packets were correct before, a wrong one counts as wrong.
#[test]
fn a_capture_of_an_offloading_sender_loses_nothing() {
    let [syn, syn_ack, ack] = handshake();
    let (pipeline, flows) = run(
        ChecksumPolicy::Auto,
        Checksum::Unknown,
        [with_wrong_checksum(syn.clone()), syn_ack.clone(), with_wrong_checksum(ack.clone())],
    );
    assert_eq!((flows[0].state, count(&pipeline, "checksum.offloaded")), (FlowState::Established, 2));
    let segments = (0..8).map(|_| tcp(SERVER, CLIENT, ACK, (501, 101)));
    let reset = with_wrong_checksum(tcp(SERVER, CLIENT, RST | ACK, (501, 101)));
    let packets = [syn, syn_ack, ack].into_iter().chain(segments).chain([reset]);
    let (pipeline, flows) = run(ChecksumPolicy::Auto, Checksum::Unknown, packets);
    assert_eq!((flows[0].state, count(&pipeline, "checksum.wrong")), (FlowState::Established, 1));
}

/// `nmap -f`: a handshake whose segments arrive in fragments of eight bytes is one connection, counted once.
#[test]
fn a_fragmented_handshake_is_a_handshake() {
    let fragments = |from: Ipv4Endpoint, to: Ipv4Endpoint, flags, numbers| {
        let whole = tcp(from, to, flags, numbers);
        [(0, 8), (8, 16), (16, 20)].map(|(start, end)| {
            let part = ipv4(6, from.0, to.0, &whole[20 + start..20 + end]);
            let mut part = fragment(part, 7, u16::try_from(start / 8).unwrap(), end < 20);
            let sum = internet_checksum(&part[..20]);
            part[10..12].copy_from_slice(&sum);
            part
        })
    };
    let [first, second, third] = fragments(CLIENT, SERVER, SYN, (100, 0));
    let packets = [third, first, second]
        .into_iter()
        .chain(fragments(SERVER, CLIENT, SYN | ACK, (500, 101)))
        .chain(fragments(CLIENT, SERVER, ACK, (101, 501)));
    let (pipeline, flows) = run(ChecksumPolicy::Auto, Checksum::Verify, packets);
    assert_eq!((flows.len(), flows[0].state), (1, FlowState::Established));
    assert_eq!((flows[0].to_server.packets, flows[0].to_server.bytes), (2, 2 * (3 * 20 + 20)));
    assert_eq!((count(&pipeline, "fragment.reassembled"), count(&pipeline, "fragment.tiny")), (3, 3));
    // A flipped bit in one fragment makes the checksum of the whole segment wrong.
    let mut fragments = fragments(CLIENT, SERVER, SYN, (100, 0));
    fragments[1][25] ^= 4;
    let (pipeline, flows) = run(ChecksumPolicy::Auto, Checksum::Verify, fragments);
    assert_eq!((flows.len(), count(&pipeline, "checksum.wrong")), (0, 1));
}

#[test]
fn martian_sources_and_land_packets_make_no_flow() {
    let sources = ["0.0.0.0", "127.0.0.1", "224.0.0.1", "255.255.255.255"].map(packets::address);
    let sources = sources.into_iter().chain([SERVER.0]);
    let packets = sources.map(|source| tcp((source, 4_000), SERVER, SYN, (1, 0)));
    let (pipeline, flows) = run(ChecksumPolicy::Auto, Checksum::Verify, packets);
    assert_eq!(flows.len(), 0);
    for name in ["this_network", "loopback", "multicast", "broadcast", "land"] {
        assert_eq!(count(&pipeline, &format!("martian.{name}")), 1, "{name}");
    }
}
