//! How urgent an event is.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// How urgent an event is. Ordered: a greater value is more urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Normal operation.
    Informational,
    /// A decision, or a warning about a source or service.
    Notice,
    /// A person should look at it.
    Warning,
    /// Some protection is missing until a person acts.
    Error,
    /// All protection is missing until a person acts, or a secret has leaked.
    Critical,
}

impl Severity {
    pub const ALL: [Self; 5] =
        [Self::Informational, Self::Notice, Self::Warning, Self::Error, Self::Critical];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Informational => "informational",
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Error => "error",
            Self::Critical => "critical",
        }
    }

    /// Returns the number that syslog and journald use (RFC 5424, table 2).
    #[must_use]
    pub const fn syslog_level(self) -> u8 {
        match self {
            Self::Informational => 6,
            Self::Notice => 5,
            Self::Warning => 4,
            Self::Error => 3,
            Self::Critical => 2,
        }
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Severity {
    type Err = UnknownSeverity;

    fn from_str(text: &str) -> Result<Self, UnknownSeverity> {
        Self::ALL.into_iter().find(|severity| severity.name() == text).ok_or(UnknownSeverity)
    }
}

/// A text that names no severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown severity: use informational, notice, warning, error or critical")]
pub struct UnknownSeverity;
