//! Tests with real attack traffic what other clients notice of a throttle and of a shield.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::{
    conformance::{apply_desired, desired, now, prefix, seconds_from_now, shield},
    namespaces::{Client, Namespaces, async_inside, echo, has_tools, run},
};
use netguard_core::{
    net::Protocol,
    plan::{Desired, Element},
    subject::Service,
    time::Timestamp,
};
use netguard_responder::backend::{Backend, Nftables};
use netguard_testkit::waiting::wait_until;
use std::{
    process::Command,
    time::{Duration, Instant},
};

const PORT: u16 = 8080;
/// Outside addresses that have not been used before.
const NEW_CLIENTS: std::ops::RangeInclusive<u8> = 11..=80;

fn enforce(namespaces: &Namespaces, wanted: Desired) {
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut Nftables::default(), &wanted).await;
    });
}

fn outside(namespaces: &Namespaces) -> Client {
    Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(400) }
}

fn datagrams(address: &str) -> Element {
    Element::shield(Service { address: address.parse().unwrap(), protocol: Protocol::UDP, port: PORT })
}

/// A scanner and other clients share an address, as behind a NAT.
#[test]
fn a_throttled_scanner_gets_no_answers_while_clients_with_its_address_are_served() {
    const PROBED: &str = "1-1000";
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    let client = Client { patience: Duration::from_secs(4), ..outside(&namespaces) };
    enforce(&namespaces, Desired::default());
    // A client with this address has used the service before.
    assert!(client.tcp("10.77.1.1", PORT).unwrap().works());
    let mut open = client.tcp("10.77.1.1", PORT).unwrap();
    enforce(&namespaces, desired(&[(Element::throttle(prefix("10.77.1.2")), seconds_from_now(120))]));

    let (ended, end) = std::sync::mpsc::channel();
    let (report, slowest) = std::thread::scope(|threads| {
        let scan = threads.spawn(|| {
            let output = Command::new("ip")
                .args(["netns", "exec", &namespaces.outside, "nmap", "-n", "-Pn", "-sS", "-T4"])
                .args([
                    "--max-retries",
                    "1",
                    "--min-rate",
                    "100",
                    "-v",
                    "-oX",
                    "-",
                    "-p",
                    PROBED,
                    "10.77.1.1",
                ])
                .output()
                .unwrap();
            ended.send(()).unwrap();
            String::from_utf8(output.stdout).unwrap()
        });
        let mut slowest = Duration::ZERO;
        // Clients open new connections until the scan ends.
        while end.recv_timeout(Duration::from_millis(300)).is_err() {
            let started = Instant::now();
            let mut again =
                client.tcp("10.77.1.1", PORT).expect("a client that was served before was refused");
            assert!(again.works() && open.works());
            slowest = slowest.max(started.elapsed());
        }
        (scan.join().unwrap(), slowest)
    });
    // nmap summarises the ports without a reply as "filtered".
    let unanswered: usize = report
        .split("<extraports state=\"filtered\" count=\"")
        .nth(1)
        .and_then(|rest| rest.split('"').next())
        .and_then(|count| count.parse().ok())
        .unwrap_or_else(|| panic!("{report}"));
    println!("throttled: {} of 1000 ports answered; slowest known client {slowest:?}", 1000 - unanswered);
    assert!(unanswered >= 990, "{report}");
}

/// A new client with the address of a running scan: its second SYN passes.
#[test]
fn a_new_client_with_a_throttled_address_only_repeats_its_syn_once() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    enforce(&namespaces, desired(&[(Element::throttle(prefix("10.77.1.2")), seconds_from_now(120))]));
    let _scan = namespaces.scan("10.77.1.1");
    let deadline = Instant::now() + Duration::from_secs(50);
    while counter(&namespaces, "throttled") < 1000 {
        assert!(Instant::now() < deadline, "the scan does not arrive");
    }
    let client = Client { patience: Duration::from_secs(8), ..outside(&namespaces) };
    let started = Instant::now();
    assert!(client.tcp("10.77.1.1", PORT).unwrap().works());
    println!("new client of a throttled address: {:?}", started.elapsed());
}

#[test]
fn a_shield_serves_innocent_clients_of_this_host_under_a_flood() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=80);
    run(&["ip", "netns", "exec", &namespaces.host, "sysctl", "-qw", "net.ipv4.tcp_syncookies=0"]);
    echo(&namespaces.host, PORT);
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        let services = [shield("10.77.1.1", PORT), shield("fd77:1::1", PORT)];
        apply_desired(&mut backend, &desired(&services.map(|service| (service, seconds_from_now(120)))))
            .await;
        assert_eq!(backend.find_ineffective(&services).await, []);
        assert_eq!(std::fs::read_to_string("/proc/sys/net/ipv4/tcp_syncookies").unwrap().trim(), "1");
    });
    let served = serve_new_clients_under_flood(&namespaces, "10.77.1.1", "shielded");
    println!("SYN cookies: {served:?}");
    assert_eq!(served.served, served.of);
}

#[test]
fn a_shield_serves_innocent_clients_of_a_service_behind_this_host() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=80);
    echo(&namespaces.inside, PORT);
    let client = outside(&namespaces);
    let services = [shield("10.77.2.2", PORT), shield("fd77:2::2", PORT)];
    enforce(&namespaces, Desired::default());
    let mut open = [client.tcp("10.77.2.2", PORT).unwrap(), client.tcp("fd77:2::2", PORT).unwrap()];
    assert!(open.iter_mut().all(|open| open.works()));
    let until: Timestamp = seconds_from_now(120);
    async_inside(&namespaces.host, move || async move {
        let mut backend = Nftables::default();
        apply_desired(&mut backend, &desired(&services.map(|service| (service, until)))).await;
        assert_eq!(backend.find_ineffective(&services).await, []);
        apply_desired(&mut backend, &desired(&services.map(|service| (service, until)))).await;
    });
    // `synproxy` answers new clients with both IP versions, and open connections continue.
    assert!(Client { patience: Duration::from_secs(2), ..client.clone() }.tcp_from(
        "fd77:1::a",
        "fd77:2::2",
        PORT
    ));
    assert!(open.iter_mut().all(|open| open.works()), "an open connection was cut");
    let served = serve_new_clients_under_flood(&namespaces, "10.77.2.2", "proxied");
    println!("synproxy: {served:?}");
    assert_eq!(served.served, served.of);
    assert!(open.iter_mut().all(|open| open.works()), "an open connection was cut during the flood");

    enforce(&namespaces, Desired::default());
    let rules = run(&["ip", "netns", "exec", &namespaces.host, "nft", "list", "table", "inet", "netguard"]);
    assert!(!rules.contains(" ct ") && !rules.contains("notrack"), "{rules}");
    assert!(client.tcp("10.77.2.2", PORT).is_some());
}

#[test]
fn a_shield_serves_innocent_clients_of_a_datagram_service_under_a_flood() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=80);
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    let services = ["10.77.1.1", "10.77.2.2", "fd77:1::1", "fd77:2::2"].map(datagrams);
    let until: Timestamp = seconds_from_now(120);
    async_inside(&namespaces.host, move || async move {
        let mut backend = Nftables::default();
        apply_desired(&mut backend, &desired(&services.map(|service| (service, until)))).await;
        assert_eq!(backend.find_ineffective(&services).await, []);
        let sctp = Service { protocol: Protocol(132), ..service_of(services[0]) };
        assert!(backend.unsupported_reason(&Element::shield(sctp)).unwrap().contains("TCP and UDP"));
    });
    let client = Client { patience: Duration::from_millis(300), ..outside(&namespaces) };
    for to in ["fd77:1::1", "fd77:2::2"] {
        assert!(client.udp_from("fd77:1::b", to, PORT, TRIES), "{to}");
    }
    for (to, hosts) in [("10.77.1.1", 11..=45), ("10.77.2.2", 46..=80)] {
        let _flood = namespaces.flood_with_datagrams(to, PORT);
        let before = counter(&namespaces, "shielded");
        wait_until("the flood arrives", || counter(&namespaces, "shielded") >= before + 10_000);
        let hosts: Vec<u8> = hosts.collect();
        // Several clients run at the same time, since each waits before it repeats its datagram.
        let served: usize = hosts
            .chunks(7)
            .map(|some| {
                std::thread::scope(|threads| {
                    let tries: Vec<_> = some
                        .iter()
                        .map(|host| {
                            let (client, from) = (client.clone(), format!("10.77.1.{host}"));
                            threads.spawn(move || client.udp_from(&from, to, PORT, TRIES))
                        })
                        .collect();
                    tries.into_iter().map(|one| usize::from(one.join().unwrap())).sum::<usize>()
                })
            })
            .sum();
        let dropped = counter(&namespaces, "shielded") - before;
        println!(
            "datagrams to {to}: {served} of {} new clients served, {dropped} packets of the flood dropped",
            hosts.len()
        );
        assert_eq!(served, hosts.len());
        // The flood still arrives, so it lasted as long as the clients.
        wait_until("more of the flood arrives", || {
            counter(&namespaces, "shielded") >= before + dropped + 1_000
        });
    }
}

/// Number of datagrams that a client sends before it gives up, like a resolver.
const TRIES: usize = 4;

fn service_of(element: Element) -> Service {
    match element.target {
        netguard_core::decision::Target::Service(service) => service,
        _ => unreachable!(),
    }
}

/// How many clients with new addresses were served, and how long the slowest had to wait.
#[derive(Debug)]
struct Served {
    served: usize,
    of: usize,
    slowest: Duration,
    flood_packets: u64,
}

/// Connects clients one after the other while the flood is running, and checks that it does not end before
/// the last one.
fn serve_new_clients_under_flood(namespaces: &Namespaces, to: &str, counting: &'static str) -> Served {
    let client = Client { patience: Duration::from_secs(3), ..outside(namespaces) };
    let _flood = namespaces.flood(to, PORT);
    let deadline = Instant::now() + Duration::from_secs(50);
    while counter(namespaces, counting) < 10_000 {
        assert!(Instant::now() < deadline, "the flood does not arrive");
    }
    let mut served = Served { served: 0, of: 0, slowest: Duration::ZERO, flood_packets: 0 };
    for host in NEW_CLIENTS {
        let start = Instant::now();
        served.served += usize::from(client.tcp_from(&format!("10.77.1.{host}"), to, PORT));
        served.of += 1;
        served.slowest = served.slowest.max(start.elapsed());
        // At least a thousand packets of the flood arrive between two clients.
        let next = counter(namespaces, counting) + 1000;
        while counter(namespaces, counting) < next {
            assert!(Instant::now() < deadline + Duration::from_secs(60), "the flood ended");
        }
    }
    served.flood_packets = counter(namespaces, counting);
    served
}

/// Reads a counter like the responder does, since `nft list` would first load every remembered source.
fn counter(namespaces: &Namespaces, name: &'static str) -> u64 {
    async_inside(&namespaces.host, move || async move {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        let counters = backend.counters();
        match name {
            "throttled" => counters.throttled,
            "shielded" => counters.shielded,
            "proxied" => counters.proxied,
            _ => unreachable!(),
        }
    })
}
