//! Decodes TCP, UDP and SCTP headers. ICMP is in [`super::icmp`].

use super::{
    DecodeError, Sctp, Tcp, Transport, Udp, icmp,
    ip_payload::{DecodedTransport, IpPayload},
    network::IpPacket,
    read::be32,
};
use netguard_core::net::Protocol;

const TCP_HEADER: usize = 20;
const UDP_HEADER: usize = 8;
const SCTP_HEADER: usize = 12;

pub(super) fn decode(envelope: &IpPacket<'_>) -> Result<DecodedTransport, DecodeError> {
    let ip_payload = IpPayload {
        captured: envelope.payload(),
        length: envelope.payload_length,
        length_is_stated: envelope.length_is_stated,
    };
    match envelope.protocol {
        Protocol::TCP => tcp(ip_payload),
        Protocol::UDP => udp(ip_payload),
        Protocol::SCTP => sctp(ip_payload),
        Protocol::ICMP | Protocol::ICMPV6 => icmp::decode(ip_payload, envelope.protocol, envelope.version()),
        _ => {
            Ok(DecodedTransport { transport: Transport::Other, header: 0, payload: envelope.payload_length })
        }
    }
}

#[inline]
pub(super) fn tcp(ip_payload: IpPayload<'_>) -> Result<DecodedTransport, DecodeError> {
    let tcp: &[u8; TCP_HEADER] =
        ip_payload.captured.first_chunk().ok_or(ip_payload.truncation_error(TCP_HEADER))?;
    // The options are not parsed here: a capture may cut them off, and their lengths may be wrong.
    let header = tcp[12] >> 4 << 2;
    let payload = ip_payload.length.checked_sub(u32::from(header)).ok_or(DecodeError::BadTransport)?;
    let header = usize::from(header);
    if header < TCP_HEADER {
        return Err(DecodeError::BadTransport);
    }
    let transport = Transport::Tcp(Tcp::read(tcp, payload));
    Ok(DecodedTransport { transport, header, payload })
}

/// The length in the header has to fit into the packet, as in Linux (`__udp4_lib_rcv`). Bytes after that
/// length are not payload.
#[inline]
pub(super) fn udp(ip_payload: IpPayload<'_>) -> Result<DecodedTransport, DecodeError> {
    let udp: &[u8; UDP_HEADER] =
        ip_payload.captured.first_chunk().ok_or(ip_payload.truncation_error(UDP_HEADER))?;
    let stated = u32::from(u16::from_be_bytes([udp[4], udp[5]]));
    // The length is 0 in a jumbogram (RFC 2675 section 4).
    let length = if stated == 0 && !ip_payload.length_is_stated { ip_payload.length } else { stated };
    if length > ip_payload.length && ip_payload.length_is_stated {
        return Err(DecodeError::BadTransport);
    }
    let payload = length.checked_sub(8).ok_or(DecodeError::BadTransport)?;
    let captured = ip_payload.captured.get(UDP_HEADER..).unwrap_or_default();
    let cut = usize::try_from(payload).unwrap_or(usize::MAX);
    let transport = Transport::Udp(Udp::read(udp, payload, captured.get(..cut).unwrap_or(captured)));
    Ok(DecodedTransport { transport, header: UDP_HEADER, payload })
}

/// Decodes the common header and the type of the first chunk (RFC 9260 section 3).
fn sctp(ip_payload: IpPayload<'_>) -> Result<DecodedTransport, DecodeError> {
    let sctp: &[u8; SCTP_HEADER] =
        ip_payload.captured.first_chunk().ok_or(ip_payload.truncation_error(SCTP_HEADER))?;
    let payload = ip_payload.length.checked_sub(12).ok_or(DecodeError::BadTransport)?;
    let transport = Transport::Sctp(Sctp {
        source_port: u16::from_be_bytes([sctp[0], sctp[1]]),
        destination_port: u16::from_be_bytes([sctp[2], sctp[3]]),
        verification_tag: be32(sctp, 4).unwrap_or(0),
        first_chunk: ip_payload.captured.get(SCTP_HEADER).copied(),
        payload_length: payload,
    });
    Ok(DecodedTransport { transport, header: SCTP_HEADER, payload })
}
