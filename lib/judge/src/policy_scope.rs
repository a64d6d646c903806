//! Identifies the settings of the policy under which a record is judged.

use super::subject::SubjectKey;
use foldhash::quality::FixedState;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    kind::KindSet,
    policy::Policy,
    subject::Subject,
};
use std::hash::BuildHasher;

/// Identifies the rules that apply to a record: 0 for those of the whole fleet.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub(super) struct PolicyScope(u64);

/// A subject's key, and the scope of the policy under which it is judged.
pub(super) type ScopedKey = (PolicyScope, SubjectKey);

/// The settings that identify a scope.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ScopeSettings {
    /// The name of a host group.
    pub(super) group: Option<String>,
    /// The kinds that are suppressed for its hosts.
    pub(super) suppressed: KindSet,
    /// Whether the evidence has [`Fact::Gateway`]. It must not add to what the source does elsewhere.
    pub(super) is_of_gateway: bool,
}

impl PolicyScope {
    pub(super) fn of(settings: &ScopeSettings) -> Self {
        if *settings == ScopeSettings::default() {
            return Self::default();
        }
        Self(FixedState::with_seed(0).hash_one(settings).max(1))
    }
}

/// Returns the settings that identify the scope of a record.
pub(super) fn scope_settings(policy: &Policy, record: &EvidenceRecord) -> ScopeSettings {
    let is_of_gateway = record.counters.get(Fact::Gateway) > 0;
    if policy.groups.is_empty() && policy.suppressions.is_empty() {
        return ScopeSettings { is_of_gateway, ..ScopeSettings::default() };
    }
    let (source, hosts) = match &record.subject {
        Subject::Source(address) => (Some(*address), record.destinations.as_slice()),
        Subject::Service(service) => (None, std::slice::from_ref(&service.address)),
        Subject::Network(network) => (Some(network.address()), record.destinations.as_slice()),
        Subject::Account(_) | Subject::Host(_) => (None, record.destinations.as_slice()),
    };
    let is_of = |group: &netguard_core::policy::HostGroup| {
        !hosts.is_empty() && hosts.iter().all(|host| group.contains(*host))
    };
    let group = policy.groups.iter().find(|(_, group)| is_of(group)).map(|(name, _)| name.clone());
    let suppressed = policy
        .suppressions
        .iter()
        .filter(|suppression| !suppression.targets.is_empty() && suppression.matches_targets(hosts))
        .filter(|suppression| {
            source.map_or(suppression.sources.is_empty(), |source| suppression.matches_source(source))
        })
        .fold(KindSet::EMPTY, |set, suppression| set.union(suppression.kinds()));
    ScopeSettings { group, suppressed, is_of_gateway }
}
