//! Errors in a pack.

use std::fmt;

/// An item of a pack that is disabled, or has less effect than its author expects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The path of the file in the pack.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    pub what: String,
    /// Whether the parser or rule is disabled. Otherwise it is in use, and `what` names the missing part.
    pub is_off: bool,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.what)
    }
}

/// Why a parser, rule or expression cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{what}")]
pub struct ItemError {
    /// The incorrect text in the YAML file, such as an expression or a key. The report names its line. If the text
    /// is empty, the report names the first line of the document.
    pub near: String,
    pub what: String,
}

impl ItemError {
    #[must_use]
    pub fn new(near: impl Into<String>, what: impl Into<String>) -> Self {
        Self { near: near.into(), what: what.into() }
    }
}
