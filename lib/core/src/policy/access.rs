//! Standing rules about who may reach ports and websites.

use super::{MAX_PREFIXES, Mode, PolicyError, Source, sites::is_site_pattern};
use crate::identity::is_name;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::{borrow::Cow, fmt, str::FromStr};

/// Each rule costs every new connection to its ports a search.
pub const MAX_ACCESS_RULES: usize = 16;
/// Most ports, and most sites, of one rule.
const MAX_TARGETS: usize = 64;

/// A rule that takes access away. It has one of `only`, `deny` and `challenge`. Without `ports` and `sites`, it applies to all
/// TCP ports and all websites.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AccessRule {
    /// In `simulate` the rule only counts, whatever the mode of the policy is.
    pub mode: Mode,
    /// The ports that it closes in the firewall, such as `22`, `8000-8099` or `udp/51820`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<PortRange>,
    /// The websites that it closes in reverse proxies, such as `example.org` or `*.example.org`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sites: Vec<String>,
    /// One of the policy's `groups`. By default the rule applies to all hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// All other sources are refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<Source>,
    /// These sources are refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deny: Vec<Source>,
    /// Browsers from these sources have to solve the challenge.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub challenge: Vec<Source>,
    /// What `only` does with addresses that the database of locations does not know; by default `pass`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown: Option<Unlocated>,
    /// The risks that you accept for this rule.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accept: Vec<Risk>,
}

/// What happens to addresses without a location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Unlocated {
    Pass,
    Deny,
}

/// A reason for which a rule is not enforced until an owner accepts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Risk {
    /// Certificate authorities may be unable to reach port 80 or 443.
    Certificates,
    /// The database of locations is older than 180 days.
    OldDatabase,
    /// Somebody who is logged in by SSH, or a regular client, cannot connect again.
    KnownClients,
}

impl AccessRule {
    /// Iterates over the sources that it names.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.only.iter().chain(&self.deny).chain(&self.challenge)
    }

    /// Whether it is an `only` that has to let addresses without a location pass.
    #[must_use]
    pub fn spares_unlocated(&self) -> bool {
        self.only.iter().any(Source::is_location) && self.unknown != Some(Unlocated::Deny)
    }

    /// Iterates over the sources whose addresses have to be looked up for it.
    pub fn needs(&self) -> impl Iterator<Item = &Source> {
        self.sources()
            .filter(|it| !matches!(it, Source::Prefix(_)))
            .chain(self.spares_unlocated().then_some(&Source::Located))
    }

    /// Returns the ports that it closes in the firewall.
    #[must_use]
    pub fn closed_ports(&self) -> &[PortRange] {
        let closes_all = self.ports.is_empty() && self.sites.is_empty() && self.challenge.is_empty();
        if closes_all { &[PortRange { is_udp: false, first: 1, last: u16::MAX }] } else { &self.ports }
    }

    #[must_use]
    pub fn closes(&self, is_udp: bool, port: u16) -> bool {
        self.closed_ports().iter().any(|it| it.is_udp == is_udp && (it.first..=it.last).contains(&port))
    }

    /// Checks the rule. `is_group` says which names of host groups exist.
    pub(super) fn validate(&self, name: &str, is_group: impl Fn(&str) -> bool) -> Result<(), PolicyError> {
        let verbs = [&self.only, &self.deny, &self.challenge].iter().filter(|it| !it.is_empty()).count();
        let stops_renewals = (self.closes(false, 80) || self.closes(false, 443))
            && (!self.only.is_empty() || self.deny.iter().any(Source::is_location));
        let checks = [
            ("", is_name(name), "a name of a-z, 0-9, '.', '_' and '-'"),
            ("", verbs == 1, "exactly one of `only`, `deny` and `challenge`, with at least one entry"),
            (
                "",
                self.sources().count() <= MAX_PREFIXES,
                "at most 1000 sources: put more into a feed with the action `list`",
            ),
            (
                "",
                self.only.is_empty() || self.ports.len() + self.sites.len() > 0,
                "`ports` or `sites` beside `only`",
            ),
            (
                "",
                self.challenge.is_empty() || self.ports.is_empty(),
                "`sites` instead of `ports` beside `challenge`",
            ),
            ("", self.ports.len().max(self.sites.len()) <= MAX_TARGETS, "at most 64 ports and 64 sites"),
            (
                ".sites",
                self.sites.iter().all(|it| is_site_pattern(it)),
                "host names such as example.org or '*.example.org'",
            ),
            (".group", self.group.iter().all(|it| is_group(it)), "a name from `groups`"),
            (
                "",
                self.mode != Mode::Enforce || !stops_renewals || self.accept.contains(&Risk::Certificates),
                "`sites` instead of the ports 80 and 443, or else `accept: [certificates]`: Let's Encrypt checks these ports from several countries before it renews a certificate",
            ),
        ];
        PolicyError::of_first(&format!("access.{name}"), &checks)
    }
}

/// Ports as clients address them, before any DNAT.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortRange {
    pub is_udp: bool,
    pub first: u16,
    pub last: u16,
}

impl fmt::Display for PortRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_udp { "udp/" } else { "" }, self.first)?;
        if self.last > self.first { write!(f, "-{}", self.last) } else { Ok(()) }
    }
}

impl FromStr for PortRange {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.to_ascii_lowercase();
        let (protocol, numbers) = match text.split_once('/') {
            Some((numbers, protocol @ ("tcp" | "udp")) | (protocol @ ("tcp" | "udp"), numbers)) => {
                (protocol, numbers)
            }
            _ => ("tcp", &*text),
        };
        let (first, last) = numbers.split_once('-').unwrap_or((numbers, numbers));
        match (first.parse(), last.parse()) {
            (Ok(first @ 1..), Ok(last)) if first <= last => {
                Ok(Self { is_udp: protocol == "udp", first, last })
            }
            _ => Err("not a port such as 22, 8000-8099 or udp/51820"),
        }
    }
}

impl Serialize for PortRange {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_udp || self.last > self.first {
            serializer.collect_str(self)
        } else {
            serializer.serialize_u16(self.first)
        }
    }
}

impl<'de> Deserialize<'de> for PortRange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        value.as_str().unwrap_or(&value.to_string()).parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for PortRange {
    fn schema_name() -> Cow<'static, str> {
        "PortRange".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "integer"] })
    }
}
