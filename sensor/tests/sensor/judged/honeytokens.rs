//! Honeytokens in clear text, sent by thieves and by innocent clients.

use crate::judged::{
    connection::{Connection, MOMENT, run_connection},
    listed::tls_messages,
    outbound::dns,
    packets::*,
    scene::{HOST, Scene, only, scanner},
};
use netguard_core::{
    decision::Verb,
    honeytoken::{Honeytokens, digest},
    kind::Kind,
};
use std::{net::Ipv4Addr, sync::Arc, time::Duration};

const USER: &str = "k3vq7zt2mxw5hb4r";
/// `svc_USER:x`.
const BASIC: &str = "Authorization: Basic c3ZjX2szdnE3enQybXh3NWhiNHI6eA==";
const KEY: &str = "P6DY2NFA7CJS4UEGK5WQ3ZT2MXV5HB4L";
const LINK: &str = "a7cjs4uegp6dy2nf2mxv5hb4lk5wq3zt";

fn scene() -> Scene {
    let mut scene = Scene::new();
    let [user, key, link] = [USER, KEY, LINK].map(|secret| digest(secret.as_bytes()));
    scene.pipeline.set_honeytokens(Some(Arc::new(Honeytokens::new([user, key], [link]))));
    scene
}

/// Returns the uses since the last call, and whether their source is blocked.
fn outcome(scene: &mut Scene) -> String {
    let decisions = scene.decisions();
    assert!(decisions.is_empty() || decisions == only(Verb::Block, Kind::Honeytoken, "198.51.100.7"));
    let uses = scene.pipeline.take_honeytoken_uses().into_iter();
    let uses =
        uses.map(|it| format!("{}{} {}", it.source.unwrap(), if it.proven { "" } else { "?" }, it.seen_in));
    uses.chain(decisions.iter().map(|_| "blocked".into())).collect::<Vec<_>>().join("; ")
}

fn exchange(client: Ipv4Endpoint, server: Ipv4Endpoint, messages: &[(bool, Vec<u8>)]) -> String {
    let mut scene = scene();
    run_connection(&mut scene, client, server, messages);
    outcome(&mut scene)
}

fn http(target: &str, headers: &str, body: &str) -> [(bool, Vec<u8>); 2] {
    let end = format!("Content-Length: {}\r\n\r\n{body}", body.len());
    let request = format!("POST {target} HTTP/1.1\r\n{headers}\r\n{end}");
    [(true, request.into()), (false, format!("HTTP/1.1 200 OK\r\n{end}").into())]
}

fn request(target: &str, headers: &str) -> String {
    exchange(scanner(), (HOST, 80), &http(target, headers, ""))
}

#[test]
fn a_login_or_key_in_clear_text_blocks_its_proven_source() {
    let as_proxy = format!("{BASIC}\r\nX-Forwarded-For: 203.0.113.9\r\nVia: 1.1 squid");
    for header in [BASIC, &format!("authorization: Bearer {KEY}"), &format!("X-API-Key: {KEY}"), &as_proxy] {
        assert_eq!(request("/", header), "198.51.100.7 a web login sent to 192.0.2.2:80; blocked");
    }
    let lines = ["220 FTP", &format!("USER CORP\\svc_{USER}"), "331 Password", "PASS x", "530 No"];
    let ftp = lines.map(|line| (line.starts_with(['U', 'P']), format!("{line}\r\n").into_bytes()));
    assert_eq!(exchange(scanner(), (HOST, 21), &ftp), "198.51.100.7 a login sent to 192.0.2.2:21; blocked");
    let outbound = exchange((HOST, 50_000), (scanner().0, 21), &ftp);
    assert_eq!(outbound, "192.0.2.2 a login sent to 198.51.100.7:21");
}

#[test]
fn a_honeytoken_that_a_page_or_a_client_of_a_proxy_chose_blocks_nobody() {
    let name = format!("{USER}.shop.example");
    for (target, host) in [(format!("/s/{LINK}"), "a"), (format!("/?key={KEY}"), "a"), ("/".into(), &name)] {
        assert_eq!(request(&target, &format!("Host: {host}")), "198.51.100.7 a URL sent to 192.0.2.2:80");
    }
    for headers in [
        format!("{BASIC}\r\nUser-Agent: Mozilla/5.0"),
        format!("Authorization: Bearer {KEY}\r\nOrigin: http://other.example"),
    ] {
        assert_eq!(request("/", &headers), "198.51.100.7 a web login sent to 192.0.2.2:80");
    }
    let tls = exchange(scanner(), (HOST, 443), &tls_messages(&name, 1));
    assert_eq!(tls, "198.51.100.7 a TLS server name sent to 192.0.2.2:443");
    let forwarded = http("/", &format!("{BASIC}\r\nX-Forwarded-For: 203.0.113.9"), "");
    let local = exchange((Ipv4Addr::LOCALHOST, 50_000), (Ipv4Addr::LOCALHOST, 80), &forwarded);
    assert_eq!(local, "203.0.113.9? a web login sent to 127.0.0.1:80");
}

#[test]
fn a_honeytoken_from_a_source_that_may_be_forged_blocks_nobody() {
    let mut scene = scene();
    let mut connection = Connection::open_one_way(&mut scene, scanner(), (HOST, 80));
    connection.send(&mut scene, true, &http("/", BASIC, "")[0].1);
    connection.close(&mut scene);
    scene.advance(Duration::from_secs(600));
    assert_eq!(outcome(&mut scene), "198.51.100.7? a web login sent to 192.0.2.2:80");
    scene.send(&udp(scanner(), (HOST, 53), &dns(&format!("{KEY}.example"), None)), MOMENT);
    assert_eq!(outcome(&mut scene), "198.51.100.7? a DNS query sent to 192.0.2.2:53");
}

#[test]
fn repeated_uses_are_bounded_and_hide_no_proven_source() {
    let mut scene = scene();
    let query = dns(&format!("{USER}.example"), None);
    for _ in 0..2 {
        scene.advance(Duration::from_secs(60));
        for source in 2..200 {
            scene.send(&udp(([203, 0, 113, source / 2].into(), 50_000), (HOST, 53), &query), MOMENT);
        }
        let sources = scene.pipeline.take_honeytoken_uses().into_iter().map(|it| it.source);
        assert!(sources.eq((1..=8).map(|last| Some([203, 0, 113, last].into()))));
    }
    assert_eq!(scene.pipeline.counters()["honeytoken.uses_dropped"].0, 2 * 182);
    run_connection(&mut scene, scanner(), (HOST, 80), &http("/", BASIC, ""));
    assert_eq!(outcome(&mut scene), "198.51.100.7 a web login sent to 192.0.2.2:80; blocked");
}

#[test]
fn a_copy_of_the_planted_file_and_a_revoked_honeytoken_are_no_uses() {
    let mut scene = scene();
    let file = format!("{{\"user\": \"svc_{USER}\", \"password\": \"{KEY}\", \"url\": \"/s/{LINK}\"}}");
    run_connection(&mut scene, scanner(), (HOST, 80), &http("/a", "Content-Type: application/json", &file));
    scene.pipeline.set_honeytokens(None);
    run_connection(&mut scene, scanner(), (HOST, 8080), &http("/", BASIC, ""));
    assert_eq!(outcome(&mut scene), "");
}
