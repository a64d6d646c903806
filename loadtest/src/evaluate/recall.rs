//! The share of attacks that were found.

use serde::Serialize;

/// Number of captures with an attack, and of those in which it was found.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Recall {
    pub files: usize,
    pub found: usize,
}
