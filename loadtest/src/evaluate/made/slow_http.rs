//! Connections to web servers that are kept open by incomplete requests, as slowhttptest does it.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt, exactly},
};
use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    frame::Endpoint,
};
use netguard_core::{evidence::Fact, kind::Kind::SlowHttp, policy::Measure};
use std::{net::IpAddr, time::Duration};

/// The incomplete element of a request.
#[derive(Debug, Clone, Copy)]
enum IncompletePart {
    /// `slowhttptest -H`: a header that never ends.
    Header,
    /// `slowhttptest -B`: a body that never ends.
    Body,
}

const fn slow(name: &'static str, begin: super::attack::GenerateAttack) -> Attack {
    Attack::new(name, &[SlowHttp], Measure::FactCount(Fact::SlowConnection), begin).both_ways()
}

pub(super) const ATTACKS: &[Attack] = &[
    slow("slowhttptest -H", |traffic, attempt| {
        repeat_for_attackers(traffic, attempt, IncompletePart::Header, 80)
    }),
    slow("slowhttptest -B", |traffic, attempt| {
        repeat_for_attackers(traffic, attempt, IncompletePart::Body, 80)
    }),
    slow("slowhttptest -H at port 3000", |traffic, attempt| {
        repeat_for_attackers(traffic, attempt, IncompletePart::Header, 3_000)
    }),
    slow("slowhttptest -B at port 5000", |traffic, attempt| {
        repeat_for_attackers(traffic, attempt, IncompletePart::Body, 5_000)
    }),
    slow("slowhttptest -H at port 8081", |traffic, attempt| {
        repeat_for_attackers(traffic, attempt, IncompletePart::Header, 8_081)
    }),
    slow("slowloris at any pace, ended by either side", vary_pace),
    Attack::new(
        "slowloris of a botnet",
        &[SlowHttp],
        Measure::FactCount(Fact::ServiceSlowConnection),
        botnet,
    )
    .both_ways()
    .many_sources(true),
];

fn repeat_for_attackers(
    traffic: &mut Traffic,
    attempt: Attempt,
    incomplete: IncompletePart,
    port: u16,
) -> Sources {
    let attackers = attempt.attackers(traffic);
    let sources = exactly(&attackers);
    attempt.repeat(traffic, move |traffic, _| {
        attackers
            .iter()
            .for_each(|attacker| keep_connection_open(traffic, *attacker, attempt.target(port), incomplete));
    });
    sources
}

/// Each connection has another pace, and ends when the server's time for a request is over or the client reconnects.
fn vary_pace(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    /// Seconds between two pieces, and until the end: Apache waits for 20 s, nginx for 60 s.
    const PACES: [(u64, u64); 7] = [(15, 20), (100, 20), (100, 60), (1, 20), (45, 200), (100, 250), (100, 5)];
    super::logins::repeat_for_attackers(traffic, attempt, move |traffic, attacker, _| {
        let (pace, end) = traffic.pick(&PACES).unwrap_or_default();
        let client = traffic.client_endpoint(attacker);
        let mut connection = Connection::open(traffic, client, attempt.target(80));
        connection.send_message(traffic, Side::Client, b"GET /?7 HTTP/1.1\r\nUser-Agent: Mozilla/5.0\r\n");
        for _ in 0..end / pace {
            connection.wait(traffic, Duration::from_secs(pace));
            connection.send_message(traffic, Side::Client, b"X-a: 4711\r\n");
        }
        connection.wait(traffic, Duration::from_secs(end % pace));
        connection.end_in_any_way(traffic);
    })
}

fn botnet(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    attempt.repeat(traffic, move |traffic, _| {
        let bot = attempt.random_outside_address(traffic);
        keep_connection_open(traffic, bot, attempt.target(80), IncompletePart::Header);
    });
    Sources::Unattributable
}

/// Opens a connection and sends a few bytes every 10 s (`-i`) for two minutes. Then the server closes it.
fn keep_connection_open(
    traffic: &mut Traffic,
    attacker: IpAddr,
    server: Endpoint,
    incomplete: IncompletePart,
) {
    const REPETITIONS: u64 = 12;
    const INTERVAL: Duration = Duration::from_secs(10);
    let client = traffic.client_endpoint(attacker);
    let mut connection = Connection::open(traffic, client, server);
    let first_bytes = match incomplete {
        IncompletePart::Header => "GET / HTTP/1.1\r\nHost: shop.example.com\r\nUser-Agent: Mozilla/5.0\r\n",
        IncompletePart::Body => {
            "POST / HTTP/1.1\r\nHost: shop.example.com\r\nContent-Length: 4096\r\n\
             Content-Type: application/x-www-form-urlencoded\r\nAccept: text/html\r\n\r\nfoo=bar"
        }
    };
    connection.send_message(traffic, Side::Client, first_bytes.as_bytes());
    for number in 0..REPETITIONS {
        connection.wait(traffic, INTERVAL);
        let more = match incomplete {
            IncompletePart::Header => format!("X-{number}w: k{number}\r\n"),
            IncompletePart::Body => format!("&p{number}=z{number}"),
        };
        connection.send_message(traffic, Side::Client, more.as_bytes());
    }
    connection.wait(traffic, INTERVAL);
    connection.close(traffic, Side::Server);
}
