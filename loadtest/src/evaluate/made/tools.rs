//! Packets of tools that write their own headers.

use crate::traffic::{
    Traffic,
    frame::{ACK, Endpoint, FIN, RST, SYN, Segment, tcp_segment},
};
use std::{net::IpAddr, time::Duration};

const TCP: u8 = 6;
/// The options of nmap's SYNs: an MSS of 1,460 bytes.
const MSS: &[u8] = &[2, 4, 5, 0xb4];

/// Sends a segment as nmap does: with a window of 1,024, and an MSS if it is a SYN.
pub(super) fn send_like_nmap(traffic: &mut Traffic, from: Endpoint, to: Endpoint, flags: u8) -> Segment {
    let options = if flags == SYN { MSS } else { &[] };
    send_segment(traffic, from, to, flags, 1_024, options)
}

/// Sends a segment as hping3 does: with a window of 512 and no options.
pub(super) fn send_like_hping3(traffic: &mut Traffic, from: Endpoint, to: Endpoint, flags: u8) -> Segment {
    send_segment(traffic, from, to, flags, 512, &[])
}

fn send_segment(
    traffic: &mut Traffic,
    from: Endpoint,
    to: Endpoint,
    flags: u8,
    window: u16,
    options: &[u8],
) -> Segment {
    let random = traffic.dice.number();
    let sequence = u32::try_from(random >> 32).unwrap_or(0);
    // Both tools write an acknowledgement number, whatever the flags are.
    let acknowledgement = u32::try_from(random & 0xffff_ffff).unwrap_or(0);
    let segment = Segment { flags, sequence, acknowledgement };
    let payload = tcp_segment([from.port, to.port], &segment, window, options);
    traffic.packet(traffic.now(), from.address, to.address, TCP, &payload);
    segment
}

/// Sends a host's answer to a segment for a port without a listener (RFC 9293 section 3.5.2).
pub(super) fn refuse(traffic: &mut Traffic, from: Endpoint, to: Endpoint, refused: &Segment) {
    let at = traffic.now().saturating_add(Duration::from_micros(150));
    let segment = if refused.flags & ACK == 0 {
        let sequence_length = u32::from(refused.flags & (SYN | FIN) != 0);
        Segment {
            flags: RST | ACK,
            sequence: 0,
            acknowledgement: refused.sequence.wrapping_add(sequence_length),
        }
    } else {
        Segment { flags: RST, sequence: refused.acknowledgement, acknowledgement: 0 }
    };
    traffic.segment(at, from, to, &segment, &[]);
}

/// Sends an ICMP message of any type and code, for either IP version. `rest` is everything after the
/// checksum.
pub(super) fn send_icmp(traffic: &mut Traffic, from: IpAddr, to: IpAddr, [kind, code]: [u8; 2], rest: &[u8]) {
    let protocol = if from.is_ipv6() { 58 } else { 1 };
    let mut message = vec![kind, code, 0, 0];
    message.extend_from_slice(rest);
    traffic.packet(traffic.now(), from, to, protocol, &message);
}
