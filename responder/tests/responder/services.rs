//! Tests with real packets that a scoped block closes all endpoints of its Kubernetes Service, and no others.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, async_inside, echo, has_tools_and, run};
use netguard_core::exposed::{ExposedService, ExposedServices};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables, Treatment},
    conformance::{apply_desired, block_at, desired, now, seconds_from_now},
};
use std::time::Duration;

const ATTACKER: [&str; 2] = ["10.77.1.9", "fd77:1::9"];
const CUSTOMER: [&str; 2] = ["10.77.1.8", "fd77:1::8"];
const NODE: [&str; 2] = ["10.77.1.1", "fd77:1::1"];
/// Two load balancers, whose addresses are only routed to the node.
const SHOP: [&str; 2] = ["203.0.113.80", "2001:db8::80"];
const BLOG: [&str; 2] = ["203.0.113.81", "2001:db8::81"];
/// Translates every destination to the pod, as kube-proxy does for Services.
const KUBE_PROXY: &str = "table inet kube { chain services { type nat hook prerouting priority -100; \
    meta l4proto 6 dnat ip to 10.77.2.2:8081; meta l4proto 6 dnat ip6 to [fd77:2::2]:8081; }; }";

fn services(ports_of_shop: &[(u16, u16)]) -> ExposedServices {
    ExposedServices::new(vec![
        ExposedService::balanced("shop/site", &SHOP.map(|it| it.parse().unwrap()), ports_of_shop),
        ExposedService::balanced("blog/site", &BLOG.map(|it| it.parse().unwrap()), &[(443, 31_443)]),
    ])
}

fn check<B: Backend>(create: fn(Treatment) -> B) {
    let namespaces = Namespaces::new();
    namespaces.more_outside(8..=9);
    echo(&namespaces.inside, 8_081);
    let served = |from: [&str; 2], to: [&str; 2], port, millis| {
        let client =
            Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(millis) };
        [0, 1].map(|version| client.tcp_from(from[version], to[version], port))
    };
    let is_open = |from, to, port| served(from, to, port, 30_000) == [true; 2];
    let is_closed = |to, port| served(ATTACKER, to, port, 300) == [false; 2];
    async_inside(&namespaces.host, || async {
        run(&["nft", KUBE_PROXY]);
        assert!(is_open(ATTACKER, SHOP, 443));
        let both_ports = services(&[(80, 30_080), (443, 30_443)]);
        let mut backend = create(Treatment::default());
        backend.set_services(&both_ports);
        let blocks = ATTACKER.map(|it| (block_at(it, "30443"), seconds_from_now(600)));
        apply_desired(&mut backend, &desired(&blocks)).await;
        for (to, port) in [(NODE, 30_443), (NODE, 30_080), (SHOP, 443), (SHOP, 80)] {
            assert!(is_open(CUSTOMER, to, port) && is_closed(to, port), "{to:?} {port}");
        }
        assert!(is_open(ATTACKER, BLOG, 443) && is_open(ATTACKER, NODE, 31_443));

        let mut restarted = create(Treatment::default());
        restarted.set_services(&both_ports);
        assert_eq!(restarted.survey(now()).await.unwrap().repaired, [""; 0]);
        restarted.set_services(&services(&[(443, 30_443), (9_000, 30_900)]));
        restarted.apply(&[], now()).await.unwrap();
        assert!(is_open(ATTACKER, NODE, 30_080) && is_closed(NODE, 30_900) && is_closed(SHOP, 9_000));
        assert_eq!(restarted.survey(now()).await.unwrap().repaired, [""; 0]);

        apply_desired(&mut restarted, &desired(&[])).await;
        assert!(is_open(ATTACKER, SHOP, 443));
    });
}

#[test]
fn a_scoped_block_follows_the_endpoints_of_its_service() {
    if has_tools_and(&["iptables", "ipset"]) {
        check(Nftables::new);
        check(Iptables::new);
    }
}
