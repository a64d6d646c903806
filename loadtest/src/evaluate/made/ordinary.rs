//! Ordinary traffic that resembles an attack.

mod datagrams;
mod lookups;
mod neighbours;
mod people;
mod programs;
mod sessions;
mod transfers;
mod watching;

use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    fleet::Host,
    frame::Endpoint,
    tls,
};
use netguard_core::kind::Kind;
use std::{net::IpAddr, time::Duration};

pub(super) static ALL: [&[OrdinaryScenario]; 8] = [
    datagrams::ORDINARY,
    lookups::ORDINARY,
    neighbours::ORDINARY,
    people::ORDINARY,
    programs::ORDINARY,
    sessions::ORDINARY,
    transfers::ORDINARY,
    watching::ORDINARY,
];

/// Multiples of the usual amount that are tested: a normal day and a busy one.
pub(super) const RATES: [u64; 2] = [1, 3];

/// Visits of a web server, and calls of it to public ones. Every network has such connections, and by them a sensor
/// recognises that it sees only one direction.
pub(super) fn connect_now_and_then(traffic: &mut Traffic, conditions: Conditions) {
    let later = traffic.span() / 100;
    let mut number = 0;
    traffic.repeat("connections", Duration::ZERO, move |traffic| {
        let outside = conditions.random_outside_address(traffic);
        let host = conditions.endpoint(Host(10), 0).address;
        for (client, server) in [(outside, host), (host, outside)] {
            let client = traffic.client_endpoint(client);
            let mut connection = Connection::open(traffic, client, Endpoint { address: server, port: 443 });
            tls::handshake(&mut connection, traffic, "www.example.com");
            tls::exchange(&mut connection, traffic, 500, 2_000);
            connection.close(traffic, Side::Client);
        }
        number += 1;
        if number < 10 { Duration::from_millis(100) } else { later }
    });
}

/// The amount of traffic and its IP version.
#[derive(Debug, Clone, Copy)]
pub(super) struct Conditions {
    /// Multiple of the usual number of clients, sessions or messages, depending on the traffic.
    pub(super) rate: u64,
    pub(super) is_ipv6: bool,
}

/// A kind of ordinary traffic that must not lead to a decision or a warning.
#[derive(Debug, Clone, Copy)]
pub(super) struct OrdinaryScenario {
    pub(super) name: &'static str,
    /// The kind of attack that it resembles.
    pub(super) resembles: Kind,
    pub(super) duration: Duration,
    pub(super) generate: fn(&mut Traffic, Conditions),
}

impl OrdinaryScenario {
    pub(super) const fn new(
        name: &'static str,
        resembles: Kind,
        minutes: u64,
        begin: fn(&mut Traffic, Conditions),
    ) -> Self {
        Self { name, resembles, duration: Duration::from_secs(minutes * 60), generate: begin }
    }
}

impl Conditions {
    /// Returns the endpoint of a host of the fleet.
    pub(super) fn endpoint(&self, host: Host, port: u16) -> Endpoint {
        Endpoint { address: host.address(self.is_ipv6), port }
    }

    /// Returns a random address on the Internet.
    pub(super) fn random_outside_address(&self, traffic: &mut Traffic) -> IpAddr {
        traffic.random_outside_address_of(self.is_ipv6)
    }
}
