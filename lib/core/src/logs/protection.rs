//! How well an open port is protected.

use serde::{Deserialize, Serialize};

/// The state of a service. Those that need attention are ordered first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Protection {
    Unprotected,
    /// Nothing is known to be wrong, and no client has shown that it works.
    NotYetSeen,
    Protected,
    /// Neither the logins nor the requests of its protocol are judged.
    ScansAndFloodsOnly,
}

impl Protection {
    /// Returns the state as people read it.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Unprotected => "unprotected",
            Self::NotYetSeen => "not yet seen",
            Self::Protected => "protected",
            Self::ScansAndFloodsOnly => "scans and floods only",
        }
    }
}
