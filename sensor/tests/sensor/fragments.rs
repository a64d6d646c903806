//! Compares the reassembly of fragments with that of this machine's kernel. A UDP socket behind a veth pair and the
//! sensor's code get the same fragments in the same order; both have to read the same datagrams, or none.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use crate::world::World;
use netguard_core::time::Timestamp;
use netguard_detect::{
    fragments::{FragmentLimits, MalformedFragment, Reassembler},
    packet::{Decoded, LinkType, Transport, decode, decode_reassembled},
};
use netguard_sensor::host_kernel::probe_malformed_ipv6_fragment;
use netguard_testkit::random::SeededRandom;
use netguard_testkit::{
    frame::{FragmentHeader, Route, UDP, fill_checksums, internet_checksum},
    network::{inside, ip},
};
use pnet_datalink::{Channel, Config, DataLinkSender};
use std::{
    net::{Ipv4Addr, Ipv6Addr, UdpSocket},
    time::Duration,
};

const PORT: u16 = 5_353;
const SCRIPTS: u32 = 1_500;
/// Length of the range in which scripts place fragments, in units of 8 bytes.
const UNITS: u64 = 8;

/// A fragment of a datagram: its offset, its bytes, and whether others follow.
struct Fragment {
    offset: u16,
    bytes: Vec<u8>,
    more: bool,
}

struct Endpoints {
    version_6: bool,
    mac: [[u8; 6]; 2],
}

impl Endpoints {
    /// Returns the route of packets without an Ethernet header.
    fn route(&self) -> Route {
        if self.version_6 {
            Route::between(
                Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 1),
                Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 2),
            )
        } else {
            Route::between(Ipv4Addr::new(10, 77, 0, 1), Ipv4Addr::new(10, 77, 0, 2))
        }
    }

    /// Returns the IP packet of a fragment, or of a complete datagram.
    fn packet(&self, id: u32, fragment: &Fragment) -> Vec<u8> {
        let header = FragmentHeader {
            protocol: UDP,
            identification: id,
            offset: fragment.offset,
            is_last: !fragment.more,
        };
        let mut packet = self.route().fragment(&header, &fragment.bytes);
        if !self.version_6 {
            let sum = internet_checksum(&packet[..20]);
            packet[10..12].copy_from_slice(&sum);
        }
        packet
    }

    fn frame(&self, packet: &[u8]) -> Vec<u8> {
        let kind: [u8; 2] = if self.version_6 { [0x86, 0xdd] } else { [8, 0] };
        [&self.mac[1][..], &self.mac[0], &kind, packet].concat()
    }

    /// Returns the header of a datagram of this length. Its checksum is correct for any payload whose words add up to
    /// 0.
    fn udp_header(&self, length: u16) -> Vec<u8> {
        let mut packet = self.route().udp([40_000, PORT], &vec![0; usize::from(length) - 8]);
        fill_checksums(&mut packet);
        let start = if self.version_6 { 40 } else { 20 };
        packet[start..start + 8].to_vec()
    }
}

/// Generates random fragments that fit, overlap, repeat or contradict each other. Their bytes show which one each was.
fn random_fragments(random: &mut SeededRandom, ends: &Endpoints) -> Vec<Fragment> {
    let total = 2 + random.number_below(UNITS - 2);
    let header = ends.udp_header(u16::try_from(total * 8).unwrap());
    let count = 2 + random.number_below(9);
    (0..count)
        .map(|number| {
            // Every third fragment reaches the end, so that some datagrams are completed.
            let start = random.number_below(total);
            let end = if random.number_below(3) == 0 {
                total
            } else {
                (start + 1 + random.number_below(3)).min(UNITS)
            };
            let end = end.max(start + u64::from(random.number_below(20) > 0));
            let mark = u8::try_from(number + 1).unwrap();
            let mut bytes = Vec::new();
            for unit in start..end {
                // Adds up to 0: each word is next to its complement.
                let at = u8::try_from(unit).unwrap();
                bytes.extend(if unit == 0 {
                    header.clone()
                } else {
                    vec![mark, at, !mark, !at, at, mark, !at, !mark]
                });
            }
            let more = if random.number_below(12) == 0 { end == total } else { end != total };
            // Sometimes the length is no multiple of 8.
            if random.number_below(15) == 0 && bytes.len() > 8 {
                bytes.truncate(bytes.len() - 2);
            }
            Fragment { offset: u16::try_from(start * 8).unwrap(), bytes, more }
        })
        .collect()
}

/// Returns the payload that the sensor reads from a datagram, whether it was reassembled or sent whole.
fn payload_of(decoded: Decoded<'_>) -> Option<Vec<u8>> {
    let packet = decoded.packet()?;
    let Transport::Udp(_) = packet.header.transport else { return None };
    let wrong = netguard_detect::packet::verify_checksums(&packet)
        == netguard_detect::packet::ChecksumStatus::Invalid;
    (!wrong).then(|| packet.payload.to_vec())
}

fn compare(
    ends: &Endpoints,
    sender: &mut dyn DataLinkSender,
    socket: &UdpSocket,
    random: &mut SeededRandom,
    malformed_ipv6: MalformedFragment,
) -> (u32, u32) {
    let mut fragments = Reassembler::new(FragmentLimits { malformed_ipv6, ..FragmentLimits::default() }, 7);
    let (mut completed, mut with_overlap) = (0, 0);
    for number in 0..SCRIPTS {
        let script = random_fragments(random, ends);
        let mut expected: Vec<Vec<u8>> = Vec::new();
        for fragment in &script {
            let packet = ends.packet(number, fragment);
            sender.send_to(&ends.frame(&packet), None).unwrap().unwrap();
            let Ok(Decoded::Packet(read)) = decode(&packet, LinkType::RawIp) else { continue };
            let Transport::Fragment(_) = read.header.transport else {
                expected.extend(payload_of(Decoded::Packet(read)));
                continue;
            };
            if let Some(datagram) = fragments.push(&read, true, Timestamp::from_secs(1))
                && let Ok(decoded) = decode_reassembled(&datagram.header, &datagram.payload, datagram.length)
            {
                expected.extend(payload_of(decoded));
            }
        }
        // A complete datagram marks the end: everything before it has arrived.
        let marker = [&ends.udp_header(16)[..], &[0xff, 0, 0, 0xff, 0xff, 0, 0, 0xff]].concat();
        let marker = Fragment { offset: 0, bytes: marker, more: false };
        sender.send_to(&ends.frame(&ends.packet(0xffff_ffff, &marker)), None).unwrap().unwrap();
        let mut received = Vec::new();
        let mut buffer = [0; 2_048];
        loop {
            let length = socket.recv(&mut buffer).unwrap();
            if buffer[..length] == marker.bytes[8..] {
                break;
            }
            received.push(buffer[..length].to_vec());
        }
        let described: Vec<_> =
            script.iter().map(|fragment| (fragment.offset, fragment.bytes.len(), fragment.more)).collect();
        assert_eq!(expected, received, "IPv6: {}; script {number}: {described:?}", ends.version_6);
        completed += u32::try_from(received.len()).unwrap();
        with_overlap = u32::try_from(fragments.counts().overlaps).unwrap();
    }
    (completed, with_overlap)
}

#[test]
fn fragments_are_reassembled_like_by_the_kernel() {
    let Some(world) = World::make("fragments") else { return };
    for (namespace, address) in [(&world.outside, "fd00::1/64"), (&world.host, "fd00::2/64")] {
        ip(namespace, &format!("addr add {address} dev eth0 nodad"));
    }
    let eth0 = || pnet_datalink::interfaces().into_iter().find(|found| found.name == "eth0").unwrap();
    let macs =
        [&world.outside, &world.host].map(|namespace| inside(namespace, || eth0().mac.unwrap().octets()));
    let mut sender =
        inside(&world.outside, || match pnet_datalink::channel(&eth0(), Config::default()).unwrap() {
            Channel::Ethernet(sender, _) => sender,
            _ => panic!("no channel"),
        });
    let sockets = inside(&world.host, || {
        ["10.77.0.2", "fd00::2"].map(|address| {
            let socket = UdpSocket::bind((address, PORT)).unwrap();
            socket.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
            socket
        })
    });
    let malformed_ipv6 = inside(&world.host, || probe_malformed_ipv6_fragment().unwrap());
    println!("a malformed IPv6 fragment on this kernel: {malformed_ipv6:?}");
    let mut random = SeededRandom::new(0x9e37_79b9_7f4a_7c15);
    for (version_6, socket) in [false, true].into_iter().zip(&sockets) {
        let ends = Endpoints { version_6, mac: macs };
        let (completed, overlaps) = compare(&ends, sender.as_mut(), socket, &mut random, malformed_ipv6);
        println!(
            "IPv6 {version_6}: {SCRIPTS} scripts, {completed} datagrams, {overlaps} discarded for overlap"
        );
        assert!(completed > SCRIPTS / 20 && overlaps > SCRIPTS / 20, "{completed} {overlaps}");
    }
}
