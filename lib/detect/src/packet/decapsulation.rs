//! Strips capture headers that only occur in capture files: Wi-Fi, PPP and firewall logs. The frame inside is
//! returned in a form that [`decode`](super::decode) reads.
//!
//! The numbers are link types of the registry at tcpdump.org/linktypes.html, which describes each of these
//! headers.

mod firewalls;
mod ppp;
mod wifi;

use super::{LinkType, read::be16};
use std::ops::Range;

/// Maximum number of nested headers that name the link type of their content.
const MAX_NESTED: usize = 4;

/// The content of a frame from a capture file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decapsulated {
    /// A frame of this link type in this range of bytes.
    Frame(LinkType, Range<usize>),
    /// No packet: for example a management frame of Wi-Fi or PPP.
    Nothing,
    /// Encrypted data that needs the key of the network.
    Encrypted,
}

/// The result of stripping one header.
enum Stripped {
    /// A frame of this link type, which begins at this offset.
    Frame(LinkType, usize),
    /// Data at this offset whose link type number is stated by the header.
    Nested(u32, usize),
    Nothing,
    Encrypted,
}

/// Finds the frame inside a captured frame of link type `number`. If MAC addresses are not directly before
/// the ethertype, they are copied there, which overwrites bytes of the stripped header.
#[must_use]
pub fn decapsulate(mut number: u32, frame: &mut [u8]) -> Decapsulated {
    let mut start = 0;
    for _ in 0..MAX_NESTED {
        let Some(rest) = frame.get_mut(start..) else { return Decapsulated::Nothing };
        match strip_header(number, rest) {
            None => return Decapsulated::Frame(LinkType::from_pcap(number), start..frame.len()),
            Some(Stripped::Frame(link, at)) => {
                return Decapsulated::Frame(link, start.saturating_add(at).min(frame.len())..frame.len());
            }
            Some(Stripped::Nested(inner, at)) => (number, start) = (inner, start.saturating_add(at)),
            Some(Stripped::Nothing) => return Decapsulated::Nothing,
            Some(Stripped::Encrypted) => return Decapsulated::Encrypted,
        }
    }
    Decapsulated::Nothing
}

/// Strips one header. Returns `None` if frames of this link type have no capture header.
fn strip_header(number: u32, frame: &mut [u8]) -> Option<Stripped> {
    Some(match number {
        // Per-Packet Information: the header contains its length and the link type of the content.
        192 => match (le16(frame, 2), le32(frame, 4)) {
            (Some(length), Some(inner)) => Stripped::Nested(inner, usize::from(length).max(8)),
            _ => Stripped::Nothing,
        },
        // Apple's packet metadata, which names the process that a packet belongs to.
        258 => match (le32(frame, 0), le32(frame, 8)) {
            (Some(length), Some(inner)) => {
                Stripped::Nested(inner, usize::try_from(length).unwrap_or(usize::MAX).clamp(12, 4_096))
            }
            _ => Stripped::Nothing,
        },
        105 | 119 | 127 | 163 => wifi::strip_header(number, frame),
        9 | 50 | 51 | 104 | 166 | 204 => ppp::strip_header(number, frame),
        109 | 117 | 178 | 179 | 181 | 239 => firewalls::strip_header(number, frame),
        // SLIP: a direction byte and fifteen bytes of the compressed header.
        8 => Stripped::Frame(LinkType::RawIp, 16),
        // Tags of an Ethernet switch chip (DSA), behind the addresses or before them.
        281 | 284 => strip_switch_tag(frame, 4),
        285 => strip_switch_tag(frame, 8),
        282 => Stripped::Frame(LinkType::Ethernet, 4),
        _ => return None,
    })
}

/// Moves the addresses of an Ethernet frame over the tag of `tag` bytes after them.
fn strip_switch_tag(frame: &mut [u8], tag: usize) -> Stripped {
    if frame.len() < 12 + tag {
        return Stripped::Nothing;
    }
    frame.copy_within(..12, tag);
    Stripped::Frame(LinkType::Ethernet, tag)
}

fn le16(bytes: &[u8], at: usize) -> Option<u16> {
    be16(bytes, at).map(u16::swap_bytes)
}

fn le32(bytes: &[u8], at: usize) -> Option<u32> {
    super::read::be32(bytes, at).map(u32::swap_bytes)
}

#[cfg(test)]
mod tests;
