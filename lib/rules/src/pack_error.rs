//! The error of a refused pack.

/// Why a pack is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}: {what}")]
pub struct PackError {
    /// The path of the file in the pack, or the name of the pack.
    pub file: String,
    pub what: String,
}
