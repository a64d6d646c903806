//! The signs of a compromised host with default settings, each beside the ordinary work that resembles it.

use crate::judged::{
    connection::{Connection, MOMENT, run_connection},
    listed::tls_messages,
    outbound::dns,
    packets::*,
    scene::{HOST, Scene},
};
use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};

const SILENT: [&str; 0] = [];
const MINUTE: Duration = Duration::from_secs(60);

fn peer(number: u16) -> Ipv4Addr {
    Ipv4Addr::from_bits(0xc612_0001 + u32::from(number))
}

/// Returns the kinds of the signs that rank high, those that alert with an exclamation mark.
fn signs(traffic: impl FnOnce(&mut Scene)) -> Vec<String> {
    let mut scene = Scene::without_parsers();
    traffic(&mut scene);
    let high = scene.signs().into_iter().filter(|sign| sign.points() >= 50);
    let kinds = high.map(|sign| format!("{}{}", sign.kind.name(), if sign.is_certain() { "!" } else { "" }));
    BTreeSet::from_iter(kinds).into_iter().collect()
}

fn attempt(scene: &mut Scene, number: u16, to: Ipv4Endpoint) {
    scene.send(&tcp((HOST, 33_000 + number), to, SYN, (9, 0), &[]), Duration::from_millis(1));
}

fn exchange(request: &str) -> [(bool, Vec<u8>); 2] {
    [(true, request.into()), (false, b"530 no\r\n".into())]
}

#[test]
fn a_sweep_is_a_sign_and_dead_targets_resolvers_and_file_sharing_are_not() {
    let rounds = |rounds: u16, port: fn(u16) -> u16| {
        signs(|scene| {
            for round in 0..rounds {
                (0..250)
                    .for_each(|number| attempt(scene, round * 250 + number, (peer(number), port(number))));
                scene.advance(MINUTE);
            }
        })
    };
    assert_eq!(rounds(1, |_| 22), ["many_peers", "scan!"]);
    assert_eq!([rounds(20, |_| 7_001), rounds(1, |number| 10_000 + number)], [["many_peers"]; 2]);
    assert_eq!(rounds(1, |_| 53), SILENT);
}

fn look_up(scene: &mut Scene, number: u16) {
    let mut message = dns(&format!("s{number}.example"), None);
    *message.iter_mut().nth_back(2).unwrap() = 1;
    let (client, resolver) = ((HOST, 50_000 + number), (peer(9_999), 53));
    scene.send(&udp(client, resolver, &message), MOMENT);
    (message[2], message[7]) = (0x84, 1);
    message.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4]);
    message.extend(peer(number).octets());
    scene.send(&udp(resolver, client, &message), MOMENT);
}

#[test]
fn dead_peers_are_a_scan_only_if_hardly_any_works_and_their_look_ups_would_be_seen() {
    let alerts = |port, looked_up: u16, working_of_20: u16| {
        let found = signs(|scene| {
            (0..looked_up).for_each(|number| look_up(scene, number));
            for number in 0..600 {
                if number % 20 < working_of_20 {
                    run_connection(scene, (HOST, 40_000 + number), (peer(number), port), &exchange("hello"));
                } else {
                    attempt(scene, number, (peer(number), port));
                }
            }
        });
        found.contains(&"scan!".to_owned())
    };
    assert!(alerts(443, 1, 1) && alerts(80, 0, 0) && alerts(22, 0, 6));
    assert!(!alerts(443, 600, 1), "federation");
    assert!(!alerts(443, 0, 1), "federation with DNS over HTTPS");
    assert!(!alerts(30_303, 1, 6), "a blockchain node");
}

#[test]
fn a_miner_alerts_on_any_port() {
    for port in [25, 123, 993, 5_222] {
        let login = exchange(r#"{"id":1,"method":"mining.subscribe"}"#);
        assert_eq!(
            signs(|scene| run_connection(scene, (HOST, 40_000), (peer(0), port), &login)),
            ["mining!"]
        );
    }
}

#[test]
fn forms_for_many_login_pages_are_listed() {
    let found = signs(|scene| {
        for number in 0..600 {
            let request = format!("POST /wp-login.php HTTP/1.1\r\nHost: s{}.example\r\n\r\n", number % 100);
            run_connection(scene, (HOST, 40_000 + number), (peer(number % 100), 80), &exchange(&request));
        }
    });
    assert_eq!(found, ["guessing"]);
}

#[test]
fn a_client_that_reconnects_without_a_pause_is_only_listed() {
    let found = signs(|scene| {
        for number in 0..6_000 {
            attempt(scene, number, (peer(0), 25_061));
            scene.send(
                &tcp((peer(0), 25_061), (HOST, 33_000 + number), RST | ACK, (0, 10), &[]),
                Duration::ZERO,
            );
        }
    });
    assert_eq!(found, ["flood"]);
}

#[test]
fn a_timer_is_a_sign_unless_its_peer_has_a_name_or_a_known_service() {
    let timer = |port, messages: &[(bool, Vec<u8>)]| {
        signs(|scene| {
            for number in 0..300 {
                run_connection(scene, (HOST, 40_000 + number), (peer(0), port), messages);
                scene.advance(MINUTE);
            }
        })
    };
    assert_eq!(timer(80, &exchange("GET /a HTTP/1.1\r\nHost: 198.18.0.1\r\n\r\n")), ["beacon"]);
    assert_eq!(timer(80, &exchange("GET /InRelease HTTP/1.1\r\nHost: deb.example\r\n\r\n")), SILENT);
    assert_eq!(timer(7_001, &tls_messages("agent.example", 1)), SILENT);
    assert_eq!(timer(443, &tls_messages("agent.example", 1)), SILENT);
    assert_eq!(timer(7_001, &exchange("GET /healthz HTTP/1.0\r\n\r\n")), SILENT);
    assert_eq!(timer(2_200, &exchange("SSH-2.0-OpenSSH_9.2\r\n")), SILENT, "a backup");
    assert_eq!([timer(5_432, &exchange("query")), timer(7_001, &[])], [SILENT; 2]);
}

#[test]
fn randomised_pauses_to_a_named_server_are_a_sign_and_a_timer_with_retries_is_not() {
    let calls = |pauses: &[u64]| {
        signs(|scene| {
            for (port, pause) in (40_000..40_100).zip(pauses.iter().cycle()) {
                run_connection(
                    scene,
                    (HOST, port),
                    (peer(0), 80),
                    &exchange("GET /a HTTP/1.1\r\nHost: a.example\r\n\r\n"),
                );
                scene.advance(Duration::from_secs(*pause));
            }
        })
    };
    assert_eq!(calls(&[24, 35, 28, 31, 37, 26, 33]), ["beacon"]);
    assert_eq!(calls(&[30, 32, 3, 30, 34, 28, 30, 33]), SILENT);
}

#[test]
fn answers_from_another_port_are_no_scan() {
    let send = |is_requested| {
        signs(|scene| {
            // The sensor has to know which of the two addresses is its own.
            *scene = Scene::new();
            for port in 20_000..20_700 {
                if is_requested {
                    scene.send(&udp((peer(0), port), (HOST, 69), b"request"), MOMENT);
                }
                scene.send(&udp((HOST, 20_000 + port), (peer(0), port), b"data"), MOMENT);
            }
        })
    };
    assert_eq!([send(false), send(true)], [vec!["many_peers", "scan!"], vec![]]);
}

#[test]
fn failed_calls_and_floods_are_signs_unless_the_peer_has_worked() {
    let fail = |has_worked, count, pause| {
        signs(|scene| {
            if has_worked {
                run_connection(scene, (HOST, 60_000), (peer(0), 7_001), &exchange("hello"));
            }
            for number in 0..count {
                attempt(scene, number, (peer(0), 7_001));
                scene.advance(pause);
            }
        })
    };
    assert_eq!([fail(false, 50, MINUTE), fail(false, 6_000, Duration::ZERO)], [["failed_calls"], ["flood!"]]);
    assert_eq!(
        [fail(true, 50, MINUTE), fail(true, 6_000, Duration::ZERO), fail(false, 50, MINUTE * 5)],
        [SILENT; 3]
    );
}

#[test]
fn time_servers_and_the_peers_of_a_vpn_gateway_are_no_signs() {
    let timer = |own, port: u16| {
        signs(|scene| {
            (0..300).for_each(|_| {
                (0..3).for_each(|number: u16| {
                    scene.send(
                        &udp((HOST, own), (peer(number), port + number * (port / 1_000)), &[1; 200]),
                        MOMENT,
                    )
                });
                scene.advance(MINUTE * 2);
            })
        })
    };
    assert_eq!([timer(40_000, 123), timer(51_820, 20_000)], [SILENT; 2]);
    assert_eq!(timer(40_000, 20_000), ["beacon"]);
}

#[test]
fn mail_ranks_high_unless_the_host_receives_mail() {
    let send = |before: &dyn Fn(&mut Scene), days: u32| {
        signs(|scene| {
            before(scene);
            scene.advance(MINUTE * 1_440 * days);
            (0..250).for_each(|number| {
                run_connection(scene, (HOST, 40_000 + number), (peer(number), 25), &exchange("EHLO a\r\n"))
            });
        })
    };
    let receive =
        |scene: &mut Scene| run_connection(scene, (peer(999), 50_000), (HOST, 25), &exchange("EHLO b\r\n"));
    assert_eq!(send(&|_| {}, 0), ["mail"]);
    assert_eq!(send(&receive, 2), SILENT);
}

#[test]
fn guessing_is_a_sign_and_one_wrong_password_is_not() {
    let log_in = |servers| {
        signs(|scene| {
            (0..100).for_each(|number| {
                run_connection(
                    scene,
                    (HOST, 40_000 + number),
                    (peer(number % servers), 21),
                    &exchange("USER admin\r\nPASS secret\r\n"),
                );
            })
        })
    };
    assert_eq!(log_in(25), ["guessing!"]);
    assert_eq!([log_in(1), log_in(100)], [SILENT; 2]);
}

#[test]
fn a_miner_and_a_long_nameless_connection_are_signs_and_other_calls_of_methods_are_not() {
    let call = |first: &str, minutes| {
        signs(|scene| {
            let mut connection = Connection::open(scene, (HOST, 40_000), (peer(0), 3_333));
            connection.send(scene, true, first.as_bytes());
            for _ in 0..minutes {
                connection.send(scene, false, b"ping");
                scene.advance(MINUTE);
            }
        })
    };
    assert_eq!(call(r#"{"method":"login","params":{"login":"4A","pass":"x"}}"#, 1), ["mining!"]);
    assert_eq!(call("uid=0(root)\n", 5), ["long_connection"]);
    assert_eq!(
        [call(r#"{"method":"login","params":{"user":"a"}}"#, 1), call("SSH-2.0-OpenSSH_9.2\r\n", 300)],
        [SILENT; 2]
    );
}
