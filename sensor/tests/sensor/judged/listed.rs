//! Contacts of a monitored host with what a feed lists, and traffic that only looks like them.

use crate::judged::{
    connection::run_connection,
    outbound::dns,
    packets::*,
    scene::{HOST, Scene},
};
use netguard_core::{feed::FeedSettings, kind::Kind};
use netguard_intel::{Indicator, IndicatorSet, Label, NamedSet, Rating, Sets};
use std::{net::Ipv4Addr, time::Duration};

const LISTED: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);
const OTHER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 10);
const MOMENT: Duration = Duration::from_millis(5);
/// The fingerprint of a hello with the cipher 0x1301.
const JA4: &str = "t12d010100_0f2cb44170f4_000000000000";
const NOTHING: [&str; 0] = [];

fn with_feed(mut scene: Scene, confidence: u8) -> Scene {
    let entries = [
        Indicator::Network("203.0.113.9".parse().unwrap()),
        Indicator::Name("evil.example".into()),
        Indicator::Url("files.example/a/bot.sh".into()),
        Indicator::Ja4(JA4.into()),
    ];
    let rating = Rating::of(&FeedSettings { confidence: Some(confidence), ..FeedSettings::default() });
    let set = IndicatorSet::new(rating, entries.map(|entry| (entry, Label::default()))).into();
    scene.set_feeds(Sets::new(vec![NamedSet { feed: "c2".into(), version: 4, set }]));
    scene.enforce(Kind::Intel);
    scene
}

fn found(traffic: impl FnOnce(&mut Scene)) -> Vec<String> {
    let mut scene = with_feed(Scene::new(), 30);
    traffic(&mut scene);
    scene.detections()
}

fn alert(contact: &str, entry: &str) -> [String; 1] {
    [format!("192.0.2.2 {contact}: the feed c2 lists {entry} (version 4, age unknown, confidence 30)")]
}

fn exchange(scene: &mut Scene, first: Ipv4Endpoint, second: Ipv4Endpoint) {
    for (from, to) in [(first, second), (second, first)].repeat(2) {
        scene.send(&udp(from, to, b"hello"), MOMENT);
    }
}

fn look_up(name: &str) -> Vec<String> {
    found(|scene| scene.send(&udp((HOST, 50_000), (OTHER, 53), &dns(name, None)), MOMENT))
}

fn request(client: Ipv4Addr, server: Ipv4Addr, host: &str, target: &str) -> Vec<String> {
    let request = format!("GET {target} HTTP/1.1\r\nHost: {host}\r\n\r\n").into_bytes();
    let response = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".to_vec();
    found(|scene| {
        run_connection(scene, (client, 50_000), (server, 80), &[(true, request), (false, response)])
    })
}

pub(super) fn tls_messages(name: &str, cipher: u8) -> [(bool, Vec<u8>); 2] {
    let sized =
        |head: &[u8], body: &[u8]| [head, &u16::try_from(body.len()).unwrap().to_be_bytes(), body].concat();
    let extension = sized(&[0, 0], &sized(&[], &sized(&[0], name.as_bytes())));
    let body = sized(&[&[3, 3][..], &[7; 32], &[0, 0, 2, 0x13, cipher, 1, 0]].concat(), &extension);
    [(true, sized(&[22, 3, 1], &sized(&[1, 0], &body))), (false, sized(&[21, 3, 3], &[2, 40]))]
}

fn begin_tls(client: Ipv4Addr, server: Ipv4Addr, name: &str, cipher: u8) -> Vec<String> {
    found(|scene| run_connection(scene, (client, 50_000), (server, 443), &tls_messages(name, cipher)))
}

#[test]
fn a_host_that_connects_to_a_listed_address_is_reported_once_an_hour() {
    let mut scene = with_feed(Scene::without_parsers(), 30);
    for _ in 0..2 {
        for port in 0..5 {
            run_connection(&mut scene, (HOST, 50_000 + port), (LISTED, 443 + port), &[(true, vec![1])]);
        }
        assert_eq!(scene.detections(), alert("connected to 203.0.113.9:443", "203.0.113.9"));
        scene.advance(Duration::from_secs(3_600));
    }
    let answered = found(|scene| exchange(scene, (HOST, 50_000), (LISTED, 4_444)));
    assert_eq!(answered, alert("got a UDP answer from 203.0.113.9:4444", "203.0.113.9"));
}

#[test]
fn listed_names_urls_and_fingerprints_are_reported() {
    assert_eq!(look_up("a.evil.example"), alert("looked up a.evil.example", "evil.example"));
    assert_eq!(look_up("EviL.example").len(), 1);
    assert_eq!(
        begin_tls(HOST, OTHER, "evil.example", 2),
        alert("began TLS with evil.example", "evil.example")
    );
    assert_eq!(begin_tls(HOST, OTHER, "good.example", 1), alert("showed a TLS fingerprint", JA4));
    assert_eq!(
        request(HOST, OTHER, "evil.example:8080", "/"),
        alert("sent a request to evil.example", "evil.example")
    );
    for target in ["/a/bot.sh", "/a/bot.sh?key=secret", "http://files.example/a/bot.sh"] {
        let expected = alert("requested a URL of files.example", "files.example/a/bot.sh");
        assert_eq!(request(HOST, OTHER, "files.example", target), expected);
    }
}

#[test]
fn answering_a_listed_client_is_no_contact() {
    assert_eq!(request(LISTED, HOST, "files.example", "/a/bot.sh"), NOTHING);
    assert_eq!(begin_tls(LISTED, HOST, "evil.example", 1), NOTHING);
    // Scanners send from port 53 to pass firewalls, which makes our answer look like a request.
    for (from, to) in [(40_000, 123), (53, 5_060), (53, 40_000), (123, 123)] {
        assert_eq!(found(|scene| exchange(scene, (LISTED, from), (HOST, to))), NOTHING, "{from} to {to}");
    }
    for (from, to) in [(20, 40_000), (40_000, 113)] {
        assert_eq!(found(|scene| run_connection(scene, (HOST, from), (LISTED, to), &[])), NOTHING);
    }
}

#[test]
fn a_listed_client_whose_flow_is_first_seen_in_its_middle_is_no_contact() {
    for (own, peer) in [(443, 40_000), (1_194, 40_000), (1_194, 2_000), (51_820, 2_000), (60_001, 40_000)] {
        let (own, peer) = ((HOST, own), (LISTED, peer));
        let traffic = |scene: &mut Scene| {
            exchange(scene, own, peer);
            scene.send(&tcp(own, peer, SYN | ACK, (9, 501), &[]), MOMENT);
            scene.send(&tcp(peer, own, ACK, (501, 10), b"a"), MOMENT);
            scene.send(&tcp(own, peer, ACK, (10, 502), b"b"), MOMENT);
        };
        assert_eq!(found(traffic), NOTHING, "{own:?}");
    }
    let known_service = |scene: &mut Scene| {
        exchange(scene, (OTHER, 2_000), (HOST, 45_000));
        exchange(scene, (HOST, 45_000), (LISTED, 2_000));
    };
    assert_eq!(found(known_service), NOTHING);
}

#[test]
fn unanswered_attempts_are_contacts_and_doubtful_entries_are_not() {
    let attempts = |scene: &mut Scene| {
        scene.send(&tcp((HOST, 50_000), (LISTED, 443), SYN, (9, 0), &[]), MOMENT);
        scene.send(&udp((HOST, 50_000), (LISTED, 443), b"hello"), MOMENT);
    };
    assert_eq!(found(attempts), alert("tried to reach 203.0.113.9:443", "203.0.113.9"));
    let mut scene = with_feed(Scene::new(), 29);
    run_connection(&mut scene, (HOST, 50_000), (LISTED, 443), &[]);
    assert_eq!(scene.detections(), NOTHING);
}

#[test]
fn similar_names_blocklist_queries_and_queries_of_outsiders_are_no_contacts() {
    for name in [
        "notevil.example",
        "example",
        "files.example",
        "evil.example.dbl.lists.example",
        "9.113.0.203.lists.example",
        "9.113.0.203.in-addr.arpa",
    ] {
        assert_eq!(look_up(name), NOTHING, "{name}");
    }
    for target in ["/", "/a/", "/a/bot.sh.txt"] {
        assert_eq!(request(HOST, OTHER, "files.example", target), NOTHING, "{target}");
    }
    for port in [40_000, 53, 123] {
        let query = |scene: &mut Scene| {
            scene.send(&udp((OTHER, port), (HOST, 53), &dns("evil.example", None)), MOMENT);
            scene.send(&udp((HOST, 53), (OTHER, port), &dns("evil.example", Some("no"))), MOMENT);
        };
        assert_eq!(found(query), NOTHING, "from port {port}");
    }
}

#[test]
fn the_decision_about_a_guesser_has_its_banner() {
    let mut scene = Scene::new();
    for port in 50_000..50_030 {
        let banners =
            [(true, b"SSH-2.0-Go comment\r\n".to_vec()), (false, b"SSH-2.0-OpenSSH_9.6\r\n".to_vec())];
        let sizes = [904, 1_088, 48, 524, 16, 44, 44, 60, 76, 76].into_iter().enumerate();
        let messages = banners.into_iter().chain(sizes.map(|(at, size)| (at % 2 == 0, vec![0; size])));
        run_connection(&mut scene, (OTHER, port), (HOST, 22), &messages.collect::<Vec<_>>());
    }
    assert_eq!(scene.kinds(), [Kind::BruteForce]);
    let traits = &scene.proposals()[0].behaviour.as_ref().unwrap().traits;
    assert_eq!(
        Vec::from_iter(traits.iter().map(|it| (&*it.kind, &*it.text))),
        [("ssh_banner", "SSH-2.0-Go")]
    );
}

#[test]
fn one_of_many_peers_in_a_peer_to_peer_network_needs_a_high_confidence() {
    let alerts = |peers: u8, port_step: u16, port: u16, confidence: u8| {
        let mut scene = with_feed(Scene::new(), confidence);
        for number in 0..peers {
            let peer = (Ipv4Addr::new(11, 0, number, 1), 6_000 + port_step * u16::from(number));
            run_connection(&mut scene, (HOST, 50_000), peer, &[(true, vec![1])]);
        }
        run_connection(&mut scene, (HOST, 50_000), (LISTED, port), &[]);
        scene.detections().len()
    };
    assert_eq!(alerts(32, 1, 4_444, 89), 0);
    assert_eq!(
        [
            alerts(31, 1, 4_444, 89),
            alerts(32, 0, 4_444, 89),
            alerts(32, 1, 443, 89),
            alerts(32, 1, 4_444, 90)
        ],
        [1; 4]
    );
}
