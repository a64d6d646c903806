//! Decodes ICMP and ICMPv6.

use super::{
    DecodeError, Icmp, IcmpMeaning, IcmpQuery, Transport,
    ip_payload::{DecodedTransport, IpPayload},
    network::{IpVersion, quoted_five_tuple},
};
use netguard_core::net::Protocol;

/// The code of "destination unreachable" that reports the largest possible packet.
const FRAGMENTATION_NEEDED: u8 = 4;

/// Type, code, checksum and four bytes that depend on the type (RFC 792, RFC 4443). Linux drops shorter
/// messages.
const ICMP_HEADER: usize = 8;

pub(super) fn decode(
    ip_payload: IpPayload<'_>,
    protocol: Protocol,
    version: IpVersion,
) -> Result<DecodedTransport, DecodeError> {
    let expected = if version == IpVersion::V4 { Protocol::ICMP } else { Protocol::ICMPV6 };
    if protocol != expected {
        return Ok(DecodedTransport { transport: Transport::Other, header: 0, payload: ip_payload.length });
    }
    let message: &[u8; ICMP_HEADER] =
        ip_payload.captured.first_chunk().ok_or(ip_payload.truncation_error(ICMP_HEADER))?;
    let payload = ip_payload.length.checked_sub(8).ok_or(DecodeError::BadTransport)?;
    let [kind, code, _, _, rest @ ..] = *message;
    let identifier = u16::from_be_bytes([rest[0], rest[1]]);
    let about = || quoted_five_tuple(ip_payload.captured.get(ICMP_HEADER..).unwrap_or_default(), version);
    let meaning = match (version, kind, code) {
        (IpVersion::V4, 8, _) | (IpVersion::V6, 128, _) => IcmpMeaning::EchoRequest { identifier },
        (IpVersion::V4, 0, _) | (IpVersion::V6, 129, _) => IcmpMeaning::EchoReply { identifier },
        (IpVersion::V4, 13 | 15 | 17, _) => IcmpMeaning::Query(IcmpQuery { kind, identifier }),
        (IpVersion::V4, 14 | 16 | 18, _) => IcmpMeaning::Response(IcmpQuery { kind: kind - 1, identifier }),
        (IpVersion::V4, 3, FRAGMENTATION_NEEDED) => {
            let mtu = u32::from(u16::from_be_bytes([rest[2], rest[3]]));
            IcmpMeaning::PacketTooBig { mtu, about: about() }
        }
        (IpVersion::V6, 2, _) => IcmpMeaning::PacketTooBig { mtu: u32::from_be_bytes(rest), about: about() },
        (IpVersion::V4, 3, _) | (IpVersion::V6, 1, _) => IcmpMeaning::Unreachable(about()),
        (IpVersion::V4, 11, _) | (IpVersion::V6, 3, _) => IcmpMeaning::TimeExceeded(about()),
        (IpVersion::V4, 12, _) | (IpVersion::V6, 4, _) => IcmpMeaning::ParameterProblem(about()),
        _ => IcmpMeaning::Other,
    };
    Ok(DecodedTransport {
        transport: Transport::Icmp(Icmp { kind, code, meaning }),
        header: ICMP_HEADER,
        payload,
    })
}
