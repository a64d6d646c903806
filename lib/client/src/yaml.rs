//! The one reader of settings and policies: strict about YAML's structure, and tolerant of the forms of values.
//!
//! Invariants: a form is accepted only if it has one meaning for its setting, as `yes` has for a switch. A refusal names the key
//! and the line.
//!
//! Serde's `flatten`, `tag` and `untagged` hide the types of settings, which then get neither. Where one key selects the other keys of
//! its section, as `to` does for an output, declare it as a field whose type is a plain enum with the settings of each kind.

mod dotted_keys;
mod forms;
mod mismatch;
mod setting_line;
mod strict;
mod tree;

pub use setting_line::line_of;
pub use strict::Fault;

use forms::Reader;
use serde::de::DeserializeOwned;

/// Reads `text` into `T`.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Fault> {
    let mut root = strict::parse_tree(text)?;
    dotted_keys::expand(&mut root)
        .and_then(|()| T::deserialize(Reader::new(&root)))
        .map_err(|mismatch| mismatch.into_fault(&root))
}
