//! Floods of datagrams from very many sources, and unsolicited answers.

use crate::judged::{
    connection::Connection,
    packets::*,
    scene::{HOST, HOST6, Scene, only, scanner},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::{net::Ipv4Addr, time::Duration};

type Both = [fn() -> Scene; 2];
const LIVE_AND_CAPTURED: Both = [Scene::new, Scene::captured];

fn client_port(client: u32) -> u16 {
    20_000 + port(client % 40_000)
}

/// Each client sends this number of datagrams, in turn with the others, all within ten seconds.
fn send_from_many(scene: &mut Scene, clients: u32, each: u32, packet: &dyn Fn(u32) -> Vec<u8>) {
    let moment = Duration::from_secs(10) / (clients * each);
    for _ in 0..each {
        (0..clients).for_each(|client| scene.send(&packet(client), moment));
    }
}

#[test]
fn four_thousand_sources_with_thirty_datagrams_each_are_a_flood() {
    for scene in LIVE_AND_CAPTURED {
        let mut flood = scene();
        send_from_many(&mut flood, 4_000, 30, &|client| {
            udp((source_address(client), client_port(client)), (HOST, 9_000), b"junk")
        });
        assert_eq!(flood.kinds(), [Kind::UdpFlood]);
    }
    let mut flood = Scene::new();
    let host = HOST6.parse().unwrap();
    send_from_many(&mut flood, 4_000, 30, &|client| {
        udp6((client, client_port(client)), (host, 9_000), b"junk")
    });
    assert_eq!(flood.kinds(), [Kind::UdpFlood]);
}

#[test]
fn reflectors_that_answer_a_few_times_each_are_detected() {
    for scene in LIVE_AND_CAPTURED {
        let mut flood = scene();
        send_from_many(&mut flood, 100, 30, &|client| {
            udp((source_address(client), 53), (HOST, 33_000), &[0; 900])
        });
        assert_eq!(flood.kinds(), [Kind::Amplification]);
    }
}

#[test]
fn one_way_logs_metrics_and_media_are_no_flood() {
    for scene in LIVE_AND_CAPTURED {
        let mut ordinary = scene();
        send_from_many(&mut ordinary, 1_000, 30, &|client| {
            let to = if client % 2 == 0 { 514 } else { 8_125 };
            udp((source_address(client), client_port(client)), (HOST, to), b"<34>hello")
        });
        // Cameras that send 300 packets a second each.
        send_from_many(&mut ordinary, 20, 3_000, &|client| {
            udp((source_address(client), 5_004), (HOST, 6_000 + port(client) * 2), &[0; 1_200])
        });
        assert_eq!(ordinary.decisions(), []);
    }
}

/// Returns a payload that is recognised as an answer of the protocol. Other protocols are recognised by their port.
fn answer(server: u16) -> &'static [u8] {
    match server {
        53 => b"\x07\x07\x81\x80\0\x01\0\x09",
        123 => b"\xd7\0\x03\x2a",
        389 => b"\x30\x25\x02\x01\x01\x64\x20",
        _ => b"HTTP/1.1 200 OK",
    }
}

#[test]
fn answers_to_the_ports_of_services_are_reflections() {
    for server in [53, 123, 389, 1_900, 11_211] {
        for victim in [22, 53, 80, 123, 389, 443] {
            let mut flood = Scene::new();
            send_from_many(&mut flood, 500, 4, &|number| {
                udp((source_address(number), server), (HOST, victim), answer(server))
            });
            assert_eq!(flood.kinds(), [Kind::Amplification], "{server} to {victim}");
        }
    }
    // hping3 --udp -s 53 -k -p 80 -d 480 -i u3000, of one server.
    let mut flood = Scene::captured();
    for _ in 0..4_000 {
        flood.send(&udp((source_address(1), 53), (HOST, 80), &[b'X'; 480]), Duration::from_millis(3));
    }
    let shield = "udp/192.0.2.2:80 (unasked answers from port 53 of 385 bytes and more)";
    assert!(flood.decisions().contains(&only(Verb::Shield, Kind::Amplification, shield)[0]));
}

#[test]
fn queries_between_servers_from_their_service_port_are_no_flood() {
    for (server, query) in [(53, &b"\x07\x07\x01\0\0\x01"[..]), (123, b"\x23\0\x0a\0")] {
        for answers in [true, false] {
            for scene in LIVE_AND_CAPTURED {
                let mut ordinary = scene();
                for number in 0..4_000 {
                    let (peer, local) = ((source_address(number), server), (HOST, server));
                    ordinary.send(&udp(peer, local, query), Duration::from_millis(1));
                    if answers {
                        ordinary.send(&udp(local, peer, answer(server)), Duration::from_millis(1));
                    }
                }
                assert_eq!(ordinary.decisions(), [], "{server}, answered: {answers}");
            }
        }
    }
}

#[test]
fn reflectors_on_an_unknown_port_are_recognised_by_sharing_it() {
    let from = |source_port: fn(u32) -> u16, is_answered: bool| {
        let mut scene = Scene::new();
        for number in 0..3_000 {
            let (peer, local) = ((source_address(number), source_port(number)), (HOST, 80));
            scene.send(&udp(peer, local, &[0; 700]), Duration::from_millis(1));
            if is_answered {
                scene.send(&udp(local, peer, &[0; 70]), Duration::from_millis(1));
            }
        }
        scene.kinds()
    };
    assert_eq!(from(|_| 20_800, false), [Kind::UdpFlood]);
    assert_eq!(from(client_port, false), [], "below 500 a second");
    assert_eq!(from(|_| 27_005, true), [], "players of a game with a fixed port");
}

/// The queries of a resolver and the answers to its pings take another path, as the answers to the connections do.
#[test]
fn ordinary_answers_and_pings_are_no_attack_where_one_direction_is_missing() {
    let kinds = |connections: u16, traffic: &dyn Fn(&mut Scene)| {
        let mut scene = Scene::captured();
        for number in 0..connections {
            let client = (scanner().0, 50_000 + number);
            Connection::open_one_way(&mut scene, client, (HOST, 443)).send(&mut scene, true, b"hello");
        }
        traffic(&mut scene);
        scene.advance(Duration::from_secs(10));
        scene.kinds()
    };
    let answers = |count| {
        move |scene: &mut Scene| {
            send_from_many(scene, count, 1, &|number| {
                udp((source_address(number), 53), (HOST, client_port(number)), answer(53))
            });
        }
    };
    let pings = |scene: &mut Scene| {
        for host in 100..180 {
            let neighbour = Ipv4Addr::new(192, 0, 2, host);
            scene.send(&icmp(8, 0, HOST, neighbour, &[0; 12]), Duration::from_millis(100));
        }
    };
    let streams = |scene: &mut Scene| {
        send_from_many(scene, 3, 10_000, &|number| {
            let server = match number {
                0 => 443,
                1 => 3_478,
                _ => 4_500,
            };
            udp((source_address(number), server), (HOST, client_port(number)), &[0x5a; 1_200])
        });
    };
    assert_eq!(kinds(0, &answers(3_000)), [Kind::Amplification]);
    assert_eq!(kinds(3, &answers(3_000)), []);
    assert_eq!(kinds(3, &answers(20_000)), [Kind::Amplification], "more than a resolver gets");
    assert_eq!(kinds(3, &streams), [], "a download, a call and a VPN");
    assert_eq!((kinds(0, &pings), kinds(3, &pings)), (vec![Kind::HostSweep], vec![]));
}
