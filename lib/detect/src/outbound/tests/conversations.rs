//! Tests of hosts that call within one long conversation.

use super::*;

/// Lets the host send data again in a conversation in which each side had sent `sent_before` bytes.
fn resume_conversation(
    outbound: &mut OutboundDetector,
    flow: &FiveTuple,
    at: Timestamp,
    silence: Duration,
    (payload, sent_before): (u32, u64),
) {
    let resumption =
        Resumption { flow: FlowId::new(1, 1), silence, payload, sent: sent_before, received: sent_before };
    outbound.on_resumption(flow, at, &resumption);
}

/// Sends packets in one conversation, and reports each silence of at least 10 s as the flow table does.
fn converse(
    outbound: &mut OutboundDetector,
    flow: &FiveTuple,
    packets: usize,
    mut seconds: impl FnMut() -> f64,
    mut payload: impl FnMut() -> u32,
) {
    let (mut at, mut sent_before) = (Timestamp::from_secs(1_000_000), 0);
    outbound.on_connection(flow, at);
    for _ in 0..packets {
        let (silence, payload) = (Duration::from_secs_f64(seconds()), payload());
        at = at.saturating_add(silence);
        if silence >= Duration::from_secs(10) {
            // Each side sent half of the bytes.
            resume_conversation(outbound, flow, at, silence, (payload, sent_before / 2));
        }
        sent_before += u64::from(payload);
    }
}

/// Returns the number of beacons found for check-ins of `payload` bytes about once a minute in one
/// conversation.
fn check_ins(peer: IpAddr, protocol: Protocol, payload: u32, jitter: f64, seed: u64) -> usize {
    let (mut outbound, mut dice) =
        (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(seed));
    // Every other packet is the response, which follows at once.
    let mut is_answer = true;
    let seconds = || {
        is_answer = !is_answer;
        if is_answer { 0.05 } else { 60.0 * (1.0 + jitter * (2.0 * dice.fraction() - 1.0)) }
    };
    converse(&mut outbound, &tuple(peer, protocol, 443, 50_000), 400, seconds, || payload);
    beacons(&mut outbound)
}

#[test]
fn check_ins_within_one_long_connection_are_detected_with_and_without_jitter() {
    for seed in 0..50 {
        for jitter in [0.0, 0.1, 0.2, 0.3] {
            assert!(check_ins(PUBLIC, Protocol::TCP, 200, jitter, seed) > 0, "{jitter}, seed {seed}");
            assert!(check_ins(PRIVATE, Protocol::TCP, 600, jitter, seed) > 0, "{jitter}, seed {seed}");
            assert!(check_ins(PUBLIC, Protocol::UDP, 200, jitter, seed) > 0, "{jitter}, seed {seed}");
        }
    }
}

#[test]
fn opening_a_connection_in_advance_does_not_count_as_a_call() {
    for seed in 0..50 {
        let (mut outbound, mut dice) =
            (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(seed));
        let flow = tuple(PUBLIC, Protocol::TCP, 443, 50_000);
        let mut at = Timestamp::from_secs(1_000_000);
        outbound.on_connection(&flow, at);
        for sent_before in (0..16).map(|number| 200 * number) {
            let seconds = if sent_before == 0 { 12.0 } else { 48.0 + 24.0 * dice.fraction() };
            let silence = Duration::from_secs_f64(seconds);
            at = at.saturating_add(silence);
            resume_conversation(&mut outbound, &flow, at, silence, (200, sent_before));
        }
        assert!(beacons(&mut outbound) > 0, "seed {seed}");
    }
}

#[test]
fn keep_alives_and_datagrams_by_a_timer_within_a_network_are_not_reported() {
    for seed in 0..50 {
        for jitter in [0.0, 0.1, 0.2, 0.3] {
            assert_eq!(check_ins(PUBLIC, Protocol::TCP, 100, jitter, seed), 0, "{jitter}, seed {seed}");
            assert_eq!(check_ins(PRIVATE, Protocol::TCP, 100, jitter, seed), 0, "{jitter}, seed {seed}");
            assert_eq!(check_ins(PUBLIC, Protocol::UDP, 100, jitter, seed), 0, "{jitter}, seed {seed}");
        }
        assert_eq!(check_ins(PRIVATE, Protocol::UDP, 600, 0.0, seed), 0);
    }
}

/// A phone that keeps its way through a router open, and makes a call from the same port now and then.
#[test]
fn keep_alives_at_random_intervals_are_not_reported_if_there_are_calls_between_them() {
    for seed in 0..50 {
        let (mut outbound, mut dice) =
            (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(seed));
        let mut calls = SeededRandom::new(seed + 1_000);
        let flow = tuple(PUBLIC, Protocol::UDP, 10_000, 50_000);
        let seconds = || 24.0 + 5.0 * dice.fraction();
        converse(&mut outbound, &flow, 1_000, seconds, || {
            if calls.number().is_multiple_of(10) { 40_000 } else { 28 }
        });
        assert_eq!(beacons(&mut outbound), 0, "seed {seed}");
    }
}

#[test]
fn chat_and_push_within_one_long_connection_are_not_reported() {
    for mean in [5.0, 20.0, 60.0, 300.0] {
        for seed in 0..50 {
            let (mut outbound, mut dice) =
                (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(seed));
            let mut sizes = SeededRandom::new(seed + 1_000);
            let flow = tuple(PUBLIC, Protocol::TCP, 443, 50_000);
            // A ping after half a minute of silence, and messages that people write.
            let seconds = || f64::min(30.0, -mean * (1.0 - dice.fraction()).ln());
            converse(&mut outbound, &flow, 3_000, seconds, || {
                u32::try_from(if sizes.number().is_multiple_of(2) { 40 } else { 150 + sizes.number() % 900 })
                    .unwrap()
            });
            assert_eq!(beacons(&mut outbound), 0, "a message every {mean} s, seed {seed}");
        }
    }
}

#[test]
fn a_tunnel_with_keep_alives_is_no_beacon_for_any_traffic() {
    for mean in [1.0, 3.0, 8.0, 15.0, 30.0, 60.0, 300.0] {
        for seed in 0..40 {
            let (mut outbound, mut dice) =
                (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(seed));
            // WireGuard's keep-alive comes 25 s after the last packet.
            let flow = tuple(PUBLIC, Protocol::UDP, 51_820, 51_820);
            let seconds = || f64::min(25.0, -mean * (1.0 - dice.fraction()).ln());
            converse(&mut outbound, &flow, 5_000, seconds, || 32);
            assert_eq!(beacons(&mut outbound), 0, "a packet every {mean} s, seed {seed}");
        }
    }
}

#[test]
fn peer_to_peer_traffic_from_one_port_is_not_reported() {
    let (mut outbound, mut dice) =
        (OutboundDetector::new(OutboundLimits::default(), 1), SeededRandom::new(3));
    for round in 0..200 {
        for peer in 0..50 {
            let flow = tuple(
                Ipv4Addr::new(198, 51, 100, peer).into(),
                Protocol::UDP,
                6_000 + u16::from(peer),
                6_881,
            );
            let at = Timestamp::from_micros(round * 900_000_000 + dice.number() % 300_000_000);
            if round == 0 {
                outbound.on_connection(&flow, at);
            } else {
                resume_conversation(&mut outbound, &flow, at, Duration::from_secs(600), (90, 90 * round));
            }
        }
    }
    assert_eq!(outbound.take_findings(), []);
}
