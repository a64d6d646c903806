//! Tests floods with a signature and floods of whole hosts with real attack traffic: other clients must not
//! be affected.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::{
    conformance::{apply_desired, desired, now, seconds_from_now},
    namespaces::{Client, Namespaces, async_inside, echo, has_tools, run, send_many_queries},
};
use netguard_core::{
    net::Protocol,
    plan::{Desired, Element},
    signature::{Flood, LengthRange, Packets, Signature},
    subject::Service,
};
use netguard_responder::backend::{Backend, Nftables};
use std::{
    process::Command,
    time::{Duration, Instant},
};

const PORT: u16 = 8080;
/// Number of datagrams that a client sends before it gives up, like a resolver.
const TRIES: usize = 4;

fn flood(protocol: Protocol, port: u16, signature: Signature) -> Element {
    let service = Service { address: "10.77.1.1".parse().unwrap(), protocol, port };
    if signature.is_any() {
        Element::shield(service)
    } else {
        Element::shield_from(Flood { service, signature })
    }
}

fn enforce(namespaces: &Namespaces, elements: &[Element]) {
    let until = seconds_from_now(120);
    let wanted = desired(&elements.iter().map(|element| (*element, until)).collect::<Vec<_>>());
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut Nftables::default(), &wanted).await;
    });
}

fn shielded(namespaces: &Namespaces) -> u64 {
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        backend.counters().shielded
    })
}

/// Waits until this number of the flood's packets was dropped.
fn is_held_off(namespaces: &Namespaces, packets: u64) {
    let (before, deadline) = (shielded(namespaces), Instant::now() + Duration::from_secs(50));
    while shielded(namespaces) < before + packets {
        assert!(Instant::now() < deadline, "the flood is not dropped");
    }
}

fn client(namespace: &str) -> Client {
    Client { namespace: namespace.to_owned(), patience: Duration::from_secs(1) }
}

#[test]
fn unsolicited_replies_are_dropped_and_requests_and_expected_replies_pass() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=40);
    echo(&namespaces.host, PORT);
    echo(&namespaces.outside, 53);
    let lengths = LengthRange::covering(500, u16::MAX);
    let dns = Signature { source_port: 53, lengths, packets: Packets::Unsolicited };
    let reflected = Signature::for_packets(Packets::Unsolicited);
    enforce(&namespaces, &[flood(Protocol::UDP, PORT, dns), flood(Protocol::TCP, 0, reflected)]);
    let port = PORT.to_string();
    let _replies = namespaces.hping(&[
        "--flood",
        "--rand-source",
        "--udp",
        "-s",
        "53",
        "--keep",
        "-d",
        "900",
        "-p",
        &port,
        "10.77.1.1",
    ]);
    is_held_off(&namespaces, 10_000);
    // Requests are answered at the first attempt, even from the source port of the flood.
    let patient = Client { patience: Duration::from_secs(5), ..client(&namespaces.outside) };
    let served = (10..=40).filter(|host| patient.udp_from(&format!("10.77.1.{host}"), "10.77.1.1", PORT, 1));
    assert_eq!(served.count(), 31);
    assert!(client(&namespaces.host).udp("10.77.1.2", 53).works(), "an expected reply was dropped");
    let _syn_acks =
        namespaces.hping(&["--flood", "--rand-source", "-S", "-A", "-s", "443", "--keep", "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    assert!(client(&namespaces.host).tcp("10.77.1.2", 53).unwrap().works(), "connections from the host");
    assert!(client(&namespaces.outside).tcp("10.77.1.1", PORT).unwrap().works(), "connections to the host");
}

#[test]
fn unsolicited_replies_to_a_service_port_are_dropped_and_its_clients_pass() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=20);
    echo(&namespaces.host, 80);
    let dns = Signature {
        source_port: 53,
        lengths: LengthRange::covering(500, u16::MAX),
        packets: Packets::Unsolicited,
    };
    let _replies = namespaces.hping(&[
        "--flood",
        "--rand-source",
        "--udp",
        "-s",
        "53",
        "--keep",
        "-d",
        "900",
        "-p",
        "80",
        "10.77.1.1",
    ]);
    let patient = Client { patience: Duration::from_secs(5), ..client(&namespaces.outside) };
    for signature in [dns, Signature::for_packets(Packets::Unsolicited)] {
        enforce(&namespaces, &[flood(Protocol::UDP, 80, signature)]);
        is_held_off(&namespaces, 10_000);
        let served =
            (10..=20).filter(|host| patient.udp_from(&format!("10.77.1.{host}"), "10.77.1.1", 80, 1));
        assert_eq!(served.count(), 11, "{signature}");
    }
}

#[test]
fn a_host_is_shielded_from_datagrams_to_all_its_ports_and_from_icmp() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=40);
    echo(&namespaces.host, PORT);
    echo(&namespaces.outside, 53);
    let all = [Protocol::UDP, Protocol::ICMP].map(|protocol| flood(protocol, 0, Signature::default()));
    enforce(&namespaces, &all);
    let _datagrams = namespaces.spoofed(&["--udp", "-p", "++1", "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    assert!(client(&namespaces.host).udp("10.77.1.2", 53).works(), "an expected reply was dropped");
    for host in 10..=20 {
        let from = format!("10.77.1.{host}");
        assert!(client(&namespaces.outside).udp_from(&from, "10.77.1.1", PORT, TRIES), "{from}");
    }
    let _messages = namespaces.spoofed(&["--icmp", "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    // Pings of a monitoring system from an address of its own.
    let pings = ["hping3", "--icmp", "-c", "6", "-i", "u300000", "-a", "10.77.1.30", "10.77.1.1"];
    let output =
        Command::new("ip").args(["netns", "exec", &namespaces.outside]).args(pings).output().unwrap();
    let report = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(
        ["4", "5", "6"].iter().any(|count| report.contains(&format!("{count} packets received"))),
        "{report}"
    );
}

#[test]
fn clients_are_served_even_if_the_set_of_admitted_sources_is_full() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=17);
    echo(&namespaces.host, PORT);
    let wanted = desired(&[(flood(Protocol::UDP, PORT, Signature::default()), seconds_from_now(120))]);
    async_inside(&namespaces.host, move || async move {
        // The set of admitted sources has space for half of the clients.
        apply_desired(&mut Nftables::default().with_remembered_sources(16), &wanted).await;
    });
    let clients = Client { patience: Duration::from_millis(300), ..client(&namespaces.outside) };
    let served =
        (10..=17).filter(|host| clients.udp_from(&format!("10.77.1.{host}"), "10.77.1.1", PORT, TRIES));
    assert_eq!(served.count(), 8);
}

#[test]
fn replies_arrive_even_after_many_queries() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.outside, 53);
    enforce(&namespaces, &[flood(Protocol::UDP, 0, Signature::for_packets(Packets::Unsolicited))]);
    send_many_queries(&namespaces.host);
    assert!(client(&namespaces.host).udp("10.77.1.2", 53).works());
}

#[test]
fn stray_segments_are_dropped_and_connections_continue() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=20);
    echo(&namespaces.host, PORT);
    let mut open = client(&namespaces.outside).tcp("10.77.1.1", PORT).unwrap();
    enforce(&namespaces, &[]);
    assert!(open.works());
    enforce(&namespaces, &[flood(Protocol::TCP, PORT, Signature::for_packets(Packets::Stray))]);
    let _flood = namespaces.spoofed(&["-A", "-p", &PORT.to_string(), "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    assert!(open.works());
    let patient = Client { patience: Duration::from_secs(4), ..client(&namespaces.outside) };
    for host in 10..=13 {
        assert!(patient.tcp_from(&format!("10.77.1.{host}"), "10.77.1.1", PORT), "{host}");
    }
}

#[test]
fn the_rate_of_new_connections_is_limited_for_each_source() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=20);
    echo(&namespaces.host, PORT);
    enforce(&namespaces, &[flood(Protocol::TCP, PORT, Signature::for_packets(Packets::NewConnection))]);
    for number in 0..50 {
        assert!(
            client(&namespaces.outside).tcp("10.77.1.1", PORT).is_some(),
            "connection {number} of an office was refused"
        );
    }
    // 1,000 new connections a second from one address.
    let _flood = namespaces.hping(&["-S", "-i", "u1000", "-q", "-p", &PORT.to_string(), "10.77.1.1"]);
    is_held_off(&namespaces, 1_000);
    for host in 10..=15 {
        assert!(
            client(&namespaces.outside).tcp_from(&format!("10.77.1.{host}"), "10.77.1.1", PORT),
            "{host}"
        );
    }
}

#[test]
fn floods_of_fragments_are_dropped_before_reassembly() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    enforce(&namespaces, &[flood(Protocol::UDP, 0, Signature::for_packets(Packets::LaterFragment))]);
    let fragments =
        namespaces.hping(&["--flood", "--rand-source", "--udp", "-d", "900", "-g", "1480", "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    drop(fragments);
    // First fragments without any others.
    let _fragments = namespaces.hping(&["--flood", "--rand-source", "--udp", "-x", "-d", "64", "10.77.1.1"]);
    is_held_off(&namespaces, 10_000);
    enforce(&namespaces, &[]);
    let wanted = Desired::default();
    async_inside(
        &namespaces.host,
        move || async move { apply_desired(&mut Nftables::default(), &wanted).await },
    );
    let rules = run(&["ip", "netns", "exec", &namespaces.host, "nft", "list", "table", "inet", "netguard"]);
    assert!(!rules.contains("frag-off") && !rules.contains("shield4_0"), "{rules}");
}
