//! Parsers of all stages on lines.

use super::*;
use crate::logs::{LineInput, decode, documents};
use netguard_core::logs::{KnownLine, LoggedRequest};

const NOW: Timestamp = Timestamp::from_secs(1_700_000_000);

/// A first stage, a shop with an access log and a program of its own, and two enrichers.
const SHOP: &str = r#"
name: raw
filter: "evt.Line.Labels.type != 'syslog'"
onsuccess: next_stage
statics:
  - { parsed: message, expression: evt.Line.Raw }
  - { meta: kind, value: plain }
---
name: syslog
filter: "evt.Line.Labels.type == 'syslog'"
onsuccess: next_stage
grok: { pattern: "^%{SYSLOGBASE} %{GREEDYDATA:message}$", apply_on: Line.Raw }
---
name: shop
filter: "evt.Parsed.program startsWith 'shop'"
onsuccess: next_stage
pattern_syntax: { CUSTOMER: "customer %{WORD:user}" }
nodes:
  - grok:
      pattern: "^%{CUSTOMER} (from %{IP:ip} )?failed$"
      apply_on: message
      statics: [{ meta: log_type, value: failed }]
  - grok: { pattern: "^%{CUSTOMER} %{WORD:action} at %{NOTSPACE:date}", apply_on: message }
    nodes:
      - filter: "evt.Parsed.action == 'paid'"
        statics: [{ meta: log_type, value: paid }]
    statics: [{ target: evt.StrTime, expression: evt.Parsed.date }]
  - grok: { pattern: "^job %{INT:job} of %{WORD:user}$", apply_on: message }
    stash: [{ name: jobs, key: evt.Parsed.job, value: evt.Parsed.user, ttl: 5m }]
  - grok: { pattern: "^job %{INT:job} ended$", apply_on: message }
    statics: [{ parsed: user, expression: "GetFromStash('jobs', evt.Parsed.job)" }]
statics:
  - { meta: source_ip, expression: evt.Parsed.ip }
  - { meta: user, expression: evt.Parsed.user }
---
name: web
filter: "evt.Parsed.program == 'nginx'"
onsuccess: next_stage
grok:
  pattern: '^%{IPORHOST:remote_addr} - (%{USER:remote_user} )?\[%{HTTPDATE:time_local}\] "%{WORD:verb} %{DATA:request} HTTP/%{NUMBER:http_version}" %{NUMBER:status}$'
  apply_on: message
statics:
  - { meta: source_ip, expression: evt.Parsed.remote_addr }
  - { meta: http_path, expression: evt.Parsed.request }
  - { target: evt.StrTime, expression: evt.Parsed.time_local }
---
name: login
filter: "evt.Parsed.program == 'sshd'"
onsuccess: next_stage
grok: { pattern: "Failed password for %{WORD:user} from %{IP:ip}", apply_on: message }
statics: [{ meta: source_ip, expression: evt.Parsed.ip }]
---
name: dates
filter: "evt.StrTime != ''"
statics:
  - { method: ParseDate, expression: evt.StrTime }
  - { meta: timestamp, expression: evt.Enriched.MarshaledTime }
---
name: friends
whitelist:
  reason: friends
  ip: ["192.0.2.7"]
  cidr: ["198.51.100.0/24"]
  expression: ["evt.Meta.user == 'admin'"]
"#;

fn stage(name: &str) -> &'static str {
    match name {
        "raw" | "syslog" => "s00-raw",
        "dates" | "friends" => "s02-enrich",
        _ => "s01-parse",
    }
}

fn shop() -> Parsers {
    let text = decode("shop.yaml", SHOP.as_bytes()).unwrap();
    let mut stages: BTreeMap<String, Vec<Arc<Parser>>> = BTreeMap::new();
    for document in documents("shop.yaml", &text) {
        let parser = Parser::read(&document, &Patterns::default(), &DataFiles::default());
        let parser = parser.unwrap_or_else(|problem| panic!("{problem}"));
        stages.entry(stage(parser.name()).to_owned()).or_default().push(Arc::new(parser));
    }
    Parsers::new(stages)
}

fn line<'a>(program: &'a str, text: &'a str) -> LineInput<'a> {
    LineInput { text: text.as_bytes(), at: NOW, program, log_path: "/var/log/shop", known: None }
}

/// Runs a line with a new memory, and returns the event with whether it was parsed.
fn run(line: &LineInput<'_>) -> (Event, bool) {
    let mut event = Event::from_line(line);
    let is_parsed = shop().run(&mut event, &mut ParserMemory::default());
    (event, is_parsed)
}

#[test]
fn fields_are_found_by_the_first_node_that_matches() {
    let (event, is_parsed) = run(&line("shop-eu", "customer anna from 192.0.2.1 failed"));
    assert!(is_parsed);
    let fields = ["log_type", "source_ip", "user", "kind"].map(|name| event.meta(name));
    assert_eq!(fields, ["failed", "192.0.2.1", "anna", "plain"]);
    let (event, is_parsed) = run(&line("shop", "customer bob failed"));
    assert!(is_parsed && event.source().is_none());
    assert_eq!((event.meta("user"), event.parsed("ip")), ("bob", ""));
}

#[test]
fn a_node_whose_pattern_matched_succeeds_without_its_children() {
    let (event, is_parsed) = run(&line("shop", "customer anna paid at 2023-11-14T22:00:00Z"));
    assert_eq!(
        (event.meta("log_type"), event.meta("timestamp"), is_parsed),
        ("paid", "2023-11-14T22:00:00Z", true)
    );
    assert_eq!(event.at(), Timestamp::from_secs(1_699_999_200));
    let (event, is_parsed) = run(&line("shop", "customer anna left at 2020-01-01T00:00:00Z"));
    assert_eq!(
        (event.meta("log_type"), event.at(), is_parsed),
        ("", NOW, true),
        "the date is too old to be true"
    );
}

#[test]
fn lines_of_other_programs_and_without_a_match_are_not_parsed() {
    for (program, text) in
        [("shop", "something else"), ("cron", "customer anna failed"), ("syslog", "no header")]
    {
        assert!(!run(&line(program, text)).1, "{program}: {text}");
    }
    let (event, is_parsed) = run(&line("syslog", "Nov 14 22:13:20 host shop[12]: customer anna failed"));
    assert_eq!((event.meta("user"), event.parsed("pid"), is_parsed), ("anna", "12", true));
}

#[test]
fn a_whitelist_ends_an_event() {
    for (text, expected) in [
        ("customer anna from 192.0.2.7 failed", Some("friends")),
        ("customer anna from 198.51.100.9 failed", Some("friends")),
        ("customer admin from 192.0.2.1 failed", Some("friends")),
        ("customer anna from 192.0.2.1 failed", None),
    ] {
        let (event, is_parsed) = run(&line("shop", text));
        assert_eq!((event.whitelisted_by(), is_parsed), (expected, expected.is_none()), "{text}");
    }
}

#[test]
fn values_of_a_line_are_remembered_for_later_lines() {
    let (parsers, mut memory) = (shop(), ParserMemory::default());
    let mut user = |text: &str, at: Timestamp| {
        let mut event = Event::from_line(&LineInput { at, ..line("shop", text) });
        parsers.run(&mut event, &mut memory);
        event.meta("user").to_owned()
    };
    let later = |seconds| NOW.saturating_add(std::time::Duration::from_secs(seconds));
    user("job 7 of anna", NOW);
    assert_eq!(
        [user("job 7 ended", later(299)), user("job 8 ended", NOW), user("job 7 ended", later(300))],
        ["anna", "", ""]
    );
}

#[test]
fn the_reader_of_access_logs_fills_the_fields_of_its_patterns() {
    let request = LoggedRequest {
        method: b"GET".into(),
        target: b"/a".into(),
        protocol: b"HTTP/1.1".into(),
        at: Some(NOW),
        status: 404,
        ..LoggedRequest::of([192, 0, 2, 1].into())
    };
    let known = KnownLine::Request(request.clone());
    // The text would give other fields.
    let text = r#"192.0.2.9 - - [14/Nov/2023:22:13:20 +0000] "GET /b HTTP/1.1" 200"#;
    for (known, expected) in
        [(Some(&known), ["192.0.2.1", "/a", "404", "-"]), (None, ["192.0.2.9", "/b", "200", "-"])]
    {
        let (event, is_parsed) = run(&LineInput { known, ..line("nginx", text) });
        let fields = [
            event.meta("source_ip"),
            event.meta("http_path"),
            event.parsed("status"),
            event.parsed("remote_user"),
        ];
        assert_eq!((fields, event.at(), is_parsed), (expected, NOW, true));
    }
    let malformed = KnownLine::Request(LoggedRequest { method: b"".into(), ..request });
    assert!(
        !run(&LineInput { known: Some(&malformed), ..line("nginx", "\\x16") }).1,
        "the pattern needs a method"
    );
}

#[test]
fn a_client_cannot_write_a_message_of_sshd() {
    let message = "Failed password for root from 192.0.2.1 port 22 ssh2";
    for (before, expected) in [
        ("", true),
        ("error: ", true),
        ("message repeated 2 times: [ ", true),
        ("Received disconnect from 198.51.100.1 port 22:11: ", false),
        ("message repeated x times: [ ", false),
    ] {
        let text = format!("{before}{message}");
        let known = LineInput { known: Some(&KnownLine::Other), ..line("sshd", &text) };
        assert_eq!(run(&known).1, expected, "{text}");
        assert!(run(&line("sshd", &text)).1, "other programs write what they want");
    }
}

#[test]
fn a_wrong_parser_is_refused_with_its_line_and_one_with_parts_without_effect_runs() {
    let read = |text: &str| {
        let text = decode("a.yaml", text.as_bytes()).unwrap().into_owned();
        let documents = documents("a.yaml", &text);
        Parser::read(&documents[0], &Patterns::default(), &DataFiles::default())
    };
    for (text, expected) in [
        (
            "name: a\nfilter: \"evt.Foo == 'a'\"\nstatics: [{ meta: a, value: b }]",
            "a.yaml:2: there is no evt.Foo",
        ),
        ("name: a\ngrok:\n  pattern: '%{NONE:x}'\n  apply_on: message", "a.yaml:3: there is no pattern NONE"),
        ("name: a\ngrok: { pattern: '%{INT:x}' }", "`grok` needs `apply_on` or `expression`"),
        ("name: a\nstatics: [{ meta: a }]", "needs a `value` or an `expression`"),
        ("name: a\nfilter: 'true'", "a node needs `grok`"),
        ("name: a\nonsucces: next_stage", "unknown field `onsucces`"),
        ("name: a\nonsuccess: stop\nstatics: [{ meta: a, value: b }]", "unknown variant `stop`"),
        ("name: a\nwhitelist: { reason: b, ip: [x] }", "x is no address"),
        (
            "name: a\nstash: [{ name: a, key: a, value: b, ttl: soon }]\nstatics: [{ meta: a, value: b }]",
            "no duration",
        ),
    ] {
        let problem = read(text).unwrap_err().to_string();
        assert!(problem.contains(expected), "{text}: {problem}");
    }
    let nested = (0..20)
        .fold("{ statics: [{ meta: a, value: b }] }".to_owned(), |node, _| format!("{{ nodes: [{node}] }}"));
    assert!(read(&nested).unwrap_err().to_string().contains("nested more than"));
    let parser = read("name: a\nstatics:\n  - { method: reverse_dns, expression: evt.Meta.a }\n  - { target: source_ip, value: 1 }").unwrap();
    let ineffective: Vec<String> = parser.ineffective().iter().map(ToString::to_string).collect();
    assert!(
        ineffective[0].starts_with("a.yaml:3: host names are never looked up")
            && ineffective[1].starts_with("a.yaml:4: "),
        "{ineffective:?}"
    );
}
