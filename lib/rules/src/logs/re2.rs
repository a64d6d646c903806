//! Regular expressions in the syntax of RE2, in which `CrowdSec`'s rules are written.
//!
//! The crate `regex` reads nearly the same syntax. What differs is rewritten: `\d`, `\w`, `\s` and `\b` are ASCII; a
//! `{` that opens no count and a `[` within a class stand for themselves. Both take time that is linear in the length
//! of the text.

use regex::{Regex, RegexBuilder};
use regex_syntax::{
    ParserBuilder,
    hir::{Class, Hir, HirKind},
};
use std::sync::OnceLock;

/// Most bytes of a pattern after its references were replaced. The largest one of Debian's patterns has 40 KiB.
pub(super) const MAX_PATTERN: usize = 256 << 10;
/// Most bytes of a compiled pattern.
const MAX_COMPILED: usize = 10 << 20;
/// Most states of a pattern, roughly. So many fit into [`MAX_COMPILED`].
const MAX_STATES: u64 = 60_000;
/// Deepest nesting of groups and repetitions.
const MAX_NESTING: u32 = 200;

/// Replaces references such as `%{WORD:verb}`.
pub(super) trait References {
    /// Writes the pattern for which the text between the braces stands. Returns false if it is no reference.
    fn expand(&mut self, reference: &str, output: &mut String) -> Result<bool, String>;
}

/// A pattern without references.
impl References for () {
    fn expand(&mut self, _: &str, _: &mut String) -> Result<bool, String> {
        Ok(false)
    }
}

/// Writes a pattern in the syntax of the crate `regex`. Its groups capture nothing.
///
/// Errors: the pattern is too long, or is wrong in a way that `regex` would not notice.
pub(super) fn translate(
    pattern: &str,
    references: &mut impl References,
    output: &mut String,
) -> Result<(), String> {
    let mut rest = pattern;
    while let Some(first) = rest.chars().next() {
        if output.len() > MAX_PATTERN {
            return Err(format!("the pattern has more than {} KiB", MAX_PATTERN >> 10));
        }
        rest = behind(rest, first);
        rest = match first {
            '\\' => escape(rest, output)?,
            '[' => class(rest, output)?,
            '(' => group(rest, output),
            '{' => count(rest, output),
            '%' => match rest.strip_prefix('{').and_then(|inner| inner.split_once('}')) {
                Some((reference, after)) if references.expand(reference, output)? => after,
                _ => {
                    output.push('%');
                    rest
                }
            },
            _ => {
                output.push(first);
                rest
            }
        };
    }
    Ok(())
}

/// Parses a translated pattern.
///
/// Errors: its syntax is wrong, or it has too many states.
pub(super) fn parse(translated: &str) -> Result<Hir, String> {
    let parsed = ParserBuilder::new().nest_limit(MAX_NESTING).build().parse(translated);
    let hir = parsed.map_err(|error| last_line(&error.to_string()))?;
    if states(&hir) > MAX_STATES {
        return Err("the pattern is too large once its repetitions are written out".to_owned());
    }
    Ok(hir)
}

/// Compiles a translated pattern.
///
/// Errors: as of [`parse`].
pub(super) fn compile(translated: &str) -> Result<Regex, String> {
    let built = RegexBuilder::new(translated).size_limit(MAX_COMPILED).nest_limit(MAX_NESTING).build();
    built.map_err(|error| last_line(&error.to_string()))
}

/// A pattern that is compiled for the first text. Most patterns of a pack are about programs that a host does not run,
/// and coordinators only check them.
#[derive(Debug, Clone)]
pub(super) struct LazyRegex {
    translated: String,
    compiled: OnceLock<Option<Regex>>,
}

impl LazyRegex {
    /// Takes a translated pattern that [`parse`] accepts.
    pub(super) const fn new(translated: String) -> Self {
        Self { translated, compiled: OnceLock::new() }
    }

    /// Returns the compiled pattern, or `None` if that failed.
    pub(super) fn get(&self) -> Option<&Regex> {
        self.compiled.get_or_init(|| compile(&self.translated).ok()).as_ref()
    }

    pub(super) fn is_match(&self, text: &str) -> bool {
        self.get().is_some_and(|regex| regex.is_match(text))
    }
}

/// Translates and checks a pattern without references.
///
/// Errors: as of [`translate`] and [`parse`].
pub(super) fn read_plain(pattern: &str) -> Result<LazyRegex, String> {
    let mut translated = String::new();
    translate(pattern, &mut (), &mut translated)?;
    parse(&translated)?;
    Ok(LazyRegex::new(translated))
}

/// Reads a text in which `*` stands for any characters and `?` for one of them.
///
/// Errors: as of [`parse`].
pub(super) fn read_wildcards(text: &str) -> Result<LazyRegex, String> {
    let mut pattern = String::from("^(?s:");
    for character in text.chars() {
        match character {
            '*' => pattern.push_str(".*"),
            '?' => pattern.push('.'),
            _ => pattern.push_str(&regex::escape(character.encode_utf8(&mut [0; 4]))),
        }
    }
    pattern.push_str(")$");
    parse(&pattern)?;
    Ok(LazyRegex::new(pattern))
}

/// Errors of patterns show the pattern first, and say what is wrong in their last line.
fn last_line(message: &str) -> String {
    let line = message.lines().last().unwrap_or_default().trim();
    line.strip_prefix("error: ").unwrap_or(line).to_owned()
}

/// Returns roughly how many states a pattern has when it is compiled.
fn states(hir: &Hir) -> u64 {
    let of_parts = || hir.kind().subs().iter().map(states).fold(1, u64::saturating_add);
    match hir.kind() {
        HirKind::Literal(literal) => literal.0.len() as u64,
        // Each range of characters needs up to four states, one for each byte.
        HirKind::Class(Class::Unicode(class)) => 4 * class.ranges().len() as u64,
        HirKind::Repetition(repetition) => {
            let times = repetition.max.unwrap_or(repetition.min).max(1);
            of_parts().saturating_mul(times.into())
        }
        _ => of_parts(),
    }
}

/// Returns what follows the first character.
fn behind(text: &str, first: char) -> &str {
    text.get(first.len_utf8()..).unwrap_or_default()
}

/// Writes a character that stands for itself.
fn push_literal(character: char, output: &mut String) {
    if regex_syntax::is_meta_character(character) {
        output.push('\\');
    }
    output.push(character);
}

/// Returns the characters of `\d`, `\w` and `\s` as they are written in a class.
fn ascii_class(letter: char) -> Option<&'static str> {
    match letter.to_ascii_lowercase() {
        'd' => Some("0-9"),
        'w' => Some("0-9A-Za-z_"),
        's' => Some("\\t\\n\\x0c\\r "),
        _ => None,
    }
}

/// Returns a class such as `[0-9]` or `[^0-9]`.
fn whole_class(letter: char) -> Option<String> {
    let negation = if letter.is_ascii_uppercase() { "^" } else { "" };
    ascii_class(letter).map(|characters| format!("[{negation}{characters}]"))
}

/// Writes what follows a backslash, and returns the rest.
fn escape<'a>(rest: &'a str, output: &mut String) -> Result<&'a str, String> {
    let first = rest.chars().next().ok_or("the pattern ends with a backslash")?;
    let rest = behind(rest, first);
    match first {
        'b' => output.push_str("(?-u:\\b)"),
        'Q' => {
            let (literal, rest) = rest.split_once("\\E").unwrap_or((rest, ""));
            literal.chars().for_each(|character| push_literal(character, output));
            return Ok(rest);
        }
        'x' | 'p' | 'P' => return Ok(code(first, rest, output)),
        _ => match whole_class(first) {
            Some(class) => output.push_str(&class),
            // The crate `regex` knows the others, or says that they are wrong.
            None if first.is_ascii_alphanumeric() => output.extend(['\\', first]),
            None => push_literal(first, output),
        },
    }
    Ok(rest)
}

/// Writes the start of an escape that may have braces, such as `\x{e9}` or `\p{Greek}`, and returns the rest.
fn code<'a>(kind: char, rest: &'a str, output: &mut String) -> &'a str {
    output.extend(['\\', kind]);
    match rest.strip_prefix('{').and_then(|inner| inner.split_once('}')) {
        Some((inner, rest)) => {
            output.extend(["{", inner, "}"]);
            rest
        }
        None => rest,
    }
}

/// Writes the start of a group without its name, and returns the rest.
fn group<'a>(rest: &'a str, output: &mut String) -> &'a str {
    let Some(kind) = rest.strip_prefix('?') else {
        output.push_str("(?:");
        return rest;
    };
    let is_name = |inner: &&str| !inner.starts_with(['=', '!']);
    let named = kind.strip_prefix("P<").or_else(|| kind.strip_prefix('<').filter(is_name));
    match named.and_then(|inner| inner.split_once('>')) {
        Some((_, rest)) => {
            output.push_str("(?:");
            rest
        }
        None => {
            output.push_str("(?");
            kind
        }
    }
}

/// Writes a count such as `{2,5}`, or a brace that stands for itself, and returns the rest.
fn count<'a>(rest: &'a str, output: &mut String) -> &'a str {
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_count = |inner: &str| {
        let (least, most) = inner.split_once(',').unwrap_or((inner, ""));
        !least.is_empty() && is_number(least) && is_number(most)
    };
    match rest.split_once('}') {
        Some((inner, rest)) if is_count(inner) => {
            output.extend(["{", inner, "}"]);
            rest
        }
        _ => {
            output.push_str("\\{");
            rest
        }
    }
}

/// A part of a class in brackets.
enum ClassItem {
    Character(char),
    /// Several characters, as they are written.
    Set(String),
}

/// Writes a class behind its opening bracket, and returns the rest.
fn class<'a>(rest: &'a str, output: &mut String) -> Result<&'a str, String> {
    output.push('[');
    let mut rest = rest;
    if let Some(after) = rest.strip_prefix('^') {
        output.push('^');
        rest = after;
    }
    let mut is_first = true;
    loop {
        if let Some(after) = rest.strip_prefix(']').filter(|_| !is_first) {
            output.push(']');
            return Ok(after);
        }
        is_first = false;
        let (item, after) = class_item(rest)?;
        rest = after;
        match item {
            ClassItem::Set(set) => output.push_str(&set),
            ClassItem::Character(low) => {
                push_literal(low, output);
                let end = rest.strip_prefix('-').filter(|end| !end.is_empty() && !end.starts_with(']'));
                if let Some(end) = end {
                    let (ClassItem::Character(high), after) = class_item(end)? else {
                        return Err("a range in brackets ends with a set of characters".to_owned());
                    };
                    output.push('-');
                    push_literal(high, output);
                    rest = after;
                }
            }
        }
    }
}

/// Reads one part of a class, and returns it with the rest.
fn class_item(rest: &str) -> Result<(ClassItem, &str), String> {
    let first = rest.chars().next().ok_or("the pattern has a `[` without its `]`")?;
    let named = rest.strip_prefix("[:").and_then(|inner| inner.split_once(":]"));
    if let Some((name, rest)) = named {
        return Ok((ClassItem::Set(format!("[:{name}:]")), rest));
    }
    let rest = behind(rest, first);
    if first != '\\' {
        return Ok((ClassItem::Character(first), rest));
    }
    let escaped = rest.chars().next().ok_or("the pattern ends with a backslash")?;
    let rest = behind(rest, escaped);
    let character = match escaped {
        'n' => '\n',
        't' => '\t',
        'r' => '\r',
        'f' => '\x0c',
        'v' => '\x0b',
        'a' => '\x07',
        'x' => return hexadecimal(rest),
        'p' | 'P' => {
            let mut set = String::new();
            let mut rest = code(escaped, rest, &mut set);
            if let Some(letter) = rest.chars().next().filter(|_| !set.ends_with('}')) {
                set.push(letter);
                rest = behind(rest, letter);
            }
            return Ok((ClassItem::Set(set), rest));
        }
        _ => match (ascii_class(escaped), whole_class(escaped)) {
            (Some(_), Some(class)) if escaped.is_ascii_uppercase() => {
                return Ok((ClassItem::Set(class), rest));
            }
            (Some(characters), _) => return Ok((ClassItem::Set(characters.to_owned()), rest)),
            _ if escaped.is_ascii_alphanumeric() => {
                return Err(format!("`\\{escaped}` has no meaning in brackets"));
            }
            _ => escaped,
        },
    };
    Ok((ClassItem::Character(character), rest))
}

/// Reads the number of a character behind `\x`: two digits, or any number in braces.
fn hexadecimal(rest: &str) -> Result<(ClassItem, &str), String> {
    let in_braces = rest.strip_prefix('{').and_then(|inner| inner.split_once('}'));
    let (digits, rest) = in_braces.or_else(|| rest.split_at_checked(2)).unwrap_or_default();
    let character = u32::from_str_radix(digits, 16).ok().and_then(char::from_u32);
    let character = character.ok_or("`\\x` needs the number of a character in hexadecimal digits")?;
    Ok((ClassItem::Character(character), rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn patterns_mean_the_same_as_in_re2() {
        for (pattern, matching, other) in [
            (r"^\d+$", "12", "\u{661}"),
            (r"^\w+$", "a_1", "\u{e9}"),
            (r"^\S$", "\u{e9}", " "),
            (r"a\b", "a\u{e9}", "ab"),
            (r"^\${js}$", "${js}", "$js"),
            (r"^a{2}{x}$", "aa{x}", "aax"),
            (r"^a{,2}$", "a{,2}", "aa"),
            (r"^[^[\]]+$", "ab", "a[b"),
            (r"^[]a]+$", "a]", "b"),
            (r"^[\w-.]+$", "a-.b", "a,b"),
            (r"^[&&~~a]+$", "&~a", "b"),
            (r"^[+--]$", ",", "*"),
            (r"^[[:alpha:]\d]+$", "a1", "-"),
            (r"^[\x41-C\]]+$", "B]", "D"),
            (r"^(?P<path>/.*php)?(?i)X$", "/a.phpx", "/a.phpy"),
            (r"^\<\/\_\-$", "</_-", "/_-"),
            (r"^\Qa.b\E.$", "a.bc", "axbc"),
            (r"^%{x}$", "%{x}", "%x"),
        ] {
            let regex = read_plain(pattern).unwrap_or_else(|error| panic!("{pattern}: {error}"));
            assert!(regex.is_match(matching), "{pattern} and {matching:?}");
            assert!(!regex.is_match(other), "{pattern} and {other:?}");
        }
    }

    #[test]
    fn wrong_and_exploding_patterns_are_refused() {
        for (pattern, expected) in [
            ("(a", "unclosed group"),
            ("a)", "unopened group"),
            ("[a", "without its `]`"),
            ("a\\", "backslash"),
            ("(?=a)", "look-around"),
            ("(a{1000}){1000}", "too large"),
            ("((((a{50}){50}){50}){50}){50}", "too large"),
        ] {
            let error = read_plain(pattern).unwrap_err();
            assert!(error.contains(expected), "{pattern}: {error}");
        }
        assert!(read_plain(&"(".repeat(10_000)).is_err());
        assert!(read_plain(&"a".repeat(MAX_PATTERN + 2)).unwrap_err().contains("256 KiB"));
    }

    proptest! {
        #[test]
        fn any_pattern_is_compiled_or_refused(pattern in "([a{}(),\\[\\]^$.*+?|%-]|\\\\[dDwWsSbxQpE1n<]|[0-9]){0,20}") {
            if let Ok(regex) = read_plain(&pattern) {
                prop_assert!(regex.get().is_some(), "it was accepted and cannot be compiled");
            }
        }
    }
}
