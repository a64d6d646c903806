//! The version of a cluster: the formats that its replicas store and exchange, and how they apply commands.
//!
//! Invariants: a cluster uses no newer version than the program of its oldest member supports, and never goes
//! back to an older one. Everything that `apply` does differently since some version depends on
//! [`Ledger::version`].

use super::{Ledger, Outcome, Refusal, breaker::Breaker};

/// The oldest version that this program can read: that of NetGuard 0.1.0.
pub const OLDEST_VERSION: u16 = 3;
/// The version of the previous release. A coordinator raises an older ledger to it at once.
pub const PREVIOUS_VERSION: u16 = NEWEST_VERSION - 1;
/// The newest version that this program can use.
pub const NEWEST_VERSION: u16 = 8;

/// The version of a ledger. A new ledger has the oldest one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Version(pub(super) u16);

impl Default for Version {
    fn default() -> Self {
        Self(OLDEST_VERSION)
    }
}

impl Ledger {
    /// Returns the version that the cluster uses, from [`OLDEST_VERSION`] to [`NEWEST_VERSION`].
    #[must_use]
    pub fn version(&self) -> u16 {
        self.version.0
    }

    /// Returns the random id with which the cluster began, whatever recoveries followed. It is empty if that was before
    /// version 5.
    #[must_use]
    pub fn first_id(&self) -> &str {
        &self.first_id
    }

    pub(super) fn raise_version(&mut self, to: u16) -> Result<Outcome, Refusal> {
        if to > NEWEST_VERSION {
            // Replicas store this text, so it must not depend on the program that refuses.
            return Err(Refusal::BadValue {
                what: "a cluster's version".to_owned(),
                takes: "a version that the programs of all coordinators know".to_owned(),
            });
        }
        if to <= self.version.0 {
            return Ok(Outcome::Unchanged);
        }
        // A new cluster raises its version right after the command that initialises it.
        if to >= 5 && self.version.0 == OLDEST_VERSION && self.audit_last() <= 1 {
            self.first_version = Some(to);
            self.first_id.clone_from(&self.id);
        }
        if to >= 7 && self.version.0 < 7 {
            self.suspects.since = self.now;
        }
        if to >= 8 {
            self.breaker = Breaker::default();
        }
        self.version = Version(to);
        self.derive_policy();
        if self.decisions().next().is_none() && self.tokens().next().is_none() {
            // No expiry exists yet that an older program could have set wrongly.
            self.clock.set_at = self.log_index;
        }
        Ok(Outcome::Done)
    }
}
