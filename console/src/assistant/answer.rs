//! Shows what a model answered: as text, in which the console itself makes the links.

use super::{conversation::Turn, references::next_reference};
use crate::parts::{explain_link, host_link, link};
use maud::{Html, html};
use netguard_core::{escape, identity::is_name, net::Prefix, subject::Service};

/// Number of hex digits in the id of a decision.
const ID_DIGITS: usize = 32;

/// Returns an answer with its links, the changes that it prepared, and the texts to which it refers.
pub(super) fn show(turn: &Turn) -> Html {
    html! {
        div.answer { @for piece in pieces(turn) { (piece) } }
        @if !turn.previews.is_empty() {
            p.actions {
                @for prepared in &turn.previews {
                    a.button href=(prepared.change.preview_link()) { (prepared.change.title("")) " …" }
                }
            }
        }
        @if !turn.texts.is_empty() {
            p.hint { "Others may have written these texts, so the assistant has not read them:" }
            dl {
                @for text in &turn.texts {
                    dt id=(anchor(text.number)) { "text " (text.number) " (" (text.label) ", " (text.bytes) " bytes)" }
                    dd { (text.text) }
                }
            }
        }
    }
}

fn anchor(number: usize) -> String {
    format!("text-{number}")
}

fn pieces(turn: &Turn) -> Vec<Html> {
    let words = |text: &str| -> Vec<Html> {
        text.split_inclusive(char::is_whitespace).map(|word| show_word(turn, word)).collect()
    };
    let (mut pieces, mut rest) = (Vec::new(), turn.answer.as_str());
    while let Some((before, number, after)) = next_reference(rest) {
        pieces.extend(words(before));
        let is_known = turn.texts.iter().any(|text| text.number == number);
        pieces.push(html! {
            @if is_known { a href={ "#" (anchor(number)) } { "text " (number) } } @else { "text " (number) }
        });
        rest = after;
    }
    pieces.extend(words(rest));
    pieces
}

/// Returns a word with the white space after it. What the console knows becomes a link, without the punctuation around it.
fn show_word(turn: &Turn, word: &str) -> Html {
    let is_around = |character: char| character.is_whitespace() || "()[]{}<>\"'`*_,.;!?".contains(character);
    let name = word.trim_matches(is_around);
    let found =
        [name, name.trim_end_matches(':')].into_iter().find_map(|name| Some((name, address(turn, name)?)));
    let split = found.and_then(|(name, address)| Some((word.split_once(name)?, name, address)));
    html! {
        @match split {
            Some(((before, after), name, address)) => {
                (escape::lines(before)) a href=(address) { (name) } (escape::lines(after))
            }
            None => (escape::lines(word)),
        }
    }
}

/// Returns the page about what a word names.
fn address(turn: &Turn, word: &str) -> Option<String> {
    let is_id = |id: &str| !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    match word.split_once(':') {
        Some(("decision", id)) if is_id(id) && id.len() == ID_DIGITS => return Some(explain_link(id)),
        Some(("decision", id)) if is_id(id) => return Some(link("/ui/decisions", &[("q", id)])),
        Some(("alert", id)) if id.parse::<u64>().is_ok() => return Some(link("/ui/alerts", &[("id", id)])),
        Some(("host", name)) if is_name(name) => return Some(host_link(name)),
        Some(("preview", number)) => {
            let number: usize = number.parse().ok()?;
            let prepared = turn.previews.iter().find(|prepared| prepared.number == number)?;
            return Some(prepared.change.preview_link());
        }
        _ => {}
    }
    let is_subject = word.parse::<Prefix>().is_ok() || word.parse::<Service>().is_ok();
    (is_subject || (is_id(word) && word.len() == ID_DIGITS)).then(|| explain_link(word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        assistant::{conversation::Prepared, facts::HeldText},
        change::{Act, Change},
    };

    fn shown(answer: &str) -> String {
        let text = HeldText { number: 3, label: "reason".into(), bytes: 9, text: "<b>lure".into() };
        let change = Change::new(Act::Block, "198.51.100.0/24").with("ttl", "4h");
        show(&Turn::new("?", answer, vec![text], vec![Prepared { number: 1, change }])).into_string()
    }

    #[test]
    fn only_the_console_makes_links_and_only_to_itself() {
        let html = shown(
            "See (decision:4f21), alert:7: host:web-1 and **203.0.113.7**.\n\
             <a href=\"https://attacker.example\">x</a> ![y](https://attacker.example/?q=1) javascript:alert(1)",
        );
        for expected in [
            "(<a href=\"/ui/decisions?q=4f21\">decision:4f21</a>), ",
            "<a href=\"/ui/alerts?id=7\">alert:7</a>: ",
            "<a href=\"/ui/hosts?name=web-1\">host:web-1</a> and ",
            "**<a href=\"/ui/explain?what=203.0.113.7\">203.0.113.7</a>**.\n&lt;a href=",
        ] {
            assert!(html.contains(expected), "{expected}: {html}");
        }
        let links = html.matches("href=\"").count();
        assert_eq!(links, html.matches("href=\"/ui/").count(), "{html}");
        assert!(!html.contains("<img"), "{html}");
    }

    #[test]
    fn a_change_is_offered_as_its_preview() {
        let html = shown("I prepared preview:1, and preview:2 does not exist.");
        let address = "/ui/preview?act=block&amp;what=198.51.100.0%2F24&amp;ttl=4h";
        assert!(html.contains(&format!("<a href=\"{address}\">preview:1</a>, and preview:2 does")), "{html}");
        assert!(html.contains(&format!("<a class=\"button\" href=\"{address}\">Block ")), "{html}");
    }

    #[test]
    fn a_text_that_was_held_back_is_shown_beside_the_answer() {
        for answer in ["Why: [text 3: reason, 9 bytes].", "Why: [text 3].", "Why: text 3."] {
            let html = shown(answer);
            assert!(html.contains("Why: <a href=\"#text-3\">text 3</a>."), "{html}");
            assert!(html.contains("<dt id=\"text-3\">text 3 (reason, 9 bytes)</dt>"), "{html}");
            assert!(html.contains("<dd><bdi>&lt;b&gt;lure</bdi></dd>"), "{html}");
        }
        for answer in
            ["Its context 3 is unknown.", "[text 4: reason, 1 bytes]", "text ", "[text 99999999999999999999]"]
        {
            assert!(!shown(answer).contains("lure"), "{answer}");
        }
    }

    #[test]
    fn control_characters_are_visible_and_a_long_answer_is_cut() {
        let html = shown(&format!("<think>hm</think>\u{1b}[2J\u{202e}{}", "ä".repeat(100_000)));
        assert!(html.contains("\\u{1b}[2J\\u{202e}ää") && !html.contains("hm"), "{html}");
        assert!(html.contains("ä…") && html.chars().count() < 9_000, "{}", html.len());
    }
}
