//! Traffic to the addresses of Kubernetes Services, which no interface of the node has.

use crate::judged::{
    connection::{Connection, MOMENT},
    packets::*,
    scene::{HOST, Scene, only, scanner},
};
use netguard_core::{
    decision::{Ports, Verb},
    exposed::{ExposedService, ExposedServices},
    kind::Kind,
};
use std::{net::Ipv4Addr, time::Duration};

const BALANCER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 80);
const NODE_PORT: u16 = 30_080;

/// Returns a node whose cluster has a Service at port 80 of this address.
fn node_with(address: Ipv4Addr) -> Scene {
    let mut scene = Scene::new();
    let service = ExposedService::balanced("shop/site", &[address.into()], &[(80, NODE_PORT)]);
    scene.pipeline.set_exposed(ExposedServices::new(vec![service]));
    scene
}

fn scan(scene: &mut Scene, from: Ipv4Addr, to: Ipv4Addr) {
    for port in 1..=20 {
        scene.send(&tcp((from, 50_000), (to, port), SYN, (9, 0), &[]), MOMENT);
        scene.send(&tcp((to, port), (from, 50_000), RST | ACK, (0, 10), &[]), MOMENT);
    }
}

fn flood(scene: &mut Scene, source: impl Fn(u32) -> Ipv4Endpoint, to: Ipv4Addr) {
    for number in 0..3_000 {
        scene.send(&tcp(source(number), (to, 80), SYN, (number, 0), &[]), Duration::from_millis(1));
    }
}

fn connect_without_requests(scene: &mut Scene, server: Ipv4Endpoint) {
    for port in 50_000..51_200 {
        let client = (scanner().0, port);
        for packet in [
            tcp(client, server, SYN, (9, 0), &[]),
            tcp(server, client, SYN | ACK, (500, 10), &[]),
            tcp(client, server, ACK, (10, 501), &[]),
            tcp(client, server, ACK | FIN, (10, 501), &[]),
            tcp(server, client, ACK | FIN, (501, 11), &[]),
        ] {
            scene.send(&packet, Duration::from_millis(1));
        }
    }
}

fn send_half_requests(scene: &mut Scene, server: Ipv4Endpoint) {
    for port in 50_000..50_050 {
        Connection::open(scene, (scanner().0, port), server).send(
            scene,
            true,
            b"GET / HTTP/1.1\r\nHost: a\r\n",
        );
    }
    scene.advance(Duration::from_secs(30));
}

#[test]
fn a_scan_and_a_flood_are_judged_while_a_service_has_the_address() {
    let mut scene = node_with(BALANCER);
    scan(&mut scene, scanner().0, BALANCER);
    assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortScan, "198.51.100.7"));

    let mut scene = node_with(BALANCER);
    flood(&mut scene, |number| (source_address(number), 40_000), BALANCER);
    assert_eq!(scene.decisions(), only(Verb::Shield, Kind::SynFlood, "tcp/203.0.113.80:80"));

    let mut scene = node_with(BALANCER);
    scene.pipeline.set_exposed(ExposedServices::default());
    scan(&mut scene, scanner().0, BALANCER);
    assert_eq!(scene.decisions(), []);
}

#[test]
fn connections_to_a_load_balancer_get_the_blocks_that_its_node_port_gets() {
    for attack in [connect_without_requests, send_half_requests] {
        let [at_balancer, at_node_port] = [(BALANCER, 80), (HOST, NODE_PORT)].map(|server| {
            let mut scene = node_with(BALANCER);
            attack(&mut scene, server);
            scene.decisions();
            let block = scene.proposals().iter().find(|it| it.verb == Verb::Block).unwrap();
            (block.kinds.clone(), block.target)
        });
        assert_eq!(at_balancer, at_node_port);
        assert_eq!(at_balancer.1.ports(), Some(Ports::One(NODE_PORT)));
    }
}

#[test]
fn an_attacker_does_not_hide_by_being_an_external_ip() {
    let mut scene = node_with(scanner().0);
    scan(&mut scene, scanner().0, HOST);
    assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortScan, "198.51.100.7"));
}

#[test]
fn what_the_node_sends_to_an_external_ip_is_judged_as_without_it() {
    let resolver = address("8.8.8.8");
    let [with, without] = [node_with(resolver), Scene::new()].map(|mut scene| {
        scan(&mut scene, HOST, resolver);
        flood(&mut scene, |number| (HOST, port(1_024 + number)), resolver);
        (scene.decisions(), scene.signs())
    });
    assert_eq!(with, without);
}
