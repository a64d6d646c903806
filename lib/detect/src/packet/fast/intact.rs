//! A fast checksum test for plain packets. It does not say which checksum is wrong.

use super::{IPV4_HEADER, PlainPacket};
use netguard_core::net::Protocol;

impl PlainPacket<'_> {
    /// Returns whether no checksum error is visible: the checksums are correct, absent, or the packet was not
    /// captured completely. For packets that fail, [`crate::packet::verify_checksums`] finds the reason.
    #[must_use]
    #[inline]
    pub fn is_intact(&self) -> bool {
        if self.is_ipv4() && fold(sum(self.header_bytes::<IPV4_HEADER>(0))) != 0xffff {
            return false;
        }
        let pseudo_header = match (self.is_ipv4(), self.protocol) {
            // ICMPv4 uses no pseudo-header.
            (true, Protocol::ICMP) => 0,
            (true, _) => sum(self.header_bytes::<8>(12)) + self.length_and_protocol(),
            (false, _) => sum(self.header_bytes::<32>(8)) + self.length_and_protocol(),
        };
        let (at, length) = (self.transport_at(), self.segment_length());
        let has_none =
            self.is_ipv4() && self.protocol == Protocol::UDP && *self.header_bytes(at + 6) == [0, 0];
        let whole = self.network.get(at..).and_then(|rest| rest.get(..length));
        has_none || whole.is_none_or(|segment| fold(pseudo_header + sum(segment)) == 0xffff)
    }

    fn segment_length(&self) -> usize {
        usize::from(self.payload_at - self.transport_at) + usize::from(self.payload)
    }

    fn length_and_protocol(&self) -> u64 {
        let [.., high, low] = self.segment_length().to_be_bytes();
        sum(&[high, low, 0, self.protocol.0])
    }
}

/// Adds up 16-bit words in the byte order of the machine, without folding. Whether the folded sum is 0xffff
/// does not depend on the byte order (RFC 1071 section 2 (B)), nor on reading four bytes at a time.
#[inline]
fn sum(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks::<4>();
    let mut last = [0; 4];
    for (place, byte) in last.iter_mut().zip(rest) {
        *place = *byte;
    }
    let whole: u64 = words.iter().map(|word| u64::from(u32::from_ne_bytes(*word))).sum();
    whole + u64::from(u32::from_ne_bytes(last))
}

/// Folds a sum to 16 bits by adding the carries to the low end. These steps are enough for 2^31 words.
#[inline]
fn fold(sum: u64) -> u64 {
    let sum = (sum & 0xffff_ffff) + (sum >> 32);
    let sum = (sum & 0xffff) + (sum >> 16);
    let sum = (sum & 0xffff) + (sum >> 16);
    (sum & 0xffff) + (sum >> 16)
}
