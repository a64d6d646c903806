//! Guessing over hours, and the programs and offices that are refused as often.

use crate::judged::{
    connection::{Connection, run_connection},
    scene::{Scene, scanner},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::time::Duration;

type Messages = Vec<(bool, Vec<u8>)>;

/// Sizes between FreeRDP's client and server; the negative ones are the server's.
const NEGOTIATION: &[i32] = &[41, -19];
const REFUSED: &[i32] = &[41, -19, 339, -1312, 80, -510, 115, -184, 445, -24, 24];
const ACCEPTED: &[i32] = &[41, -19, 339, -1312, 80, -510, 115, -184, 445, -117, 615, -20_000];

fn rdp(sizes: &[i32]) -> Messages {
    sizes.iter().map(|size| (*size > 0, vec![0xee; size.unsigned_abs() as usize])).collect()
}

/// Runs 70 connections. `visit` returns the host, the messages, and the seconds until the next one.
fn decided(port: u16, visit: impl Fn(u8) -> (u8, Messages, u64)) -> Vec<(Verb, Kind)> {
    let mut scene = if port == 3389 { Scene::without_parsers() } else { Scene::new() };
    for number in 0..70 {
        let (host, messages, pause) = visit(number);
        run_connection(
            &mut scene,
            (scanner().0, 40_000 + u16::from(number)),
            ([192, 0, 2, 2 + host].into(), port),
            &messages,
        );
        scene.advance(Duration::from_secs(pause));
    }
    scene.decisions().into_iter().map(|(verb, kind, _)| (verb, kind)).collect()
}

const BLOCKED: [(Verb, Kind); 1] = [(Verb::Block, Kind::BruteForce)];

fn irregular(number: u8) -> u64 {
    [400, 1_300, 750][usize::from(number % 3)]
}

#[test]
fn a_patient_guesser_at_one_host_is_blocked_and_neither_a_job_nor_an_office() {
    assert_eq!(decided(3389, |_| (0, rdp(REFUSED), 90)), BLOCKED);
    assert_eq!(decided(3389, |number| (0, rdp(REFUSED), irregular(number))), BLOCKED);
    assert_eq!(decided(3389, |_| (0, rdp(REFUSED), 300)), []);
    assert_eq!(
        decided(3389, |number| (0, rdp(if number == 5 { ACCEPTED } else { REFUSED }), irregular(number))),
        []
    );
}

#[test]
fn a_few_hosts_an_hour_are_a_spray_unless_the_source_logs_in_there() {
    assert_eq!(decided(3389, |number| (number, rdp(REFUSED), 1_800)), [(Verb::Block, Kind::PasswordSpray)]);
    for order in [[REFUSED, ACCEPTED], [ACCEPTED, REFUSED]] {
        assert_eq!(decided(3389, |number| (number / 2, rdp(order[usize::from(number % 2)]), 600)), []);
    }
}

#[test]
fn negotiations_at_ever_more_hosts_are_throttled_and_checks_are_not() {
    assert_eq!(
        decided(3389, |number| (number, rdp(NEGOTIATION), 1_200)),
        [(Verb::Throttle, Kind::PasswordSpray)]
    );
    assert_eq!(decided(3389, |number| (number % 30, rdp(NEGOTIATION), 60)), [], "monitoring");
    assert_eq!(
        decided(3389, |number| (number, rdp(NEGOTIATION), if number == 40 { 9_000 } else { 1 })),
        [],
        "two inventories"
    );
}

#[test]
fn visible_passwords_count_at_any_pace_if_they_change() {
    let ftp = |password: u8| {
        let lines = ["220 FTP", "USER ann", "331 More", &format!("PASS {password}"), "530 No"]
            .map(|line| format!("{line}\r\n"));
        lines.map(|line| (line.starts_with(['U', 'P']), line.into_bytes())).to_vec()
    };
    assert_eq!(decided(21, |number| (0, ftp(number), 1_200)), BLOCKED);
    assert_eq!(decided(21, |_| (0, ftp(1), 90)), []);
}

#[test]
fn passwords_in_a_query_are_guesses_and_other_parameters_are_not() {
    let get = |target: &str, pause| {
        decided(80, |number| {
            let request =
                format!("GET {} HTTP/1.1\r\nHost: shop\r\n\r\n", target.replace('#', &number.to_string()));
            let page = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 6\r\n\r\n<form>";
            (0, vec![(true, request.into()), (false, page.into())], pause)
        })
    };
    assert_eq!(get("/brute/?username=admin&password=a#&Login=Login", 1), BLOCKED);
    assert_eq!(get("/login?user%5Bpass%5D=a#", 900), BLOCKED);
    for target in [
        "/update?user=ann&password=right&hostname=a#",
        "/flights?user=ann&passengers=#&bypass=#",
        "/render?pass=#",
    ] {
        assert_eq!(get(target, 1), [], "{target}");
    }
}

#[test]
fn half_closed_sessions_are_judged_when_they_time_out() {
    for (sizes, is_spray) in [(REFUSED, true), (ACCEPTED, false)] {
        let mut scene = Scene::without_parsers();
        for host in 2..23 {
            let mut connection = Connection::open(&mut scene, scanner(), ([192, 0, 2, host].into(), 3389));
            rdp(sizes)
                .iter()
                .for_each(|(is_client, payload)| connection.send(&mut scene, *is_client, payload));
            connection.close_half(&mut scene);
            scene.advance(Duration::from_secs(900));
        }
        assert_eq!(scene.kinds(), Vec::from_iter(is_spray.then_some(Kind::PasswordSpray)));
    }
}
