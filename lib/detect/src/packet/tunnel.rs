//! Recognises tunnels and decodes their headers.

use super::{
    DecodeError, Packet, Transport, TunnelKind,
    link::{Layer, ethertype},
    read::{be16, be32},
};

/// IP protocol numbers of packets inside packets.
const IPV4: u8 = 4;
const IPV6: u8 = 41;
const GRE: u8 = 47;
const MPLS: u8 = 137;

/// The content of a tunnel packet.
#[derive(Debug, Clone, Copy)]
pub(super) struct TunnelPayload<'a> {
    pub(super) kind: TunnelKind,
    pub(super) id: u32,
    pub(super) layer: Layer,
    pub(super) bytes: &'a [u8],
}

const VXLAN_PORT: u16 = 4_789;
const GENEVE_PORT: u16 = 6_081;

/// Returns whether packets to this UDP port may be tunnel packets.
#[inline]
pub(super) const fn is_tunnel_port(port: u16) -> bool {
    matches!(port, VXLAN_PORT | GENEVE_PORT)
}

/// Returns the content of a tunnel packet, `None` for other packets.
///
/// Errors: the tunnel header violates its specification.
pub(super) fn tunnel_payload<'a>(packet: &Packet<'a>) -> Result<Option<TunnelPayload<'a>>, DecodeError> {
    let bytes = packet.payload;
    match (packet.header.transport, packet.header.protocol.0) {
        (Transport::Udp(udp), _) => match udp.destination_port {
            VXLAN_PORT => vxlan(bytes).map(Some),
            GENEVE_PORT => geneve(bytes).map(Some),
            _ => Ok(None),
        },
        (Transport::Other, IPV4 | IPV6) => {
            let expected = if packet.header.protocol.0 == IPV4 { 4 } else { 6 };
            if bytes.first().is_some_and(|first| first >> 4 != expected) {
                return Err(DecodeError::BadIp);
            }
            Ok(Some(TunnelPayload { kind: TunnelKind::Ip, id: 0, layer: Layer::Ip, bytes }))
        }
        (Transport::Other, GRE) => gre(bytes).map(Some),
        (Transport::Other, MPLS) => {
            Ok(Some(TunnelPayload { kind: TunnelKind::Mpls, id: 0, layer: Layer::Mpls, bytes }))
        }
        _ => Ok(None),
    }
}

fn vxlan(bytes: &[u8]) -> Result<TunnelPayload<'_>, DecodeError> {
    let (header, bytes) = bytes.split_first_chunk::<8>().ok_or(DecodeError::TunnelTruncated)?;
    let [flags, _, _, _, id @ .., _] = *header;
    // Without this flag there is no network identifier, and the packet is not VXLAN (RFC 7348 section 5).
    if flags & 0x08 == 0 {
        return Err(DecodeError::BadTunnel);
    }
    Ok(TunnelPayload { kind: TunnelKind::Vxlan, id: be24(id), layer: Layer::Ethernet, bytes })
}

fn geneve(bytes: &[u8]) -> Result<TunnelPayload<'_>, DecodeError> {
    let (header, rest) = bytes.split_first_chunk::<8>().ok_or(DecodeError::TunnelTruncated)?;
    let [version_and_length, _, high, low, id @ .., _] = *header;
    if version_and_length >> 6 != 0 {
        return Err(DecodeError::BadTunnel);
    }
    let options = usize::from(version_and_length & 0x3f) * 4;
    let bytes = rest.get(options..).ok_or(DecodeError::TunnelTruncated)?;
    let layer = layer(u16::from_be_bytes([high, low]));
    Ok(TunnelPayload { kind: TunnelKind::Geneve, id: be24(id), layer, bytes })
}

/// Decodes version 0 (RFC 2784) with key and sequence number (RFC 2890). Version 1 belongs to PPTP and is not
/// supported.
fn gre(bytes: &[u8]) -> Result<TunnelPayload<'_>, DecodeError> {
    let flags = be16(bytes, 0).ok_or(DecodeError::TunnelTruncated)?;
    let kind = be16(bytes, 2).ok_or(DecodeError::TunnelTruncated)?;
    // Source routing (RFC 1701) was removed by RFC 2784: receivers discard packets that use it.
    if flags & 0x0007 != 0 || flags & 0x4000 != 0 {
        return Err(DecodeError::BadTunnel);
    }
    let (checksum, key, sequence) = (flags & 0x8000 != 0, flags & 0x2000 != 0, flags & 0x1000 != 0);
    let key_at = 4 + 4 * usize::from(checksum);
    let id = if key { be32(bytes, key_at).ok_or(DecodeError::TunnelTruncated)? } else { 0 };
    let header = key_at + 4 * (usize::from(key) + usize::from(sequence));
    let bytes = bytes.get(header..).ok_or(DecodeError::TunnelTruncated)?;
    match kind {
        // ERSPAN version I has neither a sequence number nor a header of its own.
        ethertype::ERSPAN if !sequence => {
            Ok(TunnelPayload { kind: TunnelKind::Erspan, id: 0, layer: Layer::Ethernet, bytes })
        }
        ethertype::ERSPAN => erspan(bytes, 1, 8),
        ethertype::ERSPAN_III => erspan(bytes, 2, 12),
        _ => Ok(TunnelPayload { kind: TunnelKind::Gre, id, layer: layer(kind), bytes }),
    }
}

/// Decodes versions II and III (draft-foschiano-erspan-03 sections 4.2 and 4.3). The session is in the lower
/// ten bits of bytes 2 and 3. In version III the lowest bit of the header announces eight more bytes.
fn erspan(bytes: &[u8], version: u8, header: usize) -> Result<TunnelPayload<'_>, DecodeError> {
    let session = be16(bytes, 2).ok_or(DecodeError::TunnelTruncated)? & 0x03ff;
    if bytes.first().is_none_or(|first| first >> 4 != version) {
        return Err(DecodeError::BadTunnel);
    }
    let last = bytes.get(header - 1).copied().ok_or(DecodeError::TunnelTruncated)?;
    let more = if version == 2 && last & 1 == 1 { 8 } else { 0 };
    let bytes = bytes.get(header + more..).ok_or(DecodeError::TunnelTruncated)?;
    Ok(TunnelPayload { kind: TunnelKind::Erspan, id: u32::from(session), layer: Layer::Ethernet, bytes })
}

fn layer(kind: u16) -> Layer {
    if kind == ethertype::ETHERNET { Layer::Ethernet } else { Layer::Ethertype(kind) }
}

fn be24([high, middle, low]: [u8; 3]) -> u32 {
    u32::from_be_bytes([0, high, middle, low])
}
