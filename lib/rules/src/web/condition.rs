//! A condition of a pattern on one part of a request.

use crate::one_or_many::OneOrMany;
use regex_automata::{
    Input,
    dfa::{Automaton as _, StartKind, dense},
    nfa::thompson,
    util::syntax,
};
use serde::Deserialize;
use std::sync::Arc;

/// Largest compiled regular expression in bytes.
const MAX_REGEX_BYTES: usize = 256 << 10;
/// Largest memory in bytes for compiling a regular expression.
const MAX_BUILD_BYTES: usize = 4 << 20;
/// Longest text in bytes.
const MAX_TEXT: usize = 256;
/// Shortest text that may be at any position. Shorter ones occur in nearly all requests.
const MIN_CONTAINED: usize = 3;

/// The part of a request that a condition is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Place {
    Method,
    Path,
    Query,
    /// The name of the header, in lower case.
    Header(String),
    Body,
}

/// The position that a text needs in the part of the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    Anywhere,
    Start,
    End,
    Whole,
}

/// Alternative texts, one of which has to be at this position.
#[derive(Debug, Clone)]
pub(super) struct TextTest {
    pub(super) position: Position,
    pub(super) texts: Vec<String>,
}

#[derive(Debug, Clone)]
pub(super) struct Condition {
    pub(super) place: Place,
    /// The tests for texts. There is at least one, so that the regular expression runs on few requests.
    pub(super) tests: Vec<TextTest>,
    pub(super) regex: Option<Regex>,
}

/// A regular expression as a table of states, which needs one step for each byte. Clones share the table.
#[derive(Debug, Clone)]
pub(super) struct Regex(Arc<dense::DFA<Vec<u32>>>);

impl Regex {
    fn new(pattern: &str) -> Result<Self, String> {
        let size = dense::Config::new()
            .start_kind(StartKind::Unanchored)
            .dfa_size_limit(Some(MAX_REGEX_BYTES))
            .determinize_size_limit(Some(MAX_BUILD_BYTES));
        let syntax = syntax::Config::new().unicode(false).utf8(false).case_insensitive(true);
        let states = thompson::Config::new().utf8(false).nfa_size_limit(Some(MAX_BUILD_BYTES));
        let built = dense::Builder::new().configure(size).syntax(syntax).thompson(states).build(pattern);
        built.map(|dfa| Self(Arc::new(dfa))).map_err(|error| {
            let mut why = error.to_string();
            let mut source = std::error::Error::source(&error);
            while let Some(error) = source {
                why = error.to_string();
                source = error.source();
            }
            format!("the regular expression is invalid or too large: {why}")
        })
    }

    pub(super) fn is_match(&self, text: &[u8]) -> bool {
        matches!(self.0.try_search_fwd(&Input::new(text).earliest(true)), Ok(Some(_)))
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.memory_usage()
    }
}

/// The YAML form of a condition.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ConditionEntry {
    contains: OneOrMany,
    starts_with: OneOrMany,
    ends_with: OneOrMany,
    equals: OneOrMany,
    regex: Option<String>,
}

impl ConditionEntry {
    /// Checks and compiles the condition.
    ///
    /// Errors: a description of the first error.
    pub(super) fn compile(self, place: Place) -> Result<Condition, String> {
        let mut tests = Vec::new();
        for (position, texts) in [
            (Position::Anywhere, self.contains),
            (Position::Start, self.starts_with),
            (Position::End, self.ends_with),
            (Position::Whole, self.equals),
        ] {
            let texts = texts.as_slice();
            let shortest = if position == Position::Anywhere { MIN_CONTAINED } else { 1 };
            if let Some(bad) = texts.iter().find(|text| !(shortest..=MAX_TEXT).contains(&text.len())) {
                let start: String = bad.chars().take(32).collect();
                return Err(format!("a text has {shortest} to {MAX_TEXT} bytes, unlike {start:?}"));
            }
            if !texts.is_empty() {
                tests.push(TextTest { position, texts: texts.to_vec() });
            }
        }
        if tests.is_empty() {
            return Err("add a text with `contains`, `starts_with`, `ends_with` or `equals`: a regular expression is tried \
                        only where that text was found"
                .to_owned());
        }
        let regex = self.regex.as_deref().map(Regex::new).transpose()?;
        Ok(Condition { place, tests, regex })
    }
}
