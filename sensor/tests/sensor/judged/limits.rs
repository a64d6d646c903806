//! Traffic to a host beyond the limits of its group.

use crate::judged::{
    packets::*,
    scene::{HOST, Scene, only},
};
use netguard_core::{decision::Verb, kind::Kind, policy::Limits};
use std::time::Duration;

const CLIENT: u16 = 40_000;

fn limited(pps: u64, syns: u64) -> Scene {
    Scene::limited(Limits { pps: Some(pps), syns: Some(syns), ..Limits::default() })
}

#[test]
fn too_many_new_connections_are_limited_and_existing_ones_stay() {
    let mut scene = limited(1_000_000, 500);
    let moment = Duration::from_micros(140);
    for number in 0..12_000 {
        let (from, to) =
            ((source_address(number % 600), port(CLIENT.into()) + port(number / 600)), (HOST, 443));
        scene.send(&tcp(from, to, SYN, (7, 0), &[]), moment);
        scene.send(&tcp(to, from, SYN | ACK, (500, 8), &[]), moment);
        scene.send(&tcp(from, to, ACK, (8, 501), &[]), moment);
        scene.send(&tcp(from, to, PSH | ACK, (8, 501), b"GET /"), moment);
        scene.send(&tcp(to, from, PSH | ACK, (501, 13), b"200 OK"), moment);
        scene.send(&tcp(from, to, FIN | ACK, (13, 507), &[]), moment);
        scene.send(&tcp(to, from, FIN | ACK, (507, 14), &[]), moment);
    }
    let shield = "tcp/192.0.2.2:443 (new connections beyond a rate of each source)";
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::Anomaly, shield));
}

#[test]
fn a_flood_of_datagrams_is_separated_from_others_by_port_and_length() {
    let mut scene = limited(1_000, 100_000);
    for number in 0..15_000 {
        let (from, to) = ((source_address(number), CLIENT), (HOST, 9_987));
        scene.send(&udp(from, to, &[7; 100]), Duration::from_micros(300));
        scene.send(&udp(to, from, &[7; 30]), Duration::from_micros(300));
        scene.send(&udp(from, to, &[8; 100]), Duration::from_micros(300));
    }
    let shield = "udp/192.0.2.2:9987 (packets from port 40000 of 97 to 128 bytes)";
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::Anomaly, shield));
}

#[test]
fn downloads_of_the_host_itself_are_reported_and_not_limited() {
    let mut scene = limited(1_000, 100_000);
    let (local, server) = ((HOST, 50_000), (address("198.51.100.9"), 443));
    let moment = Duration::from_micros(500);
    scene.send(&tcp(local, server, SYN, (7, 0), &[]), moment);
    scene.send(&tcp(server, local, SYN | ACK, (500, 8), &[]), moment);
    scene.send(&tcp(local, server, PSH | ACK, (8, 501), b"GET /"), moment);
    for number in 0..30_000 {
        scene.send(&tcp(server, local, PSH | ACK, (501 + 100 * number, 13), &[7; 100]), moment);
    }
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::Anomaly, "ip/192.0.2.2:0"));
    assert!(scene.proposals().iter().all(|proposal| proposal.is_simulated()), "only reported");
}
