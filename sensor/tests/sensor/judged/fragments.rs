//! Floods of fragments that are never completed, over every protocol.

use crate::judged::{
    packets::*,
    scene::{HOST, HOST6, Scene},
};
use netguard_core::kind::Kind;
use std::{net::Ipv6Addr, time::Duration};

const GRE: u8 = 47;
const DESTINATION_OPTIONS: u8 = 60;

fn flood(packet: &dyn Fn(u32) -> Vec<u8>) -> Vec<Kind> {
    let mut live = Scene::new();
    let mut captured = Scene::captured();
    for number in 0..3_000 {
        live.send(&packet(number), Duration::from_millis(2));
        captured.send(&packet(number), Duration::from_millis(2));
    }
    let kinds = live.kinds();
    assert_eq!(kinds, captured.kinds());
    kinds
}

/// Returns the first fragment of a packet, with the same extension headers as thc-ipv6 uses.
fn first_fragment6(number: u32, protocol: u8, payload: &[u8]) -> Vec<u8> {
    let mut body = vec![44, 0, 1, 4, 0, 0, 0, 0];
    body.extend([DESTINATION_OPTIONS, 0, 0, 1]);
    body.extend(number.to_be_bytes());
    body.extend([protocol, 0, 1, 4, 0, 0, 0, 0]);
    body.extend(payload);
    let host: Ipv6Addr = HOST6.parse().unwrap();
    ipv6(DESTINATION_OPTIONS, source_address6(number), host, &body)
}

#[test]
fn first_fragments_that_are_never_completed_are_a_flood_over_every_protocol() {
    let first = |protocol, from: fn(u32) -> u32| {
        move |number: u32| {
            fragment(
                ipv4(
                    protocol,
                    source_address(from(number)),
                    HOST,
                    &[0, 80, 0, 80, 0, 32, 0, 0, 0, 0, 0, 0, 0x50, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
                ),
                port(number),
                0,
                true,
            )
        }
    };
    for (protocol, kind) in
        [(TCP, Kind::SynFlood), (UDP, Kind::UdpFlood), (ICMP, Kind::IcmpFlood), (GRE, Kind::UdpFlood)]
    {
        assert_eq!(flood(&first(protocol, |number| number)), [kind], "{protocol} from many");
        assert_eq!(flood(&first(protocol, |_| 1)), [kind], "{protocol} from one");
    }
    for (protocol, kind) in [(TCP, Kind::SynFlood), (UDP, Kind::UdpFlood), (ICMPV6, Kind::IcmpFlood)] {
        assert_eq!(
            flood(&|number| first_fragment6(number, protocol, &[0; 24])),
            [kind],
            "{protocol} over IPv6"
        );
    }
}

#[test]
fn later_fragments_are_a_flood_over_tcp_too() {
    let later =
        |number| fragment(ipv4(TCP, source_address(number), HOST, &[0; 1_480]), port(number), 185, true);
    assert_eq!(flood(&later), [Kind::SynFlood]);
}

#[test]
fn fragments_that_are_completed_are_no_flood_over_any_protocol() {
    for protocol in [TCP, UDP, ICMP, GRE] {
        let mut scene = Scene::new();
        for number in 0..1_900 {
            // A client with one port, which gets answers.
            let mut body = vec![0; 1_480];
            body[..8].copy_from_slice(&[0x9c, 0x40, 0x0f, 0xa0, 11, 0x90, 0, 0]);
            if protocol == ICMP {
                body[..8].copy_from_slice(&[8, 0, 0, 0, 0, 7, 0, 1]);
            }
            if protocol == GRE {
                // Contains an Ethernet frame that is not evaluated further.
                body[..4].copy_from_slice(&[0, 0, 0x88, 0x0b]);
            }
            body[12] = 0x50;
            let first = ipv4(protocol, address("198.51.100.7"), HOST, &body);
            let last = ipv4(protocol, address("198.51.100.7"), HOST, &[0; 1_480]);
            let id = port(number);
            scene.send(&fragment(first, id, 0, true), Duration::from_millis(2));
            scene.send(&fragment(last, id, 185, false), Duration::from_millis(2));
        }
        assert_eq!(scene.decisions(), [], "{protocol}");
    }
}
