//! Globs and regular expressions. The engine's worst case is known before each search, and counts as work.

use crate::view::View;
use regex_automata::{
    Input,
    nfa::thompson::{self, pikevm::PikeVM},
    util::captures::Captures,
};

const MAX_AUTOMATON: usize = 32 << 10;
const COMPILE_WORK: usize = 30_000;

/// A compiled pattern. One that is invalid or too large matches nothing.
pub(super) struct Pattern(Option<PikeVM>);

/// Returns a character without its meaning for the engine.
pub(super) fn literal(letter: char) -> String {
    if letter.is_ascii_alphanumeric() { letter.into() } else { format!("\\x{{{:x}}}", u32::from(letter)) }
}

/// Converts a pattern to the engine's syntax. `special` gets each character outside brackets, and whether it is escaped.
fn convert(pattern: &str, special: impl Fn(char, bool) -> Option<String>) -> String {
    let (mut letters, mut result, mut brackets) = (pattern.chars().take(MAX_AUTOMATON), String::new(), 0);
    while let Some(letter) = letters.next() {
        let escaped = if letter == '\\' && brackets == 0 { letters.next() } else { None };
        match letter {
            '[' => brackets += 1,
            ']' if brackets > 0 => brackets -= 1,
            '^' | '-' | ':' if brackets > 0 => {}
            _ => {
                let letter = escaped.unwrap_or(letter);
                result += &special(letter, escaped.is_some())
                    .filter(|_| brackets == 0)
                    .unwrap_or_else(|| literal(letter));
                continue;
            }
        }
        result.push(letter);
    }
    result
}

pub(super) fn glob_to_regex(glob: &str) -> String {
    convert(&glob.replace("[!", "[^"), |letter, escaped| match (letter, escaped) {
        ('*', false) => Some(".*".to_owned()),
        ('?', false) => Some(".".to_owned()),
        _ => None,
    })
}

pub(super) fn posix_to_regex(pattern: &str, extended: bool) -> String {
    convert(pattern, |letter, escaped| match letter {
        '.' | '*' | '^' | '$' | ',' if !escaped => Some(letter.into()),
        '(' | ')' | '{' | '}' | '|' | '+' | '?' if escaped != extended => Some(letter.into()),
        's' | 'w' | 'b' | 't' | 'n' | 'r' if escaped => Some(format!("(?-u:\\{letter})")),
        'S' if escaped => Some("[^[:space:]]".to_owned()),
        _ => None,
    })
}

impl Pattern {
    pub(super) fn new(regex: &str, view: &View<'_>) -> Self {
        let limit = thompson::Config::new().nfa_size_limit(Some(MAX_AUTOMATON));
        // Folding the case of a negated class inside another class visits all of Unicode.
        let work = COMPILE_WORK
            + 200 * regex.len()
            + if regex.contains("(?i") { regex.matches("[^").count() << 20 } else { 0 };
        Self(
            view.spend(work)
                .then(|| PikeVM::builder().thompson(limit).build(&format!("(?s){regex}")).ok())
                .flatten(),
        )
    }

    pub(super) fn glob(glob: &str, view: &View<'_>) -> Self {
        Self::new(&format!("^{}$", glob_to_regex(glob)), view)
    }

    pub(super) fn matches(&self, text: &str, view: &View<'_>) -> bool {
        self.find_all(text, view).next().is_some()
    }

    pub(super) fn find_all(&self, text: &str, view: &View<'_>) -> impl Iterator<Item = Captures> {
        let mut start = 0;
        std::iter::from_fn(move || {
            let engine = self.0.as_ref()?;
            let step = engine.get_nfa().states().len() * engine.get_nfa().group_info().slot_len();
            view.spend(step.saturating_mul(text.len().checked_sub(start)? + 4)).then_some(())?;
            let mut captures = engine.create_captures();
            engine.captures(&mut engine.create_cache(), Input::new(text).range(start..), &mut captures);
            let found = captures.get_match()?;
            start = found.end() + usize::from(found.is_empty() || found.end() == text.len());
            Some(captures)
        })
    }

    /// Replaces the first match or all, with `&` and `\1` as in `sed`.
    pub(super) fn replace(&self, text: &str, replacement: &str, all: bool, view: &View<'_>) -> String {
        let (mut result, mut end) = (String::new(), 0);
        for captures in self.find_all(text, view).take(if all { usize::MAX } else { 1 }) {
            let group = |index| captures.get_group(index).map_or(0..0, |span| span.range());
            result += &text[end..group(0).start];
            end = group(0).end;
            let mut letters = replacement.chars();
            while let Some(letter) = letters.next().filter(|_| view.spend(1 + group(0).len())) {
                match (letter, if letter == '\\' { letters.next() } else { None }) {
                    ('&', _) => result += &text[group(0)],
                    (_, Some(digit @ '0'..='9')) => result += &text[group(digit as usize - '0' as usize)],
                    (_, Some('n')) => result.push('\n'),
                    (_, escaped) => result.push(escaped.unwrap_or(letter)),
                }
            }
        }
        result + &text[end..]
    }
}
