//! Counts packets without ports that reach monitored hosts: those in tunnels, and those of protocols that few hosts
//! use.
//!
//! A tunnel may use the full capacity of a link, and a sensor may see only one direction of it. So the packets of a
//! tunnel count once for each of its ends, as those of a flow do. The packets of a flood come from ever new sources,
//! or belong to no tunnel. Whether a packet belongs to one is recognised by its content, by consecutive sequence
//! numbers, or by packets of the host itself.

use super::{
    hosts::{HostPacket, PacketKind},
    services::ServiceKey,
    *,
};
use crate::packet::{Header, Packet, Transport, Tunnel, TunnelKind};

/// Number of remembered pairs of ends, at some 100 bytes each. A pair that was evicted counts once more.
const MAX_PAIRS: usize = 4_096;
/// For how long a silent pair is remembered: as long as a conversation over UDP.
const RETENTION: Duration = Duration::from_secs(60);
/// Largest distance between consecutive sequence numbers of a tunnel: Linux's largest replay window
/// (`XFRMA_REPLAY_ESN_MAX`).
const MAX_DISTANCE: u32 = 4_096;
/// Further packets that are counted together, for protocols that carry streams but do not show it.
const FURTHER_BATCH: u32 = 64;

const GRE: Protocol = Protocol(47);
const ESP: Protocol = Protocol(50);
const IP_IN_IP: Protocol = Protocol(4);
const MPLS_IN_IP: Protocol = Protocol(137);
/// DCCP, EtherIP, L2TP, SCTP and UDP-Lite.
const STREAMS: [Protocol; 5] = [Protocol(33), Protocol(97), Protocol(115), Protocol::SCTP, Protocol(136)];
/// The protocol in which PPTP carries PPP (RFC 2637 section 4.1).
const PPP_IN_GRE: [u8; 2] = [0x88, 0x0b];

/// Both ends, the lower one first; the protocol; and for ESP the security association, because each has its own
/// sequence numbers.
type PairKey = (u128, u128, u8, u32);

#[derive(Debug)]
pub(super) struct PortlessFlows(LaneTable<PairKey, EndpointPairState, 1>);

#[derive(Debug, Default)]
struct EndpointPairState {
    /// Whether each of the two ends sent something.
    has_sent: [bool; 2],
    last: Timestamp,
    /// The last sequence number, if the protocol has them.
    number: Option<u32>,
    further: u32,
}

/// What a packet shows about the tunnel that it may belong to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Continuity {
    /// The packet has the content that such tunnels carry.
    TunnelContent,
    Number {
        association: u32,
        number: u32,
    },
    /// The protocol does not show whether the packet belongs to a tunnel.
    Unknown,
    /// The packet belongs to no tunnel.
    NoTunnel,
}

impl Continuity {
    fn of(packet: &Packet<'_>) -> Self {
        let protocol = packet.header.protocol;
        match (protocol, packet.payload) {
            _ if packet.header.tunnel.is_some() => Self::TunnelContent,
            (GRE, [_, _, kind @ ..]) if kind.starts_with(&PPP_IN_GRE) => Self::TunnelContent,
            // RFC 4303 section 2.
            (ESP, [a, b, c, d, e, f, g, h, ..]) => Self::Number {
                association: u32::from_be_bytes([*a, *b, *c, *d]),
                number: u32::from_be_bytes([*e, *f, *g, *h]),
            },
            _ if STREAMS.contains(&protocol) => Self::Unknown,
            _ => Self::NoTunnel,
        }
    }
}

impl PortlessFlows {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Classifies a packet for the host that it reaches; `None` if it continues a known tunnel.
    fn classify(
        &mut self,
        (source, destination): (u128, u128),
        protocol: Protocol,
        continuity: Continuity,
        at: Timestamp,
    ) -> Option<PacketKind> {
        let association =
            if let Continuity::Number { association, .. } = continuity { association } else { 0 };
        let ends = (source.min(destination), source.max(destination), protocol.0, association);
        let peer = self.0.renew(ends, MAX_PAIRS, EndpointPairState::default)?;
        if at.since(peer.last) >= RETENTION {
            *peer = EndpointPairState::default();
        }
        peer.last = at;
        let (from, to) = if source <= destination { (0, 1) } else { (1, 0) };
        let [is_known, is_answer] = [from, to].map(|end| peer.has_sent.get(end).copied().unwrap_or(false));
        if let Some(spoke) = peer.has_sent.get_mut(from) {
            *spoke = true;
        }
        match (is_known, is_answer, continuity) {
            (false, false, _) => {
                peer.number =
                    if let Continuity::Number { number, .. } = continuity { Some(number) } else { None };
                Some(PacketKind::Datagram)
            }
            (false, true, _) => Some(PacketKind::Answer),
            (true, true, _) | (true, false, Continuity::TunnelContent) => None,
            (true, false, Continuity::Number { number, .. }) => {
                let last = peer.number.replace(number);
                let distance = last.map(|last| number.wrapping_sub(last).min(last.wrapping_sub(number)));
                let is_next = distance.is_some_and(|distance| (1..=MAX_DISTANCE).contains(&distance));
                (!is_next).then_some(PacketKind::Datagram)
            }
            (true, false, Continuity::Unknown) => {
                peer.further = peer.further.wrapping_add(1);
                peer.further
                    .is_multiple_of(FURTHER_BATCH)
                    .then_some(PacketKind::UnansweredDatagrams(FURTHER_BATCH))
            }
            (true, false, Continuity::NoTunnel) => Some(PacketKind::Datagram),
        }
    }
}

/// Returns source, destination and protocol of a tunnel's outer packet, or of the packet itself if there is no
/// tunnel.
fn outer(header: &Header) -> (IpAddr, IpAddr, Protocol) {
    let Some(Tunnel { kind, source, destination, .. }) = header.tunnel else {
        return (header.source, header.destination, header.protocol);
    };
    let protocol = match kind {
        TunnelKind::Gre | TunnelKind::Erspan => GRE,
        TunnelKind::Ip => IP_IN_IP,
        TunnelKind::Vxlan | TunnelKind::Geneve => Protocol::UDP,
        TunnelKind::Mpls => MPLS_IN_IP,
    };
    (source, destination, protocol)
}

impl Accumulator {
    /// Counts a packet that came in a tunnel, or of a protocol without ports. Ignores all others.
    pub fn observe_portless(&mut self, packet: &Packet<'_>, at: Timestamp) {
        let header = &packet.header;
        let needs_no_port = matches!(header.transport, Transport::Other | Transport::Sctp(_));
        if header.tunnel.is_none() && !needs_no_port {
            return;
        }
        let (source, destination, protocol) = outer(header);
        let [from, to] = [source, destination].map(address_to_number);
        let is_ours =
            |address| self.monitored.roles(address).1 || self.monitored.all_hosts(address).is_some();
        if from == to || !(is_ours(from) || is_ours(to)) {
            return;
        }
        let Some(kind) = self.portless.classify((from, to), protocol, Continuity::of(packet), at) else {
            return;
        };
        let bytes = u64::from(header.ip_length);
        if kind == PacketKind::Answer {
            // The host answers the end that sent first.
            let ours = ServiceKey::new(from, protocol, 0);
            return self.credit_answer(ours, at);
        }
        let flow = FiveTuple { source, destination, protocol, source_port: 0, destination_port: 0 };
        self.observe_host_packet(
            &Observation { at, since: at, flow, event: FlowEvent::OverQuota, packets: 1, bytes },
            kind,
        );
    }

    fn credit_answer(&mut self, ours: ServiceKey, at: Timestamp) {
        self.hosts.count(PacketKind::Answer, &HostPacket::on_link(ours, at), self.limits.max_services);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GATEWAY: u128 = 7;
    const OURS: u128 = 9;

    fn classify(packets: impl IntoIterator<Item = (u128, u128, Protocol, Continuity)>) -> [usize; 3] {
        let mut carriers = PortlessFlows::new(1);
        let mut counts = [0; 3];
        for (number, (source, destination, protocol, continuity)) in packets.into_iter().enumerate() {
            let at = Timestamp::from_micros(1_000_000_000 + number as u64 * 100);
            match carriers.classify((source, destination), protocol, continuity, at) {
                Some(PacketKind::Datagram) => counts[0] += 1,
                Some(PacketKind::UnansweredDatagrams(_)) => counts[1] += 1,
                Some(PacketKind::Answer) => counts[2] += 1,
                _ => {}
            }
        }
        counts
    }

    #[test]
    fn packets_of_a_tunnel_count_once_and_those_of_a_flood_each_time() {
        let esp = |n: u32| (GATEWAY, OURS, ESP, Continuity::Number { association: n % 2, number: n / 2 });
        assert_eq!(classify((0..10_000).map(esp)), [2, 0, 0], "two security associations");
        assert_eq!(classify((0..10_000).map(|_| esp(0x5858_5858))), [10_000, 0, 0]);
        assert_eq!(classify((0..10_000).map(|_| (GATEWAY, OURS, GRE, Continuity::TunnelContent))), [1, 0, 0]);
        assert_eq!(classify((0..10_000).map(|_| (GATEWAY, OURS, GRE, Continuity::NoTunnel))), [10_000, 0, 0]);
        let both = (0..10_000).map(|number| match number % 2 {
            0 => (GATEWAY, OURS, Protocol(89), Continuity::NoTunnel),
            _ => (OURS, GATEWAY, Protocol(89), Continuity::NoTunnel),
        });
        assert_eq!(classify(both), [1, 0, 1]);
        let l2tp = (0..6_401).map(|_| (GATEWAY, OURS, Protocol(115), Continuity::Unknown));
        assert_eq!(classify(l2tp), [1, 100, 0]);
    }

    #[test]
    fn tunnels_are_bounded_and_forgotten_after_a_silence() {
        let mut carriers = PortlessFlows::new(1);
        let mut classify = |source, second: u64| {
            carriers.classify(
                (source, OURS),
                GRE,
                Continuity::TunnelContent,
                Timestamp::from_secs(1_000 + second),
            )
        };
        assert_eq!(classify(GATEWAY, 0), Some(PacketKind::Datagram));
        assert_eq!(classify(GATEWAY, 59), None);
        assert_eq!(classify(GATEWAY, 120), Some(PacketKind::Datagram));
        for source in 100..20_000 {
            assert_eq!(classify(source, 120), Some(PacketKind::Datagram));
        }
        assert_eq!(carriers.0.len(), MAX_PAIRS);
    }
}
