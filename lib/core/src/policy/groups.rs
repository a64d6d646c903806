//! Groups of hosts with their own settings.

use super::{KindSettings, Limits, MAX_PREFIXES, Mode, PolicyError, kind_settings::validate_kinds};
use crate::{identity::is_name, net::Prefix};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
};

/// A group of our own hosts with settings of its own. Evidence from these hosts is scored separately, so that
/// scans in a test laboratory do not add to a source's score elsewhere.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HostGroup {
    /// Addresses of the hosts. An address in two groups belongs to the group whose name is first in
    /// alphabetical order.
    #[serde(deserialize_with = "prefixes")]
    pub hosts: Vec<Prefix>,
    /// Names of further hosts. A `*` stands for any characters, as in `web-*`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// Further hosts: those that have all of these labels.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: Labels,
    /// Whether their sensors parse payloads, instead of `application` in their own settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<bool>,
    /// How far automatic decisions go for evidence from these hosts. It cannot exceed the policy's mode,
    /// since a decision applies to all hosts.
    pub mode: Option<Mode>,
    /// Settings of single detections, by name. They override those of the policy.
    pub kinds: BTreeMap<String, KindSettings>,
    /// The most traffic that each of the hosts may receive.
    pub limits: Limits,
    /// The enrolled hosts that it selects. The ledger fills them in.
    #[serde(skip)]
    pub members: Arc<GroupMembers>,
}

/// The labels of a host, such as `role: web`.
pub type Labels = BTreeMap<String, String>;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct GroupMembers {
    pub names: BTreeSet<String>,
    /// The addresses of those that are selected by name or label.
    pub addresses: BTreeSet<IpAddr>,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct HostPrefix(Prefix);

impl TryFrom<String> for HostPrefix {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse().map(Self).map_err(|why| format!("{why}; names of hosts go under `names`"))
    }
}

fn prefixes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Prefix>, D::Error> {
    Ok(Vec::<HostPrefix>::deserialize(deserializer)?.into_iter().map(|it| it.0).collect())
}

impl HostGroup {
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.members.addresses.contains(&address) || self.hosts.iter().any(|prefix| prefix.contains(address))
    }

    /// Returns whether `names` or `labels` select a host.
    #[must_use]
    pub fn selects(&self, name: &str, labels: &Labels) -> bool {
        let matches = |pattern: &String| match pattern.split_once('*') {
            Some((start, end)) => name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
            None => pattern == name,
        };
        self.names.iter().any(matches)
            || (!self.labels.is_empty()
                && self.labels.iter().all(|(key, value)| labels.get(key) == Some(value)))
    }

    /// Replaces the name of a host in `names`. Patterns stay as they are.
    pub fn rename_host(&mut self, name: &str, to: &str) {
        if self.names.iter().any(|listed| listed == to) {
            self.names.retain(|listed| listed != name);
        } else if let Some(listed) = self.names.iter_mut().find(|listed| *listed == name) {
            to.clone_into(listed);
        }
    }

    /// Returns whether it depends on the enrolled hosts.
    #[must_use]
    pub fn needs_members(&self) -> bool {
        !self.names.is_empty() || !self.labels.is_empty() || self.application.is_some()
    }

    pub(super) fn validate(
        &self,
        within: &str,
        max_ttl: u64,
        is_kind: &dyn Fn(&str) -> bool,
    ) -> Result<(), PolicyError> {
        if self.names.len() > MAX_PREFIXES
            || !self.names.iter().all(|name| is_name(&name.replacen('*', "a", 1)))
        {
            return Err(PolicyError::new(
                format!("{within}.names"),
                "up to 1000 names in lower case, with one `*` at most",
            ));
        }
        let least = usize::from(self.names.is_empty() && self.labels.is_empty());
        if !(least..=MAX_PREFIXES).contains(&self.hosts.len()) {
            return Err(PolicyError::new(format!("{within}.hosts"), "1 to 1000 prefixes"));
        }
        self.limits.validate(&format!("{within}.limits"))?;
        validate_kinds(&format!("{within}.kinds"), &self.kinds, max_ttl, is_kind)
    }
}
