use super::*;
use crate::flow::{FlowEndReason, FlowId, FlowState, History, IcmpErrors, Traffic};
use netguard_core::{conversations::ConnState, net::Protocol, sign::Mark};
use netguard_testkit::random::SeededRandom;
use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};

mod conversations;

const HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
const PUBLIC: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 7));
const PRIVATE: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 99));

fn tuple(peer: IpAddr, protocol: Protocol, port: u16, source_port: u16) -> FiveTuple {
    FiveTuple { source: HOST, destination: peer, protocol, source_port, destination_port: port }
}

fn ended(flow: FiveTuple, at: Timestamp, payload: u64) -> FlowSummary {
    FlowSummary {
        id: FlowId::new(1, 1),
        flow,
        start: at,
        end: at,
        to_server: Traffic { payload, ..Traffic::default() },
        to_client: Traffic::default(),
        state: FlowState::Closed,
        reason: FlowEndReason::Timeout,
        picked_up: false,
        conn_state: ConnState::Sf,
        history: History::default(),
        icmp_errors: IcmpErrors::default(),
        application: None,
        vlan: None,
        tunnel: None,
    }
}

/// Lets the host call `calls` times, each from a new port, with the given seconds between calls.
fn call_repeatedly(
    outbound: &mut OutboundDetector,
    (peer, protocol, port): (IpAddr, Protocol, u16),
    calls: u16,
    mut seconds: impl FnMut() -> f64,
    mut payload: impl FnMut() -> u64,
) {
    let mut at = Timestamp::from_secs(1_000_000);
    for source_port in 40_000..40_000 + calls {
        let flow = tuple(peer, protocol, port, source_port);
        outbound.on_connection(&flow, at);
        outbound.on_flow_report(&ended(flow, at, payload()));
        at = at.saturating_add(Duration::from_secs_f64(seconds()));
    }
}

/// Returns the number of hosts and peers whose calls are listed with an implant's pattern.
fn beacons(outbound: &mut OutboundDetector) -> usize {
    let signs =
        outbound.take_signs(Timestamp::default()).into_iter().filter(|it| it.sign.has(Mark::Patterned));
    BTreeSet::from_iter(signs.map(|it| (it.flow.source, it.sign.peer))).len()
}

#[test]
fn jittered_beacons_with_gaps_and_varying_sizes_are_detected() {
    for period in [5.0, 60.0, 3_600.0] {
        for jitter in [0.1, 0.2, 0.3] {
            for missed in [0.0, 0.1, 0.2] {
                for seed in 0..50 {
                    let (mut dice, mut sizes) = (SeededRandom::new(seed), SeededRandom::new(seed + 1_000));
                    let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
                    let interval = || {
                        let mut interval = 0.0;
                        loop {
                            interval += period * (1.0 + jitter * (2.0 * dice.fraction() - 1.0));
                            if dice.fraction() >= missed {
                                return interval;
                            }
                        }
                    };
                    let target = (PRIVATE, Protocol::TCP, 443);
                    call_repeatedly(&mut outbound, target, 400, interval, || 100 + sizes.number() % 5_000);
                    let found = beacons(&mut outbound);
                    assert!(found > 0, "{period} s, jitter {jitter}, {missed} missed, seed {seed}");
                }
            }
        }
    }
}

#[test]
fn calls_of_similar_size_are_a_beacon_after_one_window() {
    let mut dice = SeededRandom::new(1);
    let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
    let target = (PUBLIC, Protocol::TCP, 8_080);
    call_repeatedly(&mut outbound, target, 20, || 30.0 + 15.0 * dice.fraction(), || 512);
    let [finding] = &outbound.take_findings()[..] else { panic!("one finding") };
    assert_eq!((finding.host, finding.peer.as_str(), finding.count), (HOST, "203.0.113.7:8080", 16));
}

#[test]
fn a_plain_timer_is_reported_only_at_a_public_address_without_a_known_name() {
    let found = |peer, is_named| {
        let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
        if is_named {
            outbound.beacons.add_name(peer, b"a.example");
        }
        let mut dice = SeededRandom::new(1);
        call_repeatedly(
            &mut outbound,
            (peer, Protocol::TCP, 443),
            100,
            || 60.0,
            || 300 + dice.number() % 900,
        );
        beacons(&mut outbound)
    };
    assert_eq!(
        (found(PUBLIC, false), found(PUBLIC, true), found(PRIVATE, false)),
        (1, 0, 0),
        "in 100 minutes"
    );
}

/// Lets each host call a service with a known name once a minute, and returns the number of beacons found.
fn polled(hosts: u8, mut sizes: impl FnMut() -> (u64, u64)) -> usize {
    let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
    for (minute, port) in (0..60).zip(10_000..) {
        for host in 0..hosts {
            // One name with several addresses.
            let peer = Ipv4Addr::new(203, 0, 113, host).into();
            outbound.beacons.add_name(peer, b"News.example");
            let source = Ipv4Addr::new(10, 0, 0, host).into();
            let flow = FiveTuple { source, ..tuple(peer, Protocol::TCP, 443, port) };
            let at = Timestamp::from_secs(1_000_000 + 60 * minute + u64::from(host));
            outbound.on_connection(&flow, at);
            let (sent, received) = sizes();
            let mut summary = ended(flow, at, sent);
            summary.to_client.payload = received;
            outbound.on_flow_report(&summary);
        }
    }
    beacons(&mut outbound)
}

#[test]
fn a_timer_at_a_named_peer_with_equal_sizes_is_listed() {
    let mut dice = SeededRandom::new(1);
    assert!(polled(1, || (700 + dice.number() % 4, 4_000 + dice.number() % 4)) > 0);
}

#[test]
fn dashboards_and_health_checks_are_not_reported() {
    let mut dice = SeededRandom::new(1);
    assert_eq!(polled(1, || (700, 4_000 + dice.number() % 900)), 0, "the responses vary");
    assert_eq!(polled(1, || (700 + dice.number() % 900, 4_000)), 0, "the requests vary");
    let mut commands = [(36, 1_000), (40, 1_040)].into_iter().cycle();
    assert_eq!(polled(1, || commands.next().unwrap()), 0, "short commands with answers of their own");
}

/// Returns the number of beacons found for one UDP session a minute with an address without a known name.
fn sessions(payload: impl FnMut() -> u64, jitter: f64) -> usize {
    let (mut outbound, mut dice) =
        (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(5));
    let seconds = || 60.0 * (1.0 + jitter * (2.0 * dice.fraction() - 1.0));
    call_repeatedly(&mut outbound, (PUBLIC, Protocol::UDP, 30_000), 100, seconds, payload);
    beacons(&mut outbound)
}

#[test]
fn regular_voice_and_game_sessions_are_not_reported_but_equal_ones_are() {
    for jitter in [0.0, 0.1] {
        let mut dice = SeededRandom::new(9);
        assert_eq!(sessions(|| 2_000 + dice.number() % 400_000, jitter), 0, "{jitter}");
        assert!(sessions(|| 400, jitter) > 0, "{jitter}");
    }
}

#[test]
fn a_call_followed_by_a_conversation_with_another_peer_is_no_beacon() {
    let found = |leads: bool| {
        let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
        outbound.beacons.add_name(PUBLIC, b"voice.example");
        for (minute, port) in (0..60).zip(10_000..) {
            let at = Timestamp::from_secs(1_000_000 + 60 * minute);
            let flow = tuple(PUBLIC, Protocol::TCP, 443, port);
            outbound.on_connection(&flow, at);
            outbound.on_flow_report(&ended(flow, at, 700));
            if leads {
                let relay = Ipv4Addr::new(198, 51, 100, 7).into();
                let at = at.saturating_add(Duration::from_millis(500));
                outbound.on_connection(&tuple(relay, Protocol::UDP, 3_478, port), at);
            }
        }
        beacons(&mut outbound)
    };
    assert_eq!(found(true), 0);
    assert!(found(false) > 0);
}

#[test]
fn pauses_of_one_length_are_a_plain_timer_however_long_the_work_between_them_takes() {
    let (mut outbound, mut dice) =
        (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(1));
    let mut at = Timestamp::from_secs(1_000_000);
    for port in 10_000..11_000 {
        let flow = tuple(PRIVATE, Protocol::TCP, 443, port);
        outbound.on_connection(&flow, at);
        at = at.saturating_add(Duration::from_secs_f64(8.0 * dice.fraction()));
        outbound.on_flow_report(&ended(flow, at, 300));
        at = at.saturating_add(Duration::from_secs(10));
    }
    assert_eq!(beacons(&mut outbound), 0, "plain timers are not reported in a private network");
}

#[test]
fn services_that_are_polled_regularly_are_not_reported() {
    let mut dice = SeededRandom::new(1);
    let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
    for (protocol, port) in
        [(Protocol::UDP, 123), (Protocol::UDP, 53), (Protocol::TCP, 993), (Protocol::TCP, 5_222)]
    {
        call_repeatedly(
            &mut outbound,
            (PUBLIC, protocol, port),
            200,
            || 50.0 + 20.0 * dice.fraction(),
            || 48,
        );
    }
    assert_eq!(outbound.take_findings(), []);
}

#[test]
fn keep_alives_from_one_port_are_one_conversation() {
    let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
    for minute in 0..500 {
        let flow = tuple(PUBLIC, Protocol::UDP, 51_820, 51_820);
        outbound.on_connection(&flow, Timestamp::from_secs(minute * 60));
    }
    assert_eq!(outbound.take_findings(), []);
}

#[test]
fn a_host_that_calls_many_peers_at_one_interval_is_a_monitor() {
    let found = |peers: u8| {
        let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
        for (round, port) in (0..200).zip(10_000..) {
            for peer in 0..peers {
                let flow = tuple(Ipv4Addr::new(198, 51, 100, peer).into(), Protocol::TCP, 443, port);
                outbound.on_connection(&flow, Timestamp::from_secs(round * 30));
            }
        }
        beacons(&mut outbound)
    };
    assert_eq!((found(4), found(50)), (0, 0));
    assert!(found(3) > 0, "an implant with fallback servers");
}

#[test]
fn random_calls_of_people_and_busy_programs_are_no_beacon() {
    let mut found = 0;
    for seed in 0..200 {
        let mut dice = SeededRandom::new(seed);
        let mut outbound = OutboundDetector::new(OutboundLimits::default(), 1);
        let mean = [0.2, 1.0, 5.0, 60.0][usize::try_from(seed % 4).unwrap()];
        call_repeatedly(
            &mut outbound,
            (PUBLIC, Protocol::TCP, 443),
            5_000,
            || -mean * (1.0 - dice.fraction()).ln(),
            || 700,
        );
        found += beacons(&mut outbound);
    }
    assert_eq!(found, 0, "in a million calls at random times");
}

#[test]
fn a_million_peers_neither_exceed_the_limits_nor_displace_the_beacon() {
    let limits = OutboundLimits {
        max_called_services: 1_000,
        max_domains: 100,
        max_ping_pairs: 100,
        max_named_addresses: 8_192,
    };
    let (mut outbound, mut dice) = (OutboundDetector::new(limits, 1), SeededRandom::new(7));
    for (call, port) in (0..3).zip(1..) {
        let at = Timestamp::from_secs(1_000_000 + 40 * call);
        outbound.on_connection(&tuple(PUBLIC, Protocol::TCP, 443, port), at);
    }
    for n in 0..1_000_000u64 {
        let at = Timestamp::from_micros(1_000_120_000_000 + n * 2_000);
        let address = IpAddr::from(u32::try_from(dice.number() >> 32).unwrap().to_be_bytes());
        let port = u16::try_from(dice.number() >> 48).unwrap();
        outbound.on_connection(&tuple(address, Protocol::TCP, port, port), at);
        outbound.on_echo(HOST, address, false, 56, at);
        outbound.beacons.add_name(address, b"a.example");
        if n % 20_000 == 0 {
            outbound.on_connection(&tuple(PUBLIC, Protocol::TCP, 443, port), at);
        }
    }
    assert_eq!((outbound.beacons.len(), outbound.icmp_tunnels.len()), ((1_000, 8_192), 100));
    assert_eq!(outbound.dns_tunnels.len(), 0);
    assert_eq!(beacons(&mut outbound), 1, "a call every 40 seconds among 500 a second");
}

#[test]
fn simultaneous_signs_are_in_packet_order_for_any_seed() {
    let found = |seed| {
        let mut outbound = OutboundDetector::new(OutboundLimits::default(), seed);
        for (round, port) in (0..20).zip(10_000..) {
            for host in [9, 3, 7, 1] {
                let source = Ipv4Addr::new(10, 0, 0, host).into();
                let flow = FiveTuple { source, ..tuple(PUBLIC, Protocol::TCP, 443, port) };
                outbound.on_connection(&flow, Timestamp::from_secs(round * 30));
            }
        }
        outbound.take_signs(Timestamp::default())
    };
    let hosts: Vec<_> = found(1).iter().map(|it| it.flow.source.to_string()).collect();
    assert_eq!(hosts, ["10.0.0.9", "10.0.0.3", "10.0.0.7", "10.0.0.1"]);
    assert_eq!(found(1), found(2));
}

#[test]
fn the_tables_take_a_few_megabytes() {
    let limits = OutboundLimits::default();
    let bytes = limits.max_called_services * OutboundLimits::PEER_BYTES
        + limits.max_domains * OutboundLimits::DOMAIN_BYTES
        + limits.max_ping_pairs * OutboundLimits::ECHO_BYTES;
    assert!(bytes <= 5 << 20, "{bytes}");
}
