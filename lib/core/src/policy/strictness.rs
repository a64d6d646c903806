//! The one setting for how soon guessers and web scanners are blocked.

use crate::kind::Kind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// How soon password guessing and probes of websites lead to a block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Strictness {
    /// Allows twice as many tries.
    Gentle,
    /// A service closes at 100 points.
    #[default]
    Normal,
    /// Allows 70 % of the tries.
    Strict,
}

impl Strictness {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Gentle => "gentle",
            Self::Normal => "normal",
            Self::Strict => "strict",
        }
    }

    pub(super) fn scale(self, kind: Kind, threshold: u64) -> u64 {
        let applies =
            matches!(kind, Kind::BruteForce | Kind::PasswordSpray | Kind::WebScan | Kind::WebAttack);
        match self {
            Self::Gentle if applies => threshold.saturating_mul(2),
            Self::Strict if applies => threshold.saturating_mul(7).div_ceil(10),
            _ => threshold,
        }
    }
}

impl FromStr for Strictness {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let mut all = [Self::Gentle, Self::Normal, Self::Strict].into_iter();
        all.find(|known| known.name().eq_ignore_ascii_case(name)).ok_or("use gentle, normal or strict")
    }
}
