//! Frames that are processed in batches give the same results as one by one.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{Ipv4Endpoint, TCP, ethernet, ipv4};
use netguard_core::time::Timestamp;
use netguard_detect::{evidence::MonitoredNetworks, memory::MemoryLimit, packet::LinkType};
use netguard_sensor::{
    capture::{Checksum, Frame},
    pipeline::{Pipeline, PipelineSettings},
};
use netguard_testkit::frame::{Segment, tcp_segment};
use proptest::prelude::*;
use std::net::Ipv4Addr;

/// An Ethernet frame, with or without a VLAN tag, that contains IPv4 and TCP or UDP between few hosts and ports. It may
/// be truncated.
fn any_frame() -> impl Strategy<Value = Vec<u8>> {
    let endpoints = (0u8..4, 0u8..4, 0u8..3, 0u8..3);
    (endpoints, any::<bool>(), any::<bool>(), any::<u8>(), 0u8..4, 30usize..70).prop_map(
        |((source, destination, from, to), is_tcp, is_tagged, flags, number, length)| {
            let mut frame = vec![0; 12];
            if is_tagged {
                frame.extend([0x81, 0, 0, 5]);
            }
            frame.extend([8, 0, 0x45, 0, 0, 40, 0, 0, 0, 0, 64, if is_tcp { 6 } else { 17 }, 0, 0]);
            frame.extend([192, 0, 2, source + 1, 192, 0, 2, destination + 1]);
            frame.extend([
                0,
                53 + from,
                0,
                53 + to,
                0,
                0,
                0,
                number,
                0,
                0,
                0,
                number,
                0x50,
                flags,
                4,
                0,
                0,
                0,
                0,
                0,
            ]);
            frame.truncate(length);
            frame
        },
    )
}

/// A segment of one connection between two hosts, with `payload` bytes.
fn segment(
    from_client: bool,
    [sequence, acknowledgement]: [u32; 2],
    flags: u8,
    window: u16,
    payload: u8,
) -> Vec<u8> {
    const CLIENT: Ipv4Endpoint = (Ipv4Addr::new(192, 0, 2, 1), 40_000);
    const SERVER: Ipv4Endpoint = (Ipv4Addr::new(192, 0, 2, 2), 80);
    let (from, to) = if from_client { (CLIENT, SERVER) } else { (SERVER, CLIENT) };
    let header = Segment { flags, sequence, acknowledgement };
    let mut segment = tcp_segment([from.1, to.1], &header, window, &[]);
    segment.resize(20 + usize::from(payload), 0);
    ethernet(&ipv4(TCP, from.0, to.0, &segment))
}

/// Settings with small tables, which are created again for each case.
fn small() -> PipelineSettings {
    let limit = MemoryLimit::new(MemoryLimit::MIN).unwrap();
    PipelineSettings {
        flow_events: true,
        ..PipelineSettings::for_memory_limit(limit, MonitoredNetworks::Any, 0)
    }
}

proptest! {
    /// A connection whose segments are mostly in order, with gaps, repetitions, closed windows and ends in between.
    #[test]
    fn batches_of_an_established_connection_give_the_same_results(
        steps in proptest::collection::vec(
            (any::<bool>(), prop_oneof![6 => Just(0_i8), 1 => -5..6_i8],
             prop_oneof![8 => Just(0x10_u8), 8 => Just(0x18), 1 => Just(0x11), 1 => Just(0x14), 1 => any::<u8>()],
             prop_oneof![9 => Just(1_024_u16), 1 => Just(0)], 0..40_u8),
            0..60,
        ),
    ) {
        let mut next = [101_u32, 501];
        let mut frames = vec![
            segment(true, [100, 0], 0x02, 1_024, 0),
            segment(false, [500, 101], 0x12, 1_024, 0),
            segment(true, [101, 501], 0x10, 1_024, 0),
        ];
        for (from_client, off, flags, window, payload) in steps {
            let (own, peer) = if from_client { (0, 1) } else { (1, 0) };
            let sequence = next[own].wrapping_add_signed(i32::from(off));
            frames.push(segment(from_client, [sequence, next[peer]], flags, window, payload));
            next[own] = sequence.wrapping_add(u32::from(payload));
        }
        let settings = small();
        let (mut batched, mut single) = (Pipeline::new(settings.clone()), Pipeline::new(settings));
        let frames: Vec<_> = frames.iter().zip(1..).map(|(bytes, number)| {
            let at = Timestamp::from_micros(1_700_000_000_000_000 + number * 1_000);
            Frame { checksum: Checksum::Trusted, ..Frame::new(at, LinkType::Ethernet, bytes, u32::try_from(bytes.len()).unwrap()) }
        }).collect();
        batched.push_all(frames.iter().copied());
        frames.iter().for_each(|frame| single.push(frame));
        prop_assert_eq!(batched.finish(), single.finish());
        prop_assert_eq!(batched.take_flows(), single.take_flows());
        prop_assert_eq!(batched.counters(), single.counters());
    }

    #[test]
    fn batches_of_any_frames_give_the_same_results(
        frames in proptest::collection::vec((any_frame(), 0u64..2_000), 0..200),
        batch_size in 1usize..80,
    ) {
        let settings = small();
        let (mut batched, mut single) = (Pipeline::new(settings.clone()), Pipeline::new(settings));
        let mut at = Timestamp::from_secs(1_700_000_000);
        let frames: Vec<_> = frames
            .iter()
            .map(|(bytes, milliseconds)| {
                at = Timestamp::from_micros(at.as_micros() + milliseconds * 1_000);
                Frame::new(at, LinkType::Ethernet, bytes, u32::try_from(bytes.len()).unwrap())
            })
            .collect();
        for batch in frames.chunks(batch_size) {
            batched.push_all(batch.iter().copied());
            batch.iter().for_each(|frame| single.push(frame));
            prop_assert_eq!(batched.frames(), single.frames());
            prop_assert_eq!(batched.is_hot(), single.is_hot());
        }
        prop_assert_eq!(batched.finish(), single.finish());
        prop_assert_eq!(batched.take_flows(), single.take_flows());
        prop_assert_eq!(batched.counters(), single.counters());
    }
}
