//! One regular expression of a filter.

use super::dialect::rewrite;
use fancy_regex::{Regex, RegexBuilder};
use std::ops::Range;

/// Most times that one search goes back. One without `^` does so once for each character.
const MAX_STEPS: usize = 100_000;
/// Most bytes of each automaton in an expression.
const MAX_AUTOMATON_BYTES: usize = 8 << 20;
/// The groups that have the source.
pub(super) const ADDRESSES: [&str; 5] = ["ip4", "ip6", "host", "dns", "fid"];

/// A search has reached its limit, so nothing is known about the line.
#[derive(Debug)]
pub(super) struct Undecided;

#[derive(Debug)]
pub(super) struct Pattern {
    regex: Regex,
    groups: Vec<String>,
}

/// The names and texts of the groups that took part in a match.
pub(super) type Groups<'a> = Vec<(&'a str, &'a str)>;

impl Pattern {
    pub(super) fn new(text: &str) -> Result<Self, String> {
        let (written, groups) = rewrite(text)?;
        let built = RegexBuilder::new(&written)
            .backtrack_limit(MAX_STEPS)
            .delegate_size_limit(MAX_AUTOMATON_BYTES)
            .build();
        let regex = built.map_err(|error| match error {
            fancy_regex::Error::ParseError(_, why) => why.to_string(),
            _ => "it is too large, or not valid".to_owned(),
        })?;
        Ok(Self { regex, groups })
    }

    pub(super) fn has_address(&self) -> bool {
        self.groups.iter().any(|name| ADDRESSES.contains(&name.as_str()))
    }

    pub(super) fn search<'a>(&'a self, text: &'a str) -> Result<Option<Groups<'a>>, Undecided> {
        let found = self.regex.captures(text).map_err(|_| Undecided)?;
        Ok(found.map(|found| {
            let groups = (1..).zip(&self.groups);
            groups.filter_map(|(number, name)| Some((name.as_str(), found.get(number)?.as_str()))).collect()
        }))
    }

    /// Returns the place of the first group of a match. It is empty if the group took no part.
    pub(super) fn first_group(&self, text: &str) -> Result<Option<Range<usize>>, Undecided> {
        let found = self.regex.captures(text).map_err(|_| Undecided)?;
        Ok(found.map(|found| found.get(1).map_or(0..0, |group| group.range())))
    }
}

/// Returns the groups of the first pattern that matches.
pub(super) fn search_any<'a>(
    patterns: &'a [Pattern],
    text: &'a str,
) -> Result<Option<Groups<'a>>, Undecided> {
    patterns.iter().find_map(|pattern| pattern.search(text).transpose()).transpose()
}
