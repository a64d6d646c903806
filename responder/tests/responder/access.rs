//! Tests access rules in real firewalls.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, async_inside, echo, has_tools_and, inside, run};
use netguard_access::PortRule;
use netguard_core::net::AddressSet;
use netguard_responder::{
    backend::{AccessFirewall, Backend, Iptables, Nftables},
    config::BackendKind,
    conformance::now,
};
use std::{net::UdpSocket, time::Duration};

fn check(kind: BackendKind, mut decisions: impl Backend) {
    if !has_tools_and(&["iptables", "ipset"]) {
        return;
    }
    let namespaces = Namespaces::new();
    let Namespaces { outside, host, inside: container, .. } = &namespaces;
    [outside, host, container].into_iter().for_each(|namespace| echo(namespace, 4_444));
    let published = "add table ip nat; add chain ip nat published { type nat hook prerouting priority dstnat; }; add rule ip nat published tcp dport 5555 dnat to 10.77.2.2:4444";
    run(&["ip", "netns", "exec", host, "nft", &published.replace("ip nat", "ip containers")]);
    let connects = |from: &String, (to, port): (&str, u16), millis| {
        Client { namespace: from.clone(), patience: Duration::from_millis(millis) }.tcp(to, port).is_some()
    };
    let reached = |millis| {
        [("10.77.1.1", 4_444), ("fd77:1::1", 4_444), ("10.77.1.1", 5_555)]
            .map(|to| connects(outside, to, millis))
    };
    let ports = ["4444", "5000-6000", "udp/7000"].map(|it| it.parse().unwrap());
    let rules = |drops| {
        [PortRule {
            name: "rule".into(),
            ports: ports.into(),
            sources: AddressSet::of("10.77.1.2 fd77:1::/64"),
            drops,
        }]
    };
    async_inside(host, || async {
        let mut firewall = AccessFirewall::beside(kind).unwrap();
        decisions.survey(now()).await.unwrap();
        firewall.replace(&rules(false)).await.unwrap();
        assert_eq!(reached(30_000), [true; 3]);
        assert!(firewall.read(&rules(false)).await.unwrap() >= Some(vec![3]));

        firewall.replace(&rules(true)).await.unwrap();
        assert_eq!(decisions.survey(now()).await.unwrap().repaired, [""; 0]);
        assert_eq!(reached(300), [false; 3]);
        assert!(
            connects(container, ("10.77.2.1", 4_444), 30_000) && connects(host, ("10.77.1.2", 4_444), 30_000)
        );
        let [own, peer] = [host, outside].map(|it| inside(it, || UdpSocket::bind("0.0.0.0:7000").unwrap()));
        peer.send_to(b"unrequested", "10.77.1.1:7000").unwrap();
        own.send_to(b"query", "10.77.1.2:7000").unwrap();
        peer.send_to(b"answer", "10.77.1.1:7000").unwrap();
        own.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        assert_eq!(own.recv(&mut [0; 16]).unwrap(), "answer".len());

        let listing = match kind {
            BackendKind::Nftables => run(&["nft", "list", "table", "inet", "netguard_access"]),
            _ => run(&["ipset", "save"]).lines().filter(|line| line.contains("netguard-access")).collect(),
        };
        let timeouts = listing.split(" timeout ").skip(1).filter(|rest| !rest.starts_with('0'));
        assert!(listing.contains("10.77.1.2") && timeouts.count() == 0, "{listing}");

        decisions.flush().await.unwrap();
        assert_eq!(reached(30_000), [true; 3]);
        assert_eq!(firewall.read(&rules(true)).await.unwrap(), None);
    });
}

#[test]
fn nftables_refuses_only_incoming_connections_until_it_is_flushed() {
    check(BackendKind::Nftables, Nftables::default());
}

#[test]
fn iptables_refuses_only_incoming_connections_until_it_is_flushed() {
    check(BackendKind::Iptables, Iptables::default());
}
