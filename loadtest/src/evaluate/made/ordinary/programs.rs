//! Programs whose connections are short, unused or slow: checks, keys, pools, file sharing and slow links.

use super::{Conditions, OrdinaryScenario};
use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    fleet::Host,
    frame::{ACK, Endpoint, SYN},
    logins::{POSTGRESQL_SCRAM, RDP_HANDSHAKE, SQL_SERVER_HANDSHAKE, Steps, run_steps},
    tls,
};
use netguard_core::kind::Kind::{BruteForce, PortScan, PortSweep, SynFlood};
use std::time::Duration;

pub(in super::super) const ORDINARY: &[OrdinaryScenario] = &[
    OrdinaryScenario::new("checks, short logins and refused SSH keys", BruteForce, 3, short_sessions),
    OrdinaryScenario::new(
        "a load test that leaves connections unused",
        SynFlood,
        1,
        |traffic, conditions| {
            open_in_advance(traffic, conditions, 50, Duration::ZERO);
        },
    ),
    OrdinaryScenario::new("a pool that closes its idle connections", SynFlood, 1, |traffic, conditions| {
        open_in_advance(traffic, conditions, 1, Duration::from_secs(5));
    }),
    OrdinaryScenario::new("health checks of many services that stop", PortScan, 3, stopped_services),
    OrdinaryScenario::new("file sharing with a list of stale peers", PortSweep, 3, stale_peers),
    OrdinaryScenario::new("browsing over a slow link", PortSweep, 3, slow_link),
];

/// Banners, key exchange, the request for the service and the query of the methods.
const SSH_OPENING: [(usize, usize); 5] = [(41, 41), (1_288, 1_088), (48, 524), (44, 44), (60, 76)];

/// Each from an address of its own, every two seconds.
fn short_sessions(traffic: &mut Traffic, conditions: Conditions) {
    const SESSIONS: [(u16, Steps); 9] = [
        (22, &[&SSH_OPENING]),
        (22, &[&SSH_OPENING, &[(140, 76), (500, 76)]]),
        (3_389, &[&[(19, 19)]]),
        (3_389, &[&RDP_HANDSHAKE, &[(37, 0)]]),
        (3_389, &[&RDP_HANDSHAKE, &[(85, 341), (933, 341), (165, 37)]]),
        (1_433, &[&SQL_SERVER_HANDSHAKE]),
        (1_433, &[&SQL_SERVER_HANDSHAKE, &[(330, 400), (120, 90)]]),
        (5_432, &[&[(8, 1), (59, 24)]]),
        (5_432, &[&POSTGRESQL_SCRAM, &[(109, 330), (5, 0)]]),
    ];
    let pause = Duration::from_secs(2) / u32::try_from(conditions.rate).unwrap_or(1);
    for (port, steps) in SESSIONS {
        let client = conditions.random_outside_address(traffic);
        traffic.repeat("short sessions", pause, move |traffic| {
            run_steps(traffic, client, conditions.endpoint(Host(8), port), steps);
            pause
        });
    }
}

/// Opens 200 connections at once, uses some of them for a while, and closes the others after `idle`.
fn open_in_advance(traffic: &mut Traffic, conditions: Conditions, used: u64, idle: Duration) {
    let address = conditions.random_outside_address(traffic);
    traffic.repeat("pool", Duration::from_secs(1), move |traffic| {
        for number in 0..200 * conditions.rate {
            let client = traffic.client_endpoint(address);
            let mut connection = Connection::open(traffic, client, conditions.endpoint(Host(8), 443));
            let is_used = number < used * conditions.rate;
            if is_used {
                tls::handshake(&mut connection, traffic, "shop.example.com");
            }
            let stays = if is_used { Duration::from_secs(10) } else { idle + Duration::from_millis(700) };
            connection.wait(traffic, stays);
            connection.close(traffic, Side::Client);
        }
        Duration::from_secs(25)
    });
}

/// A balancer checks the instances of an application every two seconds. After half a minute they are all stopped.
fn stopped_services(traffic: &mut Traffic, conditions: Conditions) {
    let balancer = conditions.random_outside_address(traffic);
    let stop = traffic.now().saturating_add(Duration::from_secs(30));
    traffic.repeat("health checks", Duration::ZERO, move |traffic| {
        for (port, _) in (9_000..).zip(0..20 * conditions.rate) {
            let (client, server) = (traffic.client_endpoint(balancer), conditions.endpoint(Host(8), port));
            if traffic.now() < stop {
                Connection::open(traffic, client, server).reset(traffic, Side::Client);
            } else {
                Connection::refused(traffic, client, server);
            }
        }
        Duration::from_secs(2)
    });
}

/// Half of the peers have the default port. Each is tried five times.
fn stale_peers(traffic: &mut Traffic, conditions: Conditions) {
    for _ in 0..100 * conditions.rate {
        let port = if traffic.one_in(2) { 6_881 } else { 1_024 + traffic.random_below(60_000) };
        let peer = Endpoint { address: conditions.random_outside_address(traffic), port };
        let first = traffic.random_interval(Duration::from_secs(5));
        traffic.repeat("stale peers", first, move |traffic| {
            let client = traffic.client_endpoint(conditions.endpoint(Host(9), 0).address);
            Connection::unanswered(traffic, client, peer, Duration::from_secs(3));
            Duration::from_secs(35)
        });
    }
}

/// A page with content from dozens of hosts, whose answers take three to eight seconds.
fn slow_link(traffic: &mut Traffic, conditions: Conditions) {
    traffic.repeat("slow link", Duration::from_secs(1), move |traffic| {
        for _ in 0..30 * conditions.rate {
            let client = traffic.client_endpoint(conditions.endpoint(Host(9), 0).address);
            let server = Endpoint { address: conditions.random_outside_address(traffic), port: 443 };
            let mut connection = Connection::prepare(traffic, client, server);
            connection.send_segment(traffic, Side::Client, SYN, &[]);
            let delay = traffic.dice.duration(Duration::from_secs(3), Duration::from_secs(8));
            connection.wait(traffic, delay);
            connection.send_segment(traffic, Side::Server, SYN | ACK, &[]);
            connection.send_segment(traffic, Side::Client, ACK, &[]);
            tls::handshake(&mut connection, traffic, "www.example.com");
            connection.close(traffic, Side::Client);
        }
        Duration::from_secs(70)
    });
}
