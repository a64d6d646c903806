//! Expressions as parsers and scenarios have them.

use super::*;
use crate::logs::{Alert, LineInput};
use netguard_core::time::Timestamp;
use proptest::prelude::*;

const TEXT: &str = r#"{"user": "anna", "status": 401, "ip": null, "roles": ["a", "b"], "request": {"headers": {"Agent": ["curl"]}}}"#;

fn event(fields: &[(Section, &str, &str)]) -> Event {
    let at = Timestamp::from_secs(1_700_000_000);
    let line =
        LineInput { text: TEXT.as_bytes(), at, program: "shop", log_path: "/var/log/shop", known: None };
    let mut event = Event::from_line(&line);
    fields.iter().for_each(|(section, name, value)| event.set_text(*section, &Name::new(name), value));
    event
}

fn shop() -> Event {
    event(&[
        (Section::Parsed, "request", "/Shop/Cart.php"),
        (Section::Parsed, "empty", ""),
        (Section::Meta, "http_path", "/a/../etc/passwd"),
        (Section::Meta, "http_status", "404"),
        (Section::Meta, "log_type", "http_access-log"),
    ])
}

fn files() -> DataFiles {
    let mut files = DataFiles::default();
    files.insert("paths.txt", b"../etc\n.GIT\n");
    files.insert("agents.txt", b"(?i)^curl/\\d\n");
    files.insert("networks.txt", b"192.0.2.9/25\n198.51.100.1\n::/8\n2001:db8::/32\n");
    files.insert("cves.json", br#"{"uri": "/etc/", "cve": "CVE-1"}"#);
    files.insert("tags.json", br#"{"pattern": "/etc/", "tag": "linux", "type": "contains"}"#);
    files
}

fn compiled(text: &str) -> Expression {
    Expression::compile(text, &files()).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn text(text: &str, event: &Event) -> String {
    compiled(text).text(&Scope::new(event)).into_owned()
}

#[test]
fn conditions_hold_as_in_expr_lang() {
    let event = shop();
    for condition in [
        "evt.Meta.http_status == '404' && evt.Meta.http_status != \"403\"",
        "evt.Meta.http_status in ['403', '404'] and not (evt.Meta.http_path contains 'x')",
        "evt.Meta.http_path startsWith '/a' and evt.Meta.http_path endsWith 'passwd'",
        "evt.Meta.http_path not contains 'shadow' && evt.Meta.http_status not in ['200']",
        r"evt.Meta.http_path matches '^/a/\\.\\./[a-z]+/\\w+$'",
        "evt.Meta.missing == '' and 'missing' not in evt.Meta and 'empty' in evt.Parsed",
        "Match('/a*/pass??', evt.Meta.http_path) and not Match('*/pass', evt.Meta.http_path)",
        "1 + 2 * 3 == 7 and 7 % 4 == 3 and 2 ** 3 ** 0 == 2 and -2 < 1.5 and 1 / 2 == 0.5",
        "len(1..3) == 3 and [1, 2, 3][-1] == 3 and [1, 2, 3][1:] == [2, 3] and 'abc'[:2] == 'ab'",
        "any([1, 2], {# > 1}) and all([1, 2], # > 0) and none([1], {# == 2}) and one([1, 2], # == 1)",
        "count([1, 2, 3], # >= 2) == 2 and map([1, 2], {# * 2}) == [2, 4] and filter([1, 2], # != 1) == [2]",
        "find([1, 2, 3], # > 1) == 2 and findLast([1, 2, 3], # > 1) == 3 and findIndex([1], # > 1) == nil",
        "let a = 2; let b = a + 1; any([3], {let c = #; c == b})",
        "if (evt.Meta.http_status == '200') { false } else if (true) { true } else { false }",
        "{a: 1, 'b': 2}['b'] == 2 and {a: 1}.a == 1 and 'a' in {a: 1}",
        "(nil ?? 1) == 1 and ('x' | upper()) == 'X' and ([2, 1] | any(# == 1))",
        "false ? false : true ? true : false",
        "evt.Time.Hour() == 22 and evt.Time.Weekday().String() == 'Tuesday' and evt.GetType() == 'log'",
        "now() - duration('1h') < evt.Time && duration('90s') == duration('1m30s')",
        "evt.Line.Labels.type == 'shop' and evt.Line.Src endsWith '/shop' and evt.Line.Module == 'file'",
    ] {
        assert!(compiled(condition).is_true(&Scope::new(&event)), "{condition}");
    }
}

#[test]
fn functions_of_the_hub_give_their_values() {
    let event = shop();
    for (expression, expected) in [
        ("Upper(evt.Parsed.request) + '-' + Lower('\u{c9}')", "/SHOP/CART.PHP-\u{e9}"),
        ("Split('a:b:c', ':')[-1] + Split('a', ':')[0]", "ca"),
        ("TrimPrefix(TrimSuffix('[::1]', ']'), '[')", "::1"),
        ("TrimSpace('  a b ') + trimSuffix('x,', ',')", "a bx"),
        ("'192.0.2.1:80'[:lastIndexOf('192.0.2.1:80', ':')]", "192.0.2.1"),
        ("Sprintf('%v is %.1f%%', 'x', 2)", "x is 2.0%"),
        ("int('42') + int(1.9)", "43"),
        ("float('1.5') > 1", "true"),
        ("QueryUnescape('a%2Fb+c') + PathUnescape('%2e+') + PathUnescape('%zz')", "a/b c.+%zz"),
        ("JsonExtract(evt.Line.Raw, 'request.headers.Agent[0]')", "curl"),
        ("JsonExtract(evt.Line.Raw, 'status')", "401"),
        ("JsonExtractUnescape('{\"log\": \"a\\\\nb\"}', 'log')", "a\nb"),
        ("filter(JsonExtractSlice(evt.Line.Raw, 'roles'), {# != 'a'})[0]", "b"),
        ("XMLGetNodeValue('<a><b c=\"1\">x</b></a>', '/a/b[1]')", "x"),
        ("XMLGetAttributeValue('<a><b c=\"1\">x</b></a>', '/a/b', 'c')", "1"),
        ("IpToRange('2001:db8::1', '/64')", "2001:db8::/64"),
        ("IpInRange('192.0.2.9', '192.0.2.0/24') && !IpInRange('x', '192.0.2.0/24')", "true"),
        ("IsIP('::1') && IsIPV6('::1') && !IsIPV6('127.0.0.1') && !IsIP('a')", "true"),
        ("len('ab') + len(['a'])", "3"),
        ("evt.GetMeta('http_status') + evt.Meta['http_status']", "404404"),
        ("LookupFile(evt.Meta.http_path, 'tags.json')", "linux"),
        ("RegexpInFile('CURL/8', 'agents.txt')", "true"),
        ("int(Distance('52.5', '13.4', '48.9', '2.4')) > 850 && Distance('0', '0', '1', '1') == 0", "true"),
        ("ParseUnix('1700000000.5')", "2023-11-14T22:13:20Z"),
        ("B64Decode('YWI=')", "ab"),
        ("nil", ""),
        ("['a']", ""),
    ] {
        assert_eq!(text(expression, &event), expected, "{expression}");
    }
}

#[test]
fn json_read_by_an_expression_is_available_at_once_and_later() {
    let event = shop();
    let filter = "UnmarshalJSON(evt.Line.Raw, evt.Unmarshaled, 'shop') in ['', nil] && evt.Unmarshaled.shop.user == 'anna'";
    assert!(compiled(filter).is_true(&Scope::new(&event)));
    for (expression, expected) in [
        ("evt.Unmarshaled.shop.status in [401, '401']", "true"),
        ("evt.Unmarshaled.shop.ip == nil and evt.Unmarshaled.other == nil", "true"),
        ("evt.Unmarshaled.shop.session?.id ?? 'none'", "none"),
        ("evt.Unmarshaled.shop.request?.headers['Agent'][0]", "curl"),
        ("get(evt.Unmarshaled.shop.request.headers, 'X') != nil ? 'x' : nil", ""),
        ("evt.Unmarshaled.shop.session.id != 'x'", ""),
        ("any(evt.Unmarshaled.shop.roles, {# == 'b'})", "true"),
    ] {
        assert_eq!(text(expression, &event), expected, "{expression}");
    }
    assert!(!compiled("UnmarshalJSON('{', evt.Unmarshaled, 'x') == nil").is_true(&Scope::new(&event)));
    assert!(compiled("ParseKV('a=1 b=', evt.Unmarshaled, 'kv') == nil").is_true(&Scope::new(&event)));
    assert!(compiled("ParseKV('c=\"2 3\"', evt.Unmarshaled, 'kv') == nil").is_true(&Scope::new(&event)));
    assert_eq!(text("evt.Unmarshaled.kv.a + evt.Unmarshaled.kv.c + evt.Unmarshaled.kv.x", &event), "12 3");
}

#[test]
fn a_text_is_compared_with_all_lines_of_a_file() {
    for (condition, path, expected) in [
        ("any(File('paths.txt'), {evt.Meta.http_path contains #})", "/a/../etc/", true),
        ("any(File('paths.txt'), {evt.Meta.http_path contains #})", "/a/.git/", false),
        ("any(File('paths.txt'), {Lower(evt.Meta.http_path) contains Lower(#)})", "/a/.Git/", true),
        ("any(File('paths.txt'), {evt.Meta.http_path endsWith #})", "/a/../etc", true),
        ("any(File('paths.txt'), {evt.Meta.http_path endsWith #})", "/a/../etc/", false),
        ("any(File('paths.txt'), {len(#) > 0 && evt.Meta.http_path == #})", ".GIT", true),
        ("evt.Meta.http_path in File('paths.txt')", ".GIT", true),
        ("any(File('agents.txt'), {evt.Meta.http_path matches #})", "CURL/8", true),
        ("any(File('agents.txt'), {Lower(evt.Meta.http_path) matches Lower(#)})", "a curl/8", false),
    ] {
        let event = event(&[(Section::Meta, "http_path", path)]);
        assert_eq!(compiled(condition).is_true(&Scope::new(&event)), expected, "{condition} for {path}");
    }
    let set = "any(File('cves.json'), { evt.Meta.http_path contains JsonExtract(#, 'uri') ? evt.SetMeta('cve', JsonExtract(#, 'cve')) : false })";
    let event = shop();
    assert!(compiled(set).is_true(&Scope::new(&event)));
    assert_eq!(event.meta("cve"), "CVE-1");
}

#[test]
fn an_address_is_compared_with_all_networks_of_a_file() {
    let inside = ["192.0.2.127", "::ffff:192.0.2.1", "2001:db8::7", "1::1"];
    let outside = ["192.0.2.128", "198.51.100.1", "2001:db9::7", "x"];
    for guard in ["", "len(#) > 0 &&"] {
        let condition =
            compiled(&format!("any(File('networks.txt'), {{{guard} IpInRange(evt.Meta.ip, #)}})"));
        assert!(!condition.node.all(&|node| !matches!(node, Node::Finds(..))), "the file is compiled");
        for address in inside.iter().chain(&outside) {
            let event = event(&[(Section::Meta, "ip", address)]);
            assert_eq!(condition.is_true(&Scope::new(&event)), inside.contains(address), "{address}");
        }
    }
}

#[test]
fn conditions_of_buckets_see_their_events() {
    let queue = [
        event(&[(Section::Meta, "exe", "/usr/bin/base64")]),
        event(&[(Section::Meta, "exe", "/bin/sh")]),
        shop(),
    ];
    let last = shop();
    let scope = Scope::new(&last).with_queue(&queue);
    for condition in [
        "any(queue.Queue, {.Meta.exe == '/usr/bin/base64'}) and any(queue.Queue, {#.Meta.exe matches '^/bin/(sh|bash)$'})",
        "len(queue.Queue) >= 3 && MedianInterval(map(queue.Queue[-2:], {#.Time})) < duration('10m')",
        "queue.Queue[0].Meta.exe != queue.Queue[-1].Meta.exe",
    ] {
        assert!(compiled(condition).is_true(&scope), "{condition}");
    }
    let alert = Alert {
        scenario: "a/b".to_owned(),
        ip: "192.0.2.1".to_owned(),
        events: queue.to_vec(),
        ..Alert::default()
    };
    let overflow = Event::overflow(alert, Timestamp::default());
    let postoverflow = "evt.Overflow.Alert.GetScenario() == 'a/b' && evt.Overflow.Alert.Source.IP == '192.0.2.1' && \
                        any(evt.Overflow.Alert.Events, {.GetMeta('exe') in ['/bin/sh']}) && evt.GetType() == 'overflow'";
    assert!(compiled(postoverflow).is_true(&Scope::new(&overflow)));
}

#[test]
fn a_rule_says_which_values_it_needs() {
    let required = |text: &str| compiled(text).required_values("Meta.log_type");
    let texts = |texts: &[&str]| Some(texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>());
    for (condition, expected) in [
        ("evt.Meta.log_type == 'a' && evt.Meta.x == 'y'", texts(&["a"])),
        ("evt.Meta.x == 'y' && evt.Meta.log_type in ['a', 'b']", texts(&["a", "b"])),
        ("evt.Meta.log_type == 'a' || evt.Meta.log_type == 'b'", texts(&["a", "b"])),
        ("evt.Meta.log_type == 'a' || evt.Meta.x == 'y'", None),
        ("evt.Meta.log_type != 'a'", None),
        ("if (evt.Meta.log_type == 'a') { evt.Meta.x == 'y' } else { false }", texts(&["a"])),
        ("let x = 'y'; 'a' == evt.Meta.log_type && evt.Meta.x == x", texts(&["a"])),
    ] {
        assert_eq!(required(condition), expected, "{condition}");
    }
    let expression = compiled("evt.Enriched.reverse_dns endsWith '.x' || len(queue.Queue) > 1");
    assert!(
        expression.reads("evt.Enriched.reverse_dns")
            && expression.reads("queue")
            && !expression.reads("evt.Meta")
    );
}

#[test]
fn only_the_program_of_a_line_is_needed_to_leave_out_most_parsers() {
    let (program, probe) = (Name::new("program"), event(&[(Section::Parsed, "program", "nginx")]));
    for (filter, expected) in [
        ("evt.Parsed.program == 'sshd'", true),
        ("Lower(evt.Parsed.program) in ['sshd'] && evt.Meta.x == 'y'", true),
        ("evt.Parsed.program startsWith 'nginx' && evt.Meta.x == 'y'", false),
        ("evt.Parsed.program == 'sshd' || evt.Parsed.message contains 'x'", false),
        ("evt.Meta.x == 'y'", false),
    ] {
        let excluded = compiled(filter).is_excluded_by(&probe, Section::Parsed, &program);
        assert_eq!(excluded, expected, "{filter}");
    }
}

#[test]
fn a_wrong_expression_is_refused_with_its_line() {
    let error = Expression::compile("evt.Meta.a == 'b' &&\n  Unknown(evt.Meta.c)\n", &files()).unwrap_err();
    assert_eq!(
        (error.near.as_str(), error.what.as_str()),
        ("Unknown(evt.Meta.c)", "there is no function Unknown")
    );
    for (text, expected) in [
        ("", "ends too early"),
        ("evt.Meta.a ==", "ends too early"),
        ("evt.Meta.a = 'b'", "`=` is not expected"),
        ("(evt.Meta.a", "`)` is expected"),
        ("evt.Appsec.Name == 'a'", "there is no evt.Appsec.Name"),
        ("foo == 1", "there is no variable foo"),
        ("Upper(1)", "a text is needed here, not a number"),
        ("Upper('a', 'b')", "takes 1 arguments"),
        ("evt.Meta.a == 1", "never the same type"),
        ("not evt.Meta.a contains 'b'", "true or false is needed here"),
        ("evt.Meta.a matches '('", "unclosed group"),
        ("evt.Meta.a matches evt.Meta.b", "a fixed pattern"),
        ("Match(evt.Meta.a, 'b')", "a fixed pattern"),
        ("any(File('x.txt'), {# == ''})", "the data file x.txt is missing"),
        ("LookupHost('a')", "needs CrowdSec's database or the network"),
        ("duration('ten')", "fails with these arguments"),
        ("evt.Exec('a')", "there is no method Exec"),
        ("# == 1", "`#` is not expected"),
    ] {
        let error = Expression::compile(text, &files()).unwrap_err();
        assert!(error.what.contains(expected), "{text}: {error}");
    }
    assert!(
        Expression::compile_condition("evt.Meta.a", &files()).unwrap_err().what.contains("true or false")
    );
}

#[test]
fn an_expression_cannot_take_all_memory_time_or_stack() {
    let deep = format!("{}1{}", "(".repeat(5_000), ")".repeat(5_000));
    let signs = format!("{}true", "!".repeat(5_000));
    let sums = vec!["1"; 5_000].join("+");
    for text in [&deep, &signs, &sums] {
        let error = Expression::compile(text, &files()).unwrap_err();
        assert!(error.what.contains("nested"), "{error}");
    }
    assert!(Expression::compile(&"a".repeat(MAX_BYTES + 1), &files()).is_err());
    let long = vec!["evt.Meta.a == 'b'"; 1_000].join(" || ");
    assert!(!compiled(&long).is_true(&Scope::new(&shop())), "long conditions are not deep");
    let doubled = (0..40).fold("'aa'".to_owned(), |text, n| format!("let a{n} = {text}; a{n} + a{n}"));
    let lists =
        (0..40).fold("len(a0)".to_owned(), |text, n| format!("let a{n} = [a{}, a{}]; {text}", n + 1, n + 1));
    let lists = format!("let a40 = []; {lists}");
    let copied = "let a = map(0..90000, #); any(0..90000, {len(a) < 0})";
    for text in
        ["len(0..99999999999)", "any(0..90000, {any(0..90000, {# < 0})})", copied, doubled.as_str(), &lists]
    {
        let outcome =
            Expression::compile(text, &files()).map(|expression| expression.text(&Scope::new(&shop())).len());
        assert!(outcome.is_err() || outcome == Ok(0), "{text:.50}");
    }
}

#[test]
fn a_closure_reads_a_long_text_a_limited_number_of_times() {
    let event = event(&[(Section::Parsed, "long", &"a".repeat(64 << 10))]);
    let found = |count| text(&format!("any(0..{count}, {{evt.Parsed.long startsWith 'b'}})"), &event);
    assert_eq!([found(100), found(90_000)], ["false", ""]);
}

proptest! {
    #[test]
    fn any_text_is_compiled_or_refused(
        text in "(evt\\.(Meta|Parsed|Unmarshaled)?|\\.a|queue\\.Queue|any\\(|len\\(|let a = |; |[{}()\\[\\],#?:!+*<=-]|\\.\\.|'a'|[0-9]| (in|and|contains|matches) ){0,15}",
    ) {
        if let Ok(expression) = Expression::compile(&text, &files()) {
            let event = shop();
            let scope = Scope::new(&event);
            prop_assert_eq!(expression.text(&scope), expression.text(&scope));
        }
    }
}
