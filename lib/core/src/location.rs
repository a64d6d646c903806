//! The country and the network of an address.
//!
//! Invariant: a location is only shown. It enters neither the ledger nor a score, so coordinators may have different
//! databases.

use serde::{Deserialize, Serialize};

/// What a database says about an address.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    /// A code of ISO 3166-1, such as `NL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub country: Option<String>,
    /// The number of the autonomous system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asn: Option<u32>,
    /// The name of the autonomous system, which its owner has chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_name: Option<String>,
}

impl Location {
    /// Returns whether nothing is known.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.country.is_none() && self.asn.is_none() && self.as_name.is_none()
    }
}
