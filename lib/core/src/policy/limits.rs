//! Limits of the traffic that hosts may receive.

use super::PolicyError;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most traffic that each host of a group may receive, on average over ten seconds and from all sources
/// together. Traffic above a limit is an `anomaly`, and the service that gets most of it gets a flood filter. A limit
/// that is not set does not apply.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Packets a second, at least 1000.
    pub pps: Option<u64>,
    /// Megabits a second, at least 10.
    pub mbps: Option<u64>,
    /// SYNs a second, including repeated ones, at least 500.
    pub syns: Option<u64>,
    /// New flows a second, counted by their first packets (SYNs, datagrams and pings), at least 500.
    pub new_flows: Option<u64>,
}

/// Highest value of any limit.
const HIGHEST: u64 = 100_000_000;
/// Kilobytes in a megabit.
const KILOBYTES_PER_MEGABIT: u64 = 125;

impl Limits {
    /// Returns for each limit its name, its value, the number of counted units in a value of one, and its
    /// lowest value.
    pub(super) fn with_units(&self) -> [(&'static str, Option<u64>, u64, u64); 4] {
        [
            ("pps", self.pps, 1, 1_000),
            ("mbps", self.mbps, KILOBYTES_PER_MEGABIT, 10),
            ("syns", self.syns, 1, 500),
            ("new_flows", self.new_flows, 1, 500),
        ]
    }

    pub(super) fn validate(&self, within: &str) -> Result<(), PolicyError> {
        for (name, limit, _, least) in self.with_units() {
            if limit.is_some_and(|limit| !(least..=HIGHEST).contains(&limit)) {
                let takes = if least == 10 {
                    "10 to 100000000"
                } else if least == 500 {
                    "500 to 100000000"
                } else {
                    "1000 to 100000000"
                };
                return Err(PolicyError::new(format!("{within}.{name}"), takes));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::{HostGroup, KindSettings, Mode, Policy};

    #[test]
    fn limits_of_a_group_apply_to_its_hosts_only() {
        let limits = Limits { pps: Some(50_000), mbps: Some(800), ..Limits::default() };
        let group = HostGroup { limits, hosts: vec!["10.0.0.0/24".parse().unwrap()], ..HostGroup::default() };
        let policy = Policy { groups: [("web".to_owned(), group.clone())].into(), ..Policy::default() };
        policy.validate().unwrap();
        let of = |group| policy.rules(group).count();
        assert_eq!(of(Some(&group)), of(None) + 2);
        let thresholds: Vec<_> = policy.limits(Some(&group)).map(|rule| rule.threshold).collect();
        assert_eq!(thresholds, [550_000, 800 * 125 * 11]);
    }

    #[test]
    fn limits_follow_the_modes_of_policy_and_group() {
        let limits = Limits { pps: Some(50_000), ..Limits::default() };
        let mut group = HostGroup { limits, ..HostGroup::default() };
        let mut policy = Policy { mode: Mode::Enforce, ..Policy::default() };
        let mode =
            |policy: &Policy, group: &HostGroup| policy.limits(Some(group)).next().map(|rule| rule.mode);
        assert_eq!(mode(&policy, &group), Some(Mode::Enforce));
        group.mode = Some(Mode::Observe);
        assert_eq!(mode(&policy, &group), Some(Mode::Observe));
        group.mode = None;
        let off = KindSettings { mode: Some(Mode::Off), ..KindSettings::default() };
        policy.kinds.insert("anomaly".to_owned(), off);
        assert_eq!(mode(&policy, &group), None);
    }

    #[test]
    fn an_invalid_limit_is_refused_with_its_name() {
        let limits = Limits { syns: Some(3), ..Limits::default() };
        let group = HostGroup { limits, hosts: vec!["10.0.0.0/24".parse().unwrap()], ..HostGroup::default() };
        let policy = Policy { groups: [("web".to_owned(), group)].into(), ..Policy::default() };
        let error = policy.validate().unwrap_err().to_string();
        assert_eq!(error, "policy: groups.web.limits.syns takes 500 to 100000000");
    }
}
