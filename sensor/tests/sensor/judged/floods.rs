//! Floods whose sources cannot be identified.

use crate::judged::{
    connection::run_connection,
    packets::*,
    scene::{HOST, HOST6, Scene, only},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::time::Duration;

const MILLISECOND: Duration = Duration::from_millis(1);
const CLIENT: u16 = 40_000;

#[test]
fn syns_with_explicit_congestion_notification_count_as_syns() {
    let mut scene = Scene::new();
    for number in 0..3_000 {
        let from = (source_address(number), CLIENT);
        scene.send(&tcp(from, (HOST, 443), SYN | ECE | CWR, (number, 0), &[]), MILLISECOND);
    }
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::SynFlood, "tcp/192.0.2.2:443"));
}

#[test]
fn a_flood_of_three_syns_a_second_fills_a_listeners_queue() {
    let mut scene = Scene::new();
    for number in 0..400 {
        let (from, to) = ((source_address(number), CLIENT), (HOST, 25));
        scene.send(&tcp(from, to, SYN, (number, 0), &[]), MILLISECOND);
        scene.send(&tcp(to, from, SYN | ACK, (500, number + 1), &[]), Duration::from_millis(332));
    }
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::SynFlood, "tcp/192.0.2.2:25"));
}

#[test]
fn answers_to_syns_with_our_forged_address_are_a_reflection_and_not_the_servers_fault() {
    for (name, flags, numbers) in [
        ("SYN-ACKs", SYN | ACK, (500, 8)),
        ("refusals", RST | ACK, (0, 8)),
        // From middleboxes that mistake a single packet for a connection (Bock et al., USENIX Security 2021).
        ("blocking pages", PSH | ACK, (500, 8)),
    ] {
        let mut scene = Scene::new();
        for number in 0..3_000 {
            let (server, local) = ((source_address(number % 500), 443), (HOST, port(1_024 + number)));
            let payload = if flags & PSH == 0 { &b""[..] } else { b"HTTP/1.1 403 Forbidden" };
            scene.send(&tcp(server, local, flags, numbers, payload), MILLISECOND);
            if flags & RST == 0 {
                scene.send(&tcp(local, server, RST, (8, 0), &[]), MILLISECOND);
            }
        }
        let decided = scene.decisions();
        assert_eq!(decided.len(), 1, "{name}: {decided:?}");
        assert_eq!((decided[0].0, decided[0].1), (Verb::Shield, Kind::TcpReflection), "{name}");
        assert!(decided[0].2.starts_with("tcp/192.0.2.2:"), "{name}: {decided:?}");
    }
}

/// An attacker floods a server from forged addresses, including addresses of monitored hosts.
#[test]
fn backscatter_from_one_server_is_no_scan() {
    let mut scene = Scene::new();
    let server = (address("203.0.113.5"), 80);
    for number in 0..1_000 {
        let local = (address(&format!("192.0.2.{}", 2 + number % 200)), port(1_024 + number * 61));
        let forged = tcp(local, server, SYN, (7, 0), &[]);
        let packet = match number % 4 {
            0 => tcp(server, local, SYN | ACK, (500, 8), &[]),
            1 => tcp(server, local, RST | ACK, (0, 8), &[]),
            2 => tcp(server, local, RST, (8, 0), &[]),
            _ => icmp(3, 3, server.0, local.0, &forged),
        };
        scene.send(&packet, Duration::from_millis(20));
        if number % 4 == 0 {
            scene.send(&tcp(local, server, RST, (8, 0), &[]), MILLISECOND);
        }
    }
    assert_eq!(scene.decisions(), []);
}

#[test]
fn answers_to_more_connections_than_the_flow_table_keeps_are_no_reflection() {
    let mut scene = Scene::new();
    let (local, server) = (|number| (HOST, port(1_024 + number)), |number| (source_address(number), 443));
    // 10,000 a second, each answered after 400 ms: twice as many are pending as one source may have in the table.
    for number in 0..40_000 {
        scene.send(&tcp(local(number), server(number), SYN, (7, 0), &[]), Duration::from_micros(50));
        if let Some(number) = number.checked_sub(4_000) {
            let answer = tcp(server(number), local(number), SYN | ACK, (500, 8), &[]);
            scene.send(&answer, Duration::from_micros(50));
        }
    }
    assert_eq!(scene.decisions(), []);
}

#[test]
fn segments_without_a_connection_are_a_flood_unless_clients_reconnect_after_a_takeover() {
    for (name, flags, payload) in [("ACKs", ACK, &b""[..]), ("data", ACK | PSH, b"junk"), ("XMAS", 0x29, b"")]
    {
        let mut scene = Scene::new();
        for number in 0..8_000 {
            let (from, to) = ((source_address(number), CLIENT), (HOST, 443));
            scene.send(&tcp(from, to, flags, (7, 900), payload), Duration::from_micros(300));
            scene.send(&tcp(to, from, RST, (900, 0), &[]), Duration::from_micros(300));
        }
        let shield =
            (Verb::Shield, Kind::SynFlood, "tcp/192.0.2.2:443 (segments of no connection)".to_owned());
        assert_eq!(scene.decisions(), [shield], "{name}");
    }
    let mut scene = Scene::new();
    let moment = Duration::from_micros(100);
    for number in 0..8_000 {
        let (from, to) = ((source_address(number), CLIENT), (HOST, 443));
        scene.send(&tcp(from, to, ACK | PSH, (7, 900), b"GET /"), moment);
        scene.send(&tcp(to, from, RST, (900, 0), &[]), moment);
        let reconnected = (from.0, CLIENT + 1);
        scene.send(&tcp(reconnected, to, SYN, (7, 0), &[]), moment);
        scene.send(&tcp(to, reconnected, SYN | ACK, (500, 8), &[]), moment);
        scene.send(&tcp(reconnected, to, ACK | PSH, (8, 501), b"GET /"), moment);
    }
    assert_eq!(scene.decisions(), []);
}

#[test]
fn icmp_messages_of_every_type_are_counted_and_a_busy_path_is_no_flood() {
    let host6 = HOST6.parse().unwrap();
    let unasked = udp((HOST, CLIENT), (address("203.0.113.5"), 9), &[]);
    let flood = |each: u32, packet: &dyn Fn(u32) -> Vec<u8>| {
        let mut scene = Scene::new();
        for number in 0..each {
            scene.send(&packet(number), Duration::from_secs(9) / each);
        }
        scene.decisions()
    };
    let shield = only(Verb::Shield, Kind::IcmpFlood, "icmp/192.0.2.2:0");
    for (kind, code) in [(3, 3), (3, 1), (11, 0), (5, 1), (8, 0), (0, 0), (13, 0)] {
        let message = |number| icmp(kind, code, source_address(number), HOST, &unasked);
        assert_eq!(flood(11_000, &message), shield, "type {kind}");
        assert_eq!(flood(2_000, &message), [], "type {kind}");
    }
    // From link-local addresses, as neighbours use them: neighbour solicitations and advertisements, router
    // advertisements, unreachables, echoes, "packet too big".
    for kind in [135, 136, 134, 1, 128, 2] {
        let mut message = vec![kind, 0, 0, 0, 0, 0, 0, 0];
        message.extend([0; 24]);
        let packet = |number| {
            let from = format!("fe80::{:x}", number % 60_000 + 1).parse().unwrap();
            ipv6(ICMPV6, from, host6, &message)
        };
        let decided = flood(11_000, &packet);
        assert_eq!(decided, only(Verb::Shield, Kind::IcmpFlood, "icmpv6/[2001:db8::2]:0"), "type {kind}");
    }
    // A ping in 41 fragments is as much work as 41 pings.
    let large = |number| fragment(ipv4(ICMP, source_address(number / 41), HOST, &[0; 1_480]), 7, 185, true);
    let fragments = only(Verb::Shield, Kind::IcmpFlood, "icmp/192.0.2.2:0 (parts of datagrams)");
    assert_eq!(flood(11_000, &large), fragments);
}

#[test]
fn amplified_answers_are_identified_by_their_source_port() {
    let mut scene = Scene::new();
    for number in 0..3_000 {
        let server = (source_address(number % 500), 53);
        scene.send(&udp(server, (HOST, port(2_000 + number)), &[0; 1_000]), MILLISECOND);
    }
    let flood = "udp/192.0.2.2:0 (unasked answers from port 53 of 1025 bytes and more)";
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::Amplification, flood));
}

#[test]
fn fragments_without_a_first_one_are_counted_and_large_requested_answers_are_not() {
    let follower = |number: u32, offset| {
        fragment(ipv4(UDP, source_address(number), HOST, &[0; 1_480]), port(number), offset, true)
    };
    let mut scene = Scene::new();
    for number in 0..3_000 {
        scene.send(&follower(number, 185 * (1 + port(number) % 3)), MILLISECOND);
    }
    let decided = scene.decisions();
    assert_eq!(decided, only(Verb::Shield, Kind::Amplification, "udp/192.0.2.2:0 (parts of datagrams)"));

    let mut scene = Scene::new();
    let server = (address("192.0.2.9"), 2_049);
    for number in 0..3_000 {
        scene.send(&udp((HOST, 800), server, b"read"), Duration::from_micros(200));
        let mut first = udp(server, (HOST, 800), &[0; 1_472]);
        // The length of the complete datagram.
        first[24..26].copy_from_slice(&4_440_u16.to_be_bytes());
        let fragments = [
            fragment(first, port(number), 0, true),
            fragment(ipv4(UDP, server.0, HOST, &[0; 1_480]), port(number), 185, true),
            fragment(ipv4(UDP, server.0, HOST, &[0; 1_480]), port(number), 370, false),
        ];
        fragments.iter().for_each(|fragment| scene.send(fragment, Duration::from_micros(200)));
    }
    assert_eq!(scene.decisions(), []);
}

/// Returns the kinds of decisions about a source that closes all its connections unused, except some.
fn kinds_of_unused(connections: u16, is_used: impl Fn(u16) -> bool) -> Vec<Kind> {
    let mut scene = Scene::new();
    for number in 0..connections {
        let client = (address("198.51.100.7"), 40_000 + number);
        if is_used(number) {
            run_connection(&mut scene, client, (HOST, 443), &[(true, vec![7; 300]), (false, vec![7; 900])]);
            continue;
        }
        scene.send(&tcp(client, (HOST, 443), SYN, (9, 0), &[]), Duration::ZERO);
        scene.send(&tcp((HOST, 443), client, SYN | ACK, (500, 10), &[]), Duration::ZERO);
        scene.send(&tcp(client, (HOST, 443), ACK | FIN, (10, 501), &[]), Duration::from_millis(2));
    }
    scene.kinds()
}

#[test]
fn a_few_requests_do_not_excuse_a_flood_of_unused_connections() {
    // Twice as many as a pool may close at its start.
    let kinds = |one_used_in| kinds_of_unused(2_000, |number| number.is_multiple_of(one_used_in));
    assert_eq!((kinds(20), kinds(5)), (vec![Kind::SynFlood], vec![]));
}

#[test]
fn a_pool_that_starts_cold_is_a_flood_only_if_it_uses_no_connection() {
    let kinds = [Some(0), Some(583), None].map(|used| kinds_of_unused(584, |number| Some(number) == used));
    assert_eq!(kinds, [vec![], vec![], vec![Kind::SynFlood]]);
}

#[test]
fn empty_connections_of_many_sources_are_a_flood_in_one_direction_and_visitors_are_not() {
    let connect = |request: &[u8]| {
        let mut scene = Scene::new();
        for number in 0..3_000_u32 {
            let (client, server) = (((0x0b00_0000 + number * 257).into(), CLIENT), (HOST, 80));
            scene.send(&tcp(client, server, SYN, (9, 0), &[]), MILLISECOND);
            scene.send(&tcp(client, server, ACK, (10, 501), &[]), MILLISECOND);
            // Browsers open some connections in advance.
            if number % 3 > 0 {
                scene.send(&tcp(client, server, ACK, (10, 501), request), Duration::ZERO);
            }
        }
        scene.decisions()
    };
    assert_eq!(connect(b""), only(Verb::Shield, Kind::SynFlood, "tcp/192.0.2.2:80"));
    assert_eq!(connect(b"GET / HTTP/1.1\r\n\r\n"), []);
}
