//! Whole packs: from YAML to matches.

use super::{SigmaEngine, SigmaPack, SigmaReader, SigmaRules};
use crate::logs::{LineInput, LogMatch, MatchScope, documents};
use netguard_core::{
    logs::{KnownLine, LoggedRequest, Login, LoginMessage, LoginMethod},
    policy::Family,
    rules::{BucketSettings, RulePack, RuleSubject},
    time::Timestamp,
};
use std::{net::IpAddr, sync::Arc};

const RULES: &str = r"
title: Shell in a query
status: stable
level: high
tags: [attack.initial-access, attack.t1190]
logsource: { category: webserver }
detection:
  selection:
    cs-method: [GET, POST]
    cs-uri-query|contains: [=/bin/sh, '=%2fbin%2fsh']
  filter_missing:
    sc-status: 404
  condition: selection and not 1 of filter_*
---
title: Odd message of sshd
level: medium
logsource: { product: linux, service: sshd }
detection:
  keywords: ['bad packet * length']
  condition: keywords
---
title: Command with a hidden file
level: low
logsource: { product: linux, service: auditd }
detection:
  execve: { type: EXECVE, a0: [cp, mv] }
  hidden: { a1|startswith: '/tmp/.' }
  condition: execve and hidden
";

fn read(text: &str) -> (SigmaPack, Vec<String>) {
    let (mut reader, mut problems) = (SigmaReader::new("acme"), Vec::new());
    for document in documents("rules/shop.yml", text) {
        assert!(SigmaReader::is_sigma(&document));
        problems.extend(reader.add(&document).err());
    }
    let (pack, later) = reader.finish();
    (pack, problems.iter().chain(&later).map(ToString::to_string).collect())
}

fn engine(text: &str) -> SigmaEngine {
    let (pack, problems) = read(text);
    assert_eq!(problems, [""; 0]);
    RulePack::new("acme", pack.definitions().to_vec()).expect("the definitions are valid");
    Arc::new(SigmaRules::new([&pack]).unwrap()).engine()
}

fn address(last: u8) -> IpAddr {
    [192, 0, 2, last].into()
}

fn judge(
    engine: &mut SigmaEngine,
    second: u64,
    program: &str,
    text: &str,
    known: Option<&KnownLine<'_>>,
) -> Vec<LogMatch> {
    let (mut matches, at) = (Vec::new(), Timestamp::from_secs(second));
    let line = LineInput { text: text.as_bytes(), at, program, log_path: "/var/log/test", known };
    engine.on_line(&line, None, &mut matches);
    matches
}

/// Returns the names of the rules that match.
fn names(matches: &[LogMatch]) -> Vec<&'static str> {
    matches.iter().map(|found| found.rule.name()).collect()
}

fn request(engine: &mut SigmaEngine, second: u64, source: u8, target: &str, status: u16) -> Vec<LogMatch> {
    let line = format!("192.0.2.{source} - - [x] \"GET {target} HTTP/1.1\" {status} 0");
    let request = LoggedRequest {
        method: b"GET".into(),
        target: target.as_bytes().into(),
        status,
        ..LoggedRequest::of(address(source))
    };
    judge(engine, second, "nginx", &line, Some(&KnownLine::Request(request)))
}

fn refused_login(engine: &mut SigmaEngine, second: u64, source: u8, user: &str) -> Vec<LogMatch> {
    let line = format!("Failed password for {user} from 192.0.2.{source} port 40000 ssh2");
    let login = Login {
        source: address(source),
        port: Some(40_000),
        user: user.as_bytes(),
        is_known_user: true,
        page: &[],
        session: None,
        method: LoginMethod::Password,
        message: LoginMessage::Result,
        attempts: 1,
    };
    judge(engine, second, "sshd", &line, Some(&KnownLine::RefusedLogin(login)))
}

#[test]
fn a_rule_about_requests_names_their_source() {
    let mut engine = engine(RULES);
    let found = request(&mut engine, 1, 7, "/a?x=/BIN/sh", 200);
    assert_eq!(
        (names(&found), found[0].source, found[0].scope),
        (vec!["acme/shop"], Some(address(7)), MatchScope::Fleet)
    );
    assert_eq!(found[0].sample, "path=/a status=200");
    assert_eq!(request(&mut engine, 1, 7, "/a?x=/bin/sh", 404), []);
    assert_eq!(request(&mut engine, 1, 7, "/a?x=1", 200), []);
}

#[test]
fn rules_about_this_host_name_no_source() {
    let mut engine = engine(RULES);
    let line = "bad packet with length 7 from 192.0.2.1";
    let found = judge(&mut engine, 1, "sshd-session", line, None);
    assert_eq!((names(&found), found[0].source), (vec!["acme/shop-2"], None));
    assert_eq!(judge(&mut engine, 1, "sudo", line, None), []);
    // The second argument is `/tmp/.x y`, in hexadecimal digits.
    let audit = "type=EXECVE msg=audit(1.2:3): argc=3 a0=\"cp\" a1=2F746D702F2E782079 a2=\"/etc/x\"";
    let found = judge(&mut engine, 1, "auditd", audit, None);
    assert_eq!((names(&found), found[0].source), (vec!["acme/shop-3"], None));
    assert_eq!(found[0].sample, "type=EXECVE");
    assert_eq!(judge(&mut engine, 1, "auditd", &audit.replace("\"cp\"", "\"ls\""), None), []);
}

#[test]
fn the_level_and_the_log_determine_how_a_rule_is_judged() {
    let (pack, _) = read(RULES);
    let rules: Vec<_> = pack
        .definitions()
        .iter()
        .map(|rule| (rule.id.as_str(), rule.weight, rule.subject, rule.family, rule.report_only))
        .collect();
    assert_eq!(
        rules,
        [
            ("shop", 60, RuleSubject::Source, Family::Web, false),
            ("shop-2", 50, RuleSubject::Host, Family::Login, false),
            ("shop-3", 20, RuleSubject::Host, Family::Other, true),
        ]
    );
    assert_eq!(pack.definitions()[0].technique.as_deref(), Some("T1190"));
    assert_eq!(pack.definitions()[0].bucket, Some(BucketSettings { capacity: 0, leak_ms: 60_000 }));
}

#[test]
fn rules_about_processes_are_judged_by_audit_records() {
    let text = "
title: Download by a shell
name: download
logsource: { category: process_creation, product: linux }
detection:
  selection: { Image|endswith: /wget, CommandLine|contains: ' -O /tmp/' }
  condition: selection
---
title: New file of cron
name: cron
logsource: { category: file_event, product: linux }
detection:
  selection: { TargetFilename|startswith: /etc/cron.d/ }
  filter: { Image|endswith: /dpkg }
  condition: selection and not filter
";
    let mut engine = engine(text);
    let mut judge = |kind: &str, fields: &str| {
        let line = format!("type={kind} msg=audit(1.2:3): {fields}");
        judge(&mut engine, 1, "auditd", &line, None)
    };
    assert_eq!(judge("SYSCALL", "ppid=1 pid=2 uid=0 exe=\"/usr/bin/wget\""), []);
    assert_eq!(judge("EXECVE", "argc=4 a0=\"wget\" a1=\"-O\" a2=\"/tmp/x\" a3=\"example\""), []);
    assert_eq!(judge("PATH", "name=\"/etc/cron.d/x\" nametype=CREATE"), []);
    let found = judge("PROCTITLE", "proctitle=\"wget\"");
    assert_eq!(names(&found), ["acme/download", "acme/cron"]);
    assert_eq!(found[1].sample, "program=/usr/bin/wget file=/etc/cron.d/x");
}

const REFUSED_LOGIN: &str = "
title: Refused login
name: refused_login
level: low
logsource: { product: linux, service: sshd }
detection: { keywords: [Failed password for], condition: keywords }
";

#[test]
fn judges_count_the_events_of_a_source_over_all_hosts() {
    let text = format!(
        "{REFUSED_LOGIN}---
title: Many refused logins
level: high
correlation: {{ type: event_count, rules: refused_login, group-by: [src_ip], timespan: 5m, condition: {{ gte: 10 }} }}
---
title: Many users
name: many_users
correlation: {{ type: value_count, rules: [refused_login], group-by: src_ip, timespan: 1h, condition: {{ field: user, gte: 5 }} }}
"
    );
    let mut engine = engine(&text);
    let found = refused_login(&mut engine, 1, 7, "root");
    assert_eq!(
        names(&found),
        ["acme/shop", "acme/many_users"],
        "the rule that is counted does not count by itself"
    );
    assert!(found.iter().all(|found| (found.source, found.scope) == (Some(address(7)), MatchScope::Fleet)));
    let mut value = |user| refused_login(&mut engine, 1, 7, user)[1].value;
    assert_eq!((found[0].value, found[1].value), (None, value("root")));
    assert_ne!(found[1].value, value("admin"));

    let (pack, _) = read(&text);
    let counted: Vec<_> = pack
        .definitions()
        .iter()
        .map(|rule| (rule.id.as_str(), rule.threshold, rule.window_seconds, rule.distinct, rule.weight))
        .collect();
    assert_eq!(counted, [("shop", 10, 300, false, 80), ("many_users", 5, 3_600, true, 60)]);
}

#[test]
fn this_host_counts_events_that_are_grouped_by_something_else() {
    let text = format!(
        "{REFUSED_LOGIN}---
title: One user from many addresses
name: one_user
correlation: {{ type: value_count, rules: refused_login, group-by: [user], timespan: 1m, condition: {{ field: c-ip, gte: 3 }} }}
"
    );
    let mut engine = engine(&text);
    for (second, source, user) in [(1, 1, "root"), (2, 1, "root"), (3, 2, "admin"), (4, 2, "root")] {
        assert_eq!(refused_login(&mut engine, second, source, user), [], "{second}");
    }
    let found = refused_login(&mut engine, 5, 3, "root");
    assert_eq!(
        (names(&found), found[0].scope, found[0].source),
        (vec!["acme/one_user"], MatchScope::Overflow, None)
    );
}

#[test]
fn the_counts_of_older_rules_work_like_correlations() {
    let text = "
title: Guessed paths
name: guessed
logsource: { category: webserver }
detection:
  missing: { sc-status: 404, cs-uri-stem|endswith: .php }
  timeframe: 1m
  condition: missing | count(cs-uri-stem) by c-ip > 4
";
    let mut engine = engine(text);
    let found = request(&mut engine, 1, 7, "/a.php?x", 404);
    assert_eq!((names(&found), found[0].value.is_some()), (vec!["acme/guessed"], true));
    let (pack, _) = read(text);
    let rule = &pack.definitions()[0];
    assert_eq!((rule.threshold, rule.window_seconds, rule.distinct), (5, 60, true));
}

#[test]
fn unusable_rules_are_named_by_their_line_and_the_rest_runs() {
    let text = "title: a
logsource: { category: process_creation, product: windows }
detection: { x: [y], condition: x }
---
title: b
logsource: { category: webserver }
detection:
  x:
    cs-cookie|contains: y
  condition: x
---
title: c
logsource: { category: webserver }
detection:
  x:
    cs-uri|fieldref: cs-host
  condition: x
---
title: d
logsource: { category: webserver }
detection:
  x: [abc]
  condition: not x
---
title: e
status: deprecated
logsource: { category: webserver }
detection: { x: [abc], condition: x }
---
title: f
logsource: { category: webserver }
detection: { x: [abc], condition: x }
---
title: g
correlation:
  type: event_count
  rules: [missing]
  timespan: 1m
  condition: { gte: 2 }
";
    let (pack, problems) = read(text);
    assert_eq!(pack.definitions().iter().map(|rule| rule.description.as_str()).collect::<Vec<_>>(), ["f"]);
    for (problem, (line, what)) in problems.iter().zip([
        (2, "category: process_creation"),
        (9, "cs-cookie|contains: these logs have no such field"),
        (16, "`fieldref` is not supported"),
        (23, "run on every line"),
        (26, "given up"),
        (35, "`missing`, which is no rule"),
    ]) {
        assert!(
            problem.starts_with(&format!("rules/shop.yml:{line}: ")) && problem.contains(what),
            "{problem}"
        );
    }
    assert_eq!(problems.len(), 6);
}
