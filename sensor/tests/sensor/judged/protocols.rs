//! Floods of IP protocols without ports, and tunnels in use.

use crate::judged::{
    packets::*,
    scene::{HOST, HOST6, Scene, only},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::time::Duration;

const GRE: u8 = 47;
const ESP: u8 = 50;
const UNUSED: u8 = 200;
const GATEWAY: &str = "198.51.100.7";

/// Sends 1,000 packets a second, as `hping3 --rawip -i u1000` does.
fn flood(scene: fn() -> Scene, packet: &dyn Fn(u32) -> Vec<u8>) -> Vec<(Verb, Kind, String)> {
    let mut scene = scene();
    (0..8_000).for_each(|number| scene.send(&packet(number), Duration::from_millis(1)));
    scene.decisions()
}

#[test]
fn packets_that_belong_to_no_tunnel_are_a_flood_from_one_source_and_from_many() {
    for protocol in [GRE, ESP, UNUSED] {
        let shield = only(Verb::Shield, Kind::UdpFlood, &format!("ip-{protocol}/192.0.2.2:0"));
        for scene in [Scene::new, Scene::captured] {
            let one = flood(scene, &|_| ipv4(protocol, address(GATEWAY), HOST, &[b'X'; 120]));
            assert_eq!(one, shield, "{protocol} from one");
            let many = flood(scene, &|number| ipv4(protocol, source_address(number), HOST, &[b'X'; 120]));
            assert_eq!(many, shield, "{protocol} from many");
        }
        let over_ipv6 = flood(Scene::new, &|number| {
            ipv6(protocol, source_address6(number), HOST6.parse().unwrap(), &[b'X'; 120])
        });
        assert_eq!(over_ipv6, only(Verb::Shield, Kind::UdpFlood, &format!("ip-{protocol}/[2001:db8::2]:0")));
    }
}

/// GRE with a packet inside from very many sources, as Mirai sends it.
#[test]
fn tunnelled_packets_from_very_many_sources_are_a_flood() {
    let inside =
        |number| udp((source_address(number), 4_000), (source_address(number + 1), 5_000), &[0; 512]);
    let packet =
        |number| ipv4(GRE, source_address(number), HOST, &[&[0, 0, 8, 0][..], &inside(number)].concat());
    let decided = flood(Scene::new, &packet);
    assert_eq!(decided, only(Verb::Shield, Kind::UdpFlood, "ip-47/192.0.2.2:0"));
}

#[test]
fn tunnels_in_use_are_no_flood_in_both_directions_and_in_one() {
    let inside = udp((address("10.0.0.1"), 4_000), (address("10.0.0.2"), 5_000), &[0; 64]);
    let gre = [&[0, 0, 8, 0][..], &inside].concat();
    let esp = |number: u32| [&[0, 0, 0, 7][..], &number.to_be_bytes(), &[0; 64]].concat();
    let pptp = |number: u32| [&[0x30, 1, 0x88, 0x0b][..], &number.to_be_bytes(), &[0; 64]].concat();
    for answers in [true, false] {
        for scene in [Scene::new, Scene::captured] {
            let mut scene = scene();
            let (gateway, moment) = (address(GATEWAY), Duration::from_micros(100));
            for number in 0..20_000 {
                for (protocol, body) in
                    [(ESP, esp(number)), (GRE, gre.clone()), (GRE, pptp(number)), (115, vec![7; 64])]
                {
                    scene.send(&ipv4(protocol, gateway, HOST, &body), moment);
                    if answers && number % 4 == 0 {
                        scene.send(&ipv4(protocol, HOST, gateway, &body), moment);
                    }
                }
            }
            assert_eq!(scene.decisions(), [], "answered: {answers}");
        }
    }
}
