//! Decodes ICMP and ICMPv6.

use super::{
    DecodeError, FiveTuple, Transport,
    network::{IpVersion, quoted_five_tuple},
    transport::{DecodedTransport, IpPayload},
};
use netguard_core::net::Protocol;

/// An ICMP query other than an echo. The type number of its reply is one higher.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IcmpQuery {
    /// Type number of the query, also when this describes the reply.
    pub kind: u8,
    pub identifier: u16,
}

/// The code of "destination unreachable" that reports the largest possible packet.
const FRAGMENTATION_NEEDED: u8 = 4;

/// An ICMP or ICMPv6 message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Icmp {
    pub kind: u8,
    pub code: u8,
    pub meaning: IcmpMeaning,
}

/// The purpose of a message. Errors include the packet that they quote if it can be decoded; for a quoted
/// echo request both ports are its identifier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IcmpMeaning {
    EchoRequest {
        identifier: u16,
    },
    EchoReply {
        identifier: u16,
    },
    /// A query for the host's time, network or address mask (RFC 792, RFC 950).
    Query(IcmpQuery),
    Response(IcmpQuery),
    /// Destination unreachable, except "fragmentation needed".
    Unreachable(Option<FiveTuple>),
    /// ICMP "fragmentation needed" (RFC 1191) and ICMPv6 "packet too big" (RFC 4443 section 3.2).
    PacketTooBig {
        mtu: u32,
        about: Option<FiveTuple>,
    },
    TimeExceeded(Option<FiveTuple>),
    ParameterProblem(Option<FiveTuple>),
    Other,
}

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
