//! Says why a value does not fit its setting.

use super::{
    strict::Fault,
    tree::{Node, Position},
};
use serde::de::{self, Expected, Unexpected};
use std::fmt::Display;

/// Messages of the standard library, and the same with an example.
const EXAMPLES: [(&str, &str); 2] = [
    (
        "invalid socket address syntax",
        "expected an IP address with a port, such as 127.0.0.1:7445, 0.0.0.0:7445 or \"[::1]:7445\"",
    ),
    ("invalid IP address syntax", "expected an IP address, such as 192.0.2.7 or 2001:db8::7"),
];

/// Messages of serde, and what to do about them.
const ADVICE: [(&str, &str); 3] = [
    ("unknown field", "check the spelling and the indentation"),
    ("duplicate", "remove one of them"),
    ("missing field", "add it"),
];

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct Mismatch {
    /// The position of the innermost node that was being read.
    position: Option<Position>,
    message: String,
}

impl Mismatch {
    pub(super) fn within(self, node: &Node) -> Self {
        Self { position: self.position.or(Some(node.position)), ..self }
    }

    /// Adds the path and the line of the setting in the document `root`.
    pub(super) fn into_fault(self, root: &Node) -> Fault {
        let position = self.position.unwrap_or(root.position);
        let path = root.path_to(position).unwrap_or_default();
        let mut problem = match path.strip_prefix('.').unwrap_or(&path) {
            "" => self.message,
            path => format!("{path}: {}", self.message),
        };
        if let Some((_, advice)) = ADVICE.iter().find(|(pattern, _)| problem.contains(pattern)) {
            problem = format!("{problem}; {advice}");
        }
        Fault { line: Some(position.line), problem }
    }
}

impl de::Error for Mismatch {
    fn custom<T: Display>(message: T) -> Self {
        let message = message.to_string();
        let example = EXAMPLES.iter().find(|(terse, _)| *terse == message);
        Self { position: None, message: example.map_or(message, |(_, example)| (*example).to_owned()) }
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let found = match found {
            // An address in the wrong place may contain a credential.
            Unexpected::Str(text) if text.contains("://") => "an address".to_owned(),
            Unexpected::Str(text) => {
                format!("`{}`", netguard_core::escape::beginning(text, 80).escape_debug())
            }
            Unexpected::Unit => "no value".to_owned(),
            Unexpected::Seq => "a list".to_owned(),
            Unexpected::Map => "a section".to_owned(),
            other => other.to_string(),
        };
        Self::custom(format!("found {found}, expected {expected}"))
    }
}
