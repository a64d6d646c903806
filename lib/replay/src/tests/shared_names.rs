//! Names that bots share block a bot early, and neither a class nor a user whose name an attacker has tried.

use super::*;

/// Returns the lines of three other clients that fail with each name.
fn bots(names: &[&str]) -> String {
    let of_bot =
        |bot: usize| lines(0..names.len(), |n| key(0, names[n]).replace(SOURCE, &format!("198.{n}.{bot}.1")));
    lines(0..3, of_bot)
}

fn tries(names: &[&str], pause: usize) -> String {
    lines(0..names.len(), |n| key(10 + n * pause, names[n]))
}

const COMMON: [&str; 4] = ["root", "ubuntu", "admin", "oracle"];

#[test]
fn shared_names_block_a_person_for_ten_minutes_and_a_bot_that_goes_on_for_a_day() {
    let after_bots = |names: &[&str], pause| blocks(&(bots(&COMMON) + &tries(names, pause)));
    assert_eq!(blocks(&tries(&COMMON[..3], 600)), NOBODY, "nobody else has tried them");
    assert_eq!(after_bots(&COMMON[..2], 3_000), SSH);
    assert_eq!(after_bots(&COMMON[..3], 3_000), [SSH[0], "203.0.113.7 ssh 86400"]);
    assert_eq!(after_bots(&["root", "ann", "ann.lee"], 200), SSH);
    assert_eq!(after_bots(&COMMON, 20), SSH);
    assert_eq!(after_bots(&["root"; 3], 600), NOBODY);
    assert_eq!(after_bots(&["ubuntu", "ann"], 20), NOBODY, "a forgotten user@, and then a wrong key");
}

#[test]
fn two_other_clients_make_no_name_shared() {
    let two_bots: String =
        bots(&COMMON).lines().filter(|line| !line.contains(".2.1 ")).flat_map(|line| [line, "\n"]).collect();
    assert_eq!(blocks(&(two_bots + &tries(&COMMON[..3], 600))), NOBODY);
}

#[test]
fn a_class_that_mistypes_one_account_is_not_blocked() {
    let student = |number: usize| {
        let mistakes = lines(0..3, |n| password(number * 20 + n * 6).replace("ann", "studnet"));
        let login = sshd(number * 20 + 19, "Accepted password for student from @ ssh2");
        // Half of them give up, and so stay unknown.
        (mistakes + if number.is_multiple_of(2) { &login } else { "" })
            .replace(SOURCE, &format!("198.18.{number}.1"))
    };
    assert_eq!(blocks(&lines(0..30, student)), NOBODY);
}

#[test]
fn an_attacker_cannot_poison_the_name_of_a_user() {
    let logins = lines(0..2, |n| {
        sshd(0, &format!("Accepted publickey for {} from @ ssh2", NAMES[n])).replace(SOURCE, "192.0.2.9")
    });
    let travelling = tries(&NAMES[..2], 600);
    assert_ne!(blocks(&(bots(&NAMES[..2]) + &travelling)), NOBODY);
    assert_eq!(blocks(&[logins.as_str(), &bots(&NAMES[..2]), &travelling].concat()), NOBODY);
    assert_eq!(blocks(&[bots(&NAMES[..2]).as_str(), &logins, &travelling].concat()), NOBODY);
}

#[test]
fn texts_that_look_like_passwords_are_never_compared() {
    let typed = ["Summer2026!", "correct horse"];
    assert_eq!(blocks(&(bots(&typed) + &tries(&typed, 600))), NOBODY);
}

#[test]
fn a_name_is_shared_once_with_and_without_its_domain() {
    assert_eq!(blocks(&(bots(&["john"]) + &mailbox(10, "john") + &mailbox(40, "john@example.org"))), NOBODY);
}
