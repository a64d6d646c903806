//! Regular expressions of the modifier `re`.

use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::{
    ParserBuilder,
    hir::literal::{ExtractKind, Extractor},
};

/// Largest compiled expression in bytes. It uses the same amount again while it runs.
const MAX_BYTES: usize = 256 << 10;

/// A regular expression, with texts of which every match contains one.
#[derive(Debug, Clone)]
pub(super) struct RegularExpression {
    compiled: Regex,
    texts: Vec<Vec<u8>>,
}

/// The flags after the modifier `re`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Flags {
    pub(super) ignores_case: bool,
    pub(super) is_multi_line: bool,
    pub(super) dot_matches_new_line: bool,
}

impl RegularExpression {
    /// Compiles an expression.
    ///
    /// Errors: it is invalid, too large, or uses look-around or back-references, whose time is unbounded.
    pub(super) fn new(pattern: &str, flags: Flags) -> Result<Self, String> {
        let compiled = RegexBuilder::new(pattern)
            .unicode(false)
            .case_insensitive(flags.ignores_case)
            .multi_line(flags.is_multi_line)
            .dot_matches_new_line(flags.dot_matches_new_line)
            .size_limit(MAX_BYTES)
            .dfa_size_limit(MAX_BYTES)
            .build();
        let compiled = compiled.map_err(|error| {
            // A syntax error has several lines, which show its position.
            let message = error.to_string();
            let last = message.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned();
            format!("the regular expression cannot be used: {last}")
        })?;
        Ok(Self { compiled, texts: texts_of(pattern) })
    }

    pub(super) fn is_match(&self, value: &[u8]) -> bool {
        self.compiled.is_match(value)
    }

    /// Returns texts in lower case, one of which every match contains. The list is empty if none can be determined.
    pub(super) fn texts(&self) -> &[Vec<u8>] {
        &self.texts
    }
}

/// Returns the texts at the start of all matches, or those at the end if they are longer.
fn texts_of(pattern: &str) -> Vec<Vec<u8>> {
    let parsed = ParserBuilder::new().unicode(false).utf8(false).build().parse(pattern);
    let Ok(expression) = parsed else { return Vec::new() };
    let sequences = [ExtractKind::Prefix, ExtractKind::Suffix]
        .map(|kind| Extractor::new().kind(kind).extract(&expression));
    let longest = sequences.iter().max_by_key(|sequence| sequence.min_literal_len());
    let texts = longest.filter(|sequence| sequence.min_literal_len() > Some(0));
    let texts = texts.and_then(|sequence| sequence.literals()).unwrap_or_default();
    texts.iter().map(|text| text.as_bytes().to_ascii_lowercase()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expression(pattern: &str) -> RegularExpression {
        RegularExpression::new(pattern, Flags::default()).unwrap()
    }

    #[test]
    fn the_texts_of_an_expression_are_in_each_match() {
        for (pattern, texts) in [
            (r"(^|\/)\.[^.\/]", vec!["/.", "."]),
            ("(GET|POST) /admin[a-z]+", vec!["get /admin", "post /admin"]),
            (".*/shell", vec!["/shell"]),
            ("[a-z]+", vec![]),
            ("a?", vec![]),
        ] {
            let mut found: Vec<_> = expression(pattern).texts().to_vec();
            found.sort();
            let mut texts: Vec<_> = texts.into_iter().map(|text| text.as_bytes().to_vec()).collect();
            texts.sort();
            assert_eq!(found, texts, "{pattern}");
        }
    }

    #[test]
    fn case_counts_unless_a_flag_ignores_it() {
        assert!(!expression("union").is_match(b"UNION"));
        let flags = Flags { ignores_case: true, ..Flags::default() };
        assert!(RegularExpression::new("union", flags).unwrap().is_match(b"\xff UNION"));
    }

    #[test]
    fn expressions_without_a_bound_are_refused_with_the_reason() {
        for (pattern, reason) in
            [("(?!a)b", "look-around"), ("(", "unclosed"), ("(a{1000}){1000}", "size limit")]
        {
            let error = RegularExpression::new(pattern, Flags::default()).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }
}
