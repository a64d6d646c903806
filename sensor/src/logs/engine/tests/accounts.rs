//! Refused logins at mail, FTP and database servers.

use super::scene::{ATTACKER, CUSTOMER, Scene, throttled};
use crate::logs::{Author, Log};
use netguard_core::logs::AccountService;
use netguard_detect::evidence::{AccountSession, LoginOutcome};
use netguard_evidence::now;
use std::time::Duration;

const TLS_REFUSAL: LoginOutcome = LoginOutcome::Refused { is_tls: true };
const PLAIN_REFUSAL: LoginOutcome = LoginOutcome::Refused { is_tls: false };

fn refusal(user: &str, source: &str) -> (u32, String) {
    (1, format!("imap-login: Disconnected (auth failed, 1 attempts in 2 secs): user=<{user}>, rip={source}"))
}

fn success(user: &str, source: &str) -> (u32, String) {
    (1, format!("imap-login: Login: user=<{user}>, rip={source}"))
}

/// Lets a source be refused on eight connections.
fn fail(scene: &mut Scene, log: &Log, user: &str, source: &str) {
    (40_000..40_008).for_each(|port| scene.connect(source, port, 993));
    scene.judge(log, &Author::Service, &vec![refusal(user, source); 8]);
}

fn end_session(scene: &Scene, source: &str, service: AccountService, outcome: LoginOutcome) -> u64 {
    let session = AccountSession { service, outcome, refused: 1 };
    scene.witness.logins.lock().count_session(source.parse().unwrap(), session, now())
}

fn counted(scene: &mut Scene) -> u64 {
    let shapes = scene.records().into_iter().flat_map(|record| record.shapes);
    shapes.map(|shape| shape.short_sessions).sum()
}

#[test]
fn lines_of_syslog_never_block_and_throttle_only_with_as_many_connections_without_a_login() {
    let mut scene = Scene::new();
    let log = scene.log("mail.log", "dovecot");
    log.set_open();
    (40_000..40_008).for_each(|port| scene.connect(CUSTOMER, port, 993));
    scene.judge(&log, &Author::Anybody, &vec![success("ann", CUSTOMER); 8]);
    scene.judge(&log, &Author::Anybody, &vec![refusal("root", CUSTOMER); 50]);
    (40_000..40_008).for_each(|port| scene.connect(ATTACKER, port, 993));
    scene.judge(&log, &Author::Anybody, &vec![refusal("ann", ATTACKER); 8]);
    assert_eq!(scene.decisions(), throttled(ATTACKER));
    let (_, notice) = scene.logs.reports().remove(0).notice.unwrap();
    assert!(notice.remedy.contains("log_path"), "{notice:?}");
}

#[test]
fn an_old_password_is_spared_for_a_month_and_other_accounts_are_not() {
    for (days, user, expected) in [(29, "Ann@example.org", 0), (29, "", 0), (29, "bob", 8), (32, "ann", 8)] {
        let mut scene = Scene::new();
        let log = scene.log("mail.log", "dovecot");
        let then = now().saturating_sub(Duration::from_secs(days * 86_400));
        scene.judge_at(&log, &Author::Anybody, &[success("ann", "2001:db8::7")], then);
        fail(&mut scene, &log, user, "2001:db8::8");
        assert_eq!(counted(&mut scene), expected, "{days} {user}");
    }
}

#[test]
fn a_success_from_before_the_installation_is_found_in_the_rotated_file() {
    for rotated in ["mail.log.1", "mail.log-20261227"] {
        let (mut scene, directory) = (Scene::new(), tempfile::tempdir().unwrap());
        let time = humantime::format_rfc3339(std::time::SystemTime::now() - Duration::from_secs(3_600));
        let line = format!("{time} mail dovecot: {}\n", success("ann", CUSTOMER).1);
        std::fs::write(directory.path().join(rotated), line).unwrap();
        let log = scene.log(directory.path().join("mail.log").to_str().unwrap(), "dovecot");
        fail(&mut scene, &log, "ann", CUSTOMER);
        assert_eq!(scene.records(), [], "{rotated}");
    }
}

#[test]
fn webmail_gets_room_for_each_of_its_accounts() {
    let mut scene = Scene::new();
    let log = scene.log("mail.log", "dovecot");
    scene.judge(&log, &Author::Anybody, &["ann", "bob", "cem"].map(|user| success(user, CUSTOMER)));
    for source in [CUSTOMER, ATTACKER] {
        fail(&mut scene, &log, "root", source);
    }
    assert_eq!(scene.decisions(), throttled(ATTACKER));
}

#[test]
fn a_login_counts_once_with_two_mechanisms_in_two_logs_and_in_packets() {
    let mut scene = Scene::new();
    let (file, journal) = (scene.log("mail.log", "postfix/smtpd"), scene.log("journal", "postfix/smtpd"));
    let lines = ["PLAIN", "LOGIN"]
        .map(|by| (1, format!("warning: unknown[{ATTACKER}]: SASL {by} authentication failed:")));
    let mut total = 0;
    for port in 40_000..40_010 {
        let packets = |scene: &Scene| end_session(scene, ATTACKER, AccountService::Smtp, PLAIN_REFUSAL);
        scene.connect(ATTACKER, port, 587);
        let early = (port % 2 == 0).then(|| packets(&scene));
        scene.judge(&journal, &Author::Service, &lines);
        scene.judge(&file, &Author::Anybody, &lines);
        total += counted(&mut scene) + early.unwrap_or_else(|| packets(&scene));
    }
    assert_eq!(total, 10);
}

#[test]
fn a_message_that_is_not_relayed_counts_once_however_often_it_is_retried() {
    let mut scene = Scene::new();
    let log = scene.log("mainlog", "exim");
    let line =
        |number| (1, format!("H=[{CUSTOMER}] F=<> rejected RCPT <a@{number}.example>: relay not permitted"));
    let counts = [40_000, 40_001, 40_002].map(|port| {
        scene.connect(CUSTOMER, port, 25);
        scene.judge(&log, &Author::Service, &(0..20).map(line).collect::<Vec<_>>());
        counted(&mut scene)
    });
    assert_eq!(counts, [1, 0, 0]);
}

#[test]
fn lines_of_a_database_only_name_the_users_of_sessions_that_packets_show() {
    let mut scene = Scene::new();
    let log = scene.log("error.log", "mariadb");
    (40_000..40_008).for_each(|port| scene.connect(CUSTOMER, port, 3306));
    end_session(&scene, CUSTOMER, AccountService::Mysql, LoginOutcome::Accepted);
    let counts = ["shop", "blog", "shop", "root", "admin"].map(|user| {
        let line = format!("4 [Warning] Access denied for user '{user}'@'{CUSTOMER}'");
        scene.judge(&log, &Author::Service, &[(1, line)]);
        end_session(&scene, CUSTOMER, AccountService::Mysql, TLS_REFUSAL)
    });
    assert_eq!((counts, counted(&mut scene)), ([0, 0, 0, 1, 1], 0));
}

#[test]
fn postgresqls_second_attempt_without_tls_is_the_same_login() {
    let (scene, at) = (Scene::new(), now());
    let counts = [TLS_REFUSAL, PLAIN_REFUSAL, TLS_REFUSAL, TLS_REFUSAL].map(|outcome| {
        let session = AccountSession { service: AccountService::Postgresql, outcome, refused: 1 };
        scene.witness.logins.lock().count_session(ATTACKER.parse().unwrap(), session, at)
    });
    assert_eq!(counts, [1, 0, 1, 1]);
}
