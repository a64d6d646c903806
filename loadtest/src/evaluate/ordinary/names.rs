//! The resolver and its clients: long and mistyped names, reverse lookups of log entries, and late responses.

use crate::traffic::{
    Traffic,
    dns::{RecordType, query, response},
    fleet::{Host, MAIL, RESOLVER},
    frame::Endpoint,
};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

const NAMES: [&str; 12] = [
    "api.payments.example.net",
    "deb.debian.org",
    "registry-1.docker.io",
    "e4478.dscb.akamaiedge.net",
    "d1a2b3c4d5e6f7.cloudfront.net",
    "ec2-52-29-131-77.eu-central-1.compute.amazonaws.com",
    "static-assets-prod.s3.dualstack.eu-central-1.amazonaws.com",
    "prod-eu-central-1-a7f3c2d9e8b14f6a.elb.eu-central-1.amazonaws.com",
    "r4---sn-4g5edn6y.gvt1.com",
    "telemetry.example.org",
    "github.com",
    "0.debian.pool.ntp.org",
];
/// Names with search domains (resolv.conf(5)), and mistyped names.
const MISSING: [&str; 5] = [
    "deb.debian.org.example.com",
    "database.svc.cluster.local",
    "databse.example.com",
    "wpad.example.com",
    "api.payments.example.net.example.com",
];

pub(super) fn begin(traffic: &mut Traffic) {
    for host in traffic.fleet.hosts().filter(|host| *host != RESOLVER) {
        let mean = Duration::from_secs(6);
        let first = traffic.random_interval(mean);
        traffic.repeat("lookups", first, move |traffic| {
            if traffic.one_in(8) {
                let name = traffic.pick_text(&MISSING);
                look_up(traffic, host, name, RecordType::A, false);
            } else {
                let name = traffic.pick_text(&NAMES);
                look_up(traffic, host, name, RecordType::A, true);
                look_up(traffic, host, name, RecordType::Aaaa, true);
            }
            traffic.random_interval(mean)
        });
        reverse_lookups(traffic, host);
    }
    let mean = Duration::from_secs(4);
    traffic.repeat("DNS queries of mail servers", mean, move |traffic| {
        let domain = format!("mail.customer{}.org", traffic.dice.below(4_000));
        look_up(traffic, MAIL, &domain, RecordType::Mx, true);
        look_up(traffic, MAIL, &domain, RecordType::Txt, true);
        look_up(traffic, MAIL, &format!("s2024._domainkey.{domain}"), RecordType::Txt, true);
        look_up(traffic, MAIL, &format!("_dmarc.{domain}"), RecordType::Txt, true);
        let [a, b, c, ..] = traffic.dice.number().to_le_bytes();
        look_up(traffic, MAIL, &format!("{a}.{b}.{c}.91.zen.spamhaus.org"), RecordType::A, false);
        traffic.random_interval(mean)
    });
    late_responses(traffic);
}

/// Now and then a host looks up the names of all addresses in its logs.
fn reverse_lookups(traffic: &mut Traffic, host: Host) {
    let mean = Duration::from_secs(2_400);
    let first = traffic.random_interval(mean);
    traffic.repeat("reverse lookups of logs", first, move |traffic| {
        for _ in 0..150 {
            let [a, b, c, d, ..] = traffic.dice.number().to_le_bytes();
            let exists = traffic.one_in(2);
            look_up(
                traffic,
                host,
                &format!("{a}.{b}.{c}.{}.in-addr.arpa", 77 + d % 19),
                RecordType::Ptr,
                exists,
            );
        }
        traffic.random_interval(mean)
    });
}

/// A distant server responds when its client has already given up. The client then reports that its port is
/// closed.
fn late_responses(traffic: &mut Traffic) {
    let mean = Duration::from_secs(3);
    traffic.repeat("late answers", mean, move |traffic| {
        let server = traffic.random_outside_address();
        let client = traffic.client_endpoint(RESOLVER.address(server.is_ipv6()));
        let server = Endpoint { address: server, port: 53 };
        let number = traffic.random_below(u16::MAX);
        let name = traffic.pick_text(&NAMES);
        traffic.record_contact(client.address, server.address);
        traffic.datagram(traffic.now(), client, server, &query(number, name, RecordType::A));
        let response_time = traffic.now().saturating_add(Duration::from_millis(5_300));
        let answer = response(number, name, RecordType::A, true);
        traffic.datagram(response_time, server, client, &answer);
        let report_time = response_time.saturating_add(Duration::from_micros(50));
        traffic.unreachable(report_time, server, client, &answer);
        traffic.random_interval(mean)
    });
}

/// A host queries the resolver. For one name in four the resolver has to query another server.
pub(super) fn look_up(traffic: &mut Traffic, host: Host, name: &str, kind: RecordType, exists: bool) {
    let is_v6 = traffic.random_is_ipv6();
    let client = traffic.client_endpoint(host.address(is_v6));
    let server = Endpoint { address: RESOLVER.address(is_v6), port: 53 };
    let is_known = !traffic.one_in(4);
    let response_time = if is_known { 1 } else { 20 + traffic.dice.below(200) as u64 };
    exchange(traffic, client, server, name, kind, exists, Duration::from_millis(response_time));
    if !is_known {
        let upstream = IpAddr::V4(Ipv4Addr::new(199, 9, 14, 1 + traffic.random_below(250).to_le_bytes()[0]));
        let client = traffic.client_endpoint(RESOLVER.address(false));
        let server = Endpoint { address: upstream, port: 53 };
        exchange(traffic, client, server, name, kind, exists, Duration::from_millis(response_time - 2));
    }
}

fn exchange(
    traffic: &mut Traffic,
    client: Endpoint,
    server: Endpoint,
    name: &str,
    kind: RecordType,
    exists: bool,
    response_time: Duration,
) {
    traffic.record_contact(client.address, server.address);
    let number = traffic.random_below(u16::MAX);
    let now = traffic.now();
    traffic.datagram(now, client, server, &query(number, name, kind));
    traffic.datagram(
        now.saturating_add(response_time),
        server,
        client,
        &response(number, name, kind, exists),
    );
}
