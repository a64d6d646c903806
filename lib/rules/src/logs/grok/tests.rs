//! Patterns with names, types and parts.

use super::*;

fn fields(pattern: &str, patterns: &PatternScope<'_>, text: &str) -> Option<Vec<(String, String)>> {
    let grok = Grok::new(pattern, patterns).unwrap_or_else(|error| panic!("{pattern}: {error}"));
    let found = grok.find(text)?;
    let part = |(index, name): (usize, &Name)| {
        let (start, end) = found.get(index)?;
        Some((name.text().to_owned(), text[start..end].to_owned()))
    };
    Some(grok.fields().iter().enumerate().filter_map(part).collect())
}

fn pairs(expected: &[(&str, &str)]) -> Option<Vec<(String, String)>> {
    Some(expected.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect())
}

#[test]
fn every_built_in_pattern_can_be_used() {
    let patterns = Patterns::default();
    for (name, _) in BUILTIN {
        let grok = Grok::new(&format!("%{{{name}:field}}"), &patterns.scope());
        assert!(grok.is_ok_and(|grok| grok.regex.get().is_some()), "{name}");
    }
}

#[test]
fn a_reference_that_does_not_end_is_noticed() {
    for (pattern, is_unfinished) in [
        ("from %{IP:ip} port %{INT}", false),
        ("100%", false),
        ("from %{IP:ip port %{INT:port}", true),
        ("from %{IP", true),
    ] {
        assert_eq!(Grok::has_unfinished_reference(pattern), is_unfinished, "{pattern}");
    }
}

#[test]
fn addresses_are_found_whole() {
    let patterns = Patterns::default();
    for (text, expected) in [
        ("from 192.0.2.255 port", "192.0.2.255"),
        ("from 192.0.2.255", "192.0.2.255"),
        ("from 2001:db8::1:2 port", "2001:db8::1:2"),
        ("from ::ffff:192.0.2.1 port", "::ffff:192.0.2.1"),
        ("from 2001:db8:0:0:0:0:0:1 port", "2001:db8:0:0:0:0:0:1"),
        ("from fe80::1%eth0 port", "fe80::1%eth0"),
    ] {
        assert_eq!(fields("%{IP:ip}", &patterns.scope(), text), pairs(&[("ip", expected)]), "{text}");
    }
    assert_eq!(fields("%{IP:ip}", &patterns.scope(), "at 12:24:49"), None);
}

#[test]
fn the_parsers_of_the_hub_need_no_files_of_patterns() {
    let patterns = Patterns::default();
    for (pattern, text, expected) in [
        (
            "%{SSHD_FAIL}",
            "Failed password for root from 192.0.2.7 port 4711 ssh2",
            &[
                ("sshd_auth_type", "password"),
                ("sshd_invalid_user", "root"),
                ("sshd_client_ip", "192.0.2.7"),
                ("sshd_port", "4711"),
            ][..],
        ),
        (
            "%{SSHD_BAD_VERSION}",
            "Bad protocol version identification 'x' from ::1",
            &[("sshd_client_ip", "::1")],
        ),
        ("^%{NGINXERRTIME:time} ", "2026/12/24 10:43:17 [error]", &[("time", "2026/12/24 10:43:17")]),
        ("\"%{NOTDQUOTE:agent}\"", "200 \"a b\" 5", &[("agent", "a b")]),
        (
            "%{HAPROXYDATE}",
            "24/Dec/2026:10:43:17.042",
            &[
                ("haproxy_monthday", "24"),
                ("haproxy_month", "Dec"),
                ("haproxy_year", "2026"),
                ("haproxy_hour", "10"),
                ("haproxy_minute", "43"),
                ("haproxy_second", "17.042"),
            ],
        ),
    ] {
        assert_eq!(fields(pattern, &patterns.scope(), text), pairs(expected), "{pattern}");
    }
}

#[test]
fn patterns_of_a_pack_and_of_a_parser_are_found_by_name() {
    let file = "# a comment\nCODE [A-Z]+\nLINE %{CODE:code}-%{INT:number:int}\n\nCODE [a-z]+\nnot-a-name x\n";
    let (patterns, problems) = Patterns::new([("patterns/shop", file)]);
    assert_eq!(problems.len(), 1);
    assert!(problems[0].to_string().starts_with("patterns/shop:5: the pattern CODE is defined twice"));
    let shared = patterns.scope();
    assert_eq!(fields("^%{LINE}$", &shared, "AB-12"), pairs(&[("code", "AB"), ("number", "12")]));
    let own = BTreeMap::from([("CODE".to_owned(), "[0-9]+".to_owned())]);
    let within = shared.within(&own);
    assert_eq!(fields("^%{LINE}$", &within, "34-12"), pairs(&[("code", "34"), ("number", "12")]));
}

#[test]
fn an_outer_pattern_sets_the_field_that_both_name() {
    let (patterns, _) = Patterns::new([("a", "INNER %{WORD:name}-%{WORD:rest}")]);
    let found = fields("%{INNER:name}", &patterns.scope(), "a-b");
    assert_eq!(found, pairs(&[("name", "a-b"), ("rest", "b")]));
}

#[test]
fn wrong_patterns_are_refused() {
    let deep: String = (0..40).map(|n| format!("L{n} %{{L{}}}%{{L{}}}\n", n + 1, n + 1)).collect();
    let (patterns, _) = Patterns::new([("a", "SELF a%{SELF}\nLOOP %{POOL}\nPOOL %{LOOP}"), ("b", &deep)]);
    for (pattern, expected) in [
        ("%{MISSING:x}", "there is no pattern MISSING"),
        ("%{SELF:x}", "refers to itself"),
        ("%{LOOP}", "refers to itself"),
        ("%{L0}", "refers to itself, or to others"),
        ("(%{INT:x}", "unclosed group"),
        ("(%{GREEDYDATA:x}{900}){900}", "too large"),
    ] {
        let error = Grok::new(pattern, &patterns.scope()).unwrap_err();
        assert!(error.contains(expected), "{pattern}: {error}");
    }
    assert_eq!(fields("%{INT}", &patterns.scope(), "1"), None, "it names no field");
}
