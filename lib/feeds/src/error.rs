//! Why a fetch failed.

use netguard_intel::UnreadableList;
use std::time::Duration;

/// A failed fetch. The last set stays.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct FetchError {
    /// What happened and what to do, on one line and without secrets.
    pub why: String,
    /// The pause that the server requests.
    pub retry_after: Option<Duration>,
}

impl FetchError {
    pub(crate) fn new(why: impl ToString) -> Self {
        Self { why: why.to_string(), retry_after: None }
    }
}

impl From<UnreadableList> for FetchError {
    fn from(error: UnreadableList) -> Self {
        Self::new(error)
    }
}
