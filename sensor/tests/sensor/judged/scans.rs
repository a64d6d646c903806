//! Decisions that follow from nmap's scan types.

use crate::judged::{
    packets::*,
    scene::{HOST, Scene, only, scanner},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::time::Duration;

const MOMENT: Duration = Duration::from_millis(50);
const SCANNED: std::ops::RangeInclusive<u16> = 1..=20;

#[test]
fn refused_tcp_probes_are_a_scan_whatever_their_flags() {
    // RFC 9293 section 3.10.7.1: the sequence number of an RST is what the probe acknowledged, or zero.
    for (name, flags) in [
        ("-sS", SYN),
        ("-sS of a client with ECN", SYN | ECE | CWR),
        ("-sF", FIN),
        ("-sN", 0),
        ("-sX", FIN | PSH | URG),
        ("-sA and -sW", ACK),
        ("-sM", FIN | ACK),
    ] {
        let mut scene = Scene::new();
        for port in SCANNED {
            let acknowledged = if flags & ACK == 0 { 0 } else { 77_000 };
            scene.send(&tcp(scanner(), (HOST, port), flags, (9, acknowledged), &[]), MOMENT);
            let reset = if flags & ACK == 0 { (RST | ACK, (0, 10)) } else { (RST, (77_000, 0)) };
            scene.send(&tcp((HOST, port), scanner(), reset.0, reset.1, &[]), MOMENT);
        }
        assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortScan, "198.51.100.7"), "{name}");
    }
}

#[test]
fn a_udp_scan_is_detected_with_and_without_refusals_and_by_them_alone() {
    for (name, seen, refused) in
        [("closed", true, true), ("filtered", true, false), ("only the host's own packets", false, true)]
    {
        let mut scene = Scene::new();
        for port in SCANNED {
            let probe = udp(scanner(), (HOST, port), &[]);
            if seen {
                scene.send(&probe, MOMENT);
            }
            if refused {
                scene.send(&icmp(3, 3, HOST, scanner().0, &probe), MOMENT);
            }
        }
        assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortScan, "198.51.100.7"), "{name}");
    }
    // Answers that arrive after the client has closed its port are refused too.
    let mut scene = Scene::new();
    for port in 0..60 {
        let late = udp((address("9.9.9.9"), 53), (HOST, 40_000 + port), b"late");
        scene.send(&icmp(3, 3, HOST, address("9.9.9.9"), &late), MOMENT);
    }
    assert_eq!(scene.decisions(), []);
}

/// -sV: connects to open ports, and reads the banner without sending anything.
#[test]
fn a_version_scan_proves_its_source() {
    let mut scene = Scene::new();
    for port in SCANNED {
        scene.send(&tcp(scanner(), (HOST, port), SYN, (9, 0), &[]), MOMENT);
        scene.send(&tcp((HOST, port), scanner(), RST | ACK, (0, 10), &[]), MOMENT);
    }
    for port in [22, 80] {
        let (from, to) = ((scanner().0, 51_000 + port), (HOST, port));
        scene.send(&tcp(from, to, SYN, (9, 0), &[]), MOMENT);
        scene.send(&tcp(to, from, SYN | ACK, (500, 10), &[]), MOMENT);
        scene.send(&tcp(from, to, ACK, (10, 501), &[]), MOMENT);
        scene.send(&tcp(to, from, ACK | PSH, (501, 10), b"SSH-2.0-x\r\n"), MOMENT);
        scene.send(&tcp(from, to, ACK | FIN, (10, 512), &[]), MOMENT);
    }
    assert!(scene.decisions().contains(&(Verb::Block, Kind::PortScan, "198.51.100.7".to_owned())));
}

/// -sI: the apparent scanner is a host that the attacker abuses, and never sent a request itself.
#[test]
fn the_zombie_of_an_idle_scan_is_not_blocked() {
    let mut scene = Scene::new();
    for port in SCANNED {
        scene.send(&tcp(scanner(), (HOST, port), SYN, (9, 0), &[]), MOMENT);
        if port % 4 == 0 {
            scene.send(&tcp((HOST, port), scanner(), SYN | ACK, (500, 10), &[]), MOMENT);
            scene.send(&tcp(scanner(), (HOST, port), RST, (10, 0), &[]), MOMENT);
        } else {
            scene.send(&tcp((HOST, port), scanner(), RST | ACK, (0, 10), &[]), MOMENT);
        }
    }
    assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortScan, "198.51.100.7"));
}

#[test]
fn trying_one_ip_protocol_after_another_is_a_scan_and_tunnels_are_not() {
    for refused in [true, false] {
        let mut scene = Scene::new();
        for protocol in 60..100 {
            let probe = ipv4(protocol, scanner().0, HOST, &[]);
            scene.send(&probe, MOMENT);
            if refused {
                scene.send(&icmp(3, 2, HOST, scanner().0, &probe), MOMENT);
            }
        }
        assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::ProtocolScan, "198.51.100.7"));
    }
    // ESP, AH, L2TP and OSPF of a gateway that does not know yet that its peers here were restarted.
    let mut scene = Scene::new();
    for number in 0..200 {
        for protocol in [50, 51, 115, 89] {
            let to = address(&format!("192.0.2.{}", number % 50 + 2));
            scene.send(&ipv4(protocol, scanner().0, to, &[0; 32]), MOMENT);
        }
    }
    assert_eq!(scene.decisions(), []);
}
