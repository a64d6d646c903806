//! A million packets that anybody can send with a forged source address block nobody.

use crate::judged::{
    connection::run_connection,
    packets::*,
    scene::{HOST, Scene},
};
use netguard_core::decision::Verb;
use netguard_testkit::random::SeededRandom;
use proptest::prelude::*;
use std::{net::Ipv4Addr, time::Duration};

const PACKETS: u32 = 1_000_000;
/// 20,000 packets a second.
const MOMENT: Duration = Duration::from_micros(50);
const RESOLVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 53);
const BALANCER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 80);
const CUSTOMER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);

/// Legitimate traffic: a load balancer checks two services every second, the resolver answers, a customer is served.
fn send_legitimate_traffic(scene: &mut Scene, turn: u32) {
    let mut send = |packet: Vec<u8>| scene.send(&packet, MOMENT);
    let client = 20_000 + port(turn % 20_000);
    for service in [80, 443] {
        let (from, to) = ((BALANCER, client), (HOST, service));
        send(tcp(from, to, SYN, (9, 0), &[]));
        send(tcp(to, from, SYN | ACK, (500, 10), &[]));
        send(tcp(from, to, ACK, (10, 501), &[]));
        send(tcp(from, to, RST | ACK, (10, 501), &[]));
    }
    let (from, to) = ((CUSTOMER, client), (HOST, 443));
    send(tcp(from, to, SYN, (9, 0), &[]));
    send(tcp(to, from, SYN | ACK, (500, 10), &[]));
    send(tcp(from, to, ACK | PSH, (10, 501), b"hello"));
    send(tcp(to, from, ACK | PSH, (501, 15), b"hello to you"));
    send(tcp(from, to, ACK | FIN, (15, 513), &[]));
    send(tcp(to, from, ACK | FIN, (513, 16), &[]));
    send(udp((HOST, client), (RESOLVER, 53), b"where"));
    send(udp((RESOLVER, 53), (HOST, client), b"there"));
}

fn forged_packet(random: &mut SeededRandom) -> Vec<u8> {
    let source = match random.word() % 8 {
        0 => RESOLVER,
        1 => BALANCER,
        2 => CUSTOMER,
        3 => HOST,
        // A few sources repeatedly, and many others once.
        4 | 5 => source_address(random.word() % 16),
        _ => source_address(random.word()),
    };
    let from = (source, port(random.word()));
    let to = (HOST, if random.word().is_multiple_of(2) { 443 } else { port(random.word() % 2_000) });
    let numbers = (random.word(), random.word());
    match random.word() % 16 {
        // All combinations of flags, and sequence numbers that may be right by chance.
        0..=3 => tcp(from, to, random.byte(), numbers, &[]),
        4 => tcp(from, to, random.byte(), (numbers.0 % 1_000, numbers.1 % 1_000), b"data"),
        5 => tcp(from, to, SYN, numbers, &[]),
        // The host answers a SYN, and the attacker guesses the ACK to it.
        6 => tcp(to, from, SYN | ACK, (numbers.0, 10), &[]),
        7 => tcp(from, to, ACK, (10, numbers.1), &[]),
        8 | 9 => udp(from, to, b"data"),
        10 => icmp(random.byte() % 20, random.byte() % 16, source, HOST, &udp(to, from, &[])),
        11 => {
            let from = format!("2001:db8:{:x}::1", random.word() % 65_536).parse().unwrap();
            let message = [random.byte(), random.byte() % 8, 0, 0, 0, 0, 0, 0];
            ipv6(ICMPV6, from, "2001:db8::2".parse().unwrap(), &message)
        }
        12 => ipv4(132, source, HOST, &[0, 80, 0, 80, 0, 0, 0, 0, 0, 0, 0, 0, random.byte(), 0, 0, 4]),
        // GRE with a packet from another source inside.
        13 => ipv4(47, source, HOST, &[&[0, 0, 8, 0][..], &tcp(from, to, SYN, numbers, &[])].concat()),
        14 => ipv4(random.byte(), source, HOST, &[0; 24]),
        _ => {
            let segment = tcp(from, to, random.byte(), numbers, &[0; 12]);
            fragment(
                segment,
                port(random.word() % 64),
                port(random.word() % 4) * 4,
                random.word().is_multiple_of(2),
            )
        }
    }
}

#[test]
fn a_million_forged_packets_block_nobody() {
    let mut scene = Scene::new();
    for turn in 0..10 {
        send_legitimate_traffic(&mut scene, turn);
        scene.advance(Duration::from_secs(1));
    }
    let mut random = SeededRandom::new(0x1234_5678_9abc_def0);
    for number in 0..PACKETS {
        if number.is_multiple_of(20_000) {
            send_legitimate_traffic(&mut scene, 10 + number / 20_000);
        }
        if number.is_multiple_of(16) {
            let [claimed, asked] = [RESOLVER, source_address(random.word())];
            scene.send_frame(&arp(1 + random.byte() % 2, random.byte(), claimed, asked), MOMENT);
        }
        scene.send(&forged_packet(&mut random), MOMENT);
    }
    let decided = scene.decisions();
    assert!(!decided.is_empty(), "such a flood is detected");
    let blocked: Vec<_> = scene.proposals().iter().filter(|proposal| proposal.verb == Verb::Block).collect();
    assert!(blocked.is_empty(), "{:?}", blocked.iter().map(|p| (&p.target, &p.reason)).collect::<Vec<_>>());
}

/// Sends a probe in the customer's name that anybody can forge: a datagram, or a segment with these flags.
fn probe(scene: &mut Scene, flags: Option<u8>, number: u16) {
    let (from, to) = ((CUSTOMER, 40_000 + number), (HOST, 2_000 + number));
    let (sent, answer) = match flags {
        Some(flags) => (tcp(from, to, flags, (9, 0), &[]), tcp(to, from, RST | ACK, (0, 10), &[])),
        None => (udp(from, to, b"x"), icmp(3, 3, HOST, CUSTOMER, &udp(from, to, b"x"))),
    };
    scene.send(&sent, MOMENT);
    scene.send(&answer, MOMENT);
}

fn verbs(scene: &mut Scene) -> Vec<Verb> {
    scene.decisions().into_iter().map(|(verb, ..)| verb).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    /// The first round has no forged SYN: with one, its packets would be those of a real scan.
    #[test]
    fn forged_probes_block_no_client_whatever_else_it_does(
        interval in prop::sample::select(vec![3, 10, 60, 120, 300, 900, 4_000, 86_400]),
        open_ports in 1..30_u16,
        has_closed_port: bool,
        sends_requests: bool,
        rounds in prop::collection::vec((prop::sample::select(vec![None, Some(SYN), Some(FIN), Some(0)]), any::<bool>()), 1..7),
        quiet_rounds in 0..6_usize,
        probes in 40..120_u16,
    ) {
        let mut scene = Scene::new();
        let rounds = std::iter::repeat_n(None, quiet_rounds).chain(rounds.into_iter().map(Some));
        for (round, forged) in (0..).zip(rounds) {
            let forge = |scene: &mut Scene, is_before| {
                if let Some((flags, _)) = forged.filter(|(_, when)| *when == is_before) {
                    let flags = flags.filter(|flags| round > 0 || *flags != SYN);
                    (1..probes).for_each(|number| probe(scene, flags, round * 200 + number));
                }
            };
            forge(&mut scene, true);
            for service in 0..open_ports {
                run_connection(&mut scene, (CUSTOMER, 20_000 + round), (HOST, 8_000 + service), &[]);
            }
            if has_closed_port {
                probe(&mut scene, Some(SYN), 0);
            }
            if sends_requests {
                let messages = [(true, b"hello".to_vec()), (false, b"hello to you".to_vec())];
                run_connection(&mut scene, (CUSTOMER, 30_000 + round), (HOST, 8_000), &messages);
            }
            forge(&mut scene, false);
            scene.advance(Duration::from_secs(interval));
        }
        let verbs = verbs(&mut scene);
        prop_assert!(verbs.contains(&Verb::Throttle) && !verbs.contains(&Verb::Block), "{verbs:?}");
    }
}

#[test]
fn a_real_scan_is_blocked_at_any_pace_and_again_the_next_day() {
    for (pause, open_at) in [(0, [0, 1]), (0, [38, 39]), (15, [5, 30])] {
        let mut scene = Scene::new();
        for day in 0..2 {
            let earlier = scene.proposals().len();
            for number in 0..40 {
                if open_at.contains(&number) {
                    run_connection(
                        &mut scene,
                        (CUSTOMER, 20_000),
                        (HOST, if number == open_at[0] { 22 } else { 80 }),
                        &[],
                    );
                } else {
                    probe(&mut scene, Some(SYN), number);
                }
                scene.advance(Duration::from_secs(pause));
            }
            scene.advance(Duration::from_secs(86_400));
            assert!(
                scene.proposals()[earlier..].iter().any(|it| it.verb == Verb::Block),
                "{pause} {open_at:?} {day}"
            );
        }
    }
}

#[test]
fn a_scan_that_a_browser_can_make_is_only_throttled() {
    let mut scene = Scene::new();
    (0..40).for_each(|number| probe(&mut scene, Some(SYN), number));
    for port in [80, 443] {
        run_connection(&mut scene, (CUSTOMER, 20_000), (HOST, port), &[]);
    }
    assert_eq!(verbs(&mut scene), [Verb::Throttle]);
}
