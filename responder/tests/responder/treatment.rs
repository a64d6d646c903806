//! Tests the settings for blocked packets with the nftables backend and real packets, in separate network
//! namespaces.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, SERVICES, async_inside, echo, has_tools, inside, run};
use netguard_core::plan::Element;
use netguard_responder::{
    backend::{Backend, Log, Nftables, Refusal, Stopped, Treatment},
    conformance::{apply_desired, block, block_at, desired, now, seconds_from_now},
};
use std::{
    io::ErrorKind,
    net::{IpAddr, SocketAddr, TcpStream, UdpSocket},
    time::Duration,
};

const PORT: u16 = 8080;
/// Far longer than any reply takes, so a timeout means that there was none.
const PATIENCE: Duration = Duration::from_secs(10);

fn stopped(stopped: &[(Element, Stopped)], element: Element) -> Stopped {
    stopped.iter().find(|(held, _)| *held == element).map(|(_, stopped)| *stopped).unwrap_or_default()
}

#[test]
fn rejected_packets_are_answered_and_counted_by_element() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    for namespace in [&namespaces.host, &namespaces.inside] {
        echo(namespace, PORT);
    }
    // By default the kernel limits its ICMP errors to one a second for each destination.
    for setting in ["net.ipv4.icmp_ratemask=0", "net.ipv6.icmp.ratelimit=0"] {
        run(&["ip", "netns", "exec", &namespaces.host, "sysctl", "-qw", setting]);
    }
    // The hosts contact each other first, since neighbour discovery is blocked too.
    let client = Client { namespace: namespaces.outside.clone(), patience: PATIENCE };
    assert!(SERVICES.iter().all(|to| client.tcp(to, PORT).is_some()));
    let (address, network) = (block("10.77.1.2"), block("fd77:1::/64"));
    let idle = block("192.0.2.1");
    let wanted =
        move |seconds| desired(&[address, network, idle].map(|element| (element, seconds_from_now(seconds))));
    let log = Log { prefix: "fw stops: ".to_owned(), per_second: 5 };
    let treatment = Treatment { action: Refusal::Reject, log: Some(log), ..Treatment::default() };
    let reject = treatment.clone();
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut Nftables::new(reject), &wanted(60)).await;
    });
    let rules =
        run(&["ip", "netns", "exec", &namespaces.host, "nft", "list", "chain", "inet", "netguard", "stop"]);
    assert!(rules.contains("limit rate 5/second log prefix \"fw stops: \""), "{rules}");

    for to in SERVICES {
        let to = SocketAddr::new(to.parse().unwrap(), PORT);
        let (tcp, udp) = inside(&namespaces.outside, move || {
            let any: IpAddr = if to.is_ipv4() { "0.0.0.0" } else { "::" }.parse().unwrap();
            let socket = UdpSocket::bind((any, 0)).unwrap();
            socket.connect(to).unwrap();
            socket.set_read_timeout(Some(PATIENCE)).unwrap();
            socket.send(b"ping").unwrap();
            let tcp = TcpStream::connect_timeout(&to, PATIENCE).unwrap_err();
            (tcp.kind(), socket.recv(&mut [0; 4]).unwrap_err().kind())
        });
        assert_eq!(tcp, ErrorKind::ConnectionRefused, "{to}");
        assert!(matches!(udp, ErrorKind::HostUnreachable | ErrorKind::PermissionDenied), "{to}: {udp:?}");
    }

    let (rejecting, dropping) = async_inside(&namespaces.host, move || async move {
        let mut backend = Nftables::new(treatment);
        let survey = backend.survey(now()).await.unwrap();
        assert_eq!(survey.repaired, [""; 0]);
        let before = backend.top_stopped(10).await.unwrap();
        assert_eq!(backend.top_stopped(1).await.unwrap(), before[..1]);
        // Other settings only change the rules: elements and their counters stay.
        let mut other = Nftables::default();
        let survey = other.survey(now()).await.unwrap();
        assert_eq!(
            survey.repaired,
            ["the rules of chain stop were altered", "the rules of chain stop_scoped were altered"]
        );
        assert_eq!(survey.actual.elements.len(), 3);
        apply_desired(&mut other, &wanted(60)).await;
        (before, other.top_stopped(10).await.unwrap())
    });
    assert_eq!(rejecting.len(), 2, "{rejecting:?}");
    for element in [address, network] {
        let (was, is) = (stopped(&rejecting, element), stopped(&dropping, element));
        // At least two TCP and two UDP packets, each with its header.
        assert!(was.packets >= 4 && was.bytes >= 4 * 20, "{element}: {was:?}");
        assert!(is.packets >= was.packets, "{element}: {was:?}, then {is:?}");
    }
}

#[test]
fn address_translation_and_other_tables_do_not_bypass_a_block() {
    // Rules like those of Docker for `-p 9090:8080`, and chains that accept everything before and after our
    // hooks.
    const OTHER: &str = "table ip docker_like {
        chain prerouting { type nat hook prerouting priority dstnat; tcp dport 9090 dnat to 10.77.2.2:8080; }
        chain postrouting { type nat hook postrouting priority srcnat; oifname inner masquerade; }
    }
    table inet accepts_all {
        chain early { type filter hook forward priority -200; accept; }
        chain early_input { type filter hook input priority -200; accept; }
        chain late { type filter hook forward priority 0; accept; }
    }";
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    run(&["ip", "netns", "exec", &namespaces.host, "nft", OTHER]);
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(400) };
    let published = || client.tcp("10.77.1.1", 9090);
    let all = || SERVICES.map(|to| client.tcp(to, PORT).is_some());
    let mut open = published().expect("the published port cannot be reached although nothing is blocked");
    assert_eq!(all(), [true; 4]);
    async_inside(&namespaces.host, || async {
        let wanted =
            [(block("10.77.1.0/30"), seconds_from_now(60)), (block("fd77:1::2"), seconds_from_now(60))];
        apply_desired(&mut Nftables::default(), &desired(&wanted)).await;
    });
    assert!(published().is_none(), "the published port is still reached");
    assert!(open.is_cut(), "the open connection to the published port still works");
    assert_eq!(all(), [false; 4]);

    // A scoped block closes the port that the client has named.
    for (ports, is_published, is_web_open) in [("9090", false, true), ("web", true, false)] {
        async_inside(&namespaces.host, move || async move {
            let wanted =
                ["10.77.1.0/30", "fd77:1::2"].map(|source| (block_at(source, ports), seconds_from_now(60)));
            apply_desired(&mut Nftables::default(), &desired(&wanted)).await;
        });
        assert_eq!((published().is_some(), all()), (is_published, [is_web_open; 4]), "{ports}");
    }
    async_inside(&namespaces.host, || async {
        apply_desired(&mut Nftables::default(), &desired(&[])).await;
    });
    assert!(published().is_some());
    assert_eq!(all(), [true; 4]);
}
