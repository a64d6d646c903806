//! Sources and evidence that are exempt from detection.

use super::{MAX_PREFIXES, PolicyError, Source};
use crate::{
    kind::{Kind, KindSet},
    net::Prefix,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// Sources whose ordinary work looks like an attack. The members of each list are exempt from the detections that
/// their work triggers, and from no others. Sources that must never be blocked belong on the allowlist
/// instead.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Trusted {
    /// Search engines and other welcome robots. They follow dead links, quickly.
    pub crawlers: Vec<Source>,
    /// Content delivery networks and proxies. Many users share one of their addresses, and blocking it would
    /// affect all of them.
    pub proxies: Vec<Source>,
    /// Monitoring systems. They connect to many ports and hosts without sending data.
    pub monitoring: Vec<Source>,
    /// Our own vulnerability scanners.
    pub scanners: Vec<Source>,
    /// The CDNs and load balancers in front of your websites. They are `proxies`, and all hosts believe the client that they name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fronts: Vec<Source>,
}

/// The length of the widest network that one organisation has: the private range fc00::/7.
const MIN_PREFIX_LEN: u8 = 7;

/// The kinds from which the members of a list are exempt.
const CRAWLERS: KindSet = KindSet::of_built_in(&[Kind::WebScan, Kind::HttpFlood, Kind::DecoyContact]);
const MONITORING: KindSet = KindSet::of_built_in(&[
    Kind::PortScan,
    Kind::PortSweep,
    Kind::HostSweep,
    Kind::ArpScan,
    Kind::ServiceProbe,
    Kind::BruteForce,
    Kind::SynFlood,
    Kind::WebScan,
    Kind::DecoyContact,
]);

impl Trusted {
    /// Returns for each list its name, its members and the kinds from which they are exempt.
    pub fn lists(&self) -> [(&'static str, &[Source], KindSet); 5] {
        [
            ("crawlers", &self.crawlers, CRAWLERS),
            ("proxies", &self.proxies, KindSet::ALL),
            ("monitoring", &self.monitoring, MONITORING),
            ("scanners", &self.scanners, KindSet::ALL),
            ("fronts", &self.fronts, KindSet::ALL),
        ]
    }

    /// Iterates over the members of all lists.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.lists().into_iter().flat_map(|(_, members, _)| members)
    }

    /// Names the lists that contain a large part of the Internet, each with the first such member.
    pub fn too_wide(&self) -> impl Iterator<Item = (&'static str, &Source)> {
        let is_wide =
            |it: &&Source| matches!(it, Source::Prefix(prefix) if prefix.prefix_len() < MIN_PREFIX_LEN);
        self.lists()
            .into_iter()
            .filter_map(move |(name, members, _)| Some((name, members.iter().find(is_wide)?)))
    }

    pub(super) fn validate(&self) -> Result<(), PolicyError> {
        if self.sources().any(Source::is_location) {
            return Err(PolicyError::new("trusted".to_owned(), "addresses, networks and names of lists"));
        }
        if self.too_wide().any(|(name, _)| name == "fronts") {
            return Err(PolicyError::new(
                "trusted.fronts".to_owned(),
                "only your proxies, since each of them can pose as any client",
            ));
        }
        match self.lists().into_iter().find(|(_, prefixes, _)| prefixes.len() > MAX_PREFIXES) {
            Some((name, ..)) => Err(PolicyError::new(format!("trusted.{name}"), "at most 1000 prefixes")),
            None => Ok(()),
        }
    }
}

/// Evidence to ignore, by source, host and detection. An empty list stands for all, but `sources` and `targets`
/// cannot both be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Suppression {
    /// Sources of the traffic.
    pub sources: Vec<Prefix>,
    /// Our own hosts that the traffic reaches.
    pub targets: Vec<Prefix>,
    /// Names of detections from docs/reference/detection.md.
    pub kinds: Vec<String>,
    /// Why this is ignored, for other operators.
    pub reason: String,
}

impl Suppression {
    /// Returns the kinds to ignore.
    #[must_use]
    pub fn kinds(&self) -> KindSet {
        if self.kinds.is_empty() {
            return KindSet::ALL;
        }
        KindSet::of_names(self.kinds.iter().map(String::as_str))
    }

    #[must_use]
    pub fn matches_source(&self, address: IpAddr) -> bool {
        self.sources.is_empty() || self.sources.iter().any(|prefix| prefix.contains(address))
    }

    /// Returns whether all of `hosts` are among the targets. If there are no hosts, only a suppression
    /// without targets applies.
    #[must_use]
    pub fn matches_targets(&self, hosts: &[IpAddr]) -> bool {
        self.targets.is_empty()
            || (!hosts.is_empty()
                && hosts.iter().all(|host| self.targets.iter().any(|prefix| prefix.contains(*host))))
    }

    pub(super) fn validate(&self, within: &str, is_kind: &dyn Fn(&str) -> bool) -> Result<(), PolicyError> {
        let bad = |field: &str, takes| Err(PolicyError::new(format!("{within}{field}"), takes));
        if self.sources.is_empty() && self.targets.is_empty() {
            return bad("", "sources, targets or both: to switch a detection off, set its mode");
        }
        if self.sources.len().max(self.targets.len()) > MAX_PREFIXES {
            return bad("", "at most 1000 prefixes each");
        }
        if !self.kinds.iter().all(|name| is_kind(name)) {
            return bad(".kinds", "names from docs/reference/detection.md");
        }
        if self.reason.trim().is_empty()
            || self.reason.len() > 512
            || self.reason.chars().any(char::is_control)
        {
            return bad(".reason", "a line that says why, at most 512 bytes");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trusted_list_is_exempt_only_from_the_kinds_of_its_work() {
        assert!(MONITORING.contains(Kind::PortSweep) && !MONITORING.contains(Kind::WebSqli));
        assert!(CRAWLERS.contains(Kind::WebScan) && !CRAWLERS.contains(Kind::BruteForce));
    }

    #[test]
    fn a_suppression_needs_addresses_and_a_reason() {
        let valid = Suppression {
            sources: vec!["192.0.2.0/24".parse().unwrap()],
            reason: "our own scanner".into(),
            ..Suppression::default()
        };
        valid.validate("s", &Kind::is_name).unwrap();
        for (bad, expected) in [
            (
                Suppression { sources: Vec::new(), ..valid.clone() },
                "policy: s takes sources, targets or both",
            ),
            (Suppression { reason: " ".into(), ..valid.clone() }, "policy: s.reason takes"),
            (Suppression { kinds: vec!["scan".into()], ..valid.clone() }, "policy: s.kinds takes names"),
        ] {
            let error = bad.validate("s", &Kind::is_name).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
