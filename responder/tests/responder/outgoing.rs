//! Tests with real packets that an outgoing block stops what a host and those behind it begin.

use crate::namespaces::{Client, Namespaces, async_inside, echo, has_tools_and};
use netguard_core::{
    decision::{Ports, Target, Verb},
    plan::Element,
};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables, Treatment},
    conformance::{apply_desired, desired, now, seconds_from_now},
};
use std::time::Duration;

#[test]
fn an_outgoing_block_stops_new_connections_of_the_host_and_of_those_behind_it() {
    fn check<B: Backend>(create: fn(Treatment) -> B) {
        let namespaces = Namespaces::new();
        echo(&namespaces.outside, 4_444);
        let reached = |millis| {
            [&namespaces.host, &namespaces.inside].map(|namespace| {
                let client = Client { namespace: namespace.clone(), patience: Duration::from_millis(millis) };
                ["10.77.1.2", "fd77:1::2"].map(|to| client.tcp(to, 4_444).is_some())
            })
        };
        let blocks = ["10.77.1.2", "fd77:1::2/127"].map(|it| {
            (
                Element { verb: Verb::Block, target: Target::SourceAt(Ports::Outgoing, it.parse().unwrap()) },
                seconds_from_now(600),
            )
        });
        async_inside(&namespaces.host, || async {
            assert_eq!(reached(30_000), [[true; 2]; 2]);
            apply_desired(&mut create(Treatment::default()), &desired(&blocks)).await;
            assert_eq!(reached(300), [[false; 2]; 2]);
            assert!(
                std::net::UdpSocket::bind("0.0.0.0:0").unwrap().send_to(b"data", "10.77.1.2:4444").is_err()
            );
            let mut restarted = create(Treatment::default());
            assert_eq!(restarted.survey(now()).await.unwrap().repaired, [""; 0]);
            apply_desired(&mut restarted, &desired(&[])).await;
            assert_eq!(reached(30_000), [[true; 2]; 2]);
        });
    }
    if has_tools_and(&["iptables", "ipset"]) {
        check(Nftables::new);
        check(Iptables::new);
    }
}
