//! Compares a text with all lines of a data file at once.

use super::{function::parse_address, parse_prefix, value::Value};
use crate::logs::{
    DataFile,
    re2::{self, LazyRegex},
};
use aho_corasick::{AhoCorasick, Input};
use netguard_core::net::AddressSet;
use regex::Regex;
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// A search whose time depends on the length of the text, and not on the number of lines.
#[derive(Debug, Clone)]
pub(super) enum FileSearch {
    Contains(AhoCorasick),
    Starts(AhoCorasick),
    Ends(AhoCorasick),
    Equals(Vec<String>),
    Matches(Regex),
    Networks(AddressSet),
}

/// How a text is compared with the lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Contains,
    Starts,
    Ends,
    Equals,
}

impl FileSearch {
    /// Prepares a search.
    ///
    /// Errors: there are too many lines.
    pub(super) fn new(comparison: Comparison, mut lines: Vec<String>) -> Result<Self, String> {
        if comparison == Comparison::Equals {
            lines.sort_unstable();
            return Ok(Self::Equals(lines));
        }
        let lines = AhoCorasick::new(&lines).map_err(|_| "the data file has too many lines")?;
        Ok(match comparison {
            Comparison::Starts => Self::Starts(lines),
            Comparison::Ends => Self::Ends(lines),
            Comparison::Contains | Comparison::Equals => Self::Contains(lines),
        })
    }

    /// Prepares a search in which each line is a regular expression.
    ///
    /// Errors: one of them is invalid, or all together are too large.
    pub(super) fn matching<'l>(lines: impl Iterator<Item = &'l str>) -> Result<Self, String> {
        let mut together = String::new();
        for line in lines {
            let translated = translated(line)?;
            together.push_str(if together.is_empty() { "(?:" } else { "|(?:" });
            together.push_str(&translated);
            together.push(')');
        }
        if together.is_empty() {
            // Without lines, the expression has to match nothing.
            together.push_str("[^\\s\\S]");
        }
        re2::compile(&together).map(Self::Matches)
    }

    /// Prepares a search for the networks that contain an address. Lines without a prefix contain none.
    pub(super) fn networks(lines: &[Arc<str>]) -> Self {
        Self::Networks(lines.iter().filter_map(|line| parse_prefix(line)).collect())
    }

    /// Whether the comparison is true for at least one line.
    pub(super) fn finds(&self, text: &str) -> bool {
        let longest = |lines: &AhoCorasick| lines.max_pattern_len().min(text.len());
        let any = |lines: &AhoCorasick, part: &[u8], is_there: &dyn Fn(usize, usize) -> bool| {
            let found = lines.try_find_overlapping_iter(Input::new(part));
            found.is_ok_and(|mut found| found.any(|line| is_there(line.start(), line.end())))
        };
        match self {
            Self::Contains(lines) => lines.is_match(text),
            Self::Starts(lines) => {
                let start = text.as_bytes().get(..longest(lines)).unwrap_or_default();
                any(lines, start, &|start, _| start == 0)
            }
            Self::Ends(lines) => {
                let end = text.as_bytes().get(text.len() - longest(lines)..).unwrap_or_default();
                any(lines, end, &|_, after| after == end.len())
            }
            Self::Equals(lines) => lines.binary_search_by(|line| line.as_str().cmp(text)).is_ok(),
            Self::Matches(regex) => regex.is_match(text),
            Self::Networks(networks) => parse_address(text).is_some_and(|address| networks.contains(address)),
        }
    }
}

fn translated(pattern: &str) -> Result<String, String> {
    let mut translated = String::new();
    re2::translate(pattern, &mut (), &mut translated)
        .and_then(|()| re2::parse(&translated))
        .map_err(|error| format!("{pattern:?} in the data file: {error}"))?;
    Ok(translated)
}

/// A file that maps texts to other texts. Each line is a JSON object.
#[derive(Debug, Clone)]
pub(super) struct Lookup {
    equal: BTreeMap<String, String>,
    contained: AhoCorasick,
    tags_of_contained: Vec<String>,
    matching: Vec<(LazyRegex, String)>,
}

/// A line of such a file.
#[derive(Deserialize)]
struct Row {
    pattern: String,
    tag: String,
    #[serde(rename = "type")]
    kind: RowKind,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum RowKind {
    Equals,
    Contains,
    Regex,
}

impl Lookup {
    /// Parses a file.
    ///
    /// Errors: a line is invalid.
    pub(super) fn read(file: &DataFile) -> Result<Self, String> {
        let (mut equal, mut contained, mut matching) = (BTreeMap::new(), Vec::new(), Vec::new());
        let mut tags_of_contained = Vec::new();
        for line in file.lines() {
            let row: Row =
                serde_json::from_str(line).map_err(|error| format!("{line:?} in the data file: {error}"))?;
            match row.kind {
                RowKind::Equals => {
                    equal.insert(row.pattern, row.tag);
                }
                RowKind::Contains => {
                    contained.push(row.pattern);
                    tags_of_contained.push(row.tag);
                }
                RowKind::Regex => matching.push((LazyRegex::new(translated(&row.pattern)?), row.tag)),
            }
        }
        let contained = AhoCorasick::new(&contained).map_err(|_| "the data file has too many lines")?;
        Ok(Self { equal, contained, tags_of_contained, matching })
    }

    /// Returns the value for a text. The whole text takes precedence over a part of it. Returns an empty text if
    /// there is no value.
    pub(super) fn find<'a>(&'a self, text: &str) -> Value<'a> {
        let contained = || self.tags_of_contained.get(self.contained.find(text)?.pattern().as_usize());
        let matching = || self.matching.iter().find(|(regex, _)| regex.is_match(text)).map(|(_, tag)| tag);
        let tag = self.equal.get(text).or_else(contained).or_else(matching);
        Value::from(tag.map_or("", String::as_str))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::DataFiles;
    use proptest::prelude::*;

    fn file(text: &str) -> DataFiles {
        let mut files = DataFiles::default();
        files.insert("a", text.as_bytes());
        files
    }

    proptest! {
        #[test]
        fn a_search_finds_what_a_comparison_with_each_line_does(
            lines in prop::collection::vec("[ab\u{e9}]{1,3}", 0..5),
            text in "[ab\u{e9}]{0,6}",
        ) {
            type Compare = fn(&str, &str) -> bool;
            let compare: [(Comparison, Compare); 4] = [
                (Comparison::Contains, |text, line| text.contains(line)),
                (Comparison::Starts, |text, line| text.starts_with(line)),
                (Comparison::Ends, |text, line| text.ends_with(line)),
                (Comparison::Equals, |text, line| text == line),
            ];
            for (comparison, compare) in compare {
                let search = FileSearch::new(comparison, lines.clone()).unwrap();
                let expected = lines.iter().any(|line| compare(&text, line));
                prop_assert_eq!(search.finds(&text), expected, "{:?}", comparison);
            }
        }
    }

    #[test]
    fn patterns_of_a_file_are_searched_together() {
        let search = FileSearch::matching(["(?i)^curl/", "sqlmap|nikto"].into_iter()).unwrap();
        for (text, expected) in [("CURL/8", true), ("a nikto", true), ("Nikto", false), ("a curl/8", false)] {
            assert_eq!(search.finds(text), expected, "{text}");
        }
        assert!(!FileSearch::matching(std::iter::empty()).unwrap().finds(""));
        let error = FileSearch::matching(["a", "(b"].into_iter()).unwrap_err();
        assert!(error.contains("(b") && error.contains("unclosed group"), "{error}");
    }

    #[test]
    fn a_lookup_prefers_the_whole_text() {
        let text = r#"{"pattern":"/a","tag":"part","type":"contains"}
{"pattern":"/a","tag":"whole","type":"equals"}
{"pattern":"^/b[0-9]$","tag":"pattern","type":"regex"}"#;
        let lookup = Lookup::read(file(text).get("a").unwrap()).unwrap();
        for (text, expected) in [("/a", "whole"), ("x/a", "part"), ("/b1", "pattern"), ("/c", "")] {
            assert_eq!(lookup.find(text).into_field(), expected, "{text}");
        }
        assert!(Lookup::read(file("{}").get("a").unwrap()).is_err());
    }
}
