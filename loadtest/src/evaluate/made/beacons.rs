//! A monitored host that calls a server at regular intervals, possibly to receive commands.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt, exactly},
};
use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    dns::{RecordType, query, response_with_data},
    fleet::RESOLVER,
    frame::Endpoint,
    tls,
};
use netguard_core::{evidence::Fact, kind::Kind::Beacon, policy::Measure};
use netguard_detect::outbound::OutboundDetector;
use std::{net::IpAddr, time::Duration};

const HOUR: u64 = 3_600;

const fn beacon(name: &'static str, begin: super::attack::GenerateAttack) -> Attack {
    Attack::new(name, &[Beacon], Measure::FactCount(Fact::BeaconCall), begin)
        .reaches_at(OutboundDetector::MIN_CALLS, HOUR)
        .inside()
        .many_sources(false)
        .both_ways()
}

pub(super) const ATTACKS: &[Attack] = &[
    beacon("calls with jitter, TLS", |traffic, attempt| {
        separate_connections(traffic, attempt, 200, Some("c2"))
    }),
    beacon("calls by a timer to an address without a name", |traffic, attempt| {
        separate_connections(traffic, attempt, 0, None)
    }),
    beacon("calls by a timer to a name that no other host uses", |traffic, attempt| {
        separate_connections(traffic, attempt, 0, Some("sync"))
    }),
    beacon("commands within one TCP connection, by a timer", |traffic, attempt| {
        one_connection(traffic, attempt, 0)
    }),
    beacon("commands within one TCP connection, with jitter", |traffic, attempt| {
        one_connection(traffic, attempt, 200)
    }),
    beacon("commands within one UDP conversation, by a timer", |traffic, attempt| {
        one_conversation(traffic, attempt, 0)
    }),
    beacon("commands within one UDP conversation, with jitter", |traffic, attempt| {
        one_conversation(traffic, attempt, 200)
    }),
];

/// Returns the delay of a call: evenly distributed up to twice `jitter` thousandths of the interval.
fn random_delay(traffic: &mut Traffic, attempt: Attempt, jitter: u32) -> Duration {
    let interval = attempt.interval();
    // A DNS lookup and the scheduler always cause a delay of some milliseconds.
    let maximum = (interval * jitter * 2 / 1_000).max(Duration::from_millis(15));
    traffic.dice.duration(Duration::ZERO, maximum)
}

/// Opens a new connection for each call. If the server has a name, it is looked up first. The host sends a
/// report and receives a short answer.
fn separate_connections(
    traffic: &mut Traffic,
    attempt: Attempt,
    jitter: u32,
    name: Option<&'static str>,
) -> Sources {
    let server = Endpoint { address: attempt.random_outside_address(traffic), port: 443 };
    let host = attempt.target(0).address;
    let name = name.map(|name| format!("{name}.{}.example", traffic.dice.number() % 10_000));
    attempt.repeat(traffic, move |traffic, _| {
        if let Some(name) = &name {
            look_up(traffic, attempt, name, server.address);
        }
        let delay = random_delay(traffic, attempt, jitter) + Duration::from_millis(30);
        let name = name.clone();
        traffic.once("attack", delay, move |traffic| {
            let client = traffic.client_endpoint(host);
            let mut connection = Connection::open(traffic, client, server);
            match &name {
                Some(name) => {
                    tls::handshake(&mut connection, traffic, name);
                    tls::exchange(&mut connection, traffic, 220, 140);
                }
                None => {
                    connection.send_noise(traffic, Side::Client, 180);
                    connection.send_noise(traffic, Side::Server, 60);
                }
            }
            connection.close(traffic, Side::Client);
        });
    });
    exactly(&[host])
}

fn look_up(traffic: &mut Traffic, attempt: Attempt, name: &str, address: IpAddr) {
    let (kind, data) = match address {
        IpAddr::V4(address) => (RecordType::A, address.octets().to_vec()),
        IpAddr::V6(address) => (RecordType::Aaaa, address.octets().to_vec()),
    };
    let client = traffic.client_endpoint(attempt.target(0).address);
    let server = Endpoint { address: RESOLVER.address(attempt.shape.is_ipv6), port: 53 };
    let number = traffic.random_below(u16::MAX);
    traffic.datagram(traffic.now(), client, server, &query(number, name, kind));
    let at = traffic.now().saturating_add(Duration::from_millis(12));
    traffic.datagram(at, server, client, &response_with_data(number, name, kind, &data));
}

/// Keeps one connection open. Each call has about 200 bytes and a short answer.
fn one_connection(traffic: &mut Traffic, attempt: Attempt, jitter: u32) -> Sources {
    let server = Endpoint { address: attempt.random_outside_address(traffic), port: 8_443 };
    let host = attempt.target(0).address;
    let client = traffic.client_endpoint(host);
    let mut open_connection: Option<Connection> = None;
    attempt.repeat(traffic, move |traffic, _| {
        let mut connection =
            open_connection.take().unwrap_or_else(|| Connection::open(traffic, client, server));
        connection.resume(traffic.now());
        let pause = random_delay(traffic, attempt, jitter);
        connection.wait(traffic, pause);
        connection.send_noise(traffic, Side::Client, 200);
        connection.send_noise(traffic, Side::Server, 48);
        open_connection = Some(connection);
    });
    exactly(&[host])
}

fn one_conversation(traffic: &mut Traffic, attempt: Attempt, jitter: u32) -> Sources {
    let server = Endpoint { address: attempt.random_outside_address(traffic), port: 4_443 };
    let host = attempt.target(0).address;
    let client = traffic.client_endpoint(host);
    attempt.repeat(traffic, move |traffic, _| {
        let at = traffic.now().saturating_add(random_delay(traffic, attempt, jitter));
        let noise = traffic.noise.clone();
        let start = traffic.dice.below(1_000);
        traffic.datagram(at, client, server, noise.get(start..start + 200).unwrap_or_default());
        let at = at.saturating_add(Duration::from_millis(40));
        traffic.datagram(at, server, client, noise.get(start..start + 48).unwrap_or_default());
    });
    exactly(&[host])
}
