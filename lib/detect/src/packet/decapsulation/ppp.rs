//! PPP (RFC 1661, framed by RFC 1662 or PPPoE) and Cisco HDLC, which shares its link types.

use super::Stripped;
use crate::packet::{LinkType, link::ethertype, read::be16};

pub(super) fn strip_header(number: u32, frame: &[u8]) -> Stripped {
    match number {
        // A direction byte comes first.
        204 => skip_ppp_header(frame, 1),
        104 => hdlc(frame),
        // The direction replaces the address byte.
        166 => skip_ppp_header(frame, if frame.get(1) == Some(&3) { 2 } else { 1 }),
        // A PPPoE session frame.
        51 => skip_ppp_header(frame, 6),
        // Cisco's unicast and broadcast addresses.
        50 if matches!(frame.first(), Some(0x0f | 0x8f)) => hdlc(frame),
        _ => skip_ppp_header(frame, 0),
    }
}

/// Skips the optional address and control bytes and the PPP protocol, whose first byte some senders omit.
fn skip_ppp_header(frame: &[u8], start: usize) -> Stripped {
    let start = if frame.get(start..start + 2) == Some(&[0xff, 3]) { start + 2 } else { start };
    match frame.get(start..) {
        Some([0, 0x21 | 0x57, ..]) => Stripped::Frame(LinkType::RawIp, start + 2),
        Some([0x21 | 0x57, ..]) => Stripped::Frame(LinkType::RawIp, start + 1),
        _ => Stripped::Nothing,
    }
}

/// Skips Cisco HDLC's address, control and ethertype.
fn hdlc(frame: &[u8]) -> Stripped {
    match be16(frame, 2) {
        Some(ethertype::IPV4 | ethertype::IPV6) => Stripped::Frame(LinkType::RawIp, 4),
        _ => Stripped::Nothing,
    }
}
