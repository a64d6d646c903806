//! The modes of a policy, from off to enforcing.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How far automatic decisions go. Decisions of admins are always enforced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Evidence is not evaluated.
    Off,
    /// Evidence is scored, explained and reported as warnings, but leads to no decisions.
    Observe,
    /// Decisions are recorded and shown but not enforced, so that a new installation locks nobody out.
    #[default]
    Simulate,
    /// Decisions are enforced.
    Enforce,
}

impl Mode {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Observe => "observe",
            Self::Simulate => "simulate",
            Self::Enforce => "enforce",
        }
    }
}
