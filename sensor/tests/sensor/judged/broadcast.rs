//! Floods that reach all hosts of a link.

use crate::judged::{
    packets::*,
    scene::{HOST, Scene, only},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::{net::Ipv4Addr, time::Duration};

const NEIGHBOUR: &str = "192.0.2.77";

fn flood(count: u32, packet: &dyn Fn(u32) -> Vec<u8>) -> Vec<(Verb, Kind, String)> {
    let mut scene = Scene::new();
    (0..count).for_each(|number| scene.send(&packet(number), Duration::from_secs(9) / count));
    scene.decisions()
}

#[test]
fn datagrams_to_a_broadcast_or_multicast_address_are_a_flood_of_the_link() {
    for to in ["192.0.2.255", "255.255.255.255", "224.0.0.1"] {
        let packet =
            |number| udp((source_address(number), port(1_024 + number)), (address(to), 9_000), b"junk");
        let shield = only(Verb::Shield, Kind::UdpFlood, "udp/192.0.2.255:9000");
        let decided: Vec<_> = flood(8_000, &packet)
            .into_iter()
            .map(|(verb, kind, target)| (verb, kind, target.split(' ').next().unwrap().to_owned()))
            .collect();
        assert_eq!(decided, shield, "{to}");
    }
}

#[test]
fn icmp_to_all_hosts_is_a_flood_of_the_link() {
    let smurf = |_| icmp(8, 0, HOST, address("192.0.2.255"), &[]);
    assert_eq!(flood(11_000, &smurf), [], "what the host sends itself");
    let smurf = |number| icmp(8, 0, source_address(number), address("192.0.2.255"), &[]);
    assert_eq!(flood(11_000, &smurf), only(Verb::Shield, Kind::IcmpFlood, "icmp/192.0.2.255:0"));
    // Router advertisements, as in a flood by thc-ipv6.
    let advertisement = |number: u32| {
        let from = format!("fe80::{:x}", number % 60_000 + 1).parse().unwrap();
        ipv6(ICMPV6, from, "ff02::1".parse().unwrap(), &[134, 0, 0, 0, 64, 0, 0, 30, 0, 0, 0, 0, 0, 0, 0, 0])
    };
    assert_eq!(flood(11_000, &advertisement), only(Verb::Shield, Kind::IcmpFlood, "icmpv6/[2001:db8::]:0"));
}

#[test]
fn multicast_streams_and_announcements_of_neighbours_are_no_flood() {
    let stream = |_| udp((address(NEIGHBOUR), 5_004), (Ipv4Addr::new(239, 1, 2, 3), 5_004), &[0; 1_316]);
    assert_eq!(flood(150_000, &stream), []);
    let announcement = |number: u32| {
        let neighbour = Ipv4Addr::new(192, 0, 2, u8::try_from(10 + number % 200).unwrap());
        match number % 3 {
            0 => udp((neighbour, 5_353), (Ipv4Addr::new(224, 0, 0, 251), 5_353), b"hello"),
            1 => udp((neighbour, 137), (address("192.0.2.255"), 137), b"who is"),
            _ => udp(
                (neighbour, port(30_000 + number)),
                (Ipv4Addr::new(239, 255, 255, 250), 1_900),
                b"M-SEARCH",
            ),
        }
    };
    assert_eq!(flood(3_000, &announcement), []);
}

/// SSDP and WS-Discovery: a query to a multicast group, and an answer of each device to the port that it came from.
#[test]
fn answers_to_a_multicast_query_are_no_flood() {
    for scene in [Scene::new, Scene::captured] {
        let mut scene = scene();
        for (local, service) in [(50_000, 1_900), (50_001, 3_702)] {
            for turn in 0..3_000 {
                if turn % 1_000 == 0 {
                    let group = (Ipv4Addr::new(239, 255, 255, 250), service);
                    scene.send(&udp((HOST, local), group, b"M-SEARCH * HTTP/1.1"), Duration::from_millis(1));
                }
                let device = Ipv4Addr::new(192, 0, 2, u8::try_from(10 + turn % 200).unwrap());
                let answer = udp((device, service), (HOST, local), b"HTTP/1.1 200 OK");
                scene.send(&answer, Duration::from_millis(1));
            }
        }
        assert_eq!(scene.decisions(), []);
    }
}
