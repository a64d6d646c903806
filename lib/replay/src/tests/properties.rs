//! A balance is bounded, monotone, and fair to people who share an address. The lab tests its indifference on real logs.

use super::*;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

const SEEDS: std::ops::Range<u64> = 0..4;

/// Returns the lines of an event from its second, and a number that makes it new.
type Event = fn(usize, usize) -> String;

fn ssh_name(second: usize, number: usize) -> String {
    sshd(second, &format!("Connection closed by invalid user wrong{number} @ [preauth]"))
}

fn ssh_password(second: usize, number: usize) -> String {
    password(second).replace("ann", &format!("user{number}"))
}

fn ssh_login(second: usize, number: usize) -> String {
    sshd(second, &format!("Accepted password for user{number} from @ ssh2"))
}

fn mail_name(second: usize, number: usize) -> String {
    mailbox(second, &format!("wrong{number}"))
}

fn mail_login(second: usize, number: usize) -> String {
    syslog(second, "dovecot", &format!("imap-login: Login: user=<user{number}>, rip={SOURCE}, TLS"))
}

fn basic(second: usize, user: &str, status: u16) -> String {
    bare(second, "GET /private", status).replace(" - - ", &format!(" - {user} "))
}

const FAILURES: [Event; 12] = [
    ssh_name,
    ssh_password,
    |second, _| ssh_password(second, 7),
    mail_name,
    |second, number| basic(second, &format!("wrong{number}"), 401),
    |second, _| bare(second, "POST /login", 403),
    |second, _| bare(second, "POST /wp-login.php", 200),
    |second, _| bare(second, "POST /xmlrpc.php", 200),
    |second, number| bare(second, &format!("GET /{number}/.env"), 404),
    |second, number| bare(second, &format!("GET /{number}.php"), 404),
    |second, number| request(second, &format!("GET /{number}.zip"), 404),
    |second, number| bare(second, &format!("GET /{number}/phpmyadmin/"), 404),
];

/// Refusals, each with the login that follows it. The first four name their accounts.
const LOGINS: [(Event, Event); 8] = [
    (ssh_name, ssh_login),
    (ssh_password, ssh_login),
    (mail_name, mail_login),
    (
        |second, number| basic(second, &format!("wrong{number}"), 401),
        |second, number| basic(second, &format!("user{number}"), 200),
    ),
    (|second, _| bare(second, "POST /login", 403), |second, _| bare(second, "POST /login", 302)),
    (|second, _| bare(second, "POST /api/login", 401), |second, _| bare(second, "POST /api/login", 200)),
    (
        |second, _| bare(second, "POST /wp-login.php", 200),
        |second, _| bare(second, "POST /wp-login.php", 302) + &bare(second, "GET /wp-admin/", 200),
    ),
    (
        |second, _| bare(second, "POST /login", 303),
        |second, _| bare(second, "POST /login", 303) + &bare(second, "GET /apps/files/", 200),
    ),
];

/// Returns 160 rising times. Each seed has another pace.
fn times(seed: u64) -> Vec<usize> {
    let mut random = StdRng::seed_from_u64(seed);
    let longest = [1, 10, 100, 600][usize::try_from(seed % 4).unwrap()];
    std::iter::successors(Some(1), |last| Some(last + random.random_range(1..=longest))).take(160).collect()
}

fn log_of(event: Event, times: impl Iterator<Item = usize>) -> String {
    times.enumerate().map(|(number, second)| event(second, number)).collect()
}

#[test]
fn new_tries_lead_to_a_block_with_any_standing_and_answer() {
    for seed in SEEDS {
        let answer = [" 200 ", " 302 ", " 403 ", " 404 "][usize::try_from(seed).unwrap()];
        for failure in FAILURES {
            let log = log_of(failure, times(seed).into_iter()).replace(" 404 ", answer);
            // A page can make the browser of a known client send any of the probes.
            let of_program = by_program(&log);
            for (standing, log) in [(String::new(), &log), (visit(), &of_program), (login(), &of_program)] {
                assert_ne!(
                    replay(&[&standing, log]).unwrap().0,
                    NOBODY,
                    "seed {seed}: {standing}{}",
                    failure(0, 0)
                );
            }
        }
    }
}

#[test]
fn one_valid_account_does_not_pay_for_guesses_at_others() {
    for seed in SEEDS {
        for (refusal, login) in &LOGINS[..4] {
            let times = times(seed);
            let log = lines(1..80, |n| login(times[2 * n], 0) + &refusal(times[2 * n + 1], n));
            assert_ne!(blocks(&log), NOBODY, "seed {seed}: {}", refusal(0, 0));
        }
    }
}

#[test]
fn faster_or_further_failures_never_delay_the_block() {
    let keys: Event = |second, _| key(second, "root");
    for seed in SEEDS {
        for failure in FAILURES.into_iter().chain([keys]) {
            let blocked_at = |factor, step| {
                first_block(&log_of(
                    failure,
                    times(seed).into_iter().step_by(step).map(|second| second * factor),
                ))
                .unwrap()
                .at
            };
            let slow = blocked_at(2, 2);
            assert!(blocked_at(1, 2) <= slow && blocked_at(2, 1) <= slow, "seed {seed}: {}", failure(0, 0));
        }
    }
}

#[test]
fn people_behind_one_address_are_never_blocked_if_each_fails_once_and_logs_in() {
    for seed in SEEDS {
        for (refusal, login) in LOGINS {
            let mut random = StdRng::seed_from_u64(seed);
            let mut mistaken = Vec::new();
            let mut log = String::new();
            for (number, second) in times(seed).into_iter().enumerate() {
                if mistaken.is_empty() || mistaken.len() < 3 && random.random_bool(0.8) {
                    mistaken.push(number);
                    log += &refusal(second, number);
                } else {
                    log += &login(second, mistaken.swap_remove(random.random_range(0..mistaken.len())));
                }
            }
            assert_eq!(first_block(&log).map(|block| block.reason), None, "seed {seed}: {}", refusal(0, 0));
        }
    }
}
