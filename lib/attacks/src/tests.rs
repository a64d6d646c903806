mod attacks;
mod benign;
mod bodies;

use super::{
    Attack, AttackDetector, HttpRequest, PATH, TABLE, THRESHOLD,
    normalise::{EDGE, Normaliser},
    patterns::AGENT,
};
use proptest::prelude::*;

const BROWSER: &[u8] =
    b"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/124.0.0.0 Safari/537.36";

fn get(target: &[u8]) -> HttpRequest<'_> {
    HttpRequest { method: b"GET", target, host: b"www.example.org:8080", user_agent: BROWSER }
}

fn normalised(raw: &str) -> String {
    let mut normaliser = Normaliser::default();
    let (text, _) = normaliser.normalise(raw.as_bytes(), true);
    String::from_utf8_lossy(text).trim_matches('\n').to_owned()
}

#[test]
fn different_spellings_are_normalised_to_one() {
    for (raw, expected) in [
        ("%55nion+SELECT", "union select"),
        ("%2555nion%2520select", "union select"),
        ("union/**/select/*x*/1", "union select 1"),
        ("/*!50000union*/ /*!select*/", "union select"),
        ("a%00b%0d%0a%09c", "ab c"),
        ("%u002e%u002e%u2215%uff07", "..\u{fffd}'"),
        ("..%c0%af..%c1%9c%c0%ae%c0%ae%e0%80%af", "../../../"),
        ("....//....//..\\..%5c/./etc", "../../../../etc"),
        ("sleep ( 5 ) ; id", "sleep(5);id"),
        ("%%32%65%%32%65/", "../"),
        ("100% %zz %", "100% %zz %"),
    ] {
        assert_eq!(normalised(raw), expected, "{raw}");
    }
}

#[test]
fn comments_with_punctuation_are_not_skipped() {
    assert_eq!(normalised("/*<b>*/"), "/*<b>");
}

#[test]
fn patterns_are_in_normalised_form() {
    let mut normaliser = Normaliser::default();
    for text in TABLE.iter().flat_map(|(_, groups)| *groups).flat_map(|group| group.texts) {
        let bare = text.trim_matches('\n');
        let (normalised, _) = normaliser.normalise(bare.as_bytes(), false);
        let normalised = String::from_utf8_lossy(normalised);
        // Blanks at the ends are removed here, but not between words.
        assert_eq!(normalised.trim_matches(['\n', ' ']), bare.trim_matches(' '), "{text:?}");
    }
}

/// [`super::is_plain`] would otherwise skip parameters that match a pattern.
#[test]
fn no_pattern_for_parameters_is_plain() {
    use super::context::MatchContext;
    let groups = TABLE.iter().flat_map(|(_, groups)| *groups);
    for group in groups.filter(|group| group.places & !(PATH | AGENT) != 0) {
        // The required context of these patterns is never plain.
        if !matches!(group.context, MatchContext::Comparison | MatchContext::Command) {
            for text in group.texts {
                assert!(
                    !super::is_plain(text.trim_matches('\n').as_bytes()) || group.weight < THRESHOLD,
                    "{text:?}"
                );
            }
        }
    }
}

#[test]
fn the_groups_fit_into_the_bit_set_of_matches() {
    assert!(TABLE.iter().map(|(_, groups)| groups.len()).sum::<usize>() <= 64);
    assert!(TABLE.iter().zip(Attack::ALL).all(|((attack, _), expected)| *attack == expected));
}

#[test]
fn attack_sets_iterate_over_their_members() {
    let mut attacks = super::AttackSet::default();
    assert!(attacks.is_empty());
    attacks.insert(Attack::Scan);
    attacks.insert(Attack::Sqli);
    assert_eq!(attacks.names().collect::<Vec<_>>(), ["sqli", "scan"]);
    assert!(attacks.has(Attack::Sqli) && !attacks.has(Attack::Rce));
}

#[test]
fn buffers_grow_to_the_longest_request_only() {
    let mut detector = AttackDetector::new();
    let long = [b"/?a=".as_slice(), &b"%2525252525".repeat(100)].concat();
    // The two buffers are swapped, so each has to grow.
    for _ in 0..4 {
        detector.inspect(&get(&long));
    }
    let before = detector.normaliser.capacity();
    for _ in 0..100 {
        detector.inspect(&get(&long));
        detector.inspect(&get(b"/"));
    }
    assert_eq!(detector.normaliser.capacity(), before);
}

/// Generates fragments of attacks, which reach more code than random bytes.
fn fragments() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![
        prop::collection::vec(any::<u8>(), 0..8),
        prop::sample::select(vec![
            "%", "%u", "%25", "%c0", "/*", "*/", "/*!", "../", "' or ", "1=1", " and ", "(", "&", "?",
            "union", "select ", "${", "<script", "=", "\\", ";", "--", "\n",
        ])
        .prop_map(|text| text.as_bytes().to_vec()),
    ];
    prop::collection::vec(piece, 0..60).prop_map(|pieces| pieces.concat())
}

proptest! {
    #[test]
    fn any_input_is_accepted_and_judged_consistently(target in fragments(), host in fragments(), user_agent in fragments()) {
        let mut detector = AttackDetector::new();
        let request = HttpRequest { method: b"POST", target: &target, host: &host, user_agent: &user_agent };
        let first = detector.inspect(&request);
        prop_assert_eq!(detector.inspect(&request), first);
        let not_found = detector.inspect_not_found(&request);
        prop_assert!(first.iter().all(|attack| not_found.has(attack)));
    }

    /// The fast path gives the same result as full normalisation.
    #[test]
    fn simple_texts_are_normalised_like_all_others(raw in fragments(), plus_is_blank: bool) {
        let mut normaliser = Normaliser::default();
        // An escaped letter forces full normalisation.
        let (whole, _) = normaliser.normalise(&[&raw[..], b"%61"].concat(), plus_is_blank);
        let whole = whole.to_vec();
        let (text, _) = normaliser.normalise(&[&raw[..], b"a"].concat(), plus_is_blank);
        prop_assert_eq!(text, &whole[..]);
    }

    /// The number of rounds is bounded and the text never grows, so the work is linear.
    #[test]
    fn normalisation_never_lengthens_the_text(raw in fragments(), plus_is_blank: bool) {
        let mut normaliser = Normaliser::default();
        let (text, _) = normaliser.normalise(&raw, plus_is_blank);
        prop_assert!(text.len() <= raw.len() + 2);
        let within = text.strip_prefix(&[EDGE]).and_then(|text| text.strip_suffix(&[EDGE]));
        prop_assert!(within.is_some_and(|text| !text.contains(&EDGE)));
    }
}
