//! For any number of senders, a fixed amount of memory is enough to learn whether their network interfaces write the
//! checksums.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use etherparse::PacketBuilder;
use netguard_core::time::Timestamp;
use netguard_detect::{evidence::EvidenceLimits, flow::FlowLimits, packet::LinkType};
use netguard_sensor::{
    capture::Frame,
    pipeline::{Pipeline, PipelineSettings},
};
use std::fs;

/// Some fifty for each of the 4,096 slots.
const SENDERS: u32 = 200_000;
/// The slots take 8 KiB. A slot for each sender with its address would take more than this.
const MAX_GROWTH_KIB: u64 = 1024;

fn resident_kib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

/// The other tables are small, so that growth would come from the checksums.
fn pipeline() -> Pipeline {
    let flows = FlowLimits { max_flows: 64, max_embryonic: 64, ..FlowLimits::default() };
    let evidence = EvidenceLimits {
        max_fresh_sources: 64,
        max_known_sources: 64,
        max_services: 64,
        ..EvidenceLimits::default()
    };
    Pipeline::new(PipelineSettings { flows, evidence, seed: 7, ..PipelineSettings::replay() })
}

fn send(pipeline: &mut Pipeline, source: [u8; 4], is_right: bool) {
    let mut frame = Vec::with_capacity(64);
    PacketBuilder::ethernet2([2; 6], [4; 6])
        .ipv4(source, [192, 0, 2, 1], 64)
        .tcp(50_000, 80, 1, 1_024)
        .syn()
        .write(&mut frame, &[])
        .unwrap();
    if !is_right {
        frame[50] ^= 0x55;
    }
    let length = u32::try_from(frame.len()).unwrap();
    pipeline.push(&Frame::new(Timestamp::from_secs(1_700_000_000), LinkType::Ethernet, &frame, length));
}

fn count(pipeline: &Pipeline, name: &str) -> u64 {
    pipeline.counters().get(name).map_or(0, |(count, _)| *count)
}

/// Sends a packet from each of many other senders. Returns by how much the memory of the process grew, in KiB.
fn send_from_many(pipeline: &mut Pipeline, are_right: bool) -> u64 {
    send(pipeline, [9, 9, 9, 9], are_right);
    let before = resident_kib();
    for number in 0..SENDERS {
        let [_, a, b, c] = number.to_be_bytes();
        send(pipeline, [10, a, b, c], are_right);
    }
    resident_kib().saturating_sub(before)
}

#[test]
fn senders_share_checksum_statistics_of_fixed_size() {
    // Without other senders: a wrong packet of a sender of correct ones counts as wrong, and a sender of only wrong
    // packets has an interface that writes the checksums.
    let (honest, offloading) = ([198, 51, 100, 1], [198, 51, 100, 2]);
    let mut few = pipeline();
    (0..5).for_each(|_| send(&mut few, honest, true));
    send(&mut few, honest, false);
    assert_eq!((count(&few, "checksum.wrong"), count(&few, "checksum.offloaded")), (1, 0));
    send(&mut few, offloading, false);
    assert_eq!((count(&few, "checksum.wrong"), count(&few, "checksum.offloaded")), (1, 1));

    // If all others have such interfaces, no wrong packet counts as wrong: nothing real is lost.
    let mut mostly_offloaded = pipeline();
    let growth = send_from_many(&mut mostly_offloaded, false);
    assert!(growth <= MAX_GROWTH_KIB, "{growth} KiB for {SENDERS} senders");
    (0..5).for_each(|_| send(&mut mostly_offloaded, honest, true));
    let (wrong, offloaded) =
        (count(&mostly_offloaded, "checksum.wrong"), count(&mostly_offloaded, "checksum.offloaded"));
    assert_eq!((wrong, offloaded), (0, u64::from(SENDERS) + 1));
    send(&mut mostly_offloaded, honest, false);
    assert_eq!(
        (count(&mostly_offloaded, "checksum.wrong"), count(&mostly_offloaded, "checksum.offloaded")),
        (0, offloaded + 1)
    );

    // If no other has one, the packets of a sender that starts to send wrong ones count as damaged.
    let mut mostly_written = pipeline();
    let growth = send_from_many(&mut mostly_written, true);
    assert!(growth <= MAX_GROWTH_KIB, "{growth} KiB for {SENDERS} senders");
    assert_eq!(
        (count(&mostly_written, "checksum.wrong"), count(&mostly_written, "checksum.offloaded")),
        (0, 0)
    );
    send(&mut mostly_written, offloading, false);
    assert_eq!(
        (count(&mostly_written, "checksum.wrong"), count(&mostly_written, "checksum.offloaded")),
        (1, 0)
    );
}
