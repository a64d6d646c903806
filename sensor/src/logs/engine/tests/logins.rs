//! Refused logins in logs.

use super::scene::{ATTACKER, CUSTOMER, CUSTOMERS_PORT, Scene, blocked, decide, guesses, throttled};
use crate::logs::{Author, Line};
use netguard_core::{policy::Policy, subject::Subject, trace::TraceParent};
use netguard_evidence::now;
use netguard_judge::{Arrival, Fleet, Judge};
use std::time::Duration;

#[test]
fn guessed_passwords_block_the_source_that_packets_show() {
    let mut scene = Scene::new();
    let journal = scene.log("journal", "");
    (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 22));
    scene.judge(&journal, &Author::Service, &guesses("root", ATTACKER));
    scene.judge(&journal, &Author::Service, &guesses("root", "203.0.113.99"));
    let records = scene.records();
    assert_eq!(decide(&records), blocked(ATTACKER), "nobody else connected");
    let attacker = Subject::Source(ATTACKER.parse().unwrap());
    let logs = &records.iter().find(|record| record.subject == attacker).unwrap().logs;
    assert_eq!((&*logs[0].log, &*logs[0].rule, logs[0].lines), ("journal", "refused_login", 8));
    assert_eq!(&*logs[0].samples[0], "user=root");
}

#[test]
fn three_mistyped_passwords_are_one_refused_login_however_many_lines_they_make() {
    let mut scene = Scene::new();
    let (journal, file) = (scene.log("journal", ""), scene.log("/var/log/auth.log", ""));
    scene.connect(ATTACKER, 40_000, 22);
    let mut lines = vec![(
        7,
        format!(
            "pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost={ATTACKER}  user=ann"
        ),
    )];
    lines.extend((0..3).map(|_| (7, format!("Failed password for ann from {ATTACKER} port 40000 ssh2"))));
    lines.push((7, format!("PAM 2 more authentication failures; logname= uid=0 euid=0 tty=ssh ruser= rhost={ATTACKER}  user=ann")));
    lines.push((7, format!("Connection closed by authenticating user ann {ATTACKER} port 40000 [preauth]")));
    scene.judge(&journal, &Author::Service, &lines);
    scene.judge(&file, &Author::Anybody, &lines);
    let records = scene.records();
    let short: u64 = records.iter().flat_map(|record| &record.shapes).map(|shape| shape.short_sessions).sum();
    assert_eq!((short, decide(&records)), (1, vec![]));
}

#[test]
fn a_user_who_first_types_an_old_password_is_not_blocked() {
    let mut scene = Scene::new();
    let journal = scene.log("journal", "");
    let mut lines = Vec::new();
    for port in 40_000..40_030 {
        scene.connect(ATTACKER, port, 22);
        let login =
            |result| (port.into(), format!("{result} password for ann from {ATTACKER} port {port} ssh2"));
        lines.extend(["Failed", "Accepted"].map(login));
    }
    scene.judge(&journal, &Author::Service, &lines);
    let records = scene.records();
    let shown: u64 = records.iter().flat_map(|record| &record.logs).map(|summary| summary.lines).sum();
    assert_eq!((shown, decide(&records)), (30, vec![]));
}

#[test]
fn a_customer_named_in_the_lines_of_others_is_never_blocked() {
    let framing = format!("x from {CUSTOMER} port {CUSTOMERS_PORT} ssh2");
    let by_logger = |source| guesses("root", source);
    let named_ports = |source: &str| {
        let line =
            |port| (u32::from(port), format!("Failed password for root from {source} port {port} ssh2"));
        (CUSTOMERS_PORT..CUSTOMERS_PORT + 10).map(line).collect::<Vec<_>>()
    };
    let syslog = Author::OtherHost { name: "web-2".into(), address: [192, 0, 2, 2].into() };
    for (author, lines) in [
        (Author::Service, guesses(&framing, ATTACKER)),
        (Author::Service, guesses(&format!("invalid user {framing}"), ATTACKER)),
        (Author::Anybody, by_logger(CUSTOMER)),
        (Author::Anybody, named_ports(CUSTOMER)),
        (Author::Datagram, named_ports(CUSTOMER)),
        (syslog, guesses(&framing, ATTACKER)),
    ] {
        let mut scene = Scene::new();
        let log = scene.log("journal", "");
        (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 22));
        scene.judge(&log, &author, &lines);
        let decisions = scene.decisions();
        assert!(decisions.iter().all(|(_, source)| source != CUSTOMER), "{author:?}: {decisions:?}");
        if author == Author::Service {
            assert_eq!(decisions, blocked(ATTACKER), "{lines:?}");
        }
    }
}

#[test]
fn lines_that_any_user_can_write_throttle_at_most_and_name_the_remedy() {
    let mut scene = Scene::new();
    let file = scene.log("/var/log/auth.log", "");
    file.set_open();
    (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 22));
    scene.judge(&file, &Author::Anybody, &guesses("root", ATTACKER));
    assert_eq!(scene.decisions(), throttled(ATTACKER));
    let problem = scene.logs.reports().remove(0).cannot_block.unwrap();
    assert!(problem.why.contains("every local user") && problem.remedy.contains("journal"), "{problem:?}");
}

#[test]
fn old_refused_logins_are_shown_but_block_nobody() {
    let mut scene = Scene::new();
    let journal = scene.log("journal", "");
    let (read_at, old) = (now(), now().saturating_sub(Duration::from_secs(7_000)));
    (40_000..40_008).for_each(|port| scene.connect_at(ATTACKER, port, 22, old));
    let lines: Vec<_> = guesses("root", ATTACKER)
        .into_iter()
        .map(|(process, text)| Line {
            text: text.into(),
            at: old,
            read_at,
            log: journal.id(),
            program: "sshd".into(),
            author: Author::Service,
            process: Some(process),
            has_own_source: false,
        })
        .collect();
    scene.pipeline.judge(&lines, 1);
    let records = scene.records();
    assert_eq!(decide(&records), []);
    assert_eq!(
        scene.witness.count_logged(ATTACKER.parse().unwrap(), 40_000, 1),
        1,
        "it is left to the packets"
    );
    let (mut judge, trace) = (Judge::new(7), TraceParent::default());
    let arrival = Arrival { sensor: "web-1", epoch: 1, sequence: 1, trace: &trace, now: now() };
    judge.observe(&arrival, &records[0], &Policy::default(), Fleet::with_one_judge(1));
    let explained = judge.explain(&records[0].subject, &Policy::default(), now());
    let explained: Vec<_> = explained.iter().map(ToString::to_string).collect();
    assert_eq!(
        explained,
        [
            format!(
                "{ATTACKER}: 8 lines of journal on web-1, the last 117 min ago: refused_login, such as user=root"
            ),
            format!(
                "{ATTACKER} is an unknown client: no host has seen it log in to SSH, mail or FTP, or use a website as a browser does"
            )
        ]
    );
}

#[test]
fn a_line_about_a_new_connection_is_new_whatever_its_time_says() {
    let [minutes, hours] = [1_800, 5 * 3_600].map(Duration::from_secs);
    for at in [now().saturating_sub(hours), now().saturating_sub(minutes), now().saturating_add(hours)] {
        let (mut scene, start) = (Scene::new(), now());
        let file = scene.log("/var/log/sshd.log", "");
        (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 22));
        scene.judge_at(&file, &Author::Service, &guesses("root", ATTACKER), at);
        let records = scene.records();
        assert!(records.iter().all(|record| record.start >= start), "{records:?}");
        assert_eq!(decide(&records), blocked(ATTACKER));
    }
}

#[test]
fn connections_of_an_existing_user_count_only_with_a_password() {
    let by_pam = format!("error: PAM: Authentication failure for ann from {ATTACKER}");
    for (user, before, is_blocked) in [
        ("authenticating user ann", "", false),
        ("authenticating user ann", by_pam.as_str(), true),
        ("invalid user admin", "", true),
    ] {
        for author in [Author::Service, Author::Anybody] {
            let mut scene = Scene::new();
            let log = scene.log("journal", "");
            for port in 40_000..40_006 {
                scene.connect(ATTACKER, port, 22);
                let end = format!("Connection closed by {user} {ATTACKER} port {port} [preauth]");
                scene.judge(&log, &author, &[before.to_owned(), end].map(|text| (u32::from(port), text)));
            }
            assert_eq!(!scene.decisions().is_empty(), is_blocked, "{user}, {before}, {author:?}");
        }
    }
}

#[test]
fn of_an_unknown_user_name_only_ten_bits_of_a_digest_are_sent() {
    let mut scene = Scene::new();
    let journal = scene.log("journal", "");
    (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 22));
    scene.judge(&journal, &Author::Service, &guesses("invalid user hunter2", ATTACKER));
    let mut records = scene.records();
    assert!(!format!("{records:?}").contains("hunter2"));
    let users = records[0].objects_mut(netguard_core::evidence::Fact::LoggedUser).exact_values();
    assert!(matches!(users[..], [0..1_024]), "{users:?}");
}

#[test]
fn changing_names_are_kept_as_guesses_for_the_day_and_a_login_withdraws_its_endpoint() {
    use netguard_core::evidence::Fact;
    let mut scene = Scene::new();
    let journal = scene.log("journal", "");
    for (source, names) in [(ATTACKER, "abcde"), (CUSTOMER, "aaaaa")] {
        for (port, user) in (41_000..).zip(names.chars()) {
            scene.connect(source, port, 22);
            let lines = [
                format!("Failed password for {user} from {source} port {port} ssh2"),
                format!("Connection closed by authenticating user {user} {source} port {port} [preauth]"),
            ];
            scene.judge(&journal, &Author::Service, &lines.map(|line| (port.into(), line)));
        }
    }
    scene.judge(
        &journal,
        &Author::Service,
        &[(7, format!("Accepted password for a from {CUSTOMER} port 42000 ssh2"))],
    );
    let records = scene.records();
    let counts = |source: &str| {
        let subject = Subject::Source(source.parse().unwrap());
        let own = || records.iter().filter(|record| record.subject == subject);
        [Fact::Guess, Fact::FirstRefusal, Fact::ExcusedEndpoint]
            .map(|fact| own().map(|record| record.counters.get(fact)).sum::<u64>())
    };
    assert_eq!([ATTACKER, CUSTOMER].map(counts), [[3, 1, 0], [0, 1, 1]]);
}

#[test]
fn a_host_that_watches_only_loopback_still_reports_its_guessers() {
    let mut scene = Scene::new();
    scene.watched.send_modify(|watched| watched.monitored.addresses = [[127, 0, 0, 1].into()].into());
    let log = scene.log("auth.log", "sshd");
    scene.judge(&log, &Author::Service, &guesses("root", ATTACKER));
    assert!(scene.records().iter().any(|record| record.subject.to_string().contains(ATTACKER)));
}
