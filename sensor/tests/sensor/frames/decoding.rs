//! Compares our decoding with that of other programs: frames and bytes of every capture with `capinfos`, headers of
//! every packet, intact and damaged, with `etherparse`.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use etherparse::{NetSlice, SlicedPacket, TransportSlice};
use netguard_detect::packet::{Decoded, LinkType, Packet, Transport, decode};
use netguard_sensor::capture::{CaptureFile, FrameSource, NextFrame};
use netguard_testkit::requirements::{has_programs, samples};
use proptest::prelude::*;
use std::{fs, net::IpAddr, path::PathBuf, process::Command};

/// Returns all captures of the samples, if there are any.
fn captures() -> Vec<PathBuf> {
    let Some(data) = samples("pcap") else { return Vec::new() };
    let mut found = Vec::new();
    let mut directories = vec![data];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|ending| ending == "pcap" || ending == "pcapng") {
                found.push(path);
            }
        }
    }
    assert!(found.len() > 50, "{} captures", found.len());
    found.sort();
    found
}

#[test]
fn every_capture_has_the_frames_and_bytes_that_capinfos_counts() {
    let captures = captures();
    if !has_programs(&["capinfos"]) {
        return;
    }
    for path in captures {
        let (mut frames, mut bytes) = (0_u64, 0_u64);
        let mut capture = CaptureFile::open(&path).unwrap();
        // Of a truncated capture both programs count the frames before its end.
        while let Ok(NextFrame::Frame(frame)) = capture.next() {
            frames += 1;
            bytes += u64::from(frame.wire_length);
        }
        let counted =
            Command::new("capinfos").args(["-T", "-r", "-M", "-c", "-d"]).arg(&path).output().unwrap();
        let counted = String::from_utf8(counted.stdout).unwrap();
        let fields: Vec<&str> = counted.trim().rsplit('\t').take(2).collect();
        assert_eq!([bytes.to_string(), frames.to_string()], fields[..], "{}: {counted}", path.display());
    }
}

/// What both decoders report: addresses, hop limit, ports, flags, sequence numbers, payload.
#[derive(Debug, PartialEq, Eq)]
struct DecodedFields {
    source: IpAddr,
    destination: IpAddr,
    ttl: u8,
    ports: (u16, u16),
    numbers: (u32, u32, u16),
    flags: u8,
    payload: Vec<u8>,
}

fn decode_with_etherparse(packet: &SlicedPacket<'_>) -> Option<DecodedFields> {
    let (source, destination, ttl) = match packet.net.as_ref()? {
        NetSlice::Ipv4(ip) => {
            let header = ip.header();
            (header.source_addr().into(), header.destination_addr().into(), header.ttl())
        }
        NetSlice::Ipv6(ip) => {
            let header = ip.header();
            let (source, destination) = (header.source_addr(), header.destination_addr());
            (source.to_canonical(), destination.to_canonical(), header.hop_limit())
        }
        NetSlice::Arp(_) => return None,
    };
    let read = DecodedFields {
        source,
        destination,
        ttl,
        ports: (0, 0),
        numbers: (0, 0, 0),
        flags: 0,
        payload: vec![],
    };
    Some(match packet.transport.as_ref()? {
        TransportSlice::Tcp(tcp) => DecodedFields {
            ports: (tcp.source_port(), tcp.destination_port()),
            numbers: (tcp.sequence_number(), tcp.acknowledgment_number(), tcp.window_size()),
            flags: tcp.slice()[13],
            payload: tcp.payload().to_vec(),
            ..read
        },
        TransportSlice::Udp(udp) => DecodedFields {
            ports: (udp.source_port(), udp.destination_port()),
            payload: udp.payload().to_vec(),
            ..read
        },
        _ => return None,
    })
}

fn decode_with_sensor(packet: &Packet<'_>) -> Option<DecodedFields> {
    let header = &packet.header;
    let read = DecodedFields {
        source: header.source,
        destination: header.destination,
        ttl: header.ttl,
        ports: (0, 0),
        numbers: (0, 0, 0),
        flags: 0,
        payload: packet.payload.to_vec(),
    };
    Some(match &header.transport {
        Transport::Tcp(tcp) => DecodedFields {
            ports: (tcp.source_port, tcp.destination_port),
            numbers: (tcp.sequence, tcp.acknowledgement, tcp.window),
            flags: tcp.flags.0,
            ..read
        },
        Transport::Udp(udp) => DecodedFields { ports: (udp.source_port, udp.destination_port), ..read },
        _ => return None,
    })
}

/// Asserts that both decoders read the same if both read TCP or UDP. Returns whether they did.
fn assert_same_fields(frame: &[u8], link: LinkType) -> bool {
    let sliced = match link {
        LinkType::Ethernet => SlicedPacket::from_ethernet(frame),
        LinkType::RawIp => SlicedPacket::from_ip(frame),
        LinkType::LinuxSll => SlicedPacket::from_linux_sll(frame),
        _ => return false,
    };
    let theirs = sliced.ok().filter(|sliced| !sliced.is_ip_payload_fragmented());
    let theirs = theirs.as_ref().and_then(decode_with_etherparse);
    let ours = match decode(frame, link) {
        // etherparse does not decode tunnels.
        Ok(Decoded::Packet(packet)) if packet.header.tunnel.is_some() => return false,
        Ok(Decoded::Packet(packet)) => decode_with_sensor(&packet),
        _ => None,
    };
    if let (Some(ours), Some(theirs)) = (&ours, &theirs) {
        assert_eq!(ours, theirs, "{frame:02x?}");
    }
    ours.is_some() && theirs.is_some()
}

#[test]
fn every_packet_of_every_capture_is_decoded_like_by_etherparse() {
    let captures = captures();
    let (mut agreed, mut only_ours, mut only_theirs) = (0_u64, 0_u64, 0_u64);
    for path in &captures {
        let mut capture = CaptureFile::open(path).unwrap();
        while let Ok(NextFrame::Frame(frame)) = capture.next() {
            if assert_same_fields(frame.bytes, frame.link) {
                agreed += 1;
                continue;
            }
            let sliced = match frame.link {
                LinkType::Ethernet => SlicedPacket::from_ethernet(frame.bytes),
                LinkType::RawIp => SlicedPacket::from_ip(frame.bytes),
                LinkType::LinuxSll => SlicedPacket::from_linux_sll(frame.bytes),
                _ => continue,
            };
            let theirs = sliced.ok().filter(|sliced| !sliced.is_ip_payload_fragmented());
            match (decode(frame.bytes, frame.link), theirs.as_ref().and_then(decode_with_etherparse)) {
                (Ok(Decoded::Packet(packet)), None) => {
                    only_ours += u64::from(decode_with_sensor(&packet).is_some())
                }
                (Ok(Decoded::Packet(packet)), Some(_)) if packet.header.tunnel.is_some() => {}
                (ours, Some(theirs)) => {
                    only_theirs += 1;
                    println!("{}: only etherparse reads {theirs:?}, we {ours:?}", path.display());
                }
                _ => {}
            }
        }
    }
    println!("{agreed} packets read alike, {only_ours} by us alone, {only_theirs} by etherparse alone");
    if !captures.is_empty() {
        assert!(agreed > 100_000, "{agreed}");
        assert_eq!(only_theirs, 0, "packets that we cannot read");
    }
}

/// Returns an Ethernet frame with IPv4 or IPv6 and TCP or UDP, as etherparse builds it.
fn build_frame(version_6: bool, tcp: bool, tags: usize, payload: &[u8]) -> Vec<u8> {
    use etherparse::PacketBuilder;
    let link = PacketBuilder::ethernet2([2; 6], [4; 6]);
    let mut bytes = Vec::new();
    let ip = match (version_6, tags) {
        (false, 0) => link.ipv4([192, 0, 2, 1], [192, 0, 2, 2], 61),
        (true, 0) => link.ipv6([0x20; 16], [0x30; 16], 61),
        (false, _) => link.single_vlan(7.try_into().unwrap()).ipv4([192, 0, 2, 1], [192, 0, 2, 2], 61),
        (true, _) => link.single_vlan(7.try_into().unwrap()).ipv6([0x20; 16], [0x30; 16], 61),
    };
    if tcp {
        ip.tcp(40_000, 443, 7, 1_024).ack(9).psh().write(&mut bytes, payload).unwrap();
    } else {
        ip.udp(40_000, 53).write(&mut bytes, payload).unwrap();
    }
    bytes
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn built_and_damaged_packets_are_decoded_like_by_etherparse(
        version_6: bool,
        tcp: bool,
        tags in 0_usize..2,
        payload in proptest::collection::vec(any::<u8>(), 0..80),
        damage in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
        cut: prop::sample::Index,
        is_cut: bool,
    ) {
        let mut frame = build_frame(version_6, tcp, tags, &payload);
        prop_assert!(assert_same_fields(&frame, LinkType::Ethernet));
        for (at, value) in damage {
            let at = at.index(frame.len());
            frame[at] = value;
        }
        if is_cut {
            frame.truncate(cut.index(frame.len()));
        }
        assert_same_fields(&frame, LinkType::Ethernet);
    }
}
