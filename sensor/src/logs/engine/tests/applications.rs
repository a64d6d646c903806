//! Logins in the own logs of the catalogue's applications.

use super::scene::{ATTACKER, CUSTOMER, LISTED_PROXY, Scene, blocked, decide};
use crate::logs::{
    Author, Line, Log,
    engine::{attempt::Origin, read::LineReader},
};
use netguard_core::{decision::Verb, evidence::EvidenceRecord, time::Timestamp};
use netguard_evidence::now;
use std::{sync::Arc, time::Duration};

/// An application, with its lines about a source and an account.
struct Program {
    name: &'static str,
    port: u16,
    refused: fn(&str, &str) -> String,
    accepted: fn(&str, &str) -> String,
}

/// It logs line breaks, and its successes name no account.
const GITEA: Program = Program {
    name: "gitea",
    port: 3000,
    refused: |source, user| {
        format!(
            "auth.go:310:SignInPost() [W] Failed authentication attempt for {user} from {source}:0: invalid"
        )
    },
    accepted: |source, _| {
        format!("HTTPRequest [I] router: completed POST /user/login for {source}:0, 303 See Other in 6ms")
    },
};

/// It believes headers, and its successes name their account.
const MINIFLUX: Program = Program {
    name: "miniflux",
    port: 8080,
    refused: |source, user| {
        format!(r#"msg="Incorrect username or password" client_ip={source} username="{user}""#)
    },
    accepted: |source, user| {
        format!(
            r#"msg="User authenticated successfully with username/password" client_ip={source} username={user}"#
        )
    },
};

/// No client can choose the address, which it writes as one of IPv6. Its successes name none.
const PROXMOX: Program = Program {
    name: "proxmox",
    port: 8006,
    refused: |source, user| format!("authentication failure; rhost=::ffff:{source} user={user} msg=no"),
    accepted: |_, user| format!("successful auth for user '{user}'"),
};

/// It logs line breaks, and believes no header.
const QBITTORRENT: Program = Program {
    name: "qbittorrent",
    port: 8080,
    refused: |source, user| {
        format!(
            "(W) 2027-01-05T10:00:00 - WebAPI login failure. Reason: IP has been banned, IP: {source}, username: {user}"
        )
    },
    accepted: |source, _| format!("(N) 2027-01-05T10:00:00 - WebAPI login success. IP: {source}"),
};

/// A host with an application and a web server. Its clock begins 50 minutes ago.
struct Site {
    scene: Scene,
    program: &'static Program,
    log: Arc<Log>,
    access_log: Arc<Log>,
    at: Timestamp,
    records: Vec<EvidenceRecord>,
}

impl Site {
    fn new(program: &'static Program) -> Self {
        let scene = Scene::new();
        let at = now().saturating_sub(Duration::from_secs(3_000));
        scene.witness.talkers.follow(at);
        let (log, access_log) =
            (scene.log("/missing/own.log", program.name), scene.log("/missing/access.log", "nginx"));
        log.set_open();
        Self { scene, program, log, access_log, at, records: Vec::new() }
    }

    /// Lets the engine judge all lines, and then time pass.
    fn wait(&mut self, seconds: u64) {
        self.records.extend(self.scene.records());
        self.at = self.at.saturating_add(Duration::from_secs(seconds));
    }

    fn talk(&self, source: &str, port: u16) {
        self.scene.connect_at(source, 40_000, port, self.at);
        self.scene.witness.talkers.add(source.parse().unwrap(), port, self.at);
    }

    fn write(&mut self, line: String) {
        self.scene.judge_at(&self.log, &Author::Service, &[(0, line)], self.at);
    }

    fn refuse(&mut self, source: &str, user: &str) {
        self.talk(source, self.program.port);
        self.write((self.program.refused)(source, user));
    }

    fn accept(&mut self, source: &str, user: &str) {
        self.talk(source, self.program.port);
        self.write((self.program.accepted)(source, user));
    }

    /// Lets the web server log a refused post of `peer`, which has sent this `X-Forwarded-For`.
    fn post(&mut self, peer: &str, header: &str) {
        self.post_with_status(peer, header, 401);
    }

    fn post_with_status(&mut self, peer: &str, header: &str, status: u16) {
        self.talk(peer, 443);
        let line = format!(r#"{peer} "POST /user/login HTTP/1.1" {status} "-" "curl" "{header}""#);
        self.scene.judge_at(&self.access_log, &Author::Service, &[(0, line)], self.at);
    }

    fn decisions(&mut self) -> Vec<(Verb, String)> {
        self.wait(0);
        let mut decisions = decide(&self.records);
        decisions.dedup();
        decisions
    }

    /// Repeats a guess with a pause, and returns the number of the one that gets the attacker blocked.
    fn guesses_until_blocked(&mut self, pause: u64, guess: impl Fn(&mut Self)) -> Option<u32> {
        (1..=40).find(|_| {
            guess(self);
            self.wait(pause);
            self.decisions() == blocked(ATTACKER)
        })
    }
}

#[test]
fn a_guesser_at_the_own_port_is_blocked_at_its_ninth_try_at_any_pace() {
    for program in [&GITEA, &MINIFLUX, &PROXMOX] {
        for pause in [0, 60] {
            let mut site = Site::new(program);
            let tries = site.guesses_until_blocked(pause, |site| site.refuse(ATTACKER, "root"));
            assert_eq!(tries, Some(9), "{} every {pause} s", program.name);
            assert_eq!(site.records.last().unwrap().attacked.unwrap().port, program.port);
        }
    }
}

#[test]
fn a_guesser_is_blocked_while_a_user_is_active_and_the_lines_that_it_adds_about_that_user_do_not_count() {
    for program in [&GITEA, &QBITTORRENT] {
        let mut site = Site::new(program);
        site.at = now().saturating_sub(Duration::from_secs(60));
        let tries = site.guesses_until_blocked(1, |site| {
            for source in [ATTACKER, CUSTOMER] {
                site.talk(source, program.port);
            }
            for source in [ATTACKER, CUSTOMER, CUSTOMER] {
                site.write((program.refused)(source, "root").replace(":0:", ":40000:"));
            }
        });
        assert_eq!(tries, Some(9), "{}", program.name);
    }
}

#[test]
fn a_refusal_at_the_moment_of_another_line_gains_a_guesser_one_try() {
    let mut site = Site::new(&GITEA);
    site.at = now().saturating_sub(Duration::from_secs(60));
    site.write("router: completed GET /explore".to_owned());
    let tries = site.guesses_until_blocked(1, |site| {
        site.talk(CUSTOMER, GITEA.port);
        site.talk(ATTACKER, GITEA.port);
        site.write((GITEA.refused)(ATTACKER, "root").replace(":0:", ":40000:"));
    });
    assert_eq!(tries, Some(10));
}

#[test]
fn a_user_who_mistypes_three_times_before_each_login_is_not_blocked() {
    for (program, logins) in [(&GITEA, 10), (&MINIFLUX, 10), (&PROXMOX, 2)] {
        let mut site = Site::new(program);
        for _ in 0..logins {
            for _ in 0..3 {
                site.refuse(CUSTOMER, "ann");
                site.wait(10);
            }
            site.accept(CUSTOMER, "ann");
            site.wait(200);
        }
        assert_eq!(site.decisions(), [], "{}", program.name);
    }
}

#[test]
fn logins_to_an_own_account_do_not_buy_unlimited_guesses() {
    for program in [&GITEA, &MINIFLUX] {
        let round = |site: &mut Site| {
            (0..4).for_each(|_| site.refuse(ATTACKER, "root"));
            site.accept(ATTACKER, "mallory");
        };
        assert!(Site::new(program).guesses_until_blocked(10, round).is_some(), "{}", program.name);
    }
}

#[test]
fn a_guess_in_the_own_log_and_in_the_access_log_counts_once() {
    for (peer, header) in [(ATTACKER, "-"), (LISTED_PROXY, ATTACKER)] {
        for is_access_log_first in [false, true] {
            let tries = Site::new(&GITEA).guesses_until_blocked(60, |site| {
                if is_access_log_first {
                    site.post(peer, header);
                }
                site.write((GITEA.refused)(ATTACKER, "root"));
                if !is_access_log_first {
                    site.post(peer, header);
                }
            });
            assert!(matches!(tries, Some(9 | 10)), "{peer}, {is_access_log_first}: {tries:?}");
        }
    }
}

#[test]
fn behind_a_proxy_the_access_log_counts_a_guess_for_which_the_application_names_the_proxy() {
    let tries = Site::new(&GITEA).guesses_until_blocked(60, |site| {
        site.write((GITEA.refused)("127.0.0.1", "root"));
        site.post(ATTACKER, "-");
    });
    assert_eq!(tries, Some(10));
}

#[test]
fn a_client_that_makes_the_application_name_a_connected_user_gets_nobody_else_blocked() {
    for program in [&GITEA, &MINIFLUX] {
        for is_behind_proxy in [false, true] {
            let mut site = Site::new(program);
            for _ in 0..30 {
                if is_behind_proxy {
                    site.post(ATTACKER, CUSTOMER);
                } else {
                    site.talk(ATTACKER, program.port);
                }
                site.talk(CUSTOMER, if is_behind_proxy { 443 } else { program.port });
                site.write((program.refused)(CUSTOMER, "root"));
                site.wait(20);
            }
            let expected = if is_behind_proxy { blocked(ATTACKER) } else { Vec::new() };
            assert_eq!(site.decisions(), expected, "{}", program.name);
            let problem = site.scene.logs.reports().remove(0).cannot_block.unwrap();
            assert!(problem.why.contains("a client may have chosen the address"), "{problem:?}");
        }
    }
}

#[test]
fn the_successful_logins_of_a_monitor_confirm_no_forged_refusals() {
    let mut site = Site::new(&GITEA);
    for _ in 0..30 {
        site.post_with_status(CUSTOMER, "-", 303);
        site.wait(30);
    }
    site.talk(ATTACKER, 443);
    (0..30).for_each(|_| site.write((GITEA.refused)(CUSTOMER, "root")));
    assert_eq!(site.decisions(), []);
}

#[test]
fn an_address_in_a_user_name_is_never_blocked() {
    for program in [&GITEA, &MINIFLUX, &PROXMOX] {
        let mut site = Site::new(program);
        site.talk(CUSTOMER, program.port);
        site.wait(10);
        let user = format!("x from {CUSTOMER}:0: rhost={CUSTOMER} client_ip={CUSTOMER}");
        (0..30).for_each(|_| site.refuse(ATTACKER, &user));
        assert!(site.decisions().iter().all(|(_, source)| source == ATTACKER), "{}", program.name);
    }
}

#[test]
fn lines_of_an_application_that_any_user_can_write_block_nobody_and_name_the_remedy() {
    for program in [&GITEA, &PROXMOX] {
        let mut site = Site::new(program);
        site.scene.connect(CUSTOMER, 40_000, program.port);
        site.scene.judge(&site.log, &Author::Anybody, &vec![(0, (program.refused)(CUSTOMER, "root")); 50]);
        assert!(site.decisions().iter().all(|(verb, _)| *verb != Verb::Block), "{}", program.name);
        let problem = site.scene.logs.reports().remove(0).cannot_block.unwrap();
        assert!(problem.remedy.contains("from the journal"), "{problem:?}");
    }
}

#[test]
fn a_line_right_after_another_begins_a_message_only_if_that_was_of_another_application() {
    let log = Scene::new().log("/missing/journal", "");
    let line = |program: &str, text: String| Line {
        text: text.into(),
        at: Timestamp::from_secs(1_000),
        read_at: Timestamp::from_secs(1_001),
        log: log.id(),
        program: program.into(),
        author: Author::Service,
        process: None,
        has_own_source: false,
    };
    let refusal = line(GITEA.name, (GITEA.refused)(ATTACKER, "root"));
    for (program, is_steerable) in [("keycloak", false), ("gitea", true)] {
        let mut reader = LineReader::default();
        reader.read(&line(program, "started".to_owned()), &log, None);
        assert_eq!(reader.read(&refusal, &log, None).stated == Origin::Steerable, is_steerable);
    }
}
