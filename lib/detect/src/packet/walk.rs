//! Decodes a frame layer by layer down to the innermost packet, in a loop instead of a recursion, so that the
//! depth costs no stack.

use super::{
    DecodeError, Decoded, Header, LinkType, Packet, Transport, Tunnel, arp,
    link::{self, Layer, ethertype},
    mpls,
    network::IpPacket,
    read::be16,
    transport,
    tunnel::{self, TunnelPayload},
    walk_state::Walk,
};

/// The result of decoding one layer.
enum Step<'a> {
    Next(Layer, &'a [u8]),
    /// A tunnel packet and its content.
    Tunnel(Packet<'a>, TunnelPayload<'a>),
    Done(Decoded<'a>),
}

pub(super) fn frame(frame: &[u8], link: LinkType) -> Result<Decoded<'_>, DecodeError> {
    let (layer, rest) = link::first_layer(frame, link)?;
    Walk::default().run(Step::Next(layer, rest))
}

pub(super) fn reassembled<'a>(
    header: &Header,
    payload: &'a [u8],
    length: u32,
) -> Result<Decoded<'a>, DecodeError> {
    // Count the tunnels that were decoded before reassembly, so that nesting stays bounded when every tunnel
    // packet is fragmented.
    let layers = header.tunnel.map_or(0, |tunnel| u32::from(tunnel.depth));
    let mut walk = Walk { layers, vlan: header.vlan, tunnel: header.tunnel, frame_source: None };
    let envelope = IpPacket::reassembled(header, payload, length, &mut walk)?;
    let step = walk.decode_transport(envelope)?;
    walk.run(step)
}

impl Walk {
    fn run<'a>(&mut self, mut step: Step<'a>) -> Result<Decoded<'a>, DecodeError> {
        let mut carrier = None;
        loop {
            let (layer, rest) = match step {
                Step::Done(decoded) => return Ok(decoded),
                Step::Next(layer, rest) => (layer, rest),
                Step::Tunnel(packet, inside) => {
                    self.enter_tunnel(&packet, &inside);
                    carrier = Some(packet);
                    (inside.layer, inside.bytes)
                }
            };
            step = match (self.decode_layer(layer, rest), carrier) {
                (Ok(step), _) => step,
                (Err(error @ DecodeError::TooDeep), _) | (Err(error), None) => return Err(error),
                // The carrier may be no tunnel packet at all. Return it as it is, with the error.
                (Err(error), Some(packet)) => {
                    return Ok(Decoded::Packet(Packet { tunnel_error: Some(error), ..packet }));
                }
            };
        }
    }

    fn enter_tunnel(&mut self, packet: &Packet<'_>, inside: &TunnelPayload<'_>) {
        self.tunnel = Some(match self.tunnel {
            Some(outermost) => Tunnel { depth: outermost.depth.saturating_add(1), ..outermost },
            None => Tunnel {
                kind: inside.kind,
                id: inside.id,
                source: packet.header.source,
                destination: packet.header.destination,
                depth: 1,
            },
        });
        self.frame_source = None;
    }

    fn decode_layer<'a>(&mut self, layer: Layer, rest: &'a [u8]) -> Result<Step<'a>, DecodeError> {
        match layer {
            Layer::Ethernet => self.ethernet(rest),
            Layer::Ethertype(ethertype) => self.decode_ethertype(ethertype, rest),
            Layer::Mpls => mpls::skip_labels(rest, self).map(|(layer, rest)| Step::Next(layer, rest)),
            Layer::Ip => {
                let envelope = IpPacket::decode(rest, self)?;
                self.decode_transport(envelope)
            }
        }
    }

    fn ethernet<'a>(&mut self, frame: &'a [u8]) -> Result<Step<'a>, DecodeError> {
        let (addresses, rest) = frame.split_first_chunk::<12>().ok_or(DecodeError::TooShort)?;
        let [_, _, _, _, _, _, source @ ..] = addresses;
        self.frame_source = Some(*source);
        let kind = be16(rest, 0).ok_or(DecodeError::TooShort)?;
        Ok(Step::Next(Layer::Ethertype(kind), rest.get(2..).ok_or(DecodeError::TooShort)?))
    }

    fn decode_ethertype<'a>(&mut self, kind: u16, rest: &'a [u8]) -> Result<Step<'a>, DecodeError> {
        let expect = |version: u8| match rest.first() {
            None => Err(DecodeError::TooShort),
            Some(first) if first >> 4 == version => Ok(Step::Next(Layer::Ip, rest)),
            Some(_) => Err(DecodeError::BadIp),
        };
        match kind {
            ethertype::IPV4 => expect(4),
            ethertype::IPV6 => expect(6),
            ethertype::ARP => arp::decode(rest, self).map(|arp| Step::Done(Decoded::Arp(arp))),
            ethertype::VLAN | ethertype::PROVIDER_VLAN | ethertype::QINQ => {
                self.count_layer()?;
                let tag = be16(rest, 0).ok_or(DecodeError::TooShort)?;
                let kind = be16(rest, 2).ok_or(DecodeError::TooShort)?;
                // The bits above the id are priority and drop eligibility.
                self.vlan = self.vlan.or(Some(tag & 0x0fff));
                Ok(Step::Next(Layer::Ethertype(kind), rest.get(4..).ok_or(DecodeError::TooShort)?))
            }
            ethertype::MPLS | ethertype::MPLS_UPSTREAM => Ok(Step::Next(Layer::Mpls, rest)),
            ethertype::PPPOE_SESSION => self.pppoe(rest),
            ethertype::ETHERNET => {
                self.count_layer()?;
                Ok(Step::Next(Layer::Ethernet, rest))
            }
            length if length < ethertype::MIN => self.snap(rest),
            _ => Err(DecodeError::NotIp),
        }
    }

    /// Decodes a PPPoE session frame (RFC 2516 section 4): six bytes, then a PPP protocol (RFC 1661 section
    /// 2), whose first byte some senders omit.
    fn pppoe<'a>(&mut self, rest: &'a [u8]) -> Result<Step<'a>, DecodeError> {
        self.count_layer()?;
        let [version, code, ..] = rest else { return Err(DecodeError::TooShort) };
        if (*version, *code) != (0x11, 0) {
            return Err(DecodeError::NotIp);
        }
        let frame = rest.get(6..).ok_or(DecodeError::TooShort)?;
        let (ipv4, packet) = match frame {
            [0x00, 0x21, packet @ ..] | [0x21, packet @ ..] => (true, packet),
            [0x00, 0x57, packet @ ..] | [0x57, packet @ ..] => (false, packet),
            [] | [0x00] => return Err(DecodeError::TooShort),
            _ => return Err(DecodeError::NotIp),
        };
        self.decode_ethertype(if ipv4 { ethertype::IPV4 } else { ethertype::IPV6 }, packet)
    }

    /// Decodes an 802.3 frame, whose ethertype is behind LLC and SNAP headers (RFC 1042).
    fn snap<'a>(&mut self, rest: &'a [u8]) -> Result<Step<'a>, DecodeError> {
        self.count_layer()?;
        match rest {
            [0xaa, 0xaa, 3, 0, 0, 0, high, low, rest @ ..] => {
                let kind = u16::from_be_bytes([*high, *low]);
                if kind < ethertype::MIN {
                    return Err(DecodeError::NotIp);
                }
                Ok(Step::Next(Layer::Ethertype(kind), rest))
            }
            _ => Err(DecodeError::NotIp),
        }
    }

    fn decode_transport<'a>(&mut self, envelope: IpPacket<'a>) -> Result<Step<'a>, DecodeError> {
        if let Some(fragment) = envelope.fragment {
            let packet = envelope.packet(Transport::Fragment(fragment), 0, fragment.length, self);
            return Ok(Step::Done(Decoded::Packet(packet)));
        }
        let segment = transport::decode(&envelope)?;
        let packet = envelope.packet(segment.transport, segment.header, segment.payload, self);
        match tunnel::tunnel_payload(&packet) {
            Ok(None) => Ok(Step::Done(Decoded::Packet(packet))),
            Ok(Some(inside)) => {
                self.count_layer()?;
                Ok(Step::Tunnel(packet, inside))
            }
            Err(error) => Ok(Step::Done(Decoded::Packet(Packet { tunnel_error: Some(error), ..packet }))),
        }
    }
}
