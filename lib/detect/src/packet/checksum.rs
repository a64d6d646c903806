//! Verifies checksums.

use super::{Packet, Transport};
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// The result of checking a packet's checksums.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChecksumStatus {
    Valid,
    /// The packet has no checksum, or was not captured completely.
    Unknown,
    /// Only the pseudo-header is summed: the sender's network interface was to complete the checksum
    /// (`CHECKSUM_PARTIAL` in Linux). A sender can also forge this to make a receiver drop the packet.
    Partial,
    /// The checksum of the IPv4 header is wrong: every router drops the packet.
    InvalidIpHeader,
    /// The checksum of the transport header is wrong: the receiver drops the packet.
    Invalid,
}

const IPV4_HEADER: usize = 20;
const ROUTING_HEADER: u8 = 43;

/// Verifies the checksums of a packet: IPv4 header (RFC 791), TCP, UDP, ICMP and ICMPv6 (RFC 1071, RFC 8200
/// section 8.1). Reads every byte of the packet.
#[must_use]
pub fn verify_checksums(packet: &Packet<'_>) -> ChecksumStatus {
    if has_invalid_ip_checksum(packet) {
        return ChecksumStatus::InvalidIpHeader;
    }
    let segment = packet.segment();
    let Some(length) = packet.transport_length else { return ChecksumStatus::Unknown };
    let header = &packet.header;
    let (length, at) = match &header.transport {
        Transport::Tcp(_) => (length, 16),
        Transport::Udp(udp) => (udp.payload_length.saturating_add(8), 6),
        Transport::Icmp(_) => (length, 2),
        Transport::Sctp(_) | Transport::Fragment(_) | Transport::Other => return ChecksumStatus::Unknown,
    };
    let Some(segment) = usize::try_from(length).ok().and_then(|length| segment.get(..length)) else {
        return ChecksumStatus::Unknown;
    };
    let Some(stored) = segment.get(at..).and_then(|rest| rest.first_chunk()) else {
        return ChecksumStatus::Unknown;
    };
    let stored = u16::from_be_bytes(*stored);
    if stored == 0 && matches!(header.transport, Transport::Udp(_)) && header.source.is_ipv4() {
        // The sender computed none (RFC 768). IPv6 receivers drop such packets (RFC 8200 section 8.1).
        return ChecksumStatus::Unknown;
    }
    let pseudo = if header.protocol == Protocol::ICMP { 0 } else { pseudo_header(packet, length) };
    if fold(pseudo + sum_words(segment)) == 0xffff {
        ChecksumStatus::Valid
    } else if has_remaining_hops(packet) {
        // The pseudo-header contains the final destination of the route, which is not in the IPv6 header yet.
        ChecksumStatus::Unknown
    } else if pseudo != 0 && stored == fold(pseudo) {
        ChecksumStatus::Partial
    } else {
        ChecksumStatus::Invalid
    }
}

fn has_invalid_ip_checksum(packet: &Packet<'_>) -> bool {
    let network = packet.network;
    let Some(first) = network.first().filter(|_| !packet.reassembled) else { return false };
    if first >> 4 != 4 {
        return false;
    }
    let length = usize::from(first & 0x0f) * 4;
    length >= IPV4_HEADER && network.get(..length).is_some_and(|header| fold(sum_words(header)) != 0xffff)
}

/// Returns whether an IPv6 routing header lists further hops, so that the destination in the IPv6 header is
/// not the final one.
fn has_remaining_hops(packet: &Packet<'_>) -> bool {
    let network = packet.network;
    if packet.reassembled || network.first().is_none_or(|first| first >> 4 != 6) {
        return false;
    }
    let (mut next, mut at) = (network.get(6).copied(), 40);
    while at < packet.transport_at {
        let [Some(after), Some(length), Some(left)] = [0, 1, 3].map(|n| network.get(at + n).copied()) else {
            return false;
        };
        match next {
            Some(ROUTING_HEADER) if left > 0 => return true,
            Some(44) => at += 8,
            Some(51) => at += (usize::from(length) + 2) * 4,
            _ => at += (usize::from(length) + 1) * 8,
        }
        next = Some(after);
    }
    false
}

fn pseudo_header(packet: &Packet<'_>, length: u32) -> u64 {
    let header = &packet.header;
    let address_sum = |address: &IpAddr| match address {
        IpAddr::V4(address) => sum_words(&address.octets()),
        // The header stores IPv4-mapped addresses as IPv4. The missing prefix adds 0xffff, which is zero in
        // one's complement arithmetic.
        IpAddr::V6(address) => sum_words(&address.octets()),
    };
    address_sum(&header.source)
        + address_sum(&header.destination)
        + sum_words(&length.to_be_bytes())
        + sum_words(&[0, header.protocol.0])
}

/// Adds up 16-bit words (RFC 1071) without folding. Reading four bytes at a time gives the same folded
/// result.
fn sum_words(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks::<4>();
    let whole: u64 = words.iter().map(|word| u64::from(u32::from_be_bytes(*word))).sum();
    let mut last = [0; 4];
    for (place, byte) in last.iter_mut().zip(rest) {
        *place = *byte;
    }
    whole + u64::from(u32::from_be_bytes(last))
}

/// Folds a sum to 16 bits by adding the carries to the low end.
fn fold(mut sum: u64) -> u16 {
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    u16::try_from(sum).unwrap_or(0)
}
