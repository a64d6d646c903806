//! Tests what clients of a shielded service notice.

use crate::{
    iptables::{PORT, SERVICES, VARIANTS, enforce, enforcing, has_tools, on_host, outside, programs},
    namespaces::{Client, Namespaces, async_inside, echo, send_many_queries},
};
use netguard_core::{
    net::Protocol,
    plan::{Desired, Element},
    signature::{Flood, LengthRange, Packets, Signature},
    subject::Service,
};
use netguard_responder::{
    backend::{Backend as _, iptables::Variant},
    conformance::{apply_desired, desired, now, seconds_from_now, shield},
};
use std::time::{Duration, Instant};

#[test]
fn a_datagram_service_is_shielded_under_a_flood() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        namespaces.more_outside(10..=24);
        echo(&namespaces.host, PORT);
        echo(&namespaces.inside, PORT);
        async_inside(&namespaces.host, move || async move {
            let mut backend = enforcing(variant);
            let services = SERVICES.map(|address| of_protocol(Protocol::UDP, address));
            apply_desired(&mut backend, &desired(&services.map(|service| (service, seconds_from_now(120)))))
                .await;
            assert_eq!(backend.find_ineffective(&services).await, []);
            let sctp = of_protocol(Protocol(132), SERVICES[0]);
            assert!(backend.unsupported_reason(&sctp).unwrap().contains("TCP and UDP"));
        });
        let client = Client { patience: Duration::from_millis(300), ..outside(&namespaces) };
        for to in [SERVICES[1], SERVICES[3]] {
            assert!(client.udp_from("fd77:1::b", to, PORT, TRIES), "{to}");
        }
        for (to, hosts) in [(SERVICES[0], 11..=17), (SERVICES[2], 18..=24)] {
            let before = shielded(&namespaces, variant);
            let _flood = namespaces.flood_with_datagrams(to, PORT);
            let deadline = Instant::now() + Duration::from_secs(50);
            while shielded(&namespaces, variant) < before + 10_000 {
                assert!(Instant::now() < deadline, "the flood does not arrive");
            }
            // All clients run at the same time, since each waits before it repeats its datagram.
            std::thread::scope(|threads| {
                for host in hosts {
                    let client = &client;
                    threads.spawn(move || {
                        assert!(client.udp_from(&format!("10.77.1.{host}"), to, PORT, TRIES), "{host}");
                    });
                }
            });
        }
    }
}

#[test]
fn clients_are_served_even_if_the_set_of_admitted_sources_is_full() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        namespaces.more_outside(10..=12);
        echo(&namespaces.host, PORT);
        let service = of_protocol(Protocol::UDP, SERVICES[0]);
        enforce(&namespaces, variant, desired(&[(service, seconds_from_now(120))]));
        let full = "seq 0 65535 | awk '{ print \"add netguard-known4 10.1.\" int($1 / 256) \".\" $1 % 256 }' | ipset restore";
        on_host(&namespaces, full);
        let client = Client { patience: Duration::from_millis(300), ..outside(&namespaces) };
        for host in 10..=12 {
            assert!(client.udp_from(&format!("10.77.1.{host}"), SERVICES[0], PORT, TRIES), "{host}");
        }
    }
}

#[test]
fn replies_arrive_even_after_many_queries() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        echo(&namespaces.outside, 53);
        let host = Service { address: "10.77.1.1".parse().unwrap(), protocol: Protocol::UDP, port: 0 };
        let unsolicited = Flood { service: host, signature: Signature::for_packets(Packets::Unsolicited) };
        enforce(&namespaces, variant, desired(&[(Element::shield_from(unsolicited), seconds_from_now(120))]));
        send_many_queries(&namespaces.host);
        let own = Client { namespace: namespaces.host.clone(), ..outside(&namespaces) };
        assert!(own.udp("10.77.1.2", 53).works());
    }
}

/// Number of datagrams that a client sends before it gives up, like a resolver.
const TRIES: usize = 4;

fn of_protocol(protocol: Protocol, address: &str) -> Element {
    Element::shield(Service { address: address.parse().unwrap(), protocol, port: PORT })
}

fn shielded(namespaces: &Namespaces, variant: Variant) -> u64 {
    async_inside(&namespaces.host, move || async move {
        let mut backend = enforcing(variant);
        backend.survey(now()).await.unwrap();
        backend.counters().shielded
    })
}

#[test]
fn a_service_behind_this_host_is_shielded() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        echo(&namespaces.inside, PORT);
        let client = outside(&namespaces);
        let services = [shield("10.77.2.2", PORT), shield("fd77:2::2", PORT)];
        enforce(&namespaces, variant, Desired::default());
        let mut open = [client.tcp("10.77.2.2", PORT).unwrap(), client.tcp("fd77:2::2", PORT).unwrap()];
        assert!(open.iter_mut().all(|open| open.works()));
        namespaces.more_outside(10..=12);
        async_inside(&namespaces.host, move || async move {
            let mut backend = enforcing(variant);
            apply_desired(&mut backend, &desired(&services.map(|service| (service, seconds_from_now(60)))))
                .await;
            assert_eq!(backend.find_ineffective(&services).await, []);
        });
        let patient = Client { patience: Duration::from_secs(3), ..client.clone() };
        assert!(patient.tcp_from("10.77.1.10", "10.77.2.2", PORT));
        assert!(patient.tcp_from("fd77:1::b", "fd77:2::2", PORT));
        assert!(open.iter_mut().all(|open| open.works()), "an open connection was cut");
        let _flood = namespaces.flood("10.77.2.2", PORT);
        assert!(patient.tcp_from("10.77.1.12", "10.77.2.2", PORT));
        let proxied = async_inside(&namespaces.host, move || async move {
            let mut backend = enforcing(variant);
            backend.survey(now()).await.unwrap();
            backend.counters().proxied
        });
        assert!(proxied > 2, "{proxied}");
        enforce(&namespaces, variant, Desired::default());
        let [v4, v6] = programs(variant);
        let rules = on_host(&namespaces, &format!("{v4}-save; {v6}-save"));
        assert!(
            !rules.contains("SYNPROXY") && !rules.contains("notrack") && !rules.contains("ctstate"),
            "{rules}"
        );
        assert!(client.tcp("10.77.2.2", PORT).is_some());
    }
}

#[test]
fn floods_with_a_signature_are_dropped_and_other_traffic_passes() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        namespaces.more_outside(10..=20);
        echo(&namespaces.host, PORT);
        echo(&namespaces.outside, 53);
        let lengths = LengthRange::covering(500, u16::MAX);
        let service = |protocol, port| Service { address: "10.77.1.1".parse().unwrap(), protocol, port };
        let dns = Signature { source_port: 53, lengths, packets: Packets::Unsolicited };
        let replies = Element::shield_from(Flood { service: service(Protocol::UDP, PORT), signature: dns });
        let icmp = Element::shield(service(Protocol::ICMP, 0));
        enforce(
            &namespaces,
            variant,
            desired(&[(replies, seconds_from_now(120)), (icmp, seconds_from_now(120))]),
        );
        let port = PORT.to_string();
        let start_flood = |flood: &[&str]| {
            let before = shielded(&namespaces, variant);
            let flood = namespaces.spoofed(flood);
            let deadline = Instant::now() + Duration::from_secs(50);
            while shielded(&namespaces, variant) < before + 5_000 {
                assert!(Instant::now() < deadline, "the flood is not dropped");
            }
            flood
        };
        let _replies = start_flood(&["--udp", "-s", "53", "--keep", "-d", "900", "-p", &port, "10.77.1.1"]);
        let client = Client { patience: Duration::from_secs(5), ..outside(&namespaces) };
        for host in 10..=20 {
            assert!(client.udp_from(&format!("10.77.1.{host}"), "10.77.1.1", PORT, 1), "{host}");
        }
        let own = Client { namespace: namespaces.host.clone(), ..client };
        assert!(own.udp("10.77.1.2", 53).works(), "an expected reply was dropped");
        let _messages = start_flood(&["--icmp", "10.77.1.1"]);
        // A new responder continues with the existing sets, and removes them.
        enforce(&namespaces, variant, Desired::default());
        async_inside(&namespaces.host, move || async move {
            assert_eq!(enforcing(variant).survey(now()).await.unwrap().actual.elements.len(), 0);
        });
        let sets = on_host(&namespaces, "ipset list -n");
        assert!(!sets.contains("netguard-flood"), "{sets}");
    }
}
