//! Builds packets as a network interface passes them to a capture: an Ethernet header, if wanted, then ARP or IP.
//! Checksums are zero until [`fill_checksums`] writes them, because the interface verifies or completes them.

use std::net::{IpAddr, Ipv4Addr};

/// TCP flags (RFC 9293 section 3.1, RFC 3168 section 6.1).
pub const FIN: u8 = 0x01;
pub const SYN: u8 = 0x02;
pub const RST: u8 = 0x04;
pub const PSH: u8 = 0x08;
pub const ACK: u8 = 0x10;
pub const URG: u8 = 0x20;
pub const ECE: u8 = 0x40;
pub const CWR: u8 = 0x80;

/// Numbers of the protocols above IP.
pub const ICMP: u8 = 1;
pub const TCP: u8 = 6;
pub const UDP: u8 = 17;
pub const ICMPV6: u8 = 58;
/// The fragment header of IPv6 (RFC 8200 section 4.5).
const FRAGMENT: u8 = 44;

pub const ETHERNET_HEADER_BYTES: usize = 14;
/// The receive window that Linux announces first.
const WINDOW: u16 = 64_240;
/// The options of a SYN from Linux: MSS 1,460, SACK permitted, window scale 7.
const SYN_OPTIONS: &[u8] = &[2, 4, 5, 0xb4, 4, 2, 1, 3, 3, 7, 0, 0];

pub type MacAddress = [u8; 6];
pub const BROADCAST: MacAddress = [0xff; 6];

/// An endpoint of a conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Endpoint {
    pub address: IpAddr,
    pub port: u16,
}

/// The header of a TCP segment without the ports.
#[derive(Debug, Clone, Copy)]
pub struct Segment {
    pub flags: u8,
    pub sequence: u32,
    pub acknowledgement: u32,
}

/// An ICMP message. Its type and code differ between IPv4 (RFC 792) and IPv6 (RFC 4443).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IcmpMessage {
    Echo,
    EchoReply,
    PortUnreachable,
}

/// The position of a fragment in its packet.
#[derive(Debug, Clone, Copy)]
pub struct FragmentHeader {
    pub protocol: u8,
    pub identification: u32,
    /// Offset in bytes, a multiple of eight.
    pub offset: u16,
    pub is_last: bool,
}

/// The addresses of an IP packet and of its frame.
#[derive(Debug, Clone, Copy)]
pub struct Route {
    /// The MAC addresses of the sender and the receiver. Without them, packets have no Ethernet header.
    pub mac_addresses: Option<[MacAddress; 2]>,
    pub from: IpAddr,
    pub to: IpAddr,
    pub ttl: u8,
}

impl Route {
    /// Returns the route of packets without an Ethernet header.
    pub fn between(from: impl Into<IpAddr>, to: impl Into<IpAddr>) -> Self {
        Self { mac_addresses: None, from: from.into(), to: to.into(), ttl: 64 }
    }

    /// Builds an IP packet of any protocol.
    pub fn packet(&self, protocol: u8, payload: &[u8]) -> Vec<u8> {
        let mut packet = self.headers(protocol, payload.len());
        packet.extend_from_slice(payload);
        packet
    }

    /// Builds a TCP segment as Linux sends it.
    pub fn tcp(&self, ports: [u16; 2], segment: &Segment, payload: &[u8]) -> Vec<u8> {
        let options = if segment.flags & SYN == 0 { &[][..] } else { SYN_OPTIONS };
        let mut packet = self.headers(TCP, 20 + options.len() + payload.len());
        append_tcp_header(&mut packet, ports, segment, WINDOW, options);
        packet.extend_from_slice(payload);
        packet
    }

    /// Builds a TCP segment with `length` bytes of payload that the capture has truncated.
    pub fn truncated_tcp(&self, ports: [u16; 2], segment: &Segment, length: u16) -> Vec<u8> {
        let mut packet = self.headers(TCP, 20 + usize::from(length));
        append_tcp_header(&mut packet, ports, segment, WINDOW, &[]);
        packet
    }

    pub fn udp(&self, ports: [u16; 2], payload: &[u8]) -> Vec<u8> {
        let length = 8 + payload.len();
        let mut packet = self.headers(UDP, length);
        ports.iter().for_each(|port| packet.extend_from_slice(&port.to_be_bytes()));
        packet.extend_from_slice(&be16(length));
        packet.extend_from_slice(&[0, 0]);
        packet.extend_from_slice(payload);
        packet
    }

    /// Builds an ICMP message. `rest` follows the checksum: four bytes, then the body.
    pub fn icmp(&self, message: IcmpMessage, rest: &[u8]) -> Vec<u8> {
        let ([kind, code], protocol) = match (message, self.from) {
            (IcmpMessage::Echo, IpAddr::V4(_)) => ([8, 0], ICMP),
            (IcmpMessage::EchoReply, IpAddr::V4(_)) => ([0, 0], ICMP),
            (IcmpMessage::PortUnreachable, IpAddr::V4(_)) => ([3, 3], ICMP),
            (IcmpMessage::Echo, IpAddr::V6(_)) => ([128, 0], ICMPV6),
            (IcmpMessage::EchoReply, IpAddr::V6(_)) => ([129, 0], ICMPV6),
            (IcmpMessage::PortUnreachable, IpAddr::V6(_)) => ([1, 4], ICMPV6),
        };
        let mut packet = self.headers(protocol, 4 + rest.len());
        packet.extend_from_slice(&[kind, code, 0, 0]);
        packet.extend_from_slice(rest);
        packet
    }

    /// Builds a fragment (RFC 791 section 3.2, RFC 8200 section 4.5).
    pub fn fragment(&self, fragment: &FragmentHeader, payload: &[u8]) -> Vec<u8> {
        if self.from.is_ipv4() {
            let mut packet = self.packet(fragment.protocol, payload);
            let more_fragments = if fragment.is_last { 0 } else { 0x2000 };
            let [_, _, high, low] = fragment.identification.to_be_bytes();
            let [first, second] = (more_fragments | (fragment.offset / 8)).to_be_bytes();
            let start = self.mac_addresses.map_or(0, |_| ETHERNET_HEADER_BYTES) + 4;
            packet[start..start + 4].copy_from_slice(&[high, low, first, second]);
            return packet;
        }
        let mut packet = self.headers(FRAGMENT, 8 + payload.len());
        packet.extend_from_slice(&[fragment.protocol, 0]);
        packet.extend_from_slice(&((fragment.offset & !7) | u16::from(!fragment.is_last)).to_be_bytes());
        packet.extend_from_slice(&fragment.identification.to_be_bytes());
        packet.extend_from_slice(payload);
        packet
    }

    /// Builds the headers of Ethernet and IP for `length` bytes of payload.
    fn headers(&self, protocol: u8, length: usize) -> Vec<u8> {
        let mut packet = Vec::with_capacity(54 + length);
        if let Some([from, to]) = self.mac_addresses {
            let is_ipv4 = self.from.is_ipv4() && self.to.is_ipv4();
            packet.extend_from_slice(&to);
            packet.extend_from_slice(&from);
            packet.extend_from_slice(if is_ipv4 { &[0x08, 0x00] } else { &[0x86, 0xdd] });
        }
        match (self.from, self.to) {
            (IpAddr::V4(from), IpAddr::V4(to)) => {
                let total = be16(20 + length);
                // With "don't fragment" set, the identification has no meaning (RFC 6864).
                packet.extend_from_slice(&[0x45, 0, total[0], total[1], 0, 0, 0x40, 0]);
                packet.extend_from_slice(&[self.ttl, protocol, 0, 0]);
                packet.extend_from_slice(&from.octets());
                packet.extend_from_slice(&to.octets());
            }
            (from, to) => {
                packet.extend_from_slice(&[0x60, 0, 0, 0]);
                packet.extend_from_slice(&be16(length));
                packet.extend_from_slice(&[protocol, self.ttl]);
                packet.extend_from_slice(&ipv6_bytes(from));
                packet.extend_from_slice(&ipv6_bytes(to));
            }
        }
        packet
    }
}

fn ipv6_bytes(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

fn append_tcp_header(out: &mut Vec<u8>, ports: [u16; 2], segment: &Segment, window: u16, options: &[u8]) {
    ports.iter().for_each(|port| out.extend_from_slice(&port.to_be_bytes()));
    out.extend_from_slice(&segment.sequence.to_be_bytes());
    out.extend_from_slice(&segment.acknowledgement.to_be_bytes());
    let words = u8::try_from(5 + options.len() / 4).unwrap_or(15);
    out.extend_from_slice(&[words << 4, segment.flags]);
    out.extend_from_slice(&window.to_be_bytes());
    out.extend_from_slice(&[0; 4]);
    out.extend_from_slice(options);
}

/// Builds a TCP segment without an IP header, for tools that write their own headers. The length of `options` must be a
/// multiple of four bytes.
pub fn tcp_segment(ports: [u16; 2], segment: &Segment, window: u16, options: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(20 + options.len());
    append_tcp_header(&mut bytes, ports, segment, window, options);
    bytes
}

/// The MAC and IP address of a host in ARP messages.
pub type ArpStation = (MacAddress, Ipv4Addr);

/// Builds an ARP packet (RFC 826): a broadcast request, or a reply to one host.
pub fn arp(is_reply: bool, sender: ArpStation, target: ArpStation) -> Vec<u8> {
    let to = if is_reply { target.0 } else { BROADCAST };
    let mut frame = Vec::with_capacity(42);
    frame.extend_from_slice(&to);
    frame.extend_from_slice(&sender.0);
    frame.extend_from_slice(&[0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, 1 + u8::from(is_reply)]);
    frame.extend_from_slice(&sender.0);
    frame.extend_from_slice(&sender.1.octets());
    frame.extend_from_slice(&if is_reply { target.0 } else { [0; 6] });
    frame.extend_from_slice(&target.1.octets());
    frame
}

/// Encodes a length in network byte order. Larger ones become 65,535.
pub fn be16(value: usize) -> [u8; 2] {
    u16::try_from(value).unwrap_or(u16::MAX).to_be_bytes()
}

/// Writes the checksums of an IP packet without an Ethernet header: that of the IPv4 header, and that of TCP, UDP or
/// ICMP. The packet must have no IPv4 options, IPv6 extension headers or fragment offset.
pub fn fill_checksums(packet: &mut [u8]) {
    let is_ipv4 = packet[0] >> 4 == 4;
    let (header, body) = packet.split_at_mut(if is_ipv4 { 20 } else { 40 });
    let (protocol, addresses) =
        if is_ipv4 { (header[9], &header[12..20]) } else { (header[6], &header[8..40]) };
    let pseudo_header = add_words(addresses) + u64::from(protocol) + body.len() as u64;
    match protocol {
        TCP => write_checksum(body, 16, pseudo_header),
        UDP => {
            write_checksum(body, 6, pseudo_header);
            // Zero would mean that there is no checksum (RFC 768).
            if body[6..8] == [0, 0] {
                body[6..8].fill(0xff);
            }
        }
        ICMP => write_checksum(body, 2, 0),
        ICMPV6 => write_checksum(body, 2, pseudo_header),
        _ => {}
    }
    if is_ipv4 {
        write_checksum(header, 10, 0);
    }
}

/// Writes the checksum of `bytes` at this offset in them. `sum` is the sum of what else it covers.
fn write_checksum(bytes: &mut [u8], offset: usize, sum: u64) {
    bytes[offset..offset + 2].fill(0);
    let checksum = fold(sum + add_words(bytes));
    bytes[offset..offset + 2].copy_from_slice(&checksum);
}

/// Returns the checksum of RFC 1071.
pub fn internet_checksum(bytes: &[u8]) -> [u8; 2] {
    fold(add_words(bytes))
}

/// Adds the 16-bit words without folding the carries.
fn add_words(bytes: &[u8]) -> u64 {
    let (words, odd_byte) = bytes.as_chunks::<2>();
    let sum: u64 = words.iter().map(|word| u64::from(u16::from_be_bytes(*word))).sum();
    sum + odd_byte.first().map_or(0, |last| u64::from(*last) << 8)
}

/// Folds the carries into a sum and returns its complement.
fn fold(mut sum: u64) -> [u8; 2] {
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    (!u16::try_from(sum).unwrap()).to_be_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_equals_the_example_of_the_rfc() {
        // RFC 1071 section 3.
        let bytes = [0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7];
        assert_eq!(internet_checksum(&bytes), (!0xddf2_u16).to_be_bytes());
        assert_eq!(add_words(&[1, 2, 3]), 0x0102 + 0x0300);
    }

    #[test]
    fn the_sum_over_a_packet_with_its_checksums_is_zero() {
        for (from, to) in [("192.0.2.1", "198.51.100.7"), ("2001:db8::1", "2001:db8::2")] {
            let (from, to): (IpAddr, IpAddr) = (from.parse().unwrap(), to.parse().unwrap());
            let (route, header) = (Route::between(from, to), if from.is_ipv4() { 20 } else { 40 });
            let segment = Segment { flags: ACK, sequence: 7, acknowledgement: 9 };
            for payload in [&b""[..], b"odd", b"even"] {
                let packets =
                    [(TCP, route.tcp([40_000, 443], &segment, payload)), (UDP, route.udp([53, 53], payload))];
                for (protocol, mut packet) in packets {
                    fill_checksums(&mut packet);
                    let body = &packet[header..];
                    let addresses = if from.is_ipv4() { &packet[12..20] } else { &packet[8..40] };
                    let sum =
                        add_words(addresses) + u64::from(protocol) + body.len() as u64 + add_words(body);
                    assert_eq!(fold(sum), [0, 0], "{protocol} from {from}");
                    assert!(from.is_ipv6() || internet_checksum(&packet[..20]) == [0, 0]);
                }
            }
        }
    }
}
