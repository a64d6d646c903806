//! Finds the flow of a packet, whatever its direction.

use crate::packet::{
    EndpointPair, FiveTuple, Header, Icmp, IcmpMeaning, PackedEndpoints, PlainPacket, Transport, Tunnel,
};
use netguard_core::net::{Protocol, address_from_number, address_to_number};
use std::{
    hash::{Hash, Hasher},
    net::{IpAddr, Ipv4Addr},
};

/// A five-tuple without direction: both directions of a flow have the same key. The same five-tuple inside a tunnel,
/// or in another tunnel, has another key.
#[derive(Debug, Clone, Copy, Eq)]
pub(super) struct FlowKey {
    /// As in [`PackedEndpoints`]: for IPv4 both ends, the lower one in the lower half; for IPv6 the lower address.
    low: u128,
    /// The higher address of IPv6; 0 for IPv4.
    high: u128,
    /// A digest of the tunnel; 0 outside of tunnels.
    tunnel: u64,
    /// The protocol in the lowest byte; above it [`IPV4_FLAG`] or, for IPv6, the ports.
    protocol_and_ports: u64,
}

/// Flag in [`FlowKey::protocol_and_ports`] that marks an IPv4 key.
const IPV4_FLAG: u64 = 1 << 8;
/// Bit of [`FlowKey::protocol_and_ports`] at which the ports begin.
const PORTS_SHIFT: u32 = 16;

impl PartialEq for FlowKey {
    /// Compares all fields without a branch: keys with the same tag are nearly always equal, so an early exit saves
    /// nothing.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        let ends = (self.low ^ other.low) | (self.high ^ other.high);
        let rest = (self.tunnel ^ other.tunnel) | (self.protocol_and_ports ^ other.protocol_and_ports);
        ends | u128::from(rest) == 0
    }
}

impl Hash for FlowKey {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        let rest = u128::from(self.protocol_and_ports ^ self.tunnel);
        if self.protocol_and_ports & IPV4_FLAG != 0 {
            // An end uses only the lower 48 bits of its half, so the upper 16 are free.
            state.write_u128(self.low ^ rest << 48);
        } else {
            state.write_u128(self.low);
            state.write_u128(self.high);
            state.write_u128(rest);
        }
    }
}

impl FlowKey {
    #[inline]
    fn new(numbers: PackedEndpoints, protocol: Protocol, tunnel: u64) -> Self {
        let protocol = u64::from(protocol.0);
        match numbers {
            PackedEndpoints::V4([low, high]) => {
                let low = u128::from(high) << 64 | u128::from(low);
                Self { low, high: 0, tunnel, protocol_and_ports: IPV4_FLAG | protocol }
            }
            PackedEndpoints::V6([low, high], ports) => {
                Self { low, high, tunnel, protocol_and_ports: u64::from(ports) << PORTS_SHIFT | protocol }
            }
        }
    }

    /// Returns the key, and whether the tuple's source is its lower end.
    #[inline]
    pub(super) fn from_tuple(tuple: &FiveTuple, tunnel: u64) -> (Self, bool) {
        let ends = match (tuple.source, tuple.destination) {
            (IpAddr::V4(source), IpAddr::V4(destination)) => EndpointPair::v4(
                (source.into(), tuple.source_port),
                (destination.into(), tuple.destination_port),
            ),
            // With IPv4-mapped addresses in an IPv6 packet, one of the two may be an `IpAddr::V4`.
            (source, destination) => EndpointPair::v6(
                (address_to_number(source), tuple.source_port),
                (address_to_number(destination), tuple.destination_port),
            ),
        };
        (Self::new(ends.packed, tuple.protocol, tunnel), ends.source_is_low)
    }

    /// As [`Self::from_tuple`], for a packet outside of tunnels.
    #[inline]
    pub(super) fn from_plain(packet: &PlainPacket<'_>, ends: &EndpointPair) -> Self {
        Self::new(ends.packed, packet.protocol(), 0)
    }

    /// Rebuilds the key of a TCP connection outside of tunnels from the result of [`Self::tcp_ends`].
    #[inline]
    pub(super) fn from_tcp_ends([low, high]: [u128; 2], ports: u32) -> Self {
        // `high` is 0 only in IPv4 keys: no IPv6 packet goes from `::` to itself.
        let version = if high == 0 { IPV4_FLAG } else { 0 };
        let rest = u64::from(ports) << PORTS_SHIFT | version | u64::from(Protocol::TCP.0);
        Self { low, high, tunnel: 0, protocol_and_ports: rest }
    }

    /// Returns both ends as two addresses and the ports.
    #[inline]
    pub(super) fn tcp_ends(&self) -> ([u128; 2], u32) {
        #[expect(clippy::cast_possible_truncation, reason = "no bit above the ports is set")]
        ([self.low, self.high], (self.protocol_and_ports >> PORTS_SHIFT) as u32)
    }

    #[inline]
    pub(super) fn is_plain_tcp(&self) -> bool {
        self.protocol() == Protocol::TCP && self.tunnel == 0
    }

    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "only the lowest byte is meant")]
    pub(super) fn protocol(&self) -> Protocol {
        Protocol(self.protocol_and_ports as u8)
    }

    /// Returns the tuple with the lower end as source if `low` is true, otherwise with the higher end.
    #[expect(clippy::cast_possible_truncation, reason = "each cast takes one field of a packed number")]
    pub(super) fn tuple_from(&self, low: bool) -> FiveTuple {
        let ends = if self.protocol_and_ports & IPV4_FLAG == 0 {
            let ports = (self.protocol_and_ports >> PORTS_SHIFT) as u32;
            [
                (address_from_number(self.low), (ports >> 16) as u16),
                (address_from_number(self.high), ports as u16),
            ]
        } else {
            [self.low as u64, (self.low >> 64) as u64]
                .map(|end| (IpAddr::from(Ipv4Addr::from((end >> 16) as u32)), end as u16))
        };
        let [source, destination] = if low { ends } else { [ends[1], ends[0]] };
        FiveTuple {
            source: source.0,
            destination: destination.0,
            protocol: self.protocol(),
            source_port: source.1,
            destination_port: destination.1,
        }
    }
}

/// Returns the tunnel without direction, so that both directions have the same digest.
pub(super) fn undirected(tunnel: &Tunnel) -> Tunnel {
    let (source, destination) =
        (tunnel.source.min(tunnel.destination), tunnel.source.max(tunnel.destination));
    Tunnel { source, destination, ..*tunnel }
}

/// Returns the tuple of a packet that belongs to a flow; `None` for fragments and ICMP errors.
#[inline]
pub(super) fn tuple_of(header: &Header) -> Option<FiveTuple> {
    let (source_port, destination_port) = match &header.transport {
        Transport::Tcp(tcp) => (tcp.source_port, tcp.destination_port),
        Transport::Udp(udp) => (udp.source_port, udp.destination_port),
        Transport::Sctp(sctp) => (sctp.source_port, sctp.destination_port),
        Transport::Icmp(Icmp {
            meaning: IcmpMeaning::EchoRequest { identifier } | IcmpMeaning::EchoReply { identifier },
            ..
        }) => (*identifier, *identifier),
        // The type of an ICMP query takes the place of the destination port.
        Transport::Icmp(Icmp { meaning: IcmpMeaning::Query(query), .. }) => {
            (query.identifier, query.kind.into())
        }
        Transport::Icmp(Icmp { meaning: IcmpMeaning::Response(query), .. }) => {
            (query.kind.into(), query.identifier)
        }
        Transport::Icmp(_) | Transport::Fragment(_) => return None,
        Transport::Other => (0, 0),
    };
    Some(FiveTuple {
        source: header.source,
        destination: header.destination,
        protocol: header.protocol,
        source_port,
        destination_port,
    })
}
