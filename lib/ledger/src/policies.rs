//! The versions of the policy.

use super::{Change, Ledger, Outcome, Refusal, apply::Context};
use netguard_core::{policy::Policy, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Maximum number of versions of the policy that are kept to be shown, compared and rolled back to.
pub const MAX_POLICY_VERSIONS: usize = 16;

/// A version of the policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyVersion {
    /// From 1, which has the defaults.
    pub version: u64,
    pub policy: Policy,
    pub applied_by: String,
    pub applied_at: Timestamp,
}

/// The latest versions of the policy. The last one is in force.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Policies {
    pub(crate) versions: RedBlackTreeMapSync<u64, PolicyVersion>,
}

impl Default for Policies {
    fn default() -> Self {
        let defaults = PolicyVersion {
            version: 1,
            policy: Policy::default(),
            applied_by: "defaults".to_owned(),
            applied_at: Timestamp::default(),
        };
        Self { versions: [(1, defaults)].into_iter().collect() }
    }
}

impl Policies {
    pub(super) fn current(&self) -> (u64, Policy) {
        self.versions.last().map(|(version, applied)| (*version, applied.policy.clone())).unwrap_or_default()
    }
}

impl Ledger {
    /// Returns a policy as it would be in force here: with the defaults that depend on when the installation began.
    #[must_use]
    pub fn complete_policy(&self, policy: Policy) -> Policy {
        Policy {
            reports_web_scanners: self.first_version.is_none(),
            lacks_scopes: self.version() < 6,
            simulates_strictness: self.first_version < Some(6),
            ..policy
        }
    }

    pub(super) fn derive_policy(&mut self) {
        self.derived.policy = Arc::new(self.complete_policy(self.policies.current().1));
    }

    pub(super) fn apply_policy(
        &mut self,
        context: &mut Context<'_>,
        policy: &Policy,
        base: u64,
    ) -> Result<Outcome, Refusal> {
        let current = self.policy_version();
        if base != 0 && base != current {
            return Err(Refusal::PolicyVersion { current, base });
        }
        policy.validate_in_version(self.version()).map_err(|error| Refusal::Policy(error.to_string()))?;
        if self.complete_policy(policy.clone()) == *self.derived.policy {
            return Ok(Outcome::Unchanged);
        }
        if policy.throttle_per_minute != self.derived.policy.throttle_per_minute {
            context.changes.push(Change::ThrottlePerMinute(policy.throttle_per_minute));
        }
        let version = current + 1;
        let applied = PolicyVersion {
            version,
            // The log does not carry these fields, so they may differ between replicas.
            policy: Policy {
                reports_web_scanners: false,
                lacks_scopes: false,
                simulates_strictness: false,
                ..policy.clone()
            },
            applied_by: context.actor.to_string(),
            applied_at: context.now,
        };
        self.policies.versions.insert_mut(version, applied);
        while self.policies.versions.size() > MAX_POLICY_VERSIONS {
            let Some(oldest) = self.policies.versions.first().map(|(version, _)| *version) else { break };
            self.policies.versions.remove_mut(&oldest);
        }
        self.derive_policy();
        Ok(Outcome::PolicyVersion(version))
    }
}
