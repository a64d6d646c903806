use super::*;
use netguard_core::{
    content::Bundle,
    web::{Attack, BodyFormat, MetConditions, RequestPart, RequestPatterns as _},
};
use proptest::prelude::*;

fn bundle(text: &str) -> Bundle {
    let mut bundle = Bundle::default();
    bundle.insert("shop.yaml", text.as_bytes().to_vec()).unwrap();
    bundle
}

fn compiled(text: &str) -> WebPatterns {
    WebPatterns::new([&WebPack::parse("shop", &bundle(text)).unwrap()], 7).unwrap()
}

/// Returns the names of the attacks in a request with these parts.
fn attacks(patterns: &WebPatterns, parts: &[(RequestPart<'_>, &str)]) -> Vec<&'static str> {
    let mut met = MetConditions::default();
    parts.iter().for_each(|(part, text)| patterns.inspect(*part, text.as_bytes(), &mut met));
    patterns.attacks(&met).iter().map(Attack::name).collect()
}

const COUPON: &str = "
patterns:
  - name: coupon-guessing
    kind: web_rce
    method: { equals: POST }
    path: { starts_with: /cart/ }
    headers: { User-Agent: { contains: [python-requests, curl/] } }
    body: { contains: code=, regex: 'code=[a-z]{2}\\d{6}$' }
";

#[test]
fn all_conditions_of_a_pattern_must_be_met() {
    let patterns = compiled(COUPON);
    let agent = RequestPart::Header(b"user-agent");
    let form = RequestPart::Body(BodyFormat::Form);
    let request = [
        (RequestPart::Method, "POST"),
        (RequestPart::Path, "/%43art/coupon"),
        (agent, "Curl/8.1"),
        (form, "x=1&code=AB123456"),
    ];
    assert_eq!(attacks(&patterns, &request), ["rce"]);
    for missing in 0..request.len() {
        let mut parts = request.to_vec();
        parts.remove(missing);
        assert!(attacks(&patterns, &parts).is_empty(), "without {:?}", request[missing]);
    }
    for (at, other) in [
        (0, (RequestPart::Method, "POSTER")),
        (1, (RequestPart::Path, "/shop/cart/")),
        (2, (RequestPart::Header(b"referer"), "curl/8.1")),
        (3, (form, "code=AB12345")),
    ] {
        let mut parts = request.to_vec();
        parts[at] = other;
        assert!(attacks(&patterns, &parts).is_empty(), "with {other:?}");
    }
}

#[test]
fn a_text_counts_at_its_position_wherever_it_occurs_before() {
    let patterns = compiled(
        "patterns:\n  - { name: backup, kind: web_scan, path: { ends_with: .bak } }\n  - { name: admin, kind: web_sqli, query: { contains: \"a b=\" } }",
    );
    assert_eq!(attacks(&patterns, &[(RequestPart::Path, "/x.bak/y.bak")]), ["scan"]);
    assert!(attacks(&patterns, &[(RequestPart::Path, "/x.bak/y")]).is_empty());
    assert_eq!(attacks(&patterns, &[(RequestPart::Query, "a+b%3D1")]), ["sqli"]);
}

/// While a pack is replaced, a request may have met conditions of the old one.
#[test]
fn conditions_of_an_earlier_set_do_not_count() {
    let pack =
        WebPack::parse("shop", &bundle("patterns: [{ name: a, kind: web_xss, path: { contains: /a/ } }]"))
            .unwrap();
    let (old, new) = (WebPatterns::new([&pack], 1).unwrap(), WebPatterns::new([&pack], 2).unwrap());
    let mut met = MetConditions::default();
    old.inspect(RequestPart::Path, b"/a/", &mut met);
    assert!(!old.attacks(&met).is_empty() && new.attacks(&met).is_empty());
}

#[test]
fn a_refused_pack_says_where_and_why() {
    let pattern = |rest: &str| format!("patterns: [{{ name: a, kind: web_xss, {rest} }}]");
    let many = |count: usize, entry: &dyn Fn(usize) -> String| {
        let entries: Vec<String> = (0..count).map(entry).collect();
        format!("patterns:\n{}", entries.join("\n"))
    };
    for (text, expected) in [
        ("patterns: [".to_owned(), "shop.yaml: "),
        ("rule: []".to_owned(), "unknown field `rule`"),
        ("patterns: []".to_owned(), "shop: it has no pattern"),
        (pattern(""), "pattern a: it has no condition"),
        (pattern("path: {}"), "pattern a: path: add a text"),
        (pattern("path: { regex: 'a+' }"), "only where that text was found"),
        (pattern("path: { contains: ab }"), "3 to 256 bytes"),
        (pattern("path: { contains: abc, regex: '(' }"), "regular expression is invalid"),
        (pattern("path: { contains: abc, regex: 'a{1000}{1000}' }"), "too large"),
        (pattern("path: { contains: abc, regex: '(?=a)' }"), "regular expression is invalid"),
        (pattern("path: { contains: abc }").replace("web_xss", "port_scan"), "kind takes one of web_sqli"),
        (pattern("path: { contains: abc }").replace("name: a", "name: A/b"), "the name of a pattern"),
        (
            many(2, &|_| "  - { name: same, kind: web_xss, path: { contains: abc } }".to_owned()),
            "two patterns same",
        ),
        (
            many(1_001, &|n| format!("  - {{ name: p{n}, kind: web_xss, path: {{ contains: /page-{n} }} }}")),
            "at most 1000 patterns",
        ),
        (
            many(101, &|n| {
                format!("  - {{ name: p{n}, kind: web_xss, path: {{ contains: abc, regex: abc }} }}")
            }),
            "at most 100 regular expressions",
        ),
        (
            pattern(&format!("path: {{ contains: [{}] }}", vec!["a".repeat(250); 4_200].join(", "))),
            "texts have more than 1 MiB",
        ),
        (
            many(20, &|n| {
                format!("  - {{ name: p{n}, kind: web_xss, path: {{ contains: {} }} }}", "a".repeat(n + 3))
            }),
            "texts end like",
        ),
    ] {
        let error = WebPack::parse("shop", &bundle(&text)).unwrap_err().to_string();
        assert!(error.contains(expected), "{text:.80}: {error}");
    }
}

proptest! {
    #[test]
    fn any_text_is_read_or_refused(text in "(patterns:|name|kind|web_rce|path|regex|contains|[\\[\\]{}:,\\-& *\n'a]){0,60}") {
        let _ = WebPack::parse("any", &bundle(&text));
    }

    #[test]
    fn any_bytes_can_be_searched(text: Vec<u8>, form: bool) {
        let patterns = compiled(COUPON);
        let format = if form { BodyFormat::Form } else { BodyFormat::Text };
        let mut met = MetConditions::default();
        patterns.inspect(RequestPart::Body(format), &text, &mut met);
        patterns.inspect(RequestPart::Path, &text, &mut met);
        prop_assert!(patterns.attacks(&met).is_empty(), "the method is missing");
    }
}

const WITH_RULE: &str = "
rules:
  - { id: old-shop, description: Requests to the old shop., threshold: 3, window_seconds: 60 }
patterns:
  - { name: cart, kind: shop/old-shop, path: { starts_with: /old-shop/ } }
  - { name: admin, kind: shop/old-shop, path: { ends_with: /admin.php } }
";

#[test]
fn a_request_matches_a_rule_of_the_pack_once() {
    let pack = WebPack::parse("shop", &bundle(WITH_RULE)).unwrap();
    assert_eq!(pack.rules().unwrap().rules().count(), 1);
    let (patterns, mut met) = (compiled(WITH_RULE), MetConditions::default());
    assert!(patterns.rules(&met).is_empty());
    patterns.inspect(RequestPart::Path, b"/old-shop/admin.php", &mut met);
    let rules = patterns.rules(&met);
    assert_eq!(rules.iter().map(|rule| rule.name()).collect::<Vec<_>>(), ["shop/old-shop"]);
    assert!(patterns.attacks(&met).is_empty());
}

#[test]
fn the_rules_of_patterns_must_be_defined_in_the_pack() {
    for (from, to, expected) in [
        ("id: old-shop", "id: new-shop", "shop/old-shop is the kind of a pattern, but not one of"),
        ("threshold: 3", "threshold: 3, subject: account", "its subject must be `source`"),
        ("threshold: 3", "threshold: 0", "threshold takes 1 to"),
        ("kind: shop/old-shop, path: { starts", "kind: old-shop, path: { starts", "kind takes one of"),
    ] {
        let error = WebPack::parse("shop", &bundle(&WITH_RULE.replace(from, to))).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
