use super::*;
use netguard_detect::packet::{self, Transport};
use std::{
    collections::{HashMap, HashSet},
    net::IpAddr,
};

const SMALL_MIX: Mix = Mix { kind: MixKind::Adversarial, packets: 40_000, seed: 7 };

fn headers(mix: Mix) -> Vec<packet::Header> {
    let recording = mix.generate();
    assert_eq!(recording.frames(), u64::from(mix.packets));
    recording.frames_delayed_by(Duration::ZERO).map(|frame| header(&frame)).collect()
}

fn header(frame: &Frame<'_>) -> packet::Header {
    let decoded = packet::decode(frame.bytes, frame.link).unwrap();
    decoded.packet().unwrap().header
}

#[test]
fn the_same_seed_gives_the_same_bytes() {
    let write = |mix: Mix| {
        let mut file = Vec::new();
        mix.generate().write_pcap(&mut file).unwrap();
        file
    };
    assert_eq!(write(SMALL_MIX), write(SMALL_MIX));
    assert_ne!(write(SMALL_MIX), write(Mix { seed: 8, ..SMALL_MIX }));
}

#[test]
fn packets_are_distributed_as_documented() {
    let (mut spoofed, mut scan, mut conversation_packets, mut tuples) =
        (HashSet::new(), 0, 0, HashMap::<_, u32>::new());
    let scanner: IpAddr = "185.220.101.7".parse().unwrap();
    for header in headers(SMALL_MIX) {
        assert!((40..=1_440).contains(&header.ip_length), "{}", header.ip_length);
        let is_spoofed = |address| matches!(address, IpAddr::V4(v4) if (11..77).contains(&v4.octets()[0]));
        if is_spoofed(header.source) {
            spoofed.insert(header.source);
        } else if header.source == scanner || header.destination == scanner {
            scan += 1;
        } else {
            conversation_packets += 1;
            let ports = match header.transport {
                Transport::Tcp(tcp) => (tcp.source_port, tcp.destination_port),
                Transport::Udp(udp) => (udp.source_port, udp.destination_port),
                other => panic!("{other:?}"),
            };
            let (a, b) = ((header.source, ports.0), (header.destination, ports.1));
            *tuples.entry((a.min(b), a.max(b), header.protocol)).or_default() += 1;
        }
    }
    assert_eq!((spoofed.len(), scan, conversation_packets), (10_000, 2_000, 28_000));
    assert_eq!(tuples.len(), 400);
    let heaviest = tuples.values().max().copied().unwrap();
    assert!((2_500..6_000).contains(&heaviest), "{heaviest}");
    assert!(tuples.values().filter(|count| **count < 30).count() > 200);
}

#[test]
fn ordinary_traffic_consists_of_complete_conversations() {
    use netguard_detect::flow::{FlowEvent, FlowLimits, FlowSummary, FlowTable, Observation, Sink};
    #[derive(Default)]
    struct Seen {
        handshakes: usize,
        ended: usize,
        failed: usize,
    }
    impl Sink for Seen {
        fn observe(&mut self, observation: &Observation) {
            match observation.event {
                FlowEvent::Handshake => self.handshakes += 1,
                FlowEvent::Ended(_) => self.ended += 1,
                FlowEvent::Unanswered | FlowEvent::HalfOpen | FlowEvent::Refused | FlowEvent::Stealth => {
                    self.failed += 1
                }
                _ => {}
            }
        }
        fn report_flow(&mut self, _: &FlowSummary) {}
    }
    let mix = Mix { kind: MixKind::Ordinary, ..SMALL_MIX };
    let (mut table, mut observed) = (FlowTable::new(FlowLimits::default(), 1), Seen::default());
    let mut connections = HashSet::new();
    for frame in mix.generate().frames_delayed_by(Duration::ZERO) {
        let header = header(&frame);
        if let Transport::Tcp(tcp) = header.transport
            && tcp.flags.is_bare_syn()
        {
            connections.insert((header.source, tcp.source_port, header.destination));
        }
        table.push(&header, frame.at, &mut observed);
    }
    let counts = table.counts();
    assert!(connections.len() > 300);
    assert_eq!(
        (observed.handshakes, observed.ended, observed.failed),
        (connections.len(), connections.len(), 0)
    );
    assert_eq!((counts.bad_sequence, counts.stray_reset, counts.stray_syn_ack), (0, 0, 0));
}
