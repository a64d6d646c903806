//! Conditions on the text around an attack pattern.

use super::normalise::{EDGE, skip_while};
use memchr::memchr;
use std::ops::Range;

/// The condition on the text around a pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MatchContext {
    /// The pattern is not part of a longer word: `select` does not match in `preselected`.
    Word,
    /// A word begins with the pattern: `/phpmyadmin` matches in `/phpMyAdmin-2.8`.
    WordStart,
    /// A shell would begin a command at the pattern.
    Command,
    /// The pattern connects a comparison of constants with a value that ended with a quote, a bracket or a
    /// number: `5 or 1=1`, `x' and 'a'='b`. Only tests for injections compare constants.
    Comparison,
    /// The pattern begins a comment directly after a value, and text follows: `1-- x`. People write a blank before a
    /// dash.
    Comment,
}

impl MatchContext {
    pub(super) fn matches(self, text: &[u8], hit: Range<usize>) -> bool {
        let (before, after) =
            (text.get(..hit.start).unwrap_or_default(), text.get(hit.end..).unwrap_or_default());
        let pattern = text.get(hit).unwrap_or_default();
        let has_boundary = |a: Option<&u8>, b: Option<&u8>| {
            !(a.is_some_and(is_word_character) && b.is_some_and(is_word_character))
        };
        let starts_word = has_boundary(before.last(), pattern.first());
        let ends_word = has_boundary(pattern.last(), after.first());
        match self {
            Self::Word => starts_word && ends_word,
            Self::WordStart => starts_word,
            Self::Command => ends_word && begins_command(before),
            Self::Comparison => starts_word && ends_word && compares_constants(before, after),
            Self::Comment => {
                before.last().is_some_and(|byte| !matches!(*byte, b' ' | b'-' | EDGE))
                    && after.first().is_some_and(u8::is_ascii_alphanumeric)
            }
        }
    }
}

fn is_word_character(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || *byte == b'_' || !byte.is_ascii()
}

fn begins_command(before: &[u8]) -> bool {
    matches!(before, [.., b';' | b'|' | b'&' | b'`'] | [.., b'$' | b'<' | b'>', b'('])
}

fn compares_constants(before: &[u8], after: &[u8]) -> bool {
    let before = before.strip_suffix(b" ").unwrap_or(before);
    let is_quoted = matches!(before, [.., b'\'' | b'"' | b'`' | b')']);
    let Some((left, rest)) = parse_constant(after, true) else { return false };
    let Some(rest) = strip_operator(rest) else { return false };
    let Some((right, _)) = parse_constant(rest, false) else { return false };
    is_quoted || (left == right && ends_with_number(before))
}

/// Returns whether the text ends with a complete number, or with an empty value: `id=5`, `/item/5`, `-1`.
fn ends_with_number(before: &[u8]) -> bool {
    let digits = before.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let rest = before.get(..before.len() - digits).unwrap_or_default();
    matches!(rest, [.., b'=']) || (digits > 0 && matches!(rest, [.., b'-' | b'/' | b',']))
}

/// Parses a number or a quoted word. Returns it without quotes, and the rest of the text. The last quote of a
/// condition may be missing, because the attacked query provides it.
fn parse_constant(text: &[u8], must_close: bool) -> Option<(&[u8], &[u8])> {
    let is_quote = |byte| matches!(byte, b'\'' | b'"');
    let text = skip_while(text, |byte| matches!(byte, b' ' | b'('));
    let bare = skip_while(text, is_quote);
    let rest = skip_while(bare, |byte| is_word_character(&byte));
    let value = bare.get(..bare.len() - rest.len()).unwrap_or_default();
    let after = skip_while(rest, is_quote);
    let is_constant = match text.len() - bare.len() {
        0 => !value.is_empty() && value.iter().all(u8::is_ascii_digit),
        1 => !must_close || after.len() < rest.len(),
        _ => true,
    };
    is_constant.then(|| (value, skip_while(after, |byte| matches!(byte, b')' | b' '))))
}

fn strip_operator(text: &[u8]) -> Option<&[u8]> {
    const OPERATORS: [&[u8]; 8] = [b"=", b"<>", b"!=", b"<", b">", b"like ", b"rlike ", b"is "];
    OPERATORS.iter().find_map(|operator| text.strip_prefix(*operator))
}

/// Returns whether a parameter contains a statement or a condition by design, as in `InfluxDB`, `ClickHouse`,
/// `ArcGIS`, Jira or OData. Injected text continues a statement, so it cannot begin with a verb.
pub(super) fn is_statement(text: &[u8]) -> bool {
    const NAMES: [&[u8]; 8] =
        [b"where", b"filter", b"$filter", b"cql_filter", b"jql", b"sql", b"soql", b"statement"];
    const VERBS: [&[u8]; 8] =
        [b"select ", b"with ", b"show ", b"explain ", b"insert ", b"update ", b"delete ", b"create "];
    let Some(equals) = memchr(b'=', text) else { return false };
    let (name, value) = text.split_at(equals);
    let name = name.strip_prefix(&[EDGE]).unwrap_or(name);
    let value = value.get(1..).unwrap_or_default();
    NAMES.contains(&name) || VERBS.iter().any(|verb| value.starts_with(verb))
}
