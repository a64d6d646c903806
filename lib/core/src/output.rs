//! What a relay reports about an output.

use serde::{Deserialize, Serialize};

/// The activity of an output.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutputActivity {
    #[default]
    Sending,
    /// The target does not answer, or has requested a pause.
    Waiting { why: String },
    /// The output has stopped until a person solves the problem.
    Paused { why: String },
}

impl OutputActivity {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Sending => "sending",
            Self::Waiting { .. } => "waiting",
            Self::Paused { .. } => "paused",
        }
    }

    /// Returns the reason for which the output does not send, or an empty text.
    #[must_use]
    pub fn why(&self) -> &str {
        match self {
            Self::Sending => "",
            Self::Waiting { why } | Self::Paused { why } => why,
        }
    }
}
