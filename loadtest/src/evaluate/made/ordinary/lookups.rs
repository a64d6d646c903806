//! Thousands of DNS queries: of mail servers, for blocklists, by antivirus programs and in clusters; and
//! servers that query each other.

use super::{Conditions, OrdinaryScenario};
use crate::traffic::{
    STOP, Traffic,
    dns::{RecordType, query, response, response_with_data},
    fleet::{Host, MAIL, RESOLVER},
    frame::Endpoint,
};
use netguard_core::kind::Kind::{Amplification, DnsTunnel, UdpFlood};
use std::time::Duration;

pub(in super::super) const ORDINARY: &[OrdinaryScenario] = &[
    OrdinaryScenario::new("SPF, DKIM and DMARC of mail", DnsTunnel, 20, mail_policies),
    OrdinaryScenario::new("blocklist queries of mail servers", DnsTunnel, 20, blocklists),
    OrdinaryScenario::new("antivirus look-ups by digest", DnsTunnel, 20, antivirus),
    OrdinaryScenario::new("services of a cluster", DnsTunnel, 20, services),
    OrdinaryScenario::new("names of content delivery networks", DnsTunnel, 20, content_networks),
    OrdinaryScenario::new("a busy resolver", Amplification, 1, resolver),
    OrdinaryScenario::new("a busy name server", UdpFlood, 1, name_server),
    OrdinaryScenario::new(
        "DNS servers that send queries from port 53",
        Amplification,
        1,
        |traffic, conditions| peers_with_same_port(traffic, conditions, 53),
    ),
    OrdinaryScenario::new(
        "NTP servers that synchronise with each other",
        Amplification,
        10,
        |traffic, conditions| peers_with_same_port(traffic, conditions, 123),
    ),
];

const HEX: &[u8] = b"0123456789abcdef";

fn random_digest(traffic: &mut Traffic, length: usize) -> String {
    (0..length).filter_map(|_| traffic.pick(HEX)).map(char::from).collect()
}

/// Sends a query of a host to the fleet's resolver, and the response.
fn look_up(
    traffic: &mut Traffic,
    conditions: Conditions,
    host: Host,
    name: &str,
    kind: RecordType,
    exists: bool,
) {
    let client = traffic.client_endpoint(conditions.endpoint(host, 0).address);
    let number = traffic.random_below(u16::MAX);
    traffic.datagram(traffic.now(), client, conditions.endpoint(RESOLVER, 53), &query(number, name, kind));
    let at = traffic.now().saturating_add(Duration::from_millis(2));
    traffic.datagram(at, conditions.endpoint(RESOLVER, 53), client, &response(number, name, kind, exists));
}

fn mail_policies(traffic: &mut Traffic, conditions: Conditions) {
    let mean = Duration::from_secs(4) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("policies of mail", mean, move |traffic| {
        let domain = format!("customer{}.example", traffic.dice.below(9_000));
        look_up(traffic, conditions, MAIL, &domain, RecordType::Txt, true);
        let selector = random_digest(traffic, 8);
        look_up(
            traffic,
            conditions,
            MAIL,
            &format!("s{selector}._domainkey.{domain}"),
            RecordType::Txt,
            true,
        );
        look_up(traffic, conditions, MAIL, &format!("_dmarc.{domain}"), RecordType::Txt, true);
        // Many senders use the same provider, so there are many selectors and includes under one domain.
        let selector = random_digest(traffic, 32);
        look_up(
            traffic,
            conditions,
            MAIL,
            &format!("{selector}._domainkey.amazonses.example"),
            RecordType::Txt,
            true,
        );
        let [a, b, c, d, ..] = traffic.dice.number().to_le_bytes();
        let macros = format!("{a}.{b}.{c}.{d}._i.mx.example.org._spf.vali.example");
        look_up(traffic, conditions, MAIL, &macros, RecordType::Txt, true);
        traffic.random_interval(mean)
    });
}

/// Queries for reversed addresses, and for digests of mail addresses and links.
fn blocklists(traffic: &mut Traffic, conditions: Conditions) {
    let mean = Duration::from_secs(4) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("blocklists", mean, move |traffic| {
        let [a, b, c, d, ..] = traffic.dice.number().to_le_bytes();
        for list in ["zen.spamhaus.org", "bl.spamcop.net", "b.barracudacentral.org"] {
            let is_listed = traffic.one_in(5);
            look_up(traffic, conditions, MAIL, &format!("{a}.{b}.{c}.{d}.{list}"), RecordType::A, is_listed);
        }
        let nibbles: Vec<_> = random_digest(traffic, 32).chars().map(String::from).collect();
        look_up(
            traffic,
            conditions,
            MAIL,
            &format!("{}.zen.spamhaus.org", nibbles.join(".")),
            RecordType::A,
            false,
        );
        let address = random_digest(traffic, 40);
        look_up(traffic, conditions, MAIL, &format!("{address}.ebl.msbl.org"), RecordType::A, false);
        let link = random_digest(traffic, 32);
        look_up(traffic, conditions, MAIL, &format!("{link}.dbl.spamhaus.org"), RecordType::A, false);
        traffic.random_interval(mean)
    });
}

fn antivirus(traffic: &mut Traffic, conditions: Conditions) {
    let mean = Duration::from_secs(10) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("antivirus", mean, move |traffic| {
        for host in [Host(8), Host(9), Host(10)] {
            let file = random_digest(traffic, 26);
            look_up(traffic, conditions, host, &format!("{file}.avqs.mcafee.com"), RecordType::A, true);
            let (file, part) = (random_digest(traffic, 32), random_digest(traffic, 16));
            look_up(
                traffic,
                conditions,
                host,
                &format!("{part}.{file}.h.p.sophosxl.net"),
                RecordType::Txt,
                true,
            );
        }
        traffic.random_interval(mean)
    });
}

fn services(traffic: &mut Traffic, conditions: Conditions) {
    let mean = Duration::from_secs(2) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("services of a cluster", mean, move |traffic| {
        let pod = traffic.dice.below(200);
        let name = format!("checkout-service-{pod}-primary.production-europe.svc.cluster.local");
        for suffix in ["", ".production-europe.svc.cluster.local", ".svc.cluster.local"] {
            look_up(
                traffic,
                conditions,
                Host(8),
                &format!("{name}{suffix}"),
                RecordType::A,
                suffix.is_empty(),
            );
        }
        traffic.random_interval(mean)
    });
}

fn content_networks(traffic: &mut Traffic, conditions: Conditions) {
    let mean = Duration::from_secs(2) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("content networks", mean, move |traffic| {
        let bucket = random_digest(traffic, 13);
        look_up(traffic, conditions, Host(9), &format!("d{bucket}.cloudfront.net"), RecordType::A, true);
        let server = random_digest(traffic, 8);
        look_up(
            traffic,
            conditions,
            Host(9),
            &format!("r4---sn-{server}.googlevideo.com"),
            RecordType::A,
            true,
        );
        traffic.random_interval(mean)
    });
}

/// More than a hundred queries per second to many servers, with responses of up to 1,200 bytes. Some
/// responses arrive twice or late.
fn resolver(traffic: &mut Traffic, conditions: Conditions) {
    let pause = Duration::from_millis(12) / u32::try_from(conditions.rate).unwrap_or(1);
    traffic.repeat("resolver", Duration::from_secs(2), move |traffic| {
        let server = Endpoint { address: conditions.random_outside_address(traffic), port: 53 };
        let client = traffic.client_endpoint(conditions.endpoint(RESOLVER, 0).address);
        let (number, name) =
            (traffic.random_below(u16::MAX), format!("{}.example", random_digest(traffic, 9)));
        traffic.datagram(traffic.now(), client, server, &query(number, &name, RecordType::Txt));
        let delay_ms = if traffic.one_in(100) { 5_200 } else { 5 + traffic.dice.below(200) };
        let at = traffic.now().saturating_add(Duration::from_millis(delay_ms as u64));
        let data = vec![b'k'; 40 + traffic.dice.below(1_100)];
        let answer = response_with_data(number, &name, RecordType::Txt, &data);
        traffic.datagram(at, server, client, &answer);
        if traffic.one_in(200) {
            traffic.datagram(at, server, client, &answer);
        }
        pause
    });
}

/// For half a minute, more than 500 queries per second of as many clients.
fn name_server(traffic: &mut Traffic, conditions: Conditions) {
    let pause = Duration::from_micros(1_900 / conditions.rate);
    let end = traffic.now().saturating_add(Duration::from_secs(32));
    traffic.repeat("name server", Duration::from_secs(2), move |traffic| {
        let address = conditions.random_outside_address(traffic);
        let (client, server) = (traffic.client_endpoint(address), conditions.endpoint(RESOLVER, 53));
        let (number, name) = (traffic.random_below(u16::MAX), "www.example.com");
        traffic.datagram(traffic.now(), client, server, &query(number, name, RecordType::A));
        let at = traffic.now().saturating_add(Duration::from_micros(150));
        traffic.datagram(at, server, client, &response(number, name, RecordType::A, true));
        if traffic.now() < end { pause } else { STOP }
    });
}

/// Both sides use the port of the service, and either side may start.
fn peers_with_same_port(traffic: &mut Traffic, conditions: Conditions, port: u16) {
    let peers: Vec<_> =
        (0..20 * conditions.rate).map(|_| conditions.random_outside_address(traffic)).collect();
    let pause = Duration::from_millis(if port == 53 { 20 } else { 900 });
    traffic.repeat("servers between themselves", Duration::from_secs(1), move |traffic| {
        let Some(address) = traffic.pick(&peers) else { return pause };
        let (local, remote) = (conditions.endpoint(RESOLVER, port), Endpoint { address, port });
        let (from, to) = if traffic.one_in(2) { (local, remote) } else { (remote, local) };
        let (request, response) = if port == 53 {
            let (number, name) =
                (traffic.random_below(u16::MAX), format!("{}.example", random_digest(traffic, 7)));
            (query(number, &name, RecordType::A), response(number, &name, RecordType::A, true))
        } else {
            // Symmetric active and passive mode (RFC 5905 section 3).
            let packet = |mode: u8| [&[0x20 | mode, 2, 6, 0xe9][..], &[0; 44]].concat();
            (packet(1), packet(2))
        };
        traffic.datagram(traffic.now(), from, to, &request);
        let at = traffic.now().saturating_add(Duration::from_millis(18));
        traffic.datagram(at, to, from, &response);
        pause
    });
}
