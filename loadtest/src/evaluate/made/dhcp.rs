//! Floods of requests to a DHCP server, until it has no free address or no time for others.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt},
};
use crate::traffic::{
    Traffic,
    frame::{BROADCAST, MacAddress, Route},
};
use netguard_core::{kind::Kind::DhcpFlood, policy::Measure};
use std::net::Ipv4Addr;

pub(super) const ATTACKS: &[Attack] = &[
    Attack::new("a new client with every message", &[DhcpFlood], Measure::DhcpClients, |traffic, attempt| {
        send_discovers(traffic, attempt, true)
    })
    .ipv6(false)
    .both_ways()
    .many_sources(true),
    Attack::new("new clients, slowly", &[DhcpFlood], Measure::DhcpClients, |traffic, attempt| {
        send_discovers(traffic, attempt, true)
    })
    .slow()
    .ipv6(false)
    .both_ways()
    .many_sources(true),
    Attack::new(
        "one client that keeps sending requests",
        &[DhcpFlood],
        Measure::DhcpMessages,
        |traffic, attempt| send_discovers(traffic, attempt, false),
    )
    .ipv6(false)
    .both_ways()
    .many_sources(false),
];

fn send_discovers(traffic: &mut Traffic, attempt: Attempt, is_new_each_time: bool) -> Sources {
    attempt.repeat(traffic, move |traffic, number| {
        let random = if is_new_each_time { traffic.dice.number() } else { 7 };
        let [a, b, c, d, ..] = random.to_le_bytes();
        let client = [2, 0xaa, a, b, c, d];
        let transaction = u32::try_from(number & 0xffff_ffff).unwrap_or(0);
        let message = discover_message(client, transaction);
        let route = Route {
            mac_addresses: Some([client, BROADCAST]),
            from: Ipv4Addr::UNSPECIFIED.into(),
            to: Ipv4Addr::BROADCAST.into(),
            ttl: 64,
        };
        traffic.broadcast(traffic.now(), route.udp([68, 67], &message));
    });
    Sources::Unattributable
}

/// Builds a DHCPDISCOVER message (RFC 2131 section 2).
fn discover_message(client: MacAddress, transaction: u32) -> Vec<u8> {
    let mut message = vec![1, 1, 6, 0];
    message.extend_from_slice(&transaction.to_be_bytes());
    message.resize(28, 0);
    message.extend_from_slice(&client);
    message.resize(236, 0);
    message.extend_from_slice(&[99, 130, 83, 99, 53, 1, 1, 255]);
    message.resize(300, 0);
    message
}
