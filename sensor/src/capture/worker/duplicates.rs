//! Recognises packets that pass two captured interfaces of one host, such as a container's and the uplink, so that each
//! counts once.
//!
//! Packets are compared by everything that routers and bridges leave unchanged, up to the 40th byte behind the IP
//! header. A packet counts at the interface that showed it first. The same bytes again at that interface are another
//! packet, such as a retransmission. So the sensor need not know how interfaces are connected.
//!
//! Invariants: memory is fixed, with one lookup a packet; the hash is keyed, so that nobody can craft packets that hide
//! others. A packet that address translation changed, or that was segmented differently on the two interfaces, counts
//! at both.

use crate::frame::Frame;
use foldhash::quality::FixedState;
use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;
use std::{
    hash::{BuildHasher as _, Hasher as _},
    time::Duration,
};

/// Packets that are remembered: those of 160 ms at 100,000 a second. A packet needs some milliseconds from one
/// interface to the other.
const MAX_PACKETS: usize = 16_384;
/// Longest interval between two interfaces that show the same packet. Rings are read one after the other, and the
/// kernel keeps blocks for up to 120 ms; on a host under load it takes longer.
const MAX_INTERVAL: Duration = Duration::from_millis(500);
/// Bytes compared after the IP header: a whole TCP header, and enough to distinguish datagrams of the same size.
const COMPARED_PAYLOAD_BYTES: usize = 40;
/// Bytes compared of frames that are not IP.
const COMPARED_OTHER_BYTES: usize = 64;

#[derive(Debug, Clone, Copy, Default)]
struct SeenPacket {
    tag: u32,
    interface: u32,
    at: Timestamp,
}

/// The packets seen last, with the interface that showed each.
#[derive(Debug)]
pub(super) struct DuplicateFilter {
    seed: u64,
    packets: Vec<SeenPacket>,
}

impl DuplicateFilter {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, packets: vec![SeenPacket::default(); MAX_PACKETS] }
    }

    /// Whether another interface has just shown this packet.
    pub(super) fn is_duplicate(&mut self, frame: &Frame<'_>, interface: u32) -> bool {
        let mut hasher = FixedState::with_seed(self.seed).build_hasher();
        hash_packet(frame, &mut hasher);
        let hash = hasher.finish();
        let (tag, slot) = (hash >> 32, hash & (MAX_PACKETS as u64 - 1));
        let tag = u32::try_from(tag).unwrap_or_default();
        let Some(seen) = usize::try_from(slot).ok().and_then(|slot| self.packets.get_mut(slot)) else {
            return false;
        };
        let interval = frame.at.since(seen.at).max(seen.at.since(frame.at));
        if seen.tag == tag && seen.interface != interface && interval <= MAX_INTERVAL {
            return true;
        }
        *seen = SeenPacket { tag, interface, at: frame.at };
        false
    }
}

/// Hashes the bytes that stay the same from one interface to the next. These exclude the link header, TTL or hop limit,
/// and the checksums of the IP and transport headers, which a network interface may write later.
fn hash_packet(frame: &Frame<'_>, hasher: &mut impl std::hash::Hasher) {
    let mut put = |bytes: &[u8], range: std::ops::Range<usize>| {
        let end = range.end.min(bytes.len());
        hasher.write(bytes.get(range.start..end).unwrap_or_default());
    };
    let Some((version, packet)) = ip_packet(frame) else { return put(frame.bytes, 0..COMPARED_OTHER_BYTES) };
    let (protocol, payload) = if version == 4 {
        put(packet, 0..8);
        put(packet, 9..10);
        put(packet, 12..20);
        let header = usize::from(packet.first().copied().unwrap_or(0) & 15) * 4;
        (packet.get(9), packet.get(header..))
    } else {
        put(packet, 0..7);
        put(packet, 8..40);
        (packet.get(6), packet.get(40..))
    };
    let payload = payload.unwrap_or_default();
    let checksum = match protocol {
        Some(6) => 16..18,
        Some(17) => 6..8,
        Some(1 | 58) => 2..4,
        _ => COMPARED_PAYLOAD_BYTES..COMPARED_PAYLOAD_BYTES,
    };
    put(payload, 0..checksum.start);
    put(payload, checksum.end..COMPARED_PAYLOAD_BYTES);
}

/// Returns the IP version and the packet of a frame, after up to two VLAN tags.
fn ip_packet<'a>(frame: &Frame<'a>) -> Option<(u8, &'a [u8])> {
    let mut bytes = frame.bytes;
    if frame.link == LinkType::Ethernet {
        bytes = bytes.get(12..)?;
        for _ in 0..3 {
            let (kind, rest) = bytes.split_at_checked(2)?;
            match kind {
                [0x81, 0x00] | [0x88, 0xa8] => bytes = rest.get(2..)?,
                [0x08, 0x00] | [0x86, 0xdd] => {
                    bytes = rest;
                    break;
                }
                _ => return None,
            }
        }
    }
    match bytes.first()? >> 4 {
        4 => Some((4, bytes)),
        6 => Some((6, bytes)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet(id: u8, ttl: u8, checksum: u8) -> Vec<u8> {
        let mut packet = vec![0x45, 0, 0, 40, 0, id, 0, 0, ttl, 6, checksum, 0, 10, 0, 0, 1, 10, 0, 0, 2];
        packet.extend([0, 80, 0, 90, 0, 0, 0, 1, 0, 0, 0, 2, 0x50, 0x10, 0, 0, checksum, checksum, 0, 0]);
        packet
    }

    fn ethernet(packet: &[u8], mac: u8, tags: usize) -> Vec<u8> {
        let mut frame = vec![mac; 12];
        for _ in 0..tags {
            frame.extend([0x81, 0, 0, 5]);
        }
        frame.extend([8, 0]);
        frame.extend(packet);
        frame
    }

    #[test]
    fn the_number_of_remembered_packets_is_bounded() {
        let mut duplicates = DuplicateFilter::new(7);
        let at = Timestamp::from_secs(1_000);
        let numbered = |number: u32| {
            let mut packet = packet(1, 64, 3);
            packet.truncate(24);
            packet.extend(number.to_be_bytes());
            packet
        };
        let many = 4 * u32::try_from(MAX_PACKETS).unwrap();
        for number in 0..many {
            duplicates.is_duplicate(&Frame::new(at, LinkType::RawIp, &numbered(number), 40), 1);
        }
        assert_eq!((duplicates.packets.len(), duplicates.packets.capacity()), (MAX_PACKETS, MAX_PACKETS));
        let repeated = (0..many)
            .filter(|number| {
                duplicates.is_duplicate(&Frame::new(at, LinkType::RawIp, &numbered(*number), 40), 2)
            })
            .count();
        assert!((1..=MAX_PACKETS).contains(&repeated), "{repeated}");
    }

    #[test]
    fn a_packet_counts_at_the_first_interface_and_again_when_it_is_retransmitted() {
        let mut duplicates = DuplicateFilter::new(7);
        let mut seen = |at: u64, bytes: &[u8], link, interface| {
            let at = Timestamp::from_micros(1_000_000_000 + at);
            duplicates.is_duplicate(&Frame::new(at, link, bytes, 60), interface)
        };
        use LinkType::{Ethernet, RawIp};
        let uplink = ethernet(&packet(1, 64, 3), 1, 0);
        assert!(!seen(0, &uplink, Ethernet, 1));
        assert!(
            seen(900, &ethernet(&packet(1, 63, 9), 2, 0), Ethernet, 2),
            "routed, its checksum not yet written"
        );
        assert!(seen(900, &ethernet(&packet(1, 63, 9), 2, 1), Ethernet, 3), "tagged");
        assert!(seen(900, &packet(1, 63, 9), RawIp, 4), "without a link header");
        assert!(!seen(1_000, &uplink, Ethernet, 1), "sent again");
        assert!(seen(1_100, &ethernet(&packet(1, 63, 3), 2, 0), Ethernet, 2));
        assert!(!seen(1_200, &ethernet(&packet(2, 64, 3), 2, 0), Ethernet, 2), "the next packet");
        assert!(!seen(2_000_000, &packet(1, 63, 9), RawIp, 4), "long after");
        let arp = [0xff; 42];
        assert!(!seen(2_000_000, &arp, Ethernet, 1));
        assert!(seen(2_000_000, &arp, Ethernet, 2));
        for length in 0..60 {
            // However short a frame is, nothing outside of it is read.
            let _ = seen(3_000_000, uplink.get(..length).unwrap_or_default(), Ethernet, 1);
        }
    }
}
