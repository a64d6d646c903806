//! Short forms for the packets that tests need most: IP packets without an Ethernet header, with a window of 1,024 bytes
//! and without TCP options. Checksums are zero, except where a test fills them in.

pub use crate::frame::{ACK, CWR, ECE, FIN, ICMP, ICMPV6, PSH, RST, SYN, TCP, UDP, URG, internet_checksum};
use crate::frame::{Route, Segment, fill_checksums, tcp_segment};
use std::net::{Ipv4Addr, Ipv6Addr};

pub type Ipv4Endpoint = (Ipv4Addr, u16);

pub fn ipv4(protocol: u8, from: Ipv4Addr, to: Ipv4Addr, body: &[u8]) -> Vec<u8> {
    Route::between(from, to).packet(protocol, body)
}

pub fn ipv6(next: u8, from: Ipv6Addr, to: Ipv6Addr, body: &[u8]) -> Vec<u8> {
    Route::between(from, to).packet(next, body)
}

/// Returns a TCP segment. `numbers` are those of sequence and acknowledgement.
pub fn tcp(from: Ipv4Endpoint, to: Ipv4Endpoint, flags: u8, numbers: (u32, u32), payload: &[u8]) -> Vec<u8> {
    let segment = Segment { flags, sequence: numbers.0, acknowledgement: numbers.1 };
    let mut bytes = tcp_segment([from.1, to.1], &segment, 1_024, &[]);
    bytes.extend_from_slice(payload);
    ipv4(TCP, from.0, to.0, &bytes)
}

pub fn udp(from: Ipv4Endpoint, to: Ipv4Endpoint, payload: &[u8]) -> Vec<u8> {
    Route::between(from.0, to.0).udp([from.1, to.1], payload)
}

/// Returns a UDP datagram over IPv6, from the host with this number.
pub fn udp6(from: (u32, u16), to: (Ipv6Addr, u16), payload: &[u8]) -> Vec<u8> {
    Route::between(source_address6(from.0), to.0).udp([from.1, to.1], payload)
}

/// Returns an ICMP message. `about` is the packet that an error quotes.
pub fn icmp(kind: u8, code: u8, from: Ipv4Addr, to: Ipv4Addr, about: &[u8]) -> Vec<u8> {
    let mut message = vec![kind, code, 0, 0, 0, 0, 0, 0];
    message.extend(about.iter().take(28));
    ipv4(ICMP, from, to, &message)
}

/// Fills in the checksums of a packet; see [`fill_checksums`].
pub fn with_checksums(mut packet: Vec<u8>) -> Vec<u8> {
    fill_checksums(&mut packet);
    packet
}

/// Turns an IPv4 packet into a fragment of a larger one. `offset` is in units of 8 bytes.
pub fn fragment(mut packet: Vec<u8>, identification: u16, offset: u16, more: bool) -> Vec<u8> {
    packet[4..6].copy_from_slice(&identification.to_be_bytes());
    packet[6..8].copy_from_slice(&(offset | u16::from(more) << 13).to_be_bytes());
    packet
}

/// Adds an Ethernet header to an IP packet.
pub fn ethernet(packet: &[u8]) -> Vec<u8> {
    let ether_type: [u8; 2] = if packet[0] >> 4 == 4 { [0x08, 0x00] } else { [0x86, 0xdd] };
    [&[2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2][..], &ether_type, packet].concat()
}

/// Returns an Ethernet frame with an ARP message: `operation` is 1 for a request, 2 for a reply.
pub fn arp(operation: u8, mac: u8, sender: Ipv4Addr, target: Ipv4Addr) -> Vec<u8> {
    let mut frame = vec![0xff; 6];
    frame.extend([2, 0, 0, 0, 0, mac, 8, 6, 0, 1, 8, 0, 6, 4, 0, operation, 2, 0, 0, 0, 0, mac]);
    frame.extend(sender.octets());
    frame.extend([0; 6]);
    frame.extend(target.octets());
    frame
}

/// Returns the DHCP message by which a client looks for a server.
pub fn discover(client: u32) -> Vec<u8> {
    let mut message = vec![0; 236];
    message[..4].copy_from_slice(&[1, 1, 6, 0]);
    message[30..34].copy_from_slice(&client.to_be_bytes());
    message.extend([99, 130, 83, 99, 53, 1, 1, 255]);
    udp((Ipv4Addr::UNSPECIFIED, 68), (Ipv4Addr::BROADCAST, 67), &message)
}

/// Returns an address in 1.0.0.0/8, different for each number below 2²⁴.
pub fn source_address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits(0x0100_0000 | (number.wrapping_mul(2_654_435_761) >> 8))
}

pub fn source_address6(number: u32) -> Ipv6Addr {
    let [a, b] = [number >> 16, number & 0xffff].map(|half| u16::try_from(half).unwrap());
    Ipv6Addr::new(0x2001, 0xdb9, a, b, 0, 0, 0, 7)
}

pub fn port(number: u32) -> u16 {
    u16::try_from(number % 65_536).unwrap()
}

pub fn address(text: &str) -> Ipv4Addr {
    text.parse().unwrap()
}
