//! Limits of the traffic that hosts may receive.

use super::{HostGroup, KindRow, Measure, Mode, Policy, PolicyError, Rule};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The most traffic that each host of a group may receive, on average over ten seconds and from all sources
/// together. Traffic above a limit is an `anomaly`, and the service that gets most of it is shielded. A limit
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

const WINDOW_SECONDS: u64 = 10;
/// Highest value of any limit.
const HIGHEST: u64 = 100_000_000;
/// Kilobytes in a megabit.
const KILOBYTES_PER_MEGABIT: u64 = 125;

const fn limit_row(fact: Fact, about: &'static str) -> KindRow {
    KindRow {
        kind: Kind::Anomaly,
        measure: Measure::FactCount(fact),
        threshold: u64::MAX,
        window_seconds: WINDOW_SECONDS,
        slow: None,
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        // An operator who sets a limit wants it enforced.
        report_only_by_default: false,
        technique: "T1498",
        description: about,
    }
}

pub(super) static ROWS: [KindRow; 4] = [
    limit_row(Fact::LoadPacket, "Packets a second beyond the limit of the host's group."),
    limit_row(Fact::LoadKilobyte, "Megabits a second beyond the limit of the host's group."),
    limit_row(Fact::LoadSyn, "SYNs a second beyond the limit of the host's group."),
    limit_row(Fact::LoadFlow, "New flows a second beyond the limit of the host's group."),
];

impl Limits {
    /// Returns for each limit its name, its value, the number of counted units in a value of one, and its
    /// lowest value.
    fn with_units(&self) -> [(&'static str, Option<u64>, u64, u64); 4] {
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

impl Policy {
    /// Returns the rules for the limits that are set for a group's hosts.
    pub(super) fn limits<'a>(&'a self, group: Option<&'a HostGroup>) -> impl Iterator<Item = Rule> + 'a {
        let mode = group.map_or(Mode::Off, |group| {
            let of_kind = group.kinds.get(Kind::Anomaly.name()).and_then(|settings| settings.mode);
            let of_group = group.mode.unwrap_or(Mode::Enforce).min(of_kind.unwrap_or(Mode::Enforce));
            self.mode_of(Kind::Anomaly, Verb::Shield).min(of_group)
        });
        let limits = group.map(|group| group.limits.with_units()).into_iter().flatten();
        limits.zip(&ROWS).filter_map(move |((_, limit, unit, _), row)| {
            // The second in which the window begins is counted in full, so a window has up to one more.
            let threshold = limit?.saturating_mul(unit * (WINDOW_SECONDS + 1));
            (mode > Mode::Off).then_some(Rule {
                has_fixed_ttl: false,
                row: row.into(),
                mode,
                threshold,
                window: Duration::from_secs(WINDOW_SECONDS),
                slow: None,
                bucket: None,
                weight: row.weight,
                half_life: Duration::from_secs(u64::from(self.half_life_seconds.max(1))),
                max_verb: Verb::Shield,
                ttl: Duration::from_secs(row.ttl_seconds.unwrap_or(1)).min(self.max_ttl()),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::KindSettings;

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
