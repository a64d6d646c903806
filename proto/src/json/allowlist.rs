//! The allowlist.

use super::{RefusedEntry, format_iso};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct AllowlistEntry from entry: v1::AllowlistEntry {
        pub prefix: String,
        pub reason: String,
        /// Whether NetGuard added it by itself, as it does for coordinators and gateways.
        pub never_block: bool,
        pub added_by: String,
        pub added_at: Option<String> = format_iso(entry.added_at),
        pub added_at_us: u64 = entry.added_at,
        pub expires_at: Option<String> = format_iso(entry.expires_at),
        pub expires_at_us: u64 = entry.expires_at,
    }
}

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Allowlist {
    pub entries: Vec<AllowlistEntry>,
    pub revision: u64,
}

/// Whether a prefix can be blocked.
#[derive(Debug, Serialize, JsonSchema)]
pub struct AllowlistCheck {
    pub prefix: String,
    pub allowed: bool,
    pub because: String,
}

/// The result of adding a list.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct AllowResult {
    pub read: usize,
    pub added: u64,
    pub unchanged: u64,
    pub refused: u64,
    /// Number of decisions that were lifted.
    pub lifted: u64,
    /// The first refused entries.
    pub refusals: Vec<RefusedEntry>,
    /// How a file was read.
    #[serde(flatten)]
    #[schemars(skip)]
    pub reading: Option<netguard_core::feed::Reading>,
    pub revision: u64,
}

impl AllowlistCheck {
    #[must_use]
    pub fn new(prefix: String, checked: v1::CheckAllowlistResponse) -> Self {
        Self { prefix, allowed: checked.allowed, because: checked.because }
    }
}

impl AllowResult {
    /// Adds up the results of one request, except for its refused entries.
    pub fn add_counts(&mut self, response: &v1::ImportAllowlistResponse) {
        self.added += u64::from(response.added);
        self.unchanged += u64::from(response.unchanged);
        self.lifted += response.lifted;
        self.revision = response.revision;
    }
}
