//! The versions of the policy.

use super::{Change, Command, Ledger, Outcome, Refusal, context::Context};
use netguard_core::{
    identity::Role,
    policy::{GroupMembers, HostGroup, Policy},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use std::sync::Arc;

/// Maximum number of versions of the policy that are kept to be shown, compared and rolled back to.
pub const MAX_POLICY_VERSIONS: usize = 16;

/// A version of the policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PolicyVersion {
    /// From 1, which has the defaults.
    pub version: u64,
    pub policy: Policy,
    pub applied_by: String,
    pub applied_at: Timestamp,
}

/// The latest versions of the policy. The last one is in force.
#[derive(Debug, Clone)]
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
    pub fn complete_policy(&self, mut policy: Policy) -> Policy {
        for (name, group) in &mut policy.groups {
            if group.needs_members() || policy.access.values().any(|rule| rule.group.as_ref() == Some(name)) {
                group.members = Arc::new(self.members_of(group));
            }
        }
        Policy {
            reports_web_scanners: self.first_version.is_none(),
            lacks_scopes: self.version() < 6,
            ranges: self.access.source_ranges(),
            has_challenges: !self.access.keys.is_empty(),
            simulates_strictness: self.first_version < Some(6),
            ..policy
        }
    }

    fn members_of(&self, group: &HostGroup) -> GroupMembers {
        let mut members = GroupMembers::default();
        for sensor in self.agents_of(Role::Sensor) {
            let own =
                sensor.place.iter().flat_map(|place| place.pinned.addresses.union(&place.learned.addresses));
            let mut own = own.copied().filter(|address| !address.is_loopback());
            if group.selects(&sensor.id, self.labels_of(&sensor.id)) {
                members.addresses.extend(own);
            } else if !own.any(|address| group.hosts.iter().any(|prefix| prefix.contains(address))) {
                continue;
            }
            members.names.insert(sensor.id.clone());
        }
        let responders = self.agents_of(Role::Responder).map(|it| &it.id);
        members.names.extend(responders.filter(|id| group.selects(id, self.labels_of(id))).cloned());
        members
    }

    /// Finds the members of groups again after a command that can change them.
    pub(super) fn follow_hosts(&mut self, command: &Command) {
        let changes_hosts = matches!(
            command,
            Command::Host { .. }
                | Command::Enrol { .. }
                | Command::Join(_)
                | Command::AgentsPrune { .. }
                | Command::AgentLeft { .. }
                | Command::HostDeleted { .. }
                | Command::SensorNetworks { .. }
                | Command::NetworksAccept { .. }
        );
        if changes_hosts
            && (self.policy().groups.values().any(HostGroup::needs_members)
                || self.policy().access.values().any(|rule| rule.group.is_some()))
        {
            self.derive_policy();
        }
    }

    /// Puts the new name of a host into the groups that list it, as a new version of the policy. Since version 8.
    pub(super) fn rename_in_groups(&mut self, context: &Context<'_>, name: &str, to: &str) {
        let (_, before) = self.policies.current();
        let mut policy = before.clone();
        policy.groups.values_mut().for_each(|group| group.rename_host(name, to));
        if self.version() >= 8 && policy != before {
            self.add_policy_version(context, &policy);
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
        let version = self.add_policy_version(context, policy);
        self.end_trials();
        Ok(Outcome::PolicyVersion(version))
    }

    /// Puts a policy in force. Returns its version.
    fn add_policy_version(&mut self, context: &Context<'_>, policy: &Policy) -> u64 {
        let version = self.policy_version() + 1;
        let applied = PolicyVersion {
            version,
            // The log does not carry these fields, so they may differ between replicas.
            policy: Policy {
                reports_web_scanners: false,
                lacks_scopes: false,
                ranges: Default::default(),
                has_challenges: false,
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
        version
    }
}
