//! Activity of clients, from packets to the result of the judge: attacks, and harmless traffic that resembles them.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{ACK, FIN, PSH, SYN, tcp};
use netguard_core::{evidence::EvidenceRecord, policy::Policy, time::Timestamp, trace::TraceParent};
use netguard_detect::{application::ApplicationLimits, packet::LinkType};
use netguard_judge::{Arrival, Fleet, Judge};
use netguard_sensor::{
    capture::Frame,
    pipeline::{Pipeline, PipelineSettings},
};
use std::{collections::BTreeSet, fmt::Write, net::Ipv4Addr, time::Duration};

const CLIENT: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 7);
const SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const START: u64 = 1_700_000_000;

/// Frames with their time in milliseconds.
#[derive(Default)]
struct Wire {
    frames: Vec<(u64, Vec<u8>)>,
    connections: u16,
}

impl Wire {
    /// Adds a connection to a port of the server. `messages` lists at which millisecond which side sends what; with an
    /// empty message it closes its window. The connection ends with the last message, unless it is left open.
    fn add_connection(&mut self, port: u16, messages: &[(u64, bool, &[u8])], closes: bool) {
        self.connections += 1;
        let (client, server) = ((CLIENT, 10_000 + self.connections), (SERVER, port));
        let (mut client_sequence, mut server_sequence) = (1_000_u32, 9_000_u32);
        let begins = messages.first().map_or(0, |(at, ..)| *at);
        let mut add = |at, packet| self.frames.push((at, packet));
        add(begins, tcp(client, server, SYN, (client_sequence, 0), &[]));
        client_sequence += 1;
        add(begins, tcp(server, client, SYN | ACK, (server_sequence, client_sequence), &[]));
        server_sequence += 1;
        add(begins, tcp(client, server, ACK, (client_sequence, server_sequence), &[]));
        for (at, from_client, text) in messages {
            let (from, to) = if *from_client { (client, server) } else { (server, client) };
            let (mine, other) = if *from_client {
                (&mut client_sequence, server_sequence)
            } else {
                (&mut server_sequence, client_sequence)
            };
            let mut segment = tcp(from, to, PSH | ACK, (*mine, other), text);
            if text.is_empty() {
                segment[33..36].copy_from_slice(&[ACK, 0, 0]);
            }
            add(*at, segment);
            *mine += u32::try_from(text.len()).unwrap();
        }
        let last = messages.last().map_or(0, |(at, ..)| *at);
        if closes {
            add(last, tcp(client, server, FIN | ACK, (client_sequence, server_sequence), &[]));
            add(last, tcp(server, client, FIN | ACK, (server_sequence, client_sequence + 1), &[]));
            add(last, tcp(client, server, ACK, (client_sequence + 1, server_sequence + 1), &[]));
        }
    }

    /// Returns the kinds of detection for which the judge proposes a decision.
    fn detected_kinds(mut self) -> BTreeSet<&'static str> {
        self.frames.sort_by_key(|(at, _)| *at);
        let application = Some(ApplicationLimits::default());
        let mut pipeline = Pipeline::new(PipelineSettings { application, ..PipelineSettings::replay() });
        let (mut judge, policy) = (Judge::new(7), Policy::default());
        let (mut sequence, mut kinds, mut flushed) = (0, BTreeSet::new(), 0);
        let mut observe = |records: Vec<EvidenceRecord>| {
            for record in &records {
                sequence += 1;
                let trace = TraceParent::default();
                let arrival = Arrival { sensor: "a", epoch: 1, sequence, trace: &trace, now: record.end };
                let proposals = judge.observe(&arrival, record, &policy, Fleet::with_one_judge(1));
                kinds.extend(proposals.iter().flat_map(|proposal| &proposal.kinds).map(|kind| kind.name()));
            }
        };
        for (at, bytes) in &self.frames {
            let now = Timestamp::from_secs(START).saturating_add(Duration::from_millis(*at));
            if *at >= flushed + 100 {
                observe(pipeline.flush(now));
                flushed = *at;
            }
            pipeline.push(&Frame::new(now, LinkType::RawIp, bytes, u32::try_from(bytes.len()).unwrap()));
        }
        observe(pipeline.finish());
        kinds
    }
}

fn no_kinds() -> BTreeSet<&'static str> {
    BTreeSet::new()
}

#[test]
fn slow_requests_are_slow_http_and_long_polls_are_not() {
    let header_line = b"X-a: b\r\n";
    for port in [80, 8080] {
        let mut wire = Wire::default();
        for number in 0..30 {
            let at = number * 50;
            let head = b"GET / HTTP/1.1\r\nHost: example.org\r\n";
            wire.add_connection(
                port,
                &[(at, true, head), (at + 10_000, true, header_line), (at + 20_000, true, header_line)],
                false,
            );
        }
        assert_eq!(wire.detected_kinds(), ["slow_http"].into());
    }
    let mut wire = Wire::default();
    for number in 0..200 {
        let at = number * 50;
        let response = b"HTTP/1.1 204 No Content\r\n\r\n";
        wire.add_connection(
            80,
            &[(at, true, b"GET /events HTTP/1.1\r\nHost: a\r\n\r\n"), (at + 30_000, false, response)],
            true,
        );
    }
    assert_eq!(wire.detected_kinds(), no_kinds());
}

#[test]
fn slow_reads_are_slow_http_and_event_streams_are_not() {
    for (closes_window, expected) in [(true, ["slow_http"].into()), (false, no_kinds())] {
        let mut wire = Wire::default();
        for number in 0..30 {
            let at = number * 50;
            let mut messages: Vec<(u64, bool, &[u8])> =
                vec![(at, true, b"GET /film HTTP/1.1\r\nHost: a\r\n\r\n"), (at + 5, false, &[b'a'; 1_000])];
            for step in 1..6 {
                messages.push((at + step * 4_000, false, b"some bytes more"));
                if closes_window {
                    messages.push((at + step * 4_000 + 1, true, b""));
                }
            }
            wire.add_connection(80, &messages, false);
        }
        assert_eq!(wire.detected_kinds(), expected);
    }
}

#[test]
fn ten_times_the_usual_load_is_a_flood_and_a_busy_morning_is_not() {
    for (each_second, expected) in [(250, ["http_flood"].into()), (60, no_kinds())] {
        let mut wire = Wire::default();
        let mut request = |at| {
            let messages: [(u64, bool, &[u8]); 2] = [(at, true, b"hello"), (at + 3, false, b"answer")];
            wire.add_connection(443, &messages, true);
        };
        // Long enough to learn the usual load, and too seldom to show a rhythm.
        (0..12).for_each(|time| request(time * 60_000));
        (0..each_second * 12).for_each(|number| request(700_000 + number * 1_000 / each_second));
        assert_eq!(wire.detected_kinds(), expected, "{each_second} a second");
    }
}

/// Sends a request every second, each over a connection of its own, with the same response to all of them.
fn requests(requests: impl Iterator<Item = String>, response: &str) -> Wire {
    let mut wire = Wire::default();
    for (number, request) in (0..).zip(requests) {
        let at = number * 1_000;
        wire.add_connection(
            80,
            &[(at, true, request.as_bytes()), (at + 5, false, response.as_bytes())],
            true,
        );
    }
    wire
}

#[test]
fn password_guessing_differs_from_an_outdated_password() {
    let refused = "HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n";
    let basic = |secret: u32| {
        format!("GET /admin HTTP/1.1\r\nHost: a\r\nAuthorization: Basic YWRtaW46{secret:04}\r\n\r\n")
    };
    assert_eq!(requests((0..20).map(basic), refused).detected_kinds(), ["brute_force"].into());
    assert_eq!(requests((0..300).map(|_| basic(1)), refused).detected_kinds(), no_kinds());
    let token =
        |secret: u32| format!("GET /api HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {secret:040}\r\n\r\n");
    assert_eq!(requests((0..300).map(token), refused).detected_kinds(), no_kinds(), "tokens are not guessed");
    let form = |secret: u32| {
        let body = format!("token={:08}&log=admin&pwd={secret:04}", secret * 77);
        let mut request = String::from("POST /wp-login.php HTTP/1.1\r\nHost: a\r\n");
        write!(request, "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}", body.len())
            .unwrap();
        request + "\r\n\r\n" + &body
    };
    let same_form = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 4\r\n\r\nform";
    assert_eq!(requests((0..20).map(form), same_form).detected_kinds(), ["brute_force"].into());
    let back_to_login =
        "HTTP/1.1 302 Found\r\nLocation: http://a/wp-login.php?error=1\r\nContent-Length: 0\r\n\r\n";
    assert_eq!(requests((0..20).map(form), back_to_login).detected_kinds(), ["brute_force"].into());
    let logged_in = "HTTP/1.1 302 Found\r\nLocation: /wp-admin/\r\nContent-Length: 0\r\n\r\n";
    assert_eq!(
        requests((0..200).map(form), logged_in).detected_kinds(),
        no_kinds(),
        "an office in the morning"
    );
}

#[test]
fn repeated_requests_for_one_missing_page_are_no_scan() {
    let missing = "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n";
    let scrape =
        |_| "GET /actuator/prometheus HTTP/1.1\r\nHost: a\r\nUser-Agent: Prometheus/2.45\r\n\r\n".to_owned();
    assert_eq!(requests((0..300).map(scrape), missing).detected_kinds(), no_kinds());
    let pages = ["/.env", "/.git/config", "/wp-login.php", "/phpmyadmin/", "/.aws/credentials", "/hnap1"];
    let scan = pages.iter().map(|page| format!("GET {page} HTTP/1.1\r\nHost: a\r\n\r\n"));
    assert_eq!(requests(scan, missing).detected_kinds(), ["web_scan"].into());
}

#[test]
fn health_checks_that_log_out_at_once_are_no_guessing() {
    let mut wire = Wire::default();
    for number in 0..200 {
        let at = number * 1_000;
        wire.add_connection(
            143,
            &[
                (at, false, b"* OK IMAP4rev1 ready\r\n"),
                (at + 5, true, b"a001 LOGOUT\r\n"),
                (at + 9, false, b"* BYE\r\na001 OK done\r\n"),
            ],
            true,
        );
        wire.add_connection(
            21,
            &[
                (at, false, b"220 FTP server ready\r\n"),
                (at + 5, true, b"QUIT\r\n"),
                (at + 9, false, b"221 Bye\r\n"),
            ],
            true,
        );
        let login: &[(u64, bool, &[u8])] = &[
            (at, false, b"220 FTP server ready\r\n"),
            (at + 5, true, b"USER monitor\r\n"),
            (at + 6, false, b"331 Password required\r\n"),
            (at + 7, true, b"PASS secret\r\n"),
            (at + 8, false, b"230 Logged in\r\n"),
            (at + 9, true, b"QUIT\r\n"),
            (at + 10, false, b"221 Bye\r\n"),
        ];
        wire.add_connection(21, login, true);
    }
    assert_eq!(wire.detected_kinds(), no_kinds());
    let mut wire = Wire::default();
    for number in 0..20 {
        let at = number * 1_000;
        wire.add_connection(
            110,
            &[
                (at, false, b"+OK POP3 ready\r\n"),
                (at + 5, true, b"USER root\r\n"),
                (at + 6, false, b"+OK\r\n"),
                (at + 7, true, b"PASS toor\r\n"),
                (at + 8, false, b"-ERR authentication failed\r\n"),
                (at + 9, true, b"QUIT\r\n"),
                (at + 10, false, b"+OK\r\n"),
            ],
            true,
        );
    }
    assert_eq!(
        wire.detected_kinds(),
        ["brute_force"].into(),
        "POP3 is recognised by its messages, not by the shape of its connections"
    );
}

#[test]
fn probing_services_differs_from_checking_the_wrong_port() {
    let mut wire = Wire::default();
    for (at, port, payload) in [
        (0, 5000, &b"\r\n\r\n"[..]),
        (500, 5000, b"OPTIONS / RTSP/1.0\r\n\r\n"),
        (900, 9000, b"HELP\r\n"),
        (1_300, 3306, b"GET / HTTP/1.0\r\n\r\n"),
        (1_700, 1025, b"\0\0\0\xa4\xffSMBr\0\0\0\0\x08\x01\x40"),
    ] {
        wire.add_connection(port, &[(at, true, payload), (at + 50, false, b"?\r\n")], true);
    }
    assert_eq!(wire.detected_kinds(), ["service_probe"].into());
    let mut wire = Wire::default();
    for number in 0..300 {
        let at = number * 1_000;
        wire.add_connection(3306, &[(at, true, b"GET / HTTP/1.0\r\n\r\n"), (at + 50, false, b"?\r\n")], true);
    }
    assert_eq!(wire.detected_kinds(), no_kinds());
}
