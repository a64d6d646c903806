//! Verifies checksums and parses TCP options of any frame: a correct checksum is no longer correct after one
//! bit has been flipped.
#![cfg_attr(fuzzing, no_main)]

use netguard_detect::packet::{ChecksumStatus, Decoded, LinkType, decode, verify_checksums};
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u8, u16, u8, &[u8])| {
    let (link, at, bit, frame) = input;
    let link = LinkType::from_pcap(u32::from(link));
    let Ok(Decoded::Packet(packet)) = decode(frame, link) else { return };
    let _ = packet.tcp_options();
    if verify_checksums(&packet) != ChecksumStatus::Valid {
        return;
    }
    let mut flipped = frame.to_vec();
    let Some(byte) = flipped.get_mut(usize::from(at)) else { return };
    *byte ^= 1 << (bit & 7);
    let Ok(Decoded::Packet(other)) = decode(&flipped, link) else { return };
    // Compare only if the lengths and the pseudo-header are unchanged, so that the sum covers the same bytes.
    let is_comparable = other.segment().len() == packet.segment().len()
        && other.transport_length == packet.transport_length
        && other.header.transport == packet.header.transport
        && other.header.source == packet.header.source
        && other.header.destination == packet.header.destination;
    if is_comparable && other.payload != packet.payload {
        assert_ne!(verify_checksums(&other), ChecksumStatus::Valid);
    }
});
