//! Headers of packets logged by firewalls: `pflog0` and `enc0` of the BSDs (pfSense, OPNsense), `nflog` of
//! Linux, Juniper interfaces.

use super::{Stripped, le16, ppp};
use crate::packet::{LinkType, read::be16};

/// The attribute that contains the packet (`NFULA_PAYLOAD`).
const NFLOG_PAYLOAD: u16 = 9;
const JUNIPER_MAGIC: [u8; 3] = *b"MGC";
/// Flags in Juniper's header: an extension follows; the packet has no link layer.
const JUNIPER_EXTENDED: u8 = 0x80;
const JUNIPER_BARE: u8 = 0x02;

pub(super) fn strip_header(number: u32, frame: &[u8]) -> Stripped {
    match number {
        // Address family, security parameter index and flags.
        109 => Stripped::Frame(LinkType::RawIp, 12),
        // The first byte is the length of the header without its padding.
        117 => frame.first().map_or(Stripped::Nothing, |length| {
            Stripped::Frame(LinkType::RawIp, usize::from(*length).next_multiple_of(4))
        }),
        239 => nflog(frame),
        _ => juniper(number, frame),
    }
}

/// Finds the packet among the attributes. Their lengths and types are in the byte order of the host that
/// wrote them. The first attribute is always shorter than 256 bytes, so its first byte is 0 only in
/// big-endian order.
fn nflog(frame: &[u8]) -> Stripped {
    let number = if frame.get(4) == Some(&0) { be16 } else { le16 };
    let mut at = 4;
    while let (Some(length), Some(kind)) = (number(frame, at), number(frame, at + 2)) {
        if kind == NFLOG_PAYLOAD {
            return Stripped::Frame(LinkType::RawIp, at + 4);
        }
        at += usize::from(length).max(4).next_multiple_of(4);
    }
    Stripped::Nothing
}

fn juniper(number: u32, frame: &[u8]) -> Stripped {
    let Some(flags) = frame.strip_prefix(&JUNIPER_MAGIC).and_then(<[u8]>::first) else {
        return Stripped::Nothing;
    };
    let more = if flags & JUNIPER_EXTENDED == 0 { 0 } else { 2 + be16(frame, 4).map_or(0, usize::from) };
    let start = 4 + more;
    if flags & JUNIPER_BARE != 0 {
        return Stripped::Frame(LinkType::RawIp, start + 4);
    }
    let inner = match number {
        178 => return Stripped::Frame(LinkType::Ethernet, start),
        179 => 9,
        _ => 104,
    };
    match frame.get(start..).map(|rest| ppp::strip_header(inner, rest)) {
        Some(Stripped::Frame(link, at)) => Stripped::Frame(link, start + at),
        _ => Stripped::Nothing,
    }
}
