//! Recognises connection attempts and their answers.

use crate::packet::{Arp, ArpOperation, Decoded, Header, Icmp, IcmpMeaning, TcpFlags, Transport};
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// Where a packet was seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Passage {
    /// It came from the pod behind the interface with this index.
    FromPod(u32),
    ToPod(u32),
    /// It arrived at another interface. Some network plugins pass answers from there straight into the pod.
    Elsewhere,
}

/// What an attempt is addressed to. Pings and ARP requests have the port 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Endpoint {
    pub(super) address: IpAddr,
    pub(super) protocol: Protocol,
    pub(super) port: u16,
}

/// What an attempt and its answer have in common, also if the source was translated between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct AttemptKey {
    pub(super) endpoint: Endpoint,
    /// For TCP the acknowledged sequence number, otherwise the pod's interface.
    number: u32,
}

#[derive(Debug)]
pub(super) enum FirstPacket {
    Attempt { key: AttemptKey, source: IpAddr },
    Answer { key: AttemptKey, destination: IpAddr, is_refusal: bool },
}

const fn key(address: IpAddr, protocol: Protocol, port: u16, number: u32) -> AttemptKey {
    AttemptKey { endpoint: Endpoint { address, protocol, port }, number }
}

impl FirstPacket {
    pub(super) fn read(packet: &Decoded<'_>, passage: Passage) -> Option<Self> {
        let interface = match passage {
            Passage::FromPod(interface) | Passage::ToPod(interface) => interface,
            Passage::Elsewhere => 0,
        };
        match packet {
            Decoded::Packet(packet) if packet.header.tunnel.is_none() => {
                Self::of_ip(&packet.header, interface)
            }
            Decoded::Arp(arp) if arp.tunnel.is_none() => Self::of_arp(arp, interface),
            _ => None,
        }
    }

    fn of_ip(header: &Header, interface: u32) -> Option<Self> {
        let Header { source, destination, protocol, .. } = *header;
        let attempt = |port, number| Self::Attempt { key: key(destination, protocol, port, number), source };
        let answer = |port, number, is_refusal| Self::Answer {
            key: key(source, protocol, port, number),
            destination,
            is_refusal,
        };
        match header.transport {
            _ if destination.is_multicast() => None,
            Transport::Tcp(tcp) if tcp.flags.has_none(TcpFlags::ACK | TcpFlags::RST) => {
                // Servers acknowledge the payload of a SYN only with TCP Fast Open, which they have to enable.
                let length =
                    u32::from(tcp.flags.has(TcpFlags::SYN)) + u32::from(tcp.flags.has(TcpFlags::FIN));
                Some(attempt(tcp.destination_port, tcp.sequence.wrapping_add(length)))
            }
            Transport::Tcp(tcp) if tcp.flags.is_syn_ack() || tcp.flags.has(TcpFlags::RST) => {
                Some(answer(tcp.source_port, tcp.acknowledgement, tcp.flags.has(TcpFlags::RST)))
            }
            // Scanners send empty datagrams to the ports whose protocol they do not know.
            Transport::Udp(udp) if udp.payload_length == 0 => Some(attempt(udp.destination_port, interface)),
            Transport::Icmp(Icmp { meaning: IcmpMeaning::EchoRequest { .. }, .. }) => {
                Some(attempt(0, interface))
            }
            Transport::Icmp(Icmp { meaning: IcmpMeaning::EchoReply { .. }, .. }) => {
                Some(answer(0, interface, false))
            }
            _ => None,
        }
    }

    /// On a bridge, an attempt to reach an unused address gets no further than its ARP request.
    fn of_arp(arp: &Arp, interface: u32) -> Option<Self> {
        let (sender, target) = (IpAddr::V4(arp.sender), IpAddr::V4(arp.target));
        match arp.operation {
            ArpOperation::Request => {
                Some(Self::Attempt { key: key(target, Protocol::ARP, 0, interface), source: sender })
            }
            ArpOperation::Reply => Some(Self::Answer {
                key: key(sender, Protocol::ARP, 0, interface),
                destination: target,
                is_refusal: false,
            }),
            ArpOperation::Other(_) => None,
        }
    }
}
