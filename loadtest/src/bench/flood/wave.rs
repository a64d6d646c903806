//! Packets from invented addresses, and other packets that fill a flow table.

use crate::{
    bench::engine::mix::SERVERS,
    traffic::{
        fleet::{Host, mac_address},
        frame::{ACK, Endpoint, IcmpMessage, PSH, Route, SYN, Segment},
    },
};
use netguard_testkit::random::SeededRandom;
use std::net::{IpAddr, Ipv4Addr};

/// The kind of packets in a wave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wave {
    /// SYNs without an answer.
    Syn,
    /// SYNs that the service answers, although the source does not exist.
    AnsweredSyn,
    Datagram,
    /// TCP data without a handshake, as if the connection were older than the capture.
    Data,
    Echo,
    /// SYNs whose five-tuples all have the same sum and the same exclusive or. With a weak hash they would
    /// all be in the same bucket.
    CollidingSyn,
    /// Connections that are opened and then abandoned. This needs real addresses.
    OpenedConnection,
}

impl Wave {
    /// All waves, with their share of the five-tuples in percent.
    pub(super) const ALL: [(Self, u32); 7] = [
        (Self::Syn, 40),
        (Self::AnsweredSyn, 15),
        (Self::Datagram, 15),
        (Self::Data, 10),
        (Self::Echo, 5),
        (Self::CollidingSyn, 10),
        (Self::OpenedConnection, 5),
    ];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Syn => "SYNs, unanswered",
            Self::AnsweredSyn => "SYNs, answered by the service",
            Self::Datagram => "datagrams to random ports",
            Self::Data => "TCP data without a handshake",
            Self::Echo => "echo requests",
            Self::CollidingSyn => "SYNs chosen to collide in a weak hash",
            Self::OpenedConnection => "connections opened and abandoned",
        }
    }

    /// Generates the packets of the five-tuple with this number, and passes them to `on_packet`.
    pub(super) fn generate(self, number: u32, random: &mut SeededRandom, on_packet: &mut impl FnMut(&[u8])) {
        let random_bytes = random.number().to_le_bytes();
        let [low, high, service, host, sequence @ ..] = random_bytes;
        let source = source_address(number);
        let from = Endpoint { address: source.into(), port: u16::from_le_bytes([low, high]).max(1_024) };
        let to = Endpoint {
            address: Host(host % SERVERS.size).address(false),
            port: if service < 128 { 443 } else { 80 },
        };
        let sequence = u32::from_le_bytes(sequence);
        match self {
            Self::Syn => on_packet(&segment(from, to, SYN, [sequence, 0], &[])),
            Self::Datagram => {
                let port = u16::from_le_bytes([service, high]).max(1);
                on_packet(&route(from.address, to.address).udp([from.port, port], &random_bytes));
            }
            Self::Data => on_packet(&segment(from, to, PSH | ACK, [sequence, !sequence], &random_bytes)),
            Self::Echo => {
                on_packet(&route(from.address, to.address).icmp(IcmpMessage::Echo, &[low, high, 0, 1]))
            }
            Self::CollidingSyn => {
                let [a, b, c, d] = source.octets();
                // The two halves of the address and the port cancel each other out.
                let port = u16::from_be_bytes([a, b]) ^ u16::from_be_bytes([c, d]) ^ 0x5aa5;
                let (from, to) = (Endpoint { port, ..from }, Endpoint { port: 443, ..to });
                on_packet(&segment(from, to, SYN, [sequence, 0], &[]));
            }
            Self::AnsweredSyn | Self::OpenedConnection => {
                let (client_next, server_next) = (sequence.wrapping_add(1), (!sequence).wrapping_add(1));
                on_packet(&segment(from, to, SYN, [sequence, 0], &[]));
                on_packet(&segment(to, from, SYN | ACK, [!sequence, client_next], &[]));
                if self == Self::OpenedConnection {
                    on_packet(&segment(from, to, ACK, [client_next, server_next], &[]));
                }
            }
        }
    }
}

fn route(from: IpAddr, to: IpAddr) -> Route {
    Route { mac_addresses: Some([mac_address(from), mac_address(to)]), from, to, ttl: 57 }
}

/// Returns a TCP segment. `numbers` are those of sequence and acknowledgement.
fn segment(from: Endpoint, to: Endpoint, flags: u8, numbers: [u32; 2], payload: &[u8]) -> Vec<u8> {
    let [sequence, acknowledgement] = numbers;
    let segment = Segment { flags, sequence, acknowledgement };
    route(from.address, to.address).tcp([from.port, to.port], &segment, payload)
}

/// Returns a different address for each number, between 11.0.0.0 and 95.255.255.255.
fn source_address(number: u32) -> Ipv4Addr {
    // There are 85 × 2^24 addresses. A factor without the prime factors 2, 5 and 17 gives each of them once.
    const ADDRESSES: u64 = 85 << 24;
    const FACTOR: u64 = 0x9e37_79b1;
    let index = u64::from(number) * FACTOR % ADDRESSES;
    Ipv4Addr::from((11 << 24) + u32::try_from(index).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_detect::packet::{self, LinkType};
    use std::collections::HashSet;

    #[test]
    fn every_number_has_a_different_source() {
        let sources: HashSet<_> = (0..200_000).map(source_address).collect();
        assert_eq!(sources.len(), 200_000);
        assert!(sources.iter().all(|address| (11..96).contains(&address.octets()[0])));
    }

    #[test]
    fn every_packet_can_be_decoded() {
        let mut random = SeededRandom::new(3);
        for (wave, share) in Wave::ALL {
            let mut packets = 0;
            for number in 0..500 {
                wave.generate(number, &mut random, &mut |bytes| {
                    packets += 1;
                    let decoded = packet::decode(bytes, LinkType::Ethernet).unwrap();
                    assert!(decoded.packet().is_some(), "{wave:?}");
                });
            }
            assert!(packets >= 500 && share > 0);
        }
        assert_eq!(Wave::ALL.iter().map(|(_, share)| share).sum::<u32>(), 100);
    }
}
