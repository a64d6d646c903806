use super::*;
use crate::logs::{AccessFormat, LogReader};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    kind::RuleId,
    logs::Program,
    subject::Subject,
};
use std::net::Ipv4Addr;

const NOW: Timestamp = Timestamp::from_secs(1_431_857_103);
const SOURCE: &str = "203.0.113.9";

/// A host that reads one log of a program, line by line.
struct Host {
    facts: LogFacts,
    reader: LogReader,
}

impl Host {
    fn new(program: Program) -> Self {
        Self { facts: LogFacts::new(7), reader: LogReader::new(program, AccessFormat::default()) }
    }

    fn read_in(&mut self, log: usize, process: Option<u32>, text: &str) -> Vec<LogFact> {
        let mut found = Vec::new();
        let line = self.reader.read(text.as_bytes());
        self.facts.on_line(&line, LineContext { log, host: None, process, at: NOW }, &mut found);
        assert!(found.iter().all(|fact| fact.source.to_string() == SOURCE));
        found
    }

    fn read(&mut self, text: &str) -> Vec<LogFact> {
        self.read_in(0, Some(77), text)
    }

    /// Returns what the lines add to a record, as proven evidence.
    fn record<'a>(&mut self, lines: impl IntoIterator<Item = &'a str>) -> EvidenceRecord {
        let mut record = EvidenceRecord::new(Subject::Source(SOURCE.parse().unwrap()), NOW, NOW);
        for fact in lines.into_iter().flat_map(|line| self.read(line)) {
            fact.add_to(&mut record, SERVICE, new_logins(&fact), Trust::Proven);
        }
        record
    }
}

const SERVICE: (IpAddr, u16) = (IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 22);

fn new_logins(fact: &LogFact) -> u64 {
    match fact.finding {
        LogFinding::RefusedLogin { new, .. } => new.into(),
        _ => 1,
    }
}

fn attacking_requests(record: &EvidenceRecord) -> u64 {
    let objects = record.objects.iter().filter(|(fact, _)| *fact == Fact::LoggedAttack);
    objects.map(|(_, requests)| requests.count()).sum()
}

fn refused_logins(record: &EvidenceRecord) -> u64 {
    record.shapes.iter().map(|shape| shape.short_sessions).sum()
}

const WRONG_PASSWORD: [&str; 4] = [
    "pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=203.0.113.9  user=root",
    "error: PAM: Authentication failure for root from 203.0.113.9",
    "Failed password for root from 203.0.113.9 port 40000 ssh2",
    "Connection closed by authenticating user root 203.0.113.9 port 40000 [preauth]",
];

#[test]
fn all_lines_about_one_wrong_password_are_one_refused_login() {
    let mut host = Host::new(Program::Sshd);
    let record = host.record(WRONG_PASSWORD);
    assert_eq!((refused_logins(&record), record.counters.get(Fact::RefusedLogin)), (1, 1));
    // The same lines in another log.
    let repeated = WRONG_PASSWORD.map(|line| host.read_in(1, Some(77), line).len());
    assert_eq!(repeated, [0; 4]);
}

/// Returns the refused logins that facts add.
fn counts(found: &[LogFact]) -> Vec<u64> {
    found.iter().map(new_logins).collect()
}

#[test]
fn a_name_that_does_not_exist_is_one_refused_login() {
    let lines = [
        "Invalid user admin from 203.0.113.9 port 40000",
        "Failed none for invalid user admin from 203.0.113.9 port 40000 ssh2",
        "Failed password for invalid user admin from 203.0.113.9 port 40000 ssh2",
        "Connection closed by invalid user admin 203.0.113.9 port 40000 [preauth]",
    ];
    let found: Vec<_> = lines
        .into_iter()
        .flat_map({
            let mut host = Host::new(Program::Sshd);
            move |line| host.read(line)
        })
        .collect();
    assert_eq!(counts(&found), [0, 1], "it counts when the connection ends");
    assert!(found.iter().all(|fact| fact.sample.is_none()), "the name may be a password");
}

#[test]
fn three_mistyped_passwords_are_one_refused_login_and_each_further_one_is_another() {
    let mut host = Host::new(Program::Sshd);
    let failed = WRONG_PASSWORD[2];
    let counts: Vec<_> = (0..6).map(|_| refused_logins(&host.record([failed]))).collect();
    assert_eq!(counts, [0, 0, 0, 2, 1, 1]);
    let mut host = Host::new(Program::Sshd);
    assert_eq!(refused_logins(&host.record([failed, failed, failed, WRONG_PASSWORD[3]])), 1);
    let repeated = "message repeated 5 times: [ Failed password for root from 203.0.113.9 port 40001 ssh2]";
    let found = host.read_in(0, Some(78), repeated);
    assert_eq!(
        found.iter().map(|fact| fact.finding).collect::<Vec<_>>(),
        [LogFinding::RefusedLogin { total: 3, new: 3, credential: Credential::Hidden }]
    );
}

#[test]
fn keys_are_no_passwords() {
    let keys = ["RSA SHA256:a", "ED25519 SHA256:b", "ECDSA SHA256:c", "DSA SHA256:d", "RSA SHA256:e"]
        .map(|key| format!("Failed publickey for git from 203.0.113.9 port 40000 ssh2: {key}"));
    let end = "Connection closed by authenticating user git 203.0.113.9 port 40000 [preauth]";
    let record = Host::new(Program::Sshd).record(keys.iter().map(String::as_str).chain([end]));
    assert_eq!((refused_logins(&record), record.counters.get(Fact::RefusedLogin)), (0, 0));
    let exceeded =
        "error: maximum authentication attempts exceeded for git from 203.0.113.9 port 40000 ssh2 [preauth]";
    assert_eq!(
        Host::new(Program::Sshd).read(exceeded)[0].finding,
        LogFinding::RefusedLogin { total: 0, new: 0, credential: Credential::Key }
    );
}

#[test]
fn a_password_counts_although_its_line_is_not_understood() {
    let by_name = "error: PAM: Authentication failure for root from dsl-12.isp.example";
    assert_eq!(refused_logins(&Host::new(Program::Sshd).record([by_name, WRONG_PASSWORD[3]])), 1);
}

#[test]
fn an_old_password_on_many_paths_is_no_guessing_in_either_log() {
    let count = |path: fn(u32) -> String| {
        let (mut host, mut found) = (Host::new(Program::Nginx), [0; 2]);
        for path in (0..12).map(path) {
            let login = r#"[error] 28#0: *7 user "ann": password mismatch, client: 203.0.113.9, server: a"#;
            found[0] += host
                .read(&format!(r#"2015/05/17 10:05:03 {login}, request: "PROPFIND {path} HTTP/1.1""#))
                .len();
        }
        for path in (0..12).map(path) {
            found[1] += host.read(&request("PROPFIND", &path, 401).replace("- - [", "- ann [")).len();
        }
        found
    };
    assert_eq!(count(|number| format!("/calendars/ann/c{number}/")), [0, 1]);
    assert_eq!(count(|number| format!("/calendars/?{number}")), [7, 12]);
}

#[test]
fn processes_of_different_hosts_may_have_the_same_number() {
    let mut host = Host::new(Program::Sshd);
    let line = host.reader.read(WRONG_PASSWORD[2].as_bytes());
    let mut found = Vec::new();
    for last in 1..=12 {
        let host_address = Some([192, 0, 2, last].into());
        let context = LineContext { log: 0, host: host_address, process: Some(77), at: NOW };
        host.facts.on_line(&line, context, &mut found);
    }
    assert_eq!(found.len(), 12);
}

#[test]
fn refused_logins_before_a_successful_one_do_not_count() {
    let mut host = Host::new(Program::Sshd);
    let accepted = "Accepted password for root from 203.0.113.9 port 40000 ssh2";
    for process in 77..90 {
        let found = [WRONG_PASSWORD[2], accepted].map(|line| host.read_in(0, Some(process), line)).concat();
        assert_eq!(counts(&found), [0], "somebody who types an old password first");
    }
    // Another log is read later.
    assert_eq!(host.read_in(1, Some(77), "Failed password for root from 203.0.113.9 port 40000 ssh2"), []);
}

#[test]
fn refused_logins_on_several_connections_count_at_once() {
    let mut host = Host::new(Program::Sshd);
    let found: Vec<_> =
        (0..8).flat_map(|process| host.read_in(0, Some(process), WRONG_PASSWORD[2])).collect();
    assert_eq!(counts(&found), [0, 1, 1, 1, 1, 1, 1, 1]);
    let end = host.read_in(0, Some(0), WRONG_PASSWORD[3]);
    assert_eq!(counts(&end), [1], "the first connection counts when it ends");
}

fn request(method: &str, target: &str, status: u16) -> String {
    format!(r#"203.0.113.9 - - [17/May/2015:10:05:03 +0000] "{method} {target} HTTP/1.1" {status} 5 "-" "x""#)
}

#[test]
fn a_search_that_looks_like_an_attack_is_one_request_on_all_its_pages() {
    let pages: Vec<_> = (1..9)
        .map(|page| request("GET", &format!("/item?id=-1+union+select+1,2,3&page={page}"), 200))
        .collect();
    let record = Host::new(Program::Nginx).record(pages.iter().map(String::as_str));
    assert_eq!((record.counters.get(Fact::WebSqli), attacking_requests(&record)), (8, 1));
}

#[test]
fn requests_that_a_page_causes_are_no_further_attacks() {
    let search = "/item?id=${jndi:ldap://a/b}";
    let mut lines = vec![request("GET", search, 200)];
    lines.extend((1..20).map(|image| {
        request("GET", &format!("/{}.png", "a".repeat(image)), 200)
            .replace("\"-\"", &format!("\"https://shop.example{search}\""))
    }));
    let record = Host::new(Program::Nginx).record(lines.iter().map(String::as_str));
    assert_eq!(attacking_requests(&record), 2, "the page, and its address in all other requests");
}

#[test]
fn different_attacks_are_different_requests() {
    let targets = [
        "/item?id=-1+union+select+1,2,3",
        "/item?id=1+or+1=1",
        "/item?id=<script>alert(1)</script>",
        "/item?file=../../../../etc/passwd",
        "/item?id=${jndi:ldap://a/b}",
    ];
    let lines = targets.map(|target| request("GET", target, 200));
    let record = Host::new(Program::Nginx).record(lines.iter().map(String::as_str));
    assert_eq!(attacking_requests(&record), 5);
    assert_eq!(record.proof, netguard_core::decision::Proof::Handshake);
}

#[test]
fn an_attack_that_packets_have_shown_counts_only_among_those_of_logs() {
    let mut record = EvidenceRecord::new(Subject::Source(SOURCE.parse().unwrap()), NOW, NOW);
    for fact in Host::new(Program::Nginx).read(&request("GET", "/item?id=-1+union+select+1,2,3", 200)) {
        fact.add_to(&mut record, SERVICE, 0, Trust::Proven);
    }
    assert_eq!((record.counters.get(Fact::WebSqli), attacking_requests(&record)), (0, 1));
}

#[test]
fn ordinary_requests_give_no_facts() {
    let mut host = Host::new(Program::Nginx);
    for (method, target, status) in [
        ("GET", "/search?q=union+jobs", 200),
        ("GET", "/members", 401),
        ("GET", "/private", 403),
        ("POST", "/login", 200),
        ("POST", "/login", 302),
        ("GET", "/a.css", 404),
    ] {
        assert_eq!(host.read(&request(method, target, status)), [], "{method} {target} {status}");
    }
}

#[test]
fn refused_logins_to_websites_count_unless_the_client_is_logged_in() {
    let refused = request("POST", "/login", 401);
    let (form, image) = (request("GET", "/login", 200), request("GET", "/logo.png", 200));
    let count = |between: &[&str]| {
        let mut host = Host::new(Program::Nginx);
        let lines: Vec<_> = (0..10).flat_map(|_| between.iter().copied().chain([refused.as_str()])).collect();
        host.record(lines).counters.get(Fact::RefusedRequest)
    };
    assert_eq!(count(&[]), 10);
    assert_eq!(count(&[&form, &image, &image, &image]), 10, "the form is loaded before each attempt");
    assert_eq!(count(&[&form, &form, &form]), 1, "somebody works there");
}

#[test]
fn an_expired_token_is_no_password_attempt() {
    let logins = |target: &str| {
        let line = request("POST", target, 401);
        let record = Host::new(Program::Nginx).record([line.as_str(); 20]);
        record.counters.get(Fact::RefusedRequest)
    };
    assert_eq!(
        ["/wp-login.php", "/users/sign_in?a", "/graphql", "/api/carts?login"].map(logins),
        [20, 20, 0, 0]
    );
}

#[test]
fn a_refused_login_in_the_access_log_and_the_error_log_counts_once() {
    let mut host = Host::new(Program::Nginx);
    let error =
        r#"2015/05/17 10:05:03 [error] 28#0: *7 user "x": password mismatch, client: 203.0.113.9, server: a"#;
    let access = r#"203.0.113.9 - x [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 401 5"#;
    let mut record = EvidenceRecord::new(Subject::Source(SOURCE.parse().unwrap()), NOW, NOW);
    for _ in 0..10 {
        for fact in [host.read(error), host.read(access)].concat() {
            fact.add_to(&mut record, SERVICE, 1, Trust::Limited);
        }
    }
    assert_eq!(record.counters.get(Fact::LoggedLogin), 6, "ten refusals weigh as much as six logins");
    assert_eq!(record.proof, netguard_core::decision::Proof::None);
}

#[test]
fn a_sample_names_fields_without_the_query() {
    let mut host = Host::new(Program::Nginx);
    let found = host.read(&request("GET", "/a%20b?token=secret&id=-1+union+select+1,2,3", 500));
    assert_eq!(
        found.iter().map(|fact| (fact.rule(), fact.sample.as_deref())).collect::<Vec<_>>(),
        [("web_sqli", Some("path=/a%20b status=500 agent=x"))]
    );
    let long = log_fact::sample(&[("path", &[b'/'; 500]), ("agent", "é".repeat(200).as_bytes())]);
    assert!(long.len() <= netguard_core::evidence::LogSummary::MAX_SAMPLE_BYTES);
}

/// A pack with one rule for requests of one page.
#[derive(Debug)]
struct OnePage(RuleId);

impl RequestPatterns for OnePage {
    fn inspect(&self, part: RequestPart<'_>, text: &[u8], met: &mut MetConditions) {
        if (part, text) == (RequestPart::Path, b"/old-shop/admin") {
            met.insert(1);
        }
    }

    fn attacks(&self, _met: &MetConditions) -> AttackSet {
        AttackSet::default()
    }

    fn rules(&self, _met: &MetConditions) -> Vec<RuleId> {
        vec![self.0]
    }
}

#[test]
fn rules_of_packs_match_requests_in_access_logs() {
    let mut host = Host::new(Program::Apache);
    host.facts.set_added_patterns(Some(Arc::new(OnePage("acme/old-shop".parse().unwrap()))));
    let lines = ["/old-shop/admin?a=1", "/shop"].map(|target| request("GET", target, 200));
    let record = host.record(lines.iter().map(String::as_str));
    let matches: Vec<_> = record.rules.iter().map(|own| (&*own.rule, own.is_proven, own.count)).collect();
    assert_eq!(matches, [("acme/old-shop", true, 1)]);
}

#[test]
fn memory_is_bounded_whatever_the_lines_say() {
    let mut host = Host::new(Program::Sshd);
    for process in 0..20_000 {
        host.read_in(0, Some(process), WRONG_PASSWORD[2]);
    }
    assert!(host.facts.logins.len() <= 8_192);
}

#[test]
fn a_keyboard_interactive_login_counts_with_the_line_that_names_its_port() {
    let mut host = Host::new(Program::Sshd);
    for process in 1..4 {
        let found = [1, 3].map(|line| host.read_in(0, Some(process), WRONG_PASSWORD[line]));
        assert_eq!(counts(&found.concat()), [0, 1]);
    }
}
