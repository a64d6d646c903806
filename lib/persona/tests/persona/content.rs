//! The persona, its logins, and content that follows the source.

use crate::{connect, machine, run, visit, visitor};
use netguard_persona::{Observation, Visitor};
use std::collections::BTreeSet;

#[test]
fn hosts_differ_and_each_agrees_with_itself() {
    for (one, other) in [
        ("uname -n", "cat /etc/hostname"),
        ("uname -r", "cut -d' ' -f3 /proc/version"),
        ("ls /home", "grep :1000: /etc/passwd | cut -d: -f1"),
        ("cut -d: -f1 /etc/shadow", "cut -d: -f1 /etc/passwd"),
        ("ifconfig | awk '/HWaddr/ {print $5}' | tr A-F a-f", "cat /sys/class/net/*/address"),
        ("free | awk '/Mem/ {print $2}'", "awk '/MemTotal/ {print $2}' /proc/meminfo"),
        ("echo $$", "ps | awk '/-sh/ {print $1}'"),
        ("echo $(($(stat -c %Y /etc/issue) / 86400))", "head -1 /etc/shadow | cut -d: -f3"),
    ] {
        let answers = |line| [1, 2, 3, 4].map(|secret| run(&visit(&machine(secret), 0), line));
        assert_eq!(answers(one), answers(other), "{one}");
        assert!(BTreeSet::from(answers(one)).len() > 1, "{one}");
    }
}

#[test]
fn the_second_to_sixth_different_password_works_and_then_no_other() {
    let machine = machine(0);
    let attempts = (0..60).map(|source| {
        assert!((0..9).all(|_| !visit(&machine, source).log_in("root", "1")));
        let log_in = |password: &u8| visit(&machine, source).log_in("root", &password.to_string());
        let accepted = (1..20).find(log_in).unwrap();
        assert_eq!(Vec::from_iter((1..20).filter(log_in)), [accepted]);
        accepted
    });
    assert_eq!(BTreeSet::from_iter(attempts), (2..=6).collect());
}

#[test]
fn honeytokens_and_the_planted_login_work_at_once() {
    let (machine, other) = (machine(1), machine(2));
    machine.set_honeytokens(Box::new(|text| text == "token"));
    machine.set_next_decoy("192.0.2.99".parse().ok());
    let planted = run(&visit(&machine, 0), ". ./.env; echo -n $SYNC_USER $SYNC_PASSWORD");
    let (user, password) = planted.split_once(' ').unwrap();
    for (source, user, password) in [(1, user, password), (2, "token", ""), (3, "", "token")] {
        assert!(
            visit(&machine, source).log_in(user, password) && !visit(&other, source).log_in(user, password)
        );
    }
    assert!(run(&visit(&machine, 0), "cat .ssh/known_hosts").starts_with("192.0.2.99 ssh-ed25519 "));
}

#[test]
fn content_follows_the_commands_unless_it_is_static() {
    let machine = machine(0);
    let signs =
        ["df", "nproc", "which mysql", "docker ps", "arp -a", "php -v", "cat /proc/mtd", "ls .bitcoin"];
    let directories = ["shares", "jobs", "dumps", "cloud", "inventory", "www", "firmware", "wallets"];
    for ((sign, directory), source) in signs.into_iter().zip(directories).zip(0..) {
        let fixed = connect(&machine, Visitor { adaptive: false, ..visitor(100 + source) }).0;
        for (visit, expected) in [(visit(&machine, source), directory), (fixed, "shares")] {
            visit.message_of_the_day();
            run(&visit, sign);
            assert!(run(&visit, "ls /srv").contains(expected), "{sign}");
            assert!(run(&visit, ". ./.env; grep -rl $SYNC_PASSWORD /srv").starts_with("/srv/"), "{sign}");
        }
    }
}

#[test]
fn a_source_meets_the_same_machine_after_a_restart() {
    let (first, observed) = connect(&machine(0), visitor(0));
    let password =
        ["a", "b", "c", "d", "e", "f"].into_iter().find(|password| first.log_in("root", password)).unwrap();
    let seen = |visit| {
        [run(visit, "ls -l /srv"), run(visit, "cat .env"), visit.web_title(), visit.message_of_the_day()]
    };
    run(&first, "which mysql");
    let before = seen(&first);
    let memories = observed
        .try_iter()
        .filter_map(|seen| if let Observation::Remember(memory) = seen { Some(memory) } else { None });
    let memory = memories.last().unwrap();

    let again = connect(&machine(0), Visitor { memory, ..visitor(0) }).0;
    run(&again, "nproc");
    assert!(again.log_in("root", password) && size_of_val(&memory) <= 48);
    assert_eq!((seen(&again), "Database Backups"), (before.clone(), before[2].as_str()));
}

#[test]
fn changes_are_seen_only_by_their_source() {
    let machine = machine(0);
    run(&visit(&machine, 1), "echo mine > /tmp/a; rm -r /etc");
    let seen = [1, 2].map(|source| run(&visit(&machine, source), "cat /tmp/a /etc/hostname 2>/dev/null"));
    assert_eq!(seen, ["mine\n", "nas01\n"]);
}
