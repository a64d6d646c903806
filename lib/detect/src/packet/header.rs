//! The header fields of a packet that the rest of the program uses.

use super::{Tcp, Tunnel, reply::is_reply};
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// The header fields of a packet. Of nested packets, those of the innermost one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Header {
    /// Canonical: never an IPv4-mapped IPv6 address.
    pub source: IpAddr,
    pub destination: IpAddr,
    pub protocol: Protocol,
    /// IPv4 time to live or IPv6 hop limit.
    pub ttl: u8,
    /// Length of the IP packet in bytes, header included, as stated by the packet.
    pub ip_length: u32,
    /// Id of the outermost VLAN tag, 1 to 4,094. An id of 0 means that the tag carries only a priority.
    pub vlan: Option<u16>,
    pub tunnel: Option<Tunnel>,
    pub transport: Transport,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transport {
    Tcp(Tcp),
    Udp(Udp),
    Sctp(Sctp),
    Icmp(Icmp),
    /// A fragment. [`crate::fragments`] reassembles the packet before its ports are evaluated.
    Fragment(Fragment),
    /// A protocol without ports, or one that is not decoded.
    Other,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Udp {
    pub source_port: u16,
    pub destination_port: u16,
    pub payload_length: u32,
    /// Source and destination port are equal, and the payload is a response of the protocol on this port.
    pub is_reply: bool,
}

impl Udp {
    /// Reads a UDP header (RFC 768). `payload_length` is the length on the wire, `payload` the captured
    /// beginning of it.
    #[inline]
    pub(super) fn read(header: &[u8; 8], payload_length: u32, payload: &[u8]) -> Self {
        let source_port = u16::from_be_bytes([header[0], header[1]]);
        let destination_port = u16::from_be_bytes([header[2], header[3]]);
        Self {
            source_port,
            destination_port,
            payload_length,
            is_reply: source_port == destination_port && is_reply(source_port, payload),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sctp {
    pub source_port: u16,
    pub destination_port: u16,
    pub verification_tag: u32,
    /// Type of the first chunk, if there is one (RFC 9260 section 3.2: 0 DATA, 1 INIT, 2 INIT ACK, 6 ABORT
    /// …).
    pub first_chunk: Option<u8>,
    /// Number of bytes after the common header.
    pub payload_length: u32,
}

/// The position of a fragment in its packet. [`Packet::payload`](super::Packet::payload) contains the
/// captured data of the fragment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fragment {
    /// IP version of the packet. The addresses do not show it: an IPv6 packet may have IPv4-mapped addresses.
    pub ipv6: bool,
    /// Identification of the packet: 16 bits in IPv4, 32 in IPv6.
    pub identification: u32,
    /// Offset of the fragment in the payload of the whole packet, in bytes; a multiple of 8.
    pub offset: u16,
    /// The "more fragments" flag: this is not the last fragment.
    pub more: bool,
    /// Length of the fragment's data on the wire, in bytes.
    pub length: u32,
}

/// Addresses, protocol and ports of the packet that an ICMP error quotes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct FiveTuple {
    pub source: IpAddr,
    pub destination: IpAddr,
    pub protocol: Protocol,
    pub source_port: u16,
    pub destination_port: u16,
}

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

/// An ICMP query other than an echo. The type number of its reply is one higher.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IcmpQuery {
    /// Type number of the query, also when this describes the reply.
    pub kind: u8,
    pub identifier: u16,
}
