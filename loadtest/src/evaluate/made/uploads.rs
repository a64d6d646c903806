//! A monitored host that uploads far more data than usual, or changes its behaviour, after a week of normal
//! traffic.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt, Observer, exactly},
    stream::UploadStream,
};
use crate::traffic::{
    STOP, Traffic,
    connection::{Connection, Side},
    dns::{RecordType, query, response},
    fleet::RESOLVER,
    frame::Endpoint,
    tls,
};
use netguard_core::{
    evidence::Fact,
    kind::Kind::{Anomaly, DnsTunnel, Exfiltration},
    policy::Measure,
};
use netguard_detect::baseline::WINDOW as BASELINE_WINDOW;
use std::time::Duration;

const DAY: u64 = 86_400;
/// Seconds of normal traffic. A host is observed for a week before the sensor reports deviations.
const LEARNING_SECONDS: u64 = 8 * DAY;
const HOUR: u64 = 3_600;

pub(super) const ATTACKS: &[Attack] = &[
    Attack::new(
        "large upload to a new destination",
        &[Exfiltration, Anomaly],
        Measure::FactCount(Fact::Upload),
        upload,
    )
    .inside()
    .seen_by(Observer::Hosts)
    .many_sources(false)
    .after(LEARNING_SECONDS),
    Attack::new(
        "large upload in DNS queries",
        &[Exfiltration, DnsTunnel],
        Measure::FactCount(Fact::HiddenUpload),
        upload_in_queries,
    )
    .inside()
    .seen_by(Observer::Hosts)
    .many_sources(false)
    .after(LEARNING_SECONDS),
    Attack::new("a host that begins to send spam", &[Anomaly], Measure::FactCount(Fact::UnusualWindow), spam)
        .reaches_at(HOUR / BASELINE_WINDOW.as_secs(), HOUR)
        .inside()
        .seen_by(Observer::Hosts)
        .many_sources(false)
        .after(LEARNING_SECONDS),
];

/// The normal traffic of the host: in each window it looks up a name and connects to its server.
fn usual_traffic(traffic: &mut Traffic, attempt: Attempt) {
    let server = Endpoint { address: attempt.random_outside_address(traffic), port: 443 };
    traffic.repeat("usual", Duration::from_secs(1), move |traffic| {
        let client = traffic.client_endpoint(attempt.target(0).address);
        let mut connection = Connection::open(traffic, client, server);
        let resolver = Endpoint { address: RESOLVER.address(attempt.shape.is_ipv6), port: 53 };
        traffic.datagram(traffic.now(), client, resolver, &query(7, "api.example.com", RecordType::A));
        let at = traffic.now().saturating_add(Duration::from_millis(1));
        traffic.datagram(at, resolver, client, &response(7, "api.example.com", RecordType::A, true));
        tls::handshake(&mut connection, traffic, "api.example.com");
        let sizes = [2_000 + traffic.dice.below(4_000), 3_000 + traffic.dice.below(4_000)];
        tls::exchange(&mut connection, traffic, sizes[0], sizes[1]);
        connection.close(traffic, Side::Client);
        BASELINE_WINDOW
    });
}

/// Each action uploads a MiB.
fn upload(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    usual_traffic(traffic, attempt);
    let server = Endpoint { address: attempt.random_outside_address(traffic), port: 443 };
    let host = attempt.target(0).address;
    let mut open_stream = None;
    attempt.repeat(traffic, move |traffic, _| {
        let stream = open_stream.get_or_insert_with(|| UploadStream::open(traffic, host, server));
        stream.send_mib(traffic);
    });
    exactly(&[host])
}

/// Each action uploads a KiB in five queries of about 210 bytes.
fn upload_in_queries(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    usual_traffic(traffic, attempt);
    super::dns_tunnels::upload(traffic, attempt, 5);
    exactly(&[attempt.target(0).address])
}

/// Each action sends mails of 25 KB to two hundred new mail servers within a few minutes.
fn spam(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    usual_traffic(traffic, attempt);
    attempt.repeat(traffic, move |traffic, _| {
        let mut remaining = 200;
        traffic.repeat("attack", Duration::ZERO, move |traffic| {
            let server = Endpoint { address: attempt.random_outside_address(traffic), port: 25 };
            let client = traffic.client_endpoint(attempt.target(0).address);
            let mut connection = Connection::open(traffic, client, server);
            connection.send_messages(
                traffic,
                &[
                    (Side::Server, "220 mx ESMTP\r\n"),
                    (Side::Client, "HELO host\r\n"),
                    (Side::Server, "250 mx\r\n"),
                ],
            );
            connection.send_noise(traffic, Side::Client, 25_000);
            connection.close(traffic, Side::Client);
            remaining -= 1;
            if remaining == 0 { STOP } else { Duration::from_secs(1) }
        });
    });
    exactly(&[attempt.target(0).address])
}
