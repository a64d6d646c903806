//! Tests shields of services whose destination the host translates, with both firewalls that have rules of their own.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Flood, Namespaces, async_inside, echo, has_tools_and, run};
use netguard_core::{
    net::Protocol,
    plan::Element,
    signature::{self, Packets, Signature},
    subject::Service,
};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables, iptables::Variant},
    conformance::{apply_desired, desired, now, seconds_from_now},
};
use netguard_testkit::waiting::wait_until;
use std::time::Duration;

const PUBLISHED_PORT: u16 = 30080;
const CONTAINER_PORT: u16 = 8080;
/// The host's own address, at which a NodePort or a port of Docker is published.
const OWN_ADDRESS: &str = "10.77.1.1";
/// The addresses of a load balancer, which are routed to the host and on none of its interfaces.
const ROUTED_ADDRESS: &str = "10.77.9.9";
const ROUTED_ADDRESS6: &str = "fd77:9::9";
/// Number of packets of a flood that a test waits for.
const FLOOD_PACKETS: u64 = 5_000;
/// Number of datagrams that a client sends before it gives up, like a resolver.
const TRIES: usize = 4;

/// A host that publishes a port of the host behind it, and masquerades that one's queries, as kube-proxy does.
struct Node<F> {
    namespaces: Namespaces,
    /// Creates the backend under test.
    backend: F,
}

impl<B: Backend, F: Fn() -> B + Sync> Node<F> {
    fn new(backend: F) -> Self {
        let namespaces = Namespaces::new();
        namespaces.more_outside(10..=15);
        echo(&namespaces.inside, CONTAINER_PORT);
        let published = format!("meta l4proto {{ 6, 17 }} th dport {PUBLISHED_PORT}");
        let rules = format!(
            "table inet services {{
                chain publish {{
                    type nat hook prerouting priority -100;
                    meta nfproto ipv4 {published} dnat ip to 10.77.2.2:{CONTAINER_PORT};
                    meta nfproto ipv6 {published} dnat ip6 to [fd77:2::2]:{CONTAINER_PORT};
                }};
                chain queries {{ type nat hook postrouting priority 100; oifname outer masquerade fully-random; }};
            }}"
        );
        run(&["ip", "netns", "exec", &namespaces.host, "nft", &rules]);
        Self { namespaces, backend }
    }

    fn enforce(&self, shields: &[Element]) {
        let lasting: Vec<_> = shields.iter().map(|shield| (*shield, seconds_from_now(300))).collect();
        async_inside(&self.namespaces.host, || async {
            let mut backend = (self.backend)();
            apply_desired(&mut backend, &desired(&lasting)).await;
            assert_eq!(backend.find_ineffective(shields).await, []);
        });
    }

    fn dropped(&self) -> u64 {
        async_inside(&self.namespaces.host, || async {
            let mut backend = (self.backend)();
            backend.survey(now()).await.unwrap();
            backend.counters().shielded
        })
    }

    /// Returns the number of packets that have reached the host behind this one.
    fn arrived(&self) -> u64 {
        let counter = "/sys/class/net/up0/statistics/rx_packets";
        run(&["ip", "netns", "exec", &self.namespaces.inside, "cat", counter]).trim().parse().unwrap()
    }

    /// Starts a flood at the published port, and checks that nine tenths of it end at this host.
    fn withstand(&self, address: &str, hping_options: &[&str]) -> Flood {
        let (dropped_before, arrived_before) = (self.dropped(), self.arrived());
        let port = PUBLISHED_PORT.to_string();
        let flood = self.namespaces.hping(&[hping_options, &["-i", "u100", "-p", &port, address]].concat());
        wait_until("the flood is dropped", || self.dropped() >= dropped_before + FLOOD_PACKETS);
        let arrived = self.arrived() - arrived_before;
        let dropped = self.dropped() - dropped_before;
        assert!(
            arrived * 9 < dropped,
            "{hping_options:?} to {address}: {arrived} arrived, {dropped} dropped"
        );
        flood
    }

    /// Returns a client that waits long enough to repeat a SYN.
    fn client(&self) -> Client {
        Client { namespace: self.namespaces.outside.clone(), patience: Duration::from_secs(8) }
    }

    fn serves_new_datagram_client(&self, from: &str, to: &str) -> bool {
        let client = Client { patience: Duration::from_millis(300), ..self.client() };
        client.udp_from(from, to, PUBLISHED_PORT, TRIES)
    }
}

fn shield(address: &str, protocol: Protocol) -> Element {
    Element::shield(Service { address: address.parse().unwrap(), protocol, port: PUBLISHED_PORT })
}

fn has_tools() -> bool {
    has_tools_and(&["iptables-legacy", "iptables-nft", "ipset"])
}

fn iptables(variant: Variant) -> impl Fn() -> Iptables + Sync {
    move || Iptables::default().with_variant(variant)
}

#[test]
fn floods_end_before_a_translated_destination_and_clients_are_served() {
    fn check<B: Backend>(backend: impl Fn() -> B + Sync) {
        let node = Node::new(backend);
        let mut open = node.client().tcp(ROUTED_ADDRESS, PUBLISHED_PORT).unwrap();
        let shields = [OWN_ADDRESS, ROUTED_ADDRESS, ROUTED_ADDRESS6]
            .map(|address| [shield(address, Protocol::TCP), shield(address, Protocol::UDP)]);
        node.enforce(&shields.concat());

        for (address, [tcp_client, udp_client]) in
            [(OWN_ADDRESS, ["10.77.1.10", "10.77.1.11"]), (ROUTED_ADDRESS, ["10.77.1.12", "10.77.1.13"])]
        {
            let syns = node.withstand(address, &["--syn", "--rand-source"]);
            assert!(node.client().tcp_from(tcp_client, address, PUBLISHED_PORT), "{address}");
            assert!(open.works(), "an open connection was cut");
            drop(syns);

            let _datagrams = node.withstand(address, &["--udp", "--rand-source"]);
            assert!(node.serves_new_datagram_client(udp_client, address), "{address}");
        }
        assert!(node.serves_new_datagram_client("fd77:1::a", ROUTED_ADDRESS6));
        assert!(node.client().tcp_from("fd77:1::a", ROUTED_ADDRESS6, PUBLISHED_PORT));
    }
    if has_tools() {
        check(Nftables::default);
        check(iptables(Variant::Legacy));
        check(iptables(Variant::Nft));
    }
}

#[test]
fn a_forged_source_that_repeats_its_syn_like_a_client_is_held_to_the_rate_of_one() {
    fn check<B: Backend>(backend: impl Fn() -> B + Sync) {
        let node = Node::new(backend);
        node.enforce(&[shield(ROUTED_ADDRESS, Protocol::TCP)]);

        let _syns = node.withstand(ROUTED_ADDRESS, &["--syn", "--spoof", "198.51.100.9"]);

        assert!(node.client().tcp_from("10.77.1.10", ROUTED_ADDRESS, PUBLISHED_PORT));
    }
    if has_tools() {
        check(Nftables::default);
        check(iptables(Variant::Legacy));
        check(iptables(Variant::Nft));
    }
}

#[test]
fn reflected_replies_end_before_a_published_port_and_replies_to_masqueraded_queries_arrive() {
    fn check<B: Backend>(backend: impl Fn() -> B + Sync) {
        let node = Node::new(backend);
        echo(&node.namespaces.outside, 53);
        let service = Service { address: OWN_ADDRESS.parse().unwrap(), protocol: Protocol::UDP, port: 0 };
        let signature = Signature::for_packets(Packets::Unsolicited);
        node.enforce(&[Element::shield_from(signature::Flood { service, signature })]);

        let _replies = node.withstand(OWN_ADDRESS, &["--udp", "--rand-source", "--baseport", "53", "--keep"]);

        let container = Client { namespace: node.namespaces.inside.clone(), ..node.client() };
        assert!(container.udp("10.77.1.2", 53).works());
        assert!(node.client().udp_from("10.77.1.10", OWN_ADDRESS, PUBLISHED_PORT, 1));
    }
    if has_tools() {
        check(Nftables::default);
        check(iptables(Variant::Legacy));
        check(iptables(Variant::Nft));
    }
}
