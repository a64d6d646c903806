//! Converts IEEE 802.11 frames, with or without radio information before them, to Ethernet frames.

use super::{Stripped, le16, le32};
use crate::packet::{LinkType, read::be32};

/// Flags in the second byte of the frame control field.
const TO_DISTRIBUTION: u8 = 0x01;
const FROM_DISTRIBUTION: u8 = 0x02;
const PROTECTED: u8 = 0x40;
const HIGH_THROUGHPUT: u8 = 0x80;
/// Length of the cipher header before encrypted data. Network interfaces leave it in place after decryption.
const CIPHER_HEADER: usize = 8;
/// Length of the LLC and SNAP headers. Their last two bytes are an ethertype.
const LLC_SNAP: usize = 8;

pub(super) fn strip_header(number: u32, frame: &mut [u8]) -> Stripped {
    let (start, padded) = match number {
        // Radiotap.
        127 => (le16(frame, 2).map(usize::from), is_padded(frame)),
        // Prism header of 144 bytes, unless it is an AVS header under the same number.
        119 if be32(frame, 0).is_none_or(|magic| magic >> 12 != 0x80211) => {
            (le32(frame, 4).and_then(|length| usize::try_from(length).ok()).or(Some(144)), false)
        }
        // The AVS capture header.
        119 | 163 => (be32(frame, 4).and_then(|length| usize::try_from(length).ok()), false),
        _ => (Some(0), false),
    };
    let Some(start) = start else { return Stripped::Nothing };
    let Some(wifi) = frame.get_mut(start..) else { return Stripped::Nothing };
    match to_ethernet(wifi, padded) {
        Stripped::Frame(link, at) => Stripped::Frame(link, start + at),
        other => other,
    }
}

/// Returns whether the data after the 802.11 header is aligned to four bytes. Radiotap has this flag after
/// the optional timestamp.
fn is_padded(frame: &[u8]) -> bool {
    let Some(present) = le32(frame, 4) else { return false };
    let mut at = 8;
    let mut word = present;
    while word >> 31 != 0 {
        let Some(next) = le32(frame, at) else { return false };
        (word, at) = (next, at + 4);
    }
    if present & 1 != 0 {
        at = at.next_multiple_of(8) + 8;
    }
    present & 2 != 0 && frame.get(at).is_some_and(|flags| flags & 0x20 != 0)
}

/// Converts a data frame to an Ethernet frame, as Wi-Fi drivers do (IEEE 802.11 clause 9.3.2). Of an
/// aggregated frame only the first packet is read.
fn to_ethernet(frame: &mut [u8], padded: bool) -> Stripped {
    let (Some(&control), Some(&flags)) = (frame.first(), frame.get(1)) else { return Stripped::Nothing };
    let (kind, subtype) = ((control >> 2) & 3, control >> 4);
    // Management frames, control frames and data frames without data.
    if kind != 2 || subtype & 4 != 0 {
        return Stripped::Nothing;
    }
    let (to, from) = (flags & TO_DISTRIBUTION != 0, flags & FROM_DISTRIBUTION != 0);
    let (has_quality, mut header) = (subtype & 8 != 0, if to && from { 30 } else { 24 });
    let mut aggregated = false;
    if has_quality {
        aggregated = frame.get(header).is_some_and(|quality| quality & 0x80 != 0);
        header += if flags & HIGH_THROUGHPUT != 0 { 6 } else { 2 };
    }
    if padded {
        header = header.next_multiple_of(4);
    }
    let snap_at =
        |at: usize| matches!(frame.get(at..at + LLC_SNAP), Some([0xaa, 0xaa, 3, 0, 0, 0 | 0xf8, ..]));
    // Each packet of an aggregated frame has its own addresses and length.
    let first = header + if aggregated { 14 } else { 0 };
    let packet = if snap_at(first) {
        first + LLC_SNAP
    } else if flags & PROTECTED == 0 {
        return Stripped::Nothing;
    } else if snap_at(first + CIPHER_HEADER) {
        first + CIPHER_HEADER + LLC_SNAP
    } else {
        return Stripped::Encrypted;
    };
    let address = |at: usize| frame.get(at..at + 6).and_then(|bytes| <[u8; 6]>::try_from(bytes).ok());
    let (destination, source) = match (to, from) {
        (false, false) => (4, 10),
        (false, true) => (4, 16),
        (true, false) => (16, 10),
        (true, true) => (16, 24),
    };
    let (Some(destination), Some(source)) = (address(destination), address(source)) else {
        return Stripped::Nothing;
    };
    // Put the addresses before the ethertype, which is right before the packet, as in Ethernet.
    let start = packet - 14;
    if let Some(place) = frame.get_mut(start..start + 12) {
        let (first, second) = place.split_at_mut(6);
        first.copy_from_slice(&destination);
        second.copy_from_slice(&source);
    }
    Stripped::Frame(LinkType::Ethernet, start)
}
