//! Whatever an unknown client without a valid password does, it gets at most 50 guesses a day at a service, or 200 at
//! one mail account.

use super::*;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

const SEEDS: std::ops::Range<u64> = 0..6;
const DAY: usize = 86_400;
/// Number of tries in each sequence. They take up to two days.
const TRIES: usize = 420;

/// Returns the lines of a step from its second.
type Step = fn(usize) -> String;

/// A way to guess, with the number of passwords in each try, and what may earn credit or clear refusals there.
struct Service {
    name: &'static str,
    guess: Step,
    passwords: usize,
    tricks: &'static [Step],
    limit: usize,
}

fn pages(second: usize) -> String {
    lines(0..3, |n| request(second, &format!("GET /{}", NAMES[n]), 200))
}

fn image(second: usize) -> String {
    request(second, "GET /logo.png", 200)
}

fn as_ann(line: &str) -> String {
    line.replace(" - - ", " - ann ")
}

fn ftp(second: usize, text: &str) -> String {
    syslog(second, "vsftpd", &format!("{text} LOGIN: Client \"{SOURCE}\""))
}

fn postfix(second: usize) -> String {
    let text =
        format!("warning: unknown[{SOURCE}]: SASL PLAIN authentication failed: x, sasl_username=office");
    syslog(second, "postfix/submission/smtpd", &text)
}

const WEB_TRICKS: &[Step] = &[
    image,
    pages,
    |second| bare(second, "POST /wp-login.php?x=1&action=postpass", 302),
    |second| bare(second, "POST /wp-login.php", 302) + &bare(second, "GET /wp-admin/", 302),
    |second| bare(second, "POST /login?reset", 302) + &bare(second, "GET /home", 200),
    |second| lines(0..8, |_| bare(second, "POST /api/login?malformed", 400)) + &pages(second),
    |second| bare(second, "POST /session", 302) + &bare(second, "GET /home", 200),
    |second| as_ann(&bare(second, "GET /public", 200)),
    |second| as_ann(&bare(second, "GET /private?public", 200)),
];

const SERVICES: [Service; 11] = [
    Service {
        name: "WordPress",
        guess: |second| bare(second, "POST /wp-login.php", 200),
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "a form",
        guess: |second| bare(second, "POST /login", 403),
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "a form that redirects",
        guess: |second| bare(second, "POST /session", 302) + &bare(second, "GET /login?error", 200),
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "XML-RPC as an app",
        guess: |second| {
            bare(second, "POST /xmlrpc.php", 200).replace(" 512 ", " 403 ").replace("Mozilla", "wp-android")
        },
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "HTTP Basic",
        guess: |second| as_ann(&bare(second, "GET /private", 401)),
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "HTTP Basic as a calendar",
        guess: |second| {
            as_ann(&bare(second, &format!("PROPFIND /dav/{second}x"), 401)).replace("Mozilla", "DAVx5")
        },
        passwords: 1,
        tricks: WEB_TRICKS,
        limit: 50,
    },
    Service {
        name: "SSH",
        guess: |second| sshd(second, "Failed password for ann from @ ssh2").repeat(2) + &password(second),
        passwords: 3,
        tricks: &[image, |second| key(second, "ann")],
        limit: 50,
    },
    Service {
        name: "FTP",
        guess: |second| ftp(second, "[ann] FAIL"),
        passwords: 1,
        tricks: &[|second| ftp(second, "[ftp] OK"), |second| ftp(second, "[Anonymous] OK")],
        limit: 50,
    },
    Service {
        name: "IMAP",
        guess: |second| mailbox(second, "ann"),
        passwords: 1,
        tricks: &[image],
        limit: 200,
    },
    Service {
        name: "IMAP with three passwords",
        guess: |second| mailbox(second, "ann").replace("1 attempts", "3 attempts"),
        passwords: 3,
        tricks: &[image],
        limit: 200,
    },
    Service { name: "SMTP", guess: postfix, passwords: 1, tricks: &[image], limit: 200 },
];

/// Returns the most passwords that were answered within 24 hours.
fn most_in_a_day(service: &Service, seed: u64) -> usize {
    let mut random = StdRng::seed_from_u64(seed);
    let longest_pause = [20, 130, 400][usize::try_from(seed % 3).unwrap()];
    let tricks: Vec<&Step> = service.tricks.iter().filter(|_| seed < 3 || random.random_bool(0.4)).collect();
    let (mut log, mut guesses, mut second) = (String::new(), Vec::new(), 0);
    for _ in 0..TRIES {
        second += random.random_range(longest_pause / 2..=longest_pause);
        log.extend(tricks.iter().filter(|_| random.random_bool(0.7)).map(|trick| trick(second)));
        log += &(service.guess)(second + 3);
        guesses.push(second + 3);
    }
    let (blocks, _) = replay_with(Replay::default(), &[&log]).unwrap();
    let start = 1_735_689_600;
    let is_blocked = |second: &usize| {
        let at = start + *second as u64;
        blocks.iter().any(|block| block.at.as_secs() < at && at < block.at.as_secs() + block.seconds)
    };
    guesses.retain(|second| !is_blocked(second));
    let within_a_day =
        |first: &usize| guesses.iter().filter(|second| (*first..first + DAY).contains(second)).count();
    guesses.iter().map(within_a_day).max().unwrap_or_default() * service.passwords
}

#[test]
fn no_trick_buys_more_guesses_than_the_limit() {
    for service in &SERVICES {
        for seed in SEEDS {
            let guesses = most_in_a_day(service, seed);
            assert!(guesses <= service.limit, "{} with seed {seed}: {guesses}", service.name);
        }
    }
}

#[test]
fn the_tricks_of_one_client_free_nothing_for_another() {
    for service in &SERVICES {
        let guesses = lines(0..200, |n| (service.guess)(1_000 + n * 70));
        let tricks = lines(0..20, |n| {
            service.tricks.iter().map(|trick| trick(n * 30) + &(service.guess)(n * 30 + 3)).collect()
        });
        let first_block = |log: &str| {
            let (blocks, _) = replay_with(Replay::default(), &[log]).unwrap();
            blocks.into_iter().find(|block| block.target.to_string() == SOURCE).map(|block| block.at)
        };
        let alone = first_block(&guesses);
        assert!(alone.is_some(), "{}", service.name);
        assert_eq!(
            first_block(&(tricks.replace(SOURCE, "198.51.100.9") + &guesses)),
            alone,
            "{}",
            service.name
        );
    }
}

#[test]
fn a_phone_with_an_old_password_leaves_mail_open_for_others_at_its_address() {
    let retries = |minutes: std::ops::Range<usize>| lines(minutes, |minute| mailbox(minute * 60, "ann"));
    assert_eq!(blocks(&lines(0..6, |n| mailbox(n / 3, "ann"))), NOBODY, "two rounds of three connections");
    assert_eq!(blocks(&retries(0..100)), NOBODY);
    let partner = syslog(6_000, "dovecot", &format!("imap-login: Login: user=<bob>, rip={SOURCE}, TLS"));
    assert_eq!(blocks(&(retries(0..100) + &partner + &retries(101..2_000))), NOBODY);
    assert_eq!(
        blocks(&lines(0..900, |n| mailbox(n * 900, "ann"))),
        NOBODY,
        "every quarter of an hour, for nine days"
    );
}

#[test]
fn programs_may_repeat_a_password_or_a_token_that_was_valid_at_their_address() {
    let calendar =
        |second, status| as_ann(&bare(second, "PROPFIND /dav/ann/", status)).replace("Mozilla", "DAVx5");
    let retries = lines(1..200, |n| calendar(n * 300, 401));
    assert_eq!(blocks(&(calendar(0, 207) + &retries)), NOBODY);
    assert_ne!(blocks(&(calendar(0, 207).replace("PROPFIND /", "PROPFIND /public/") + &retries)), NOBODY);
    assert_ne!(blocks(&retries), NOBODY);
    let token =
        |second, status| bare(second, "POST /identity/connect/token", status).replace(" 512 ", " 160 ");
    for pause in [1, 60] {
        let expired = lines(1..200, |n| token(n * pause, 400));
        assert_eq!(blocks(&(token(0, 200) + &expired)), NOBODY);
        assert_ne!(blocks(&expired), NOBODY);
    }
}
