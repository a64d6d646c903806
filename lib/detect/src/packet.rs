//! Decodes captured frames into a [`Packet`]: addresses, ports, flags and lengths of the innermost packet,
//! and the position of its payload.
//!
//! Any input gives a packet, an ARP packet or a [`DecodeError`], never a panic, an endless loop or a read out
//! of bounds. Lengths are taken from the IP header, because a capture may contain less and an Ethernet frame
//! more (padding). Addresses are canonical. At most [`MAX_LAYERS`] layers are decoded. Nothing is allocated.

mod arp;
mod checksum;
mod decapsulation;
mod decoded;
mod dhcp;
mod error;
mod fast;
mod header;
mod icmp;
mod ip_payload;
mod link;
mod martian;
mod mpls;
mod network;
mod options;
mod read;
mod reply;
mod tcp;
mod transport;
mod tunnel;
mod tunnel_origin;
mod walk;
mod walk_state;

pub use arp::{Arp, ArpOperation};
pub use checksum::{ChecksumStatus, verify_checksums};
pub use decapsulation::{Decapsulated, decapsulate};
pub use decoded::{Decoded, Packet};
pub use dhcp::DhcpClient;
pub use error::DecodeError;
pub(crate) use fast::PackedEndpoints;
pub use fast::{EndpointPair, PlainPacket};
pub use header::{FiveTuple, Fragment, Header, Icmp, IcmpMeaning, IcmpQuery, Sctp, Transport, Udp};
pub use link::LinkType;
pub use martian::martian_reason;
pub(crate) use martian::may_be_martian;
pub use network::protocol_behind_extensions;
pub use options::TcpOptions;
pub use tcp::{Tcp, TcpFlags};
pub use tunnel_origin::{Tunnel, TunnelKind};

/// Maximum number of layers in one frame: VLAN tags, MPLS labels, PPPoE sessions, extension headers and
/// tunnels together.
pub const MAX_LAYERS: u32 = 8;

/// Decodes a frame if it is a [`PlainPacket`] of IPv4, and returns its endpoints too. [`decode`] reads these
/// frames and all others.
///
/// IPv4 and IPv6 have a function each: a common one would have to carry the fields of both through every
/// step.
#[must_use]
#[inline(always)]
pub fn decode_plain_ipv4(frame: &[u8], link: LinkType) -> Option<(PlainPacket<'_>, EndpointPair)> {
    if link == LinkType::Ethernet { fast::ipv4(frame) } else { None }
}

/// Decodes a frame if it is a [`PlainPacket`] of IPv6; see [`decode_plain_ipv4`].
#[must_use]
#[inline]
pub fn decode_plain_ipv6(frame: &[u8], link: LinkType) -> Option<(PlainPacket<'_>, EndpointPair)> {
    if link == LinkType::Ethernet { fast::ipv6(frame) } else { None }
}

/// Decodes a plain packet of either IP version.
#[inline]
fn decode_plain(frame: &[u8], link: LinkType) -> Option<(PlainPacket<'_>, EndpointPair)> {
    decode_plain_ipv4(frame, link).or_else(|| decode_plain_ipv6(frame, link))
}

/// Decodes one captured frame.
///
/// Errors: a [`DecodeError`] names the limit or format rule that the frame violates.
#[inline]
pub fn decode(frame: &[u8], link: LinkType) -> Result<Decoded<'_>, DecodeError> {
    match decode_plain(frame, link) {
        Some((plain, _)) => Ok(Decoded::Packet(plain.packet())),
        None => walk::frame(frame, link),
    }
}

/// Decodes a packet that was reassembled from fragments. `header` is the header of its first fragment,
/// `payload` the data after the IP header as far as it was captured without a gap, `length` the number of
/// bytes this data had on the wire.
///
/// Errors: as [`decode`]; a fragment inside a reassembled packet gives [`DecodeError::BadIp`].
pub fn decode_reassembled<'a>(
    header: &Header,
    payload: &'a [u8],
    length: u32,
) -> Result<Decoded<'a>, DecodeError> {
    walk::reassembled(header, payload, length)
}

#[cfg(test)]
mod tests;
