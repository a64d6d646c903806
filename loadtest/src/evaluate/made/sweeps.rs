//! Scans of one port, or pings, of all hosts in a network.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt, exactly},
    tools::{send_icmp, send_like_nmap},
};
use crate::traffic::{
    Traffic,
    fleet::mac_address,
    frame::{ACK, BROADCAST, Endpoint, SYN, arp},
};
use netguard_core::{
    kind::Kind::{ArpScan, HostSweep, PortSweep},
    policy::Measure,
};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

pub(super) const ATTACKS: &[Attack] = &[
    Attack::new("nmap -p445 of silent hosts", &[PortSweep], Measure::FailedHosts, |traffic, attempt| {
        tcp_sweep(traffic, attempt, SYN, 445)
    })
    .unanswered(),
    Attack::new("nmap -sU -p161 of silent hosts", &[PortSweep], Measure::FailedHosts, udp_sweep).unanswered(),
    Attack::new("nmap -sn -PE", &[HostSweep], Measure::UnansweredPings, |traffic, attempt| {
        let kind = if attempt.shape.is_ipv6 { 128 } else { 8 };
        ping_sweep(traffic, attempt, kind, 4)
    })
    .unanswered(),
    Attack::new("nmap -sn -PA80", &[HostSweep, PortSweep], Measure::UnansweredPings, |traffic, attempt| {
        tcp_sweep(traffic, attempt, ACK, 80)
    })
    .unanswered(),
    Attack::new("nmap -sn -PP", &[HostSweep], Measure::UnansweredPings, |traffic, attempt| {
        ping_sweep(traffic, attempt, 13, 16)
    })
    .unanswered()
    .ipv6(false),
    Attack::new("nmap -sn -PM", &[HostSweep], Measure::UnansweredPings, |traffic, attempt| {
        ping_sweep(traffic, attempt, 17, 8)
    })
    .unanswered()
    .ipv6(false),
    Attack::new("nmap -sn -PR", &[ArpScan], Measure::ArpRequestedHosts, arp_scan)
        .ipv6(false)
        .both_ways()
        .many_sources(false),
];

/// Returns an address in the monitored networks that no host of the fleet has.
pub(super) fn unused_address(number: u64, is_ipv6: bool) -> IpAddr {
    let [network, host] =
        [number / 200, number % 200].map(|component| u8::try_from(component).unwrap_or(u8::MAX));
    if is_ipv6 {
        Ipv6Addr::new(0x2a0c, 0xb380, 0x20, 0, 0, 0, u16::from(network), 0x1000 + u16::from(host)).into()
    } else {
        Ipv4Addr::new(10, 20, 8 + network, 30 + host).into()
    }
}

fn tcp_sweep(traffic: &mut Traffic, attempt: Attempt, flags: u8, port: u16) -> Sources {
    let attackers = attempt.attackers(traffic);
    let sources = exactly(&attackers);
    let source_port = traffic.client_endpoint(attempt.target(0).address).port;
    attempt.repeat(traffic, move |traffic, number| {
        for attacker in &attackers {
            let to = Endpoint { address: unused_address(number, attempt.shape.is_ipv6), port };
            send_like_nmap(traffic, Endpoint { address: *attacker, port: source_port }, to, flags);
        }
    });
    sources
}

/// The payload is nmap's own for this port: an SNMP request for the system's name.
fn udp_sweep(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    const GET_NEXT: &[u8] =
        b"\x30\x3a\x02\x01\x03\x30\x0f\x02\x02\x4a\x69\x02\x03\0\xff\xe3\x04\x01\x04\x02\x01\x03\x04\x10";
    let attackers = attempt.attackers(traffic);
    let sources = exactly(&attackers);
    let source_port = traffic.client_endpoint(attempt.target(0).address).port;
    attempt.repeat(traffic, move |traffic, number| {
        for attacker in &attackers {
            let to = Endpoint { address: unused_address(number, attempt.shape.is_ipv6), port: 161 };
            traffic.datagram(traffic.now(), Endpoint { address: *attacker, port: source_port }, to, GET_NEXT);
        }
    });
    sources
}

/// Sends an ICMP query with `length` bytes after its checksum. Like nmap's, they are nearly all zero.
fn ping_sweep(traffic: &mut Traffic, attempt: Attempt, kind: u8, length: usize) -> Sources {
    let attackers = attempt.attackers(traffic);
    let sources = exactly(&attackers);
    attempt.repeat(traffic, move |traffic, number| {
        for attacker in &attackers {
            let mut rest = traffic.dice.number().to_le_bytes()[..2].to_vec();
            rest.resize(length, 0);
            send_icmp(traffic, *attacker, unused_address(number, attempt.shape.is_ipv6), [kind, 0], &rest);
        }
    });
    sources
}

/// The scanner is a host on the same segment.
fn arp_scan(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    let scanner = Ipv4Addr::new(10, 20, 0, 199);
    attempt.repeat(traffic, move |traffic, number| {
        let IpAddr::V4(requested_address) = unused_address(number, false) else { return };
        let sender = (mac_address(scanner.into()), scanner);
        traffic.broadcast(traffic.now(), arp(false, sender, (BROADCAST, requested_address)));
    });
    exactly(&[scanner.into()])
}
