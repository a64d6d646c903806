//! Clients whose addresses change or are shared: phones that switch networks, and offices behind one address.

use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    fleet::{BALANCER, Host},
    frame::{ACK, Endpoint, FIN, PSH, RST, SYN, Segment},
    http::{BROWSERS, Exchange},
    tls,
};
use std::time::Duration;

pub(super) fn begin(traffic: &mut Traffic) {
    let mean = Duration::from_secs(2);
    traffic.repeat("phones changing networks", mean, move |traffic| {
        let (home_address, server) = random_visit(traffic, 443);
        let client = traffic.client_endpoint(home_address);
        let mut connection = Connection::open(traffic, client, server);
        tls::handshake(&mut connection, traffic, "app.example.com");
        tls::exchange(&mut connection, traffic, 700, 4_000);
        let time_until_switch = traffic.random_interval(Duration::from_secs(40));
        connection.wait(traffic, time_until_switch);
        let mobile_address = loop {
            let address = traffic.random_outside_address();
            if address.is_ipv6() == home_address.is_ipv6() {
                break address;
            }
        };
        // The remaining packets of the connection come from an address that is unknown to the server.
        traffic.record_contact(mobile_address, server.address);
        let client = Endpoint { address: mobile_address, ..client };
        let mut old_connection = connection.clone();
        old_connection.send_from_new_address(traffic, client, PSH);
        old_connection.send_from_new_address(traffic, client, FIN);
        traffic.random_interval(mean)
    });
    for number in 0..8 {
        office_visitors(traffic, number);
    }
}

/// Hundreds of people behind one address. Their router reuses a port while the server still remembers the old
/// connection.
fn office_visitors(traffic: &mut Traffic, number: u8) {
    let gateway = [80, 187, number, 20].into();
    let mean = Duration::from_secs(1);
    let first = traffic.random_interval(mean);
    traffic.repeat("offices behind one address", first, move |traffic| {
        let host = random_web_server(traffic);
        let server = Endpoint { address: host.address(false), port: 80 };
        let client = traffic.client_endpoint(gateway);
        let mut connection = Connection::open(traffic, client, server);
        let agent = traffic.pick_text(&BROWSERS);
        let (status, length) = if traffic.one_in(15) { (404, 540) } else { (200, 6_000) };
        Exchange::get("/products", agent, status, length).run(&mut connection, traffic);
        if !traffic.one_in(20) {
            connection.close(traffic, Side::Client);
            return traffic.random_interval(mean);
        }
        let old_connection = connection.clone();
        connection.close(traffic, Side::Server);
        let delay = old_connection.at.since(traffic.now()) + Duration::from_secs(3);
        traffic.once("offices behind one address", delay, move |traffic| {
            // The SYN's number is within the window of the old connection. The server answers for that
            // connection, and the client resets it (RFC 9293 section 3.5.1).
            let random = traffic.dice.number() & 0xffff_ffff;
            let sequence = u32::try_from(random).unwrap_or(0);
            let at = |micros| time_after_close(&old_connection, micros);
            let syn = Segment { flags: SYN, sequence, acknowledgement: 0 };
            traffic.segment(at(0), client, server, &syn, &[]);
            let challenge = Segment { flags: ACK, sequence: 1, acknowledgement: 1 };
            traffic.segment(at(200), server, client, &challenge, &[]);
            let reset = Segment { flags: RST, sequence: 1, acknowledgement: 0 };
            traffic.segment(at(20_000), client, server, &reset, &[]);
        });
        traffic.random_interval(mean)
    });
}

fn time_after_close(old_connection: &Connection, micros: u64) -> netguard_core::time::Timestamp {
    old_connection.at.saturating_add(Duration::from_secs(3) + Duration::from_micros(micros))
}

fn random_visit(traffic: &mut Traffic, port: u16) -> (std::net::IpAddr, Endpoint) {
    let (visitor, host) = (traffic.random_outside_address(), random_web_server(traffic));
    (visitor, Endpoint { address: host.address(visitor.is_ipv6()), port })
}

fn random_web_server(traffic: &mut Traffic) -> Host {
    let hosts: Vec<Host> = traffic.fleet.web_servers().collect();
    traffic.pick(&hosts).unwrap_or(BALANCER)
}
