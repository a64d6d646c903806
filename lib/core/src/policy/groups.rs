//! Groups of hosts with their own settings.

use super::{KindSettings, Limits, Mode, PolicyError, settings::validate_kinds};
use crate::net::Prefix;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, net::IpAddr};

/// A group of our own hosts with settings of its own. Evidence from these hosts is scored separately, so that
/// scans in a test laboratory do not add to a source's score elsewhere.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HostGroup {
    /// Addresses of the hosts. An address in two groups belongs to the group whose name is first in
    /// alphabetical order.
    pub hosts: Vec<Prefix>,
    /// How far automatic decisions go for evidence from these hosts. It cannot exceed the policy's mode,
    /// since a decision applies to all hosts.
    pub mode: Option<Mode>,
    /// Settings of single kinds, by name. They override those of the policy.
    pub kinds: BTreeMap<String, KindSettings>,
    /// The most traffic that each of the hosts may receive.
    pub limits: Limits,
}

/// Most prefixes in one list.
pub(super) const MAX_PREFIXES: usize = 1_000;

impl HostGroup {
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.hosts.iter().any(|prefix| prefix.contains(address))
    }

    pub(super) fn validate(
        &self,
        within: &str,
        max_ttl: u64,
        is_kind: &dyn Fn(&str) -> bool,
    ) -> Result<(), PolicyError> {
        if !(1..=MAX_PREFIXES).contains(&self.hosts.len()) {
            return Err(PolicyError::new(format!("{within}.hosts"), "1 to 1000 prefixes"));
        }
        self.limits.validate(&format!("{within}.limits"))?;
        validate_kinds(&format!("{within}.kinds"), &self.kinds, max_ttl, is_kind)
    }
}
