//! Outbound activity of a monitored host: beacons, and data hidden in DNS names.

use crate::judged::{
    connection::Connection,
    packets::*,
    scene::{HOST, Scene, only},
};
use netguard_core::{
    decision::Verb,
    kind::Kind,
    sign::{Mark, SignKind},
};
use netguard_testkit::random::SeededRandom;
use std::{net::Ipv4Addr, time::Duration};

const PEER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);
const RESOLVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 53);
const MINUTE: Duration = Duration::from_secs(60);

fn beacon() -> Vec<SignKind> {
    vec![SignKind::Beacon]
}

/// Returns the kind of the first sign that has an implant's pattern, and no explanation.
fn with_pattern(scene: &mut Scene) -> Vec<SignKind> {
    let found =
        scene.signs().into_iter().find(|sign| sign.has(Mark::Patterned) && !sign.has(Mark::Explained));
    Vec::from_iter(found.map(|sign| sign.kind))
}

fn tunnel() -> Vec<(Verb, Kind, String)> {
    only(Verb::Throttle, Kind::DnsTunnel, "192.0.2.2")
}

fn bytes(count: u64) -> Vec<u8> {
    vec![0xaa; usize::try_from(count).unwrap()]
}

/// Requests a page with `curl` at a fixed interval, from a server with a name. `answer` returns the size of each
/// response.
fn request_loop(mut answer: impl FnMut() -> u64) -> Vec<SignKind> {
    let mut scene = Scene::new();
    for client_port in 50_000..50_040 {
        let mut connection = Connection::open(&mut scene, (HOST, client_port), (PEER, 80));
        let request =
            "GET /news HTTP/1.1\r\nHost: c2.example\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n\r\n";
        connection.send(&mut scene, true, request.as_bytes());
        let length = answer();
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n");
        connection.send(&mut scene, false, &[head.as_bytes(), &bytes(length)].concat());
        connection.close(&mut scene);
        scene.advance(MINUTE);
    }
    with_pattern(&mut scene)
}

#[test]
fn a_beacon_to_a_peer_with_a_name_is_detected_and_a_dashboard_is_not() {
    assert_eq!(request_loop(|| 512), beacon());
    let mut dice = SeededRandom::new(7);
    assert_eq!(request_loop(|| 512 + dice.number_below(70)), beacon());
    assert_eq!(request_loop(|| 512 + dice.number_below(2_000)), []);
}

#[test]
fn calls_to_a_relay_inside_the_network_are_detected_and_heartbeats_and_metrics_are_not() {
    let call = |host: &str, length: u64, jitter: u64| {
        let (mut scene, mut dice) = (Scene::new(), SeededRandom::new(9));
        let mut connection = Connection::open(&mut scene, (HOST, 50_000), (address("10.0.0.9"), 8_080));
        let request = format!("GET /{} HTTP/1.1\r\nHost: {host}\r\n\r\n", "a".repeat(200));
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n");
        for _ in 0..40 {
            connection.send(&mut scene, true, request.as_bytes());
            connection.send(&mut scene, false, &[head.as_bytes(), &bytes(length)].concat());
            scene.advance(MINUTE + Duration::from_secs(dice.number_below(jitter + 1)));
        }
        with_pattern(&mut scene)
    };
    assert_eq!(call("10.0.0.9", 50, 0), beacon());
    assert_eq!(call("relay.corp.example", 50, 20), beacon());
    assert_eq!(call("registry.corp.example", 50, 0), [], "a heartbeat");
    assert_eq!(call("10.0.0.9", 9_000, 0), [], "metrics");
}

/// Exchanges messages of these sizes in one long connection, once a minute with a jitter of up to this number of
/// seconds.
fn long_connection(port: u16, sizes: (u64, u64), jitter: u64) -> Vec<SignKind> {
    let (mut scene, mut dice) = (Scene::new(), SeededRandom::new(9));
    let mut connection = Connection::open(&mut scene, (HOST, 50_000), (PEER, port));
    for _ in 0..60 {
        connection.send(&mut scene, true, &bytes(sizes.0));
        connection.send(&mut scene, false, &bytes(sizes.1));
        scene.advance(Duration::from_millis(60_000 - 1_000 * jitter + dice.number_below(2_000 * jitter + 1)));
    }
    with_pattern(&mut scene)
}

#[test]
fn commands_within_one_long_connection_are_detected_with_and_without_jitter() {
    for port in [443, 4444] {
        for jitter in [0, 6, 15] {
            assert_eq!(long_connection(port, (200, 80), jitter), beacon(), "port {port}, {jitter} s");
        }
    }
}

#[test]
fn keep_alives_and_push_messages_within_one_long_connection_are_ignored() {
    for jitter in [0, 6, 15] {
        assert_eq!(long_connection(443, (38, 38), jitter), [], "pings, {jitter} s");
        assert_eq!(long_connection(5223, (200, 80), jitter), [], "push, {jitter} s");
    }
}

/// Sends datagrams of these sizes, which are answered: all from one port, or each time from another.
fn datagrams(is_one_port: bool, mut size: impl FnMut() -> u64) -> Vec<SignKind> {
    let mut scene = Scene::new();
    for number in 0..40 {
        let client = (HOST, if is_one_port { 50_000 } else { 50_000 + number });
        let mut left = size();
        while left > 0 {
            let chunk = left.min(1_000);
            scene.send(&udp(client, (PEER, 30_000), &bytes(chunk)), Duration::from_millis(20));
            scene.send(&udp((PEER, 30_000), client, &bytes(chunk)), Duration::from_millis(20));
            left -= chunk;
        }
        scene.advance(Duration::from_secs(50));
    }
    with_pattern(&mut scene)
}

#[test]
fn commands_within_one_conversation_of_datagrams_are_detected_without_jitter() {
    assert_eq!(datagrams(true, || 200), beacon());
    assert_eq!(datagrams(true, || 32), [], "a keep-alive");
}

#[test]
fn regular_sessions_of_voice_or_games_are_ignored_and_identical_ones_are_detected() {
    let mut dice = SeededRandom::new(3);
    assert_eq!(datagrams(false, || 500 + dice.number_below(30_000)), []);
    assert_eq!(datagrams(false, || 400), beacon());
}

/// Returns a DNS query for a TXT record, or with `text` its answer.
pub(super) fn dns(name: &str, text: Option<&str>) -> Vec<u8> {
    let mut message =
        vec![0, 7, if text.is_some() { 0x84 } else { 1 }, 0, 0, 1, 0, u8::from(text.is_some()), 0, 0, 0, 0];
    for label in name.split('.') {
        message.push(u8::try_from(label.len()).unwrap());
        message.extend(label.as_bytes());
    }
    message.extend([0, 0, 16, 0, 1]);
    if let Some(text) = text {
        let length = u8::try_from(text.len()).unwrap();
        message.extend([0xc0, 12, 0, 16, 0, 1, 0, 0, 0, 60, 0, length + 1, length]);
        message.extend(text.as_bytes());
    }
    message
}

/// Looks up a name every second. `lookup` returns the name and the text of its answer.
fn look_up(server: Ipv4Addr, lookup: impl FnMut(u64) -> (String, String)) -> Vec<(Verb, Kind, String)> {
    look_up_at_pace(server, 200, Duration::from_secs(1), lookup)
}

fn look_up_at_pace(
    server: Ipv4Addr,
    count: u64,
    pause: Duration,
    mut lookup: impl FnMut(u64) -> (String, String),
) -> Vec<(Verb, Kind, String)> {
    let mut scene = Scene::new();
    for number in 0..count {
        let (name, text) = lookup(number);
        let client = (HOST, 40_000 + u16::try_from(number).unwrap());
        scene.send(&udp(client, (server, 53), &dns(&name, None)), Duration::from_millis(1));
        scene.send(&udp((server, 53), client, &dns(&name, Some(&text))), pause);
    }
    scene.decisions()
}

fn digits(dice: &mut SeededRandom, count: usize) -> String {
    (0..count).map(|_| char::from_digit(u32::try_from(dice.number_below(16)).unwrap(), 16).unwrap()).collect()
}

#[test]
fn a_dns_tunnel_without_a_domain_is_detected() {
    let mut dice = SeededRandom::new(5);
    let found = look_up(PEER, |_| (format!("dnscat.{}", digits(&mut dice, 34)), digits(&mut dice, 34)));
    assert_eq!(found, tunnel());
}

#[test]
fn data_transfer_in_dns_answers_is_detected() {
    let mut dice = SeededRandom::new(5);
    let counted = look_up(RESOLVER, |number| (format!("{number}.f.example.com"), digits(&mut dice, 180)));
    assert_eq!(counted, tunnel(), "names that count up");
    let one = look_up(PEER, |_| ("f.example.com".to_owned(), digits(&mut dice, 180)));
    assert_eq!(one, tunnel(), "one name, again and again");
}

#[test]
fn lookups_for_mail_policies_blocklists_and_antivirus_are_ignored() {
    let mut dice = SeededRandom::new(5);
    let key = digits(&mut dice, 200);
    for (case, found) in [
        (
            "spf",
            look_up(RESOLVER, |n| {
                (format!("u{n}.wl.mail.example"), format!("v=spf1 ip4:198.51.100.{n} -all"))
            }),
        ),
        (
            "dkim",
            look_up(RESOLVER, |n| {
                (format!("s{}._domainkey.mail.example", n % 50), format!("v=DKIM1; p={n}{key}"))
            }),
        ),
        (
            "blocklist",
            look_up(RESOLVER, |n| {
                (format!("{n}.7.0.10.bl.example.org"), format!("https://bl.example.org/?{n}"))
            }),
        ),
        (
            "antivirus",
            look_up(RESOLVER, |_| (format!("{}.i.sophosxl.net", digits(&mut dice, 60)), "clean".to_owned())),
        ),
    ] {
        assert_eq!(found, [], "{case}");
    }
}

#[test]
fn tunnels_under_local_domains_are_detected_and_the_usual_names_there_are_not() {
    let mut dice = SeededRandom::new(5);
    let mut query = |pattern: &str| {
        look_up(RESOLVER, |number| {
            let name = pattern.replace('#', &number.to_string()).replace('*', &digits(&mut dice, 50));
            (name, "ok".to_owned())
        })
    };
    for pattern in [
        "*.t.corp.local",
        "*.corp.internal",
        "*.home.arpa",
        "*.8.b.d.0.ip6.arpa",
        "*.a*.b*.svc.cluster.local",
    ] {
        assert_eq!(query(pattern), tunnel(), "{pattern}");
    }
    for pattern in [
        "*.shop.svc.cluster.local",
        "*.cdn.example.com.corp.local",
        "ip-10-0-0-#.eu-west-1.compute.internal",
        "printer#._ipp._tcp.local",
        "#.2.0.192.in-addr.arpa",
    ] {
        assert_eq!(query(pattern), [], "{pattern}");
    }
}

#[test]
fn a_short_download_in_txt_answers_is_detected_and_keys_tokens_and_a_status_are_not() {
    let mut dice = SeededRandom::new(5);
    let mut fetch = |count, seconds, tag: &str, length| {
        look_up_at_pace(RESOLVER, count, Duration::from_secs(seconds), |number| {
            (format!("s{number}.example.com"), format!("{tag}{}", digits(&mut dice, length)))
        })
    };
    assert_eq!(fetch(10, 0, "", 250), tunnel());
    assert_eq!(fetch(15, 20, "", 180), tunnel());
    assert_eq!(fetch(20, 1, "p=", 250), [], "DKIM keys behind aliases");
    assert_eq!(fetch(30, 1, "verification=", 64), [], "tokens");
    assert_eq!(fetch(20, 120, "", 250), [], "a status");
}

#[test]
fn a_dns_load_test_is_ignored_and_tunnels_at_its_pace_are_not() {
    let mut dice = SeededRandom::new(5);
    let mut query = |millis, labels: &[usize], answer| {
        look_up_at_pace(RESOLVER, 300, Duration::from_millis(millis), |_| {
            let labels: Vec<_> = labels.iter().map(|length| digits(&mut dice, *length)).collect();
            (format!("{}.example.com", labels.join(".")), digits(&mut dice, answer))
        })
    };
    assert_eq!(query(100, &[12], 0), []);
    assert_eq!(query(1, &[10, 10, 10, 10], 0), []);
    assert_eq!(query(1, &[12], 4), tunnel(), "data comes back");
    assert_eq!(query(1, &[60, 60], 0), tunnel(), "an upload in long names");
    assert_eq!(query(100, &[40], 0), tunnel(), "an upload by a script");
}

#[test]
fn each_call_of_a_beacon_counts_once() {
    let mut scene = Scene::new();
    for calls in 1..=200 {
        crate::judged::connection::run_connection(
            &mut scene,
            (HOST, 40_000 + calls),
            (PEER, 4_444),
            &[(true, bytes(200)), (false, bytes(90))],
        );
        scene.advance(MINUTE);
    }
    assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::Beacon, "192.0.2.2"));
    assert!((45..=200).contains(&scene.beacon_calls), "{}", scene.beacon_calls);
}
