//! Link types in captures from laptops and firewalls. tshark confirms that the frames here are built correctly.

use crate::forms::{
    ByteOrder, DESTINATION, PORTS, SOURCE, TestDirectory, errors, ethernet, has_programs, pcap, ports, scan,
};
use netguard_testkit::programs::program;
use std::{fs, process::Command};

const BASE_STATION: [u8; 6] = [2, 0, 0, 0, 0, 3];
const SNAP: [u8; 8] = [0xaa, 0xaa, 3, 0, 0, 0, 8, 0];

/// A Wi-Fi data frame to a base station, with or without a field for quality of service.
fn wifi(packet: &[u8], quality: bool) -> Vec<u8> {
    let control = if quality { 0x88 } else { 0x08 };
    let header = [&[control, 1, 0, 0][..], &BASE_STATION, &SOURCE, &DESTINATION, &[0, 0]].concat();
    let quality: &[u8] = if quality { &[0, 0] } else { &[] };
    [&header[..], quality, &SNAP, packet].concat()
}

/// A Wi-Fi data frame from a base station, as a laptop receives it.
fn wifi_down(packet: &[u8]) -> Vec<u8> {
    [&[0x08, 2, 0, 0][..], &DESTINATION, &BASE_STATION, &SOURCE, &[0, 0], &SNAP, packet].concat()
}

/// A frame with a radiotap header, whose flags say that the Wi-Fi header is padded to four bytes.
fn padded(packet: &[u8]) -> Vec<u8> {
    let frame = wifi(packet, true);
    let (header, rest) = frame.split_at(26);
    [&[0, 0, 9, 0, 2, 0, 0, 0, 0x20][..], header, &[0, 0], rest].concat()
}

fn before(header: &[u8], packet: &[u8]) -> Vec<u8> {
    [header, packet].concat()
}

fn pktap(packet: &[u8]) -> Vec<u8> {
    let mut header = [108_u32, 1, 1].map(u32::to_le_bytes).concat();
    header.extend(b"en0");
    header.resize(108, 0);
    [header, ethernet(packet)].concat()
}

fn pflog(packet: &[u8]) -> Vec<u8> {
    let mut header = vec![61, 2, 0, 0];
    header.extend(b"em0");
    header.resize(64, 0);
    [header, packet.to_vec()].concat()
}

fn nflog(packet: &[u8]) -> Vec<u8> {
    let length = u16::try_from(packet.len() + 4).unwrap().to_le_bytes();
    let head = [2, 0, 0, 5, 8, 0, 1, 0, 8, 0, 1, 0, 6, 0, 10, 0, b'a', 0, 0, 0, length[0], length[1], 9, 0];
    before(&head, packet)
}

fn tagged(tag: &[u8], packet: &[u8]) -> Vec<u8> {
    [&DESTINATION[..], &SOURCE, tag, &[8, 0], packet].concat()
}

type Wrap = fn(&[u8]) -> Vec<u8>;

const LINKS: &[(u32, &str, Wrap)] = &[
    (0, "BSD loopback", |packet| before(&[2, 0, 0, 0], packet)),
    (8, "SLIP", |packet| before(&[0; 16], packet)),
    (9, "PPP", |packet| before(&[0, 0x21], packet)),
    (9, "PPP with address and control", |packet| before(&[0xff, 3, 0, 0x21], packet)),
    (9, "PPP with a short protocol", |packet| before(&[0x21], packet)),
    (50, "PPP in HDLC's frames", |packet| before(&[0xff, 3, 0, 0x21], packet)),
    (50, "Cisco HDLC among PPP", |packet| before(&[0x0f, 0, 8, 0], packet)),
    (51, "PPPoE's sessions", |packet| before(&[0x11, 0, 0, 1, 0, 42, 0, 0x21], packet)),
    (101, "bare IP", |packet| packet.to_vec()),
    (104, "Cisco HDLC", |packet| before(&[0x0f, 0, 8, 0], packet)),
    (105, "Wi-Fi", |packet| wifi(packet, false)),
    (105, "Wi-Fi with quality of service", |packet| wifi(packet, true)),
    (105, "Wi-Fi from a base station", wifi_down),
    (109, "enc0", |packet| before(&[2, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0], packet)),
    (113, "cooked", |packet| before(&[0, 0, 0, 1, 0, 6, 2, 0, 0, 0, 0, 2, 0, 0, 8, 0], packet)),
    (117, "pflog0", pflog),
    (119, "Prism's", |packet| {
        let mut header = [0x41_u32, 144].map(u32::to_le_bytes).concat();
        header.resize(144, 0);
        before(&header, &wifi(packet, false))
    }),
    (127, "radiotap", |packet| before(&[0, 0, 8, 0, 0, 0, 0, 0], &wifi(packet, false))),
    (127, "radiotap with padding", padded),
    (163, "AVS", |packet| {
        let mut header = [0x8021_1001_u32, 64].map(u32::to_be_bytes).concat();
        header.resize(64, 0);
        before(&header, &wifi(packet, false))
    }),
    (166, "PPP of pppd", |packet| before(&[1, 3, 0, 0x21], packet)),
    (178, "Juniper's Ethernet", |packet| before(b"MGC\x01", &ethernet(packet))),
    (178, "Juniper's Ethernet with more", |packet| {
        before(b"MGC\x81\0\x06\x01\x04\0\0\0\x01", &ethernet(packet))
    }),
    (192, "PPI", |packet| before(&[0, 0, 8, 0, 105, 0, 0, 0], &wifi(packet, false))),
    (204, "PPP with a direction", |packet| before(&[0, 0, 0x21], packet)),
    (239, "nflog", nflog),
    (258, "pktap", pktap),
    (276, "cooked 2", |packet| before(&[8, 0, 0, 0, 0, 0, 0, 2, 0, 1, 0, 6, 2, 0, 0, 0, 0, 2, 0, 0], packet)),
    (282, "Broadcom's tag before", |packet| before(&[0, 0, 0, 1], &ethernet(packet))),
    (281, "Broadcom's tag", |packet| tagged(&[0, 0, 0, 1], packet)),
    (284, "Marvell's tag", |packet| tagged(&[0xc0, 0x08, 0, 0], packet)),
    (285, "Marvell's tag with an ethertype", |packet| tagged(&[0xda, 0xda, 0, 0, 0xc0, 0x08, 0, 0], packet)),
];

#[test]
fn link_types_of_laptops_and_firewalls_are_read() {
    let place = TestDirectory::new();
    for (link, name, wrap) in LINKS {
        fs::write(place.at("wrapped"), pcap(*link, ByteOrder::Little, &scan(wrap))).unwrap();
        let output = place.read("wrapped");
        assert!(output.status.success() && errors(&output).is_empty(), "{link} {name}: {}", errors(&output));
        assert_eq!(ports(&output), (1..=PORTS).collect::<Vec<_>>(), "{link} {name}");
    }
}

/// Our own decoder cannot show that a frame is built correctly.
#[test]
fn other_programs_can_read_the_frames_of_these_tests() {
    if !has_programs(&["tshark", "tcpdump"]) {
        return;
    }
    let place = TestDirectory::new();
    let lines = |program: &str, arguments: &[&str], text: &str| {
        let read = Command::new(program).args(arguments).arg("-r").arg(place.at("wrapped")).output().unwrap();
        String::from_utf8(read.stdout).unwrap().lines().filter(|line| line.contains(text)).count()
    };
    let mut wrong = Vec::new();
    for (link, name, wrap) in LINKS {
        fs::write(place.at("wrapped"), pcap(*link, ByteOrder::Little, &scan(wrap))).unwrap();
        // Each program knows link types that the other does not. tcpdump starts faster.
        let all = usize::from(PORTS);
        if lines("tcpdump", &["-nn"], "Flags [S]") != all
            && lines("tshark", &["-T", "fields", "-e", "tcp.srcport"], "40000") != all
        {
            wrong.push(format!("{link} {name}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn a_filter_applies_to_the_packet_inside_any_frame() {
    let place = TestDirectory::new();
    fs::write(place.at("wrapped"), pcap(105, ByteOrder::Little, &scan(wifi_down))).unwrap();
    let mut command = Command::new(program("sensor"));
    let output = command
        .arg("--read")
        .arg(place.at("wrapped"))
        .args(["--filter", "tcp dst port 22"])
        .output()
        .unwrap();
    assert_eq!(ports(&output), [22], "{}", errors(&output));
}
