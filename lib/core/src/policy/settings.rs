//! The policy as operators write it.

use super::{
    AccessRule, HostGroup, KindSettings, MAX_ACCESS_RULES, MAX_PREFIXES, MAX_SITES, Mode, ModelSettings,
    PolicyError, Site, Source, SourceRanges, Strictness, Suppression, Trusted, kind_settings::validate_kinds,
};
use crate::{decision::Verb, kind::Kind, net::Prefix};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Most steps of the ladder of TTLs.
const MAX_LADDER: usize = 16;
/// Groups and suppressions are searched for each evidence record, and each takes a few comparisons.
const MAX_GROUPS: usize = 64;
const MAX_SUPPRESSIONS: usize = 1_000;
const DECISIONS_PER_MINUTE: u32 = 600;
/// Less than a hundredth of the list of decisions.
const DECISIONS_PER_SENSOR: u32 = 2_000;
const BOTNET_ADDRESSES: u32 = 8;
const BREAKER_RESPONDERS: u32 = 2;

fn ignore_breaker_responders<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    u32::deserialize(deserializer).map(|_| BREAKER_RESPONDERS)
}

const fn is_default_botnet(addresses: &u32) -> bool {
    *addresses == BOTNET_ADDRESSES
}

fn is_normal(strictness: &Strictness) -> bool {
    *strictness == Strictness::Normal
}

/// The settings of the operator. Detections that are not named keep the values of the table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Policy {
    /// How far automatic decisions go.
    pub mode: Mode,
    /// How soon password guessing and probes of websites lead to a block; by default `normal`.
    #[serde(skip_serializing_if = "is_normal")]
    pub strictness: Strictness,
    /// The score, 0 to 100, from which a warning about a source is reported.
    pub warn_score: u32,
    /// The score, 0 to 100, from which a decision is proposed.
    pub act_score: u32,
    /// Half-life of a score, in seconds. Detections may have their own.
    pub half_life_seconds: u32,
    /// TTL of an admin's block if none is given, in seconds. The default is 4 h, as in CrowdSec.
    pub default_ttl_seconds: u64,
    /// Longest TTL of any decision, in seconds. A longer one is refused for admins, and reduced to this for
    /// detectors and imports.
    pub max_ttl_seconds: u64,
    /// How long a detector's decision about a source lasts, in seconds: the first time, the second time and
    /// so on. The last step is used from then on. A source starts at the first step again once it has been
    /// quiet for as long as the last step. A detection's own `ttl_seconds` takes precedence.
    pub ttl_ladder_seconds: Vec<u64>,
    /// Most new automatic decisions a minute in the whole fleet. Further ones are only simulated. Proven sources,
    /// sources that may be forged, and flood filters each have this number for themselves. The default grows to the number
    /// of sensors; any other number is binding.
    pub max_new_decisions_per_minute: u32,
    /// Most decisions that are in force on all hosts because of one sensor, each for proven sources and for sources that
    /// may be forged; by default 2000. Further proven sources are stopped on its own host only.
    // Programs of earlier releases refuse a policy that names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_decisions_per_sensor: Option<u32>,
    /// Number of addresses of one IPv4 /24 that have to be blocked within an hour before the whole /24 is; by default 8.
    /// Addresses that stay below the thresholds count half or less. 0 turns this off.
    #[serde(skip_serializing_if = "is_default_botnet")]
    pub botnet_addresses: u32,
    /// How far decisions at the lower limit of an unknown client's failure score go, at most as far as those of their detections. By default
    /// `enforce`, and `simulate` in installations that began before NetGuard 0.4.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strict_thresholds: Option<Mode>,
    /// Widest IPv4 prefix that an admin may block. Automatic decisions are about an address, an IPv6 /64, or the /24 of a
    /// botnet.
    pub widest_ipv4_prefix: u8,
    /// Widest IPv6 prefix that an admin may block.
    pub widest_ipv6_prefix: u8,
    /// Number of new connections a minute that a throttled source may still open.
    pub throttle_per_minute: u32,
    /// Largest share of all addresses of a family that may be blocked or throttled at the same time, in
    /// percent.
    pub max_address_share_percent: u32,
    /// Which decisions are enforced on canaries first.
    pub canary: CanarySettings,
    /// No setting any more: a file may name it, and its value is ignored. Stored policies have it, and ledgers up to
    /// version 7 apply their old logs with it.
    #[serde(skip_serializing, deserialize_with = "ignore_breaker_responders")]
    #[schemars(skip)]
    pub breaker_responders: u32,
    /// Settings of single detections, by name. They override the table of detections.
    pub kinds: BTreeMap<String, KindSettings>,
    /// Groups of our own hosts with settings of their own, by name.
    pub groups: BTreeMap<String, HostGroup>,
    /// Sources whose ordinary work looks like an attack.
    pub trusted: Trusted,
    /// Networks that are not public in which sources are blocked like public ones. Elsewhere, such a source that the
    /// host has served may be a load balancer or tunnel, and only its large scans lead to decisions. Hosts of the fleet are
    /// never blocked.
    // Programs of earlier releases refuse a policy that names it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub block_inside: Vec<Prefix>,
    /// Evidence that the operator wants to be ignored.
    pub suppressions: Vec<Suppression>,
    /// How models are trained and used.
    // Programs of earlier releases refuse a policy that names it.
    #[serde(skip_serializing_if = "ModelSettings::is_default")]
    pub models: ModelSettings,
    /// Permanent rules about who may reach ports and websites, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub access: BTreeMap<String, AccessRule>,
    /// Websites that challenge their visitors above a rate, by host name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sites: BTreeMap<String, Site>,
    /// The addresses of the sources that it names. The ledger fills them in.
    #[serde(skip)]
    pub ranges: SourceRanges,
    /// Whether some host can challenge visitors. The ledger fills it in.
    #[serde(skip)]
    pub has_challenges: bool,
    /// Whether `web_scan` is only reported until it is enforced by name, as in installations that began with
    /// NetGuard 0.1.0 or 0.2.0. This is no setting: the ledger fills it in, whatever policy is applied.
    #[serde(skip)]
    pub reports_web_scanners: bool,
    /// Whether the cluster's version has no scoped blocks yet. The ledger fills it in.
    #[serde(skip)]
    pub lacks_scopes: bool,
    /// Whether the installation began before NetGuard 0.4.0. The ledger fills it in.
    #[serde(skip)]
    pub simulates_strictness: bool,
}

/// Canary rollouts: large changes are enforced on a few hosts before they are enforced on all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct CanarySettings {
    /// Whether large changes are enforced on canaries first.
    pub enabled: bool,
    /// Number of new blocks and throttles by admins, imports and feeds within a minute from which on further
    /// ones are large.
    pub burst: u32,
    /// An IPv4 prefix wider than this is large.
    pub ipv4_prefix: u8,
    /// An IPv6 prefix wider than this is large.
    pub ipv6_prefix: u8,
    /// Share of the live responders that become canaries, in percent. At least one host, at most `max_hosts`.
    pub percent: u32,
    /// Most canaries of a rollout.
    pub max_hosts: u32,
    /// How long every canary has to be healthy before the change is enforced on all hosts, in seconds.
    pub hold_seconds: u32,
    /// How long the canaries may take to be healthy, in seconds. After that the change is reverted.
    pub deadline_seconds: u32,
}

impl Default for CanarySettings {
    fn default() -> Self {
        Self {
            enabled: true,
            burst: 1_000,
            ipv4_prefix: 20,
            ipv6_prefix: 40,
            percent: 5,
            max_hosts: 10,
            hold_seconds: 10,
            deadline_seconds: 120,
        }
    }
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            mode: Mode::Simulate,
            strictness: Strictness::Normal,
            warn_score: 50,
            act_score: 80,
            half_life_seconds: 300,
            default_ttl_seconds: 4 * 3600,
            max_ttl_seconds: 30 * 24 * 3600,
            ttl_ladder_seconds: vec![600, 3600, 24 * 3600, 7 * 24 * 3600],
            max_new_decisions_per_minute: DECISIONS_PER_MINUTE,
            max_decisions_per_sensor: None,
            botnet_addresses: BOTNET_ADDRESSES,
            widest_ipv4_prefix: 8,
            widest_ipv6_prefix: 19,
            throttle_per_minute: 20,
            max_address_share_percent: 25,
            canary: CanarySettings::default(),
            breaker_responders: BREAKER_RESPONDERS,
            kinds: BTreeMap::new(),
            groups: BTreeMap::new(),
            trusted: Trusted::default(),
            block_inside: Vec::new(),
            suppressions: Vec::new(),
            models: ModelSettings::default(),
            access: BTreeMap::new(),
            sites: BTreeMap::new(),
            ranges: SourceRanges::default(),
            has_challenges: false,
            reports_web_scanners: false,
            strict_thresholds: None,
            lacks_scopes: false,
            simulates_strictness: false,
        }
    }
}

impl Policy {
    /// Checks that every setting has an allowed value. Settings of a pack's rule are allowed whether or not that pack
    /// exists, so that removing a pack never makes a policy invalid.
    ///
    /// Errors: [`PolicyError`] names the setting and its allowed values.
    pub fn validate(&self) -> Result<(), PolicyError> {
        self.validate_names(&Kind::is_name)
    }

    /// As [`Self::validate`], and refuses the kinds that programs with this version of the ledger do not know.
    pub fn validate_in_version(&self, version: u16) -> Result<(), PolicyError> {
        self.validate_names(&|name| match Kind::built_in(name) {
            Some(Kind::DecoyContact | Kind::Honeytoken | Kind::Model) => version >= 5,
            Some(Kind::GuessedLogin | Kind::MemberAttack | Kind::UnknownLogin | Kind::Compromised) => {
                version >= 6
            }
            Some(_) => true,
            None => version >= 4 && Kind::is_name(name),
        })
    }

    fn validate_names(&self, is_kind: &dyn Fn(&str) -> bool) -> Result<(), PolicyError> {
        let bad =
            |setting: &str, takes: &'static str| Err(PolicyError { setting: setting.to_owned(), takes });
        if !(1..=100).contains(&self.act_score) {
            return bad("act_score", "1 to 100 points");
        }
        if !(1..=100).contains(&self.warn_score) {
            return bad("warn_score", "1 to 100 points");
        }
        if !(1..=86_400).contains(&self.half_life_seconds) {
            return bad("half_life_seconds", "1 to 86400");
        }
        if !(60..=365 * 24 * 3600).contains(&self.max_ttl_seconds) {
            return bad("max_ttl_seconds", "60 to 31536000 (one year)");
        }
        if !(1..=self.max_ttl_seconds).contains(&self.default_ttl_seconds) {
            return bad("default_ttl_seconds", "1 to max_ttl_seconds");
        }
        let ladder = &self.ttl_ladder_seconds;
        if !(1..=MAX_LADDER).contains(&ladder.len())
            || !ladder.is_sorted()
            || ladder.iter().any(|ttl| !(1..=self.max_ttl_seconds).contains(ttl))
        {
            return bad(
                "ttl_ladder_seconds",
                "1 to 16 steps of 1 to max_ttl_seconds, none shorter than the last",
            );
        }
        if !(1..=60_000).contains(&self.throttle_per_minute) {
            return bad("throttle_per_minute", "1 to 60000");
        }
        if !(1..=32).contains(&self.widest_ipv4_prefix) {
            return bad("widest_ipv4_prefix", "1 to 32");
        }
        if !(1..=128).contains(&self.widest_ipv6_prefix) {
            return bad("widest_ipv6_prefix", "1 to 128");
        }
        if !(1..=100).contains(&self.max_address_share_percent) {
            return bad("max_address_share_percent", "1 to 100");
        }
        if !(1..=64).contains(&self.breaker_responders) {
            return bad("breaker_responders", "1 to 64");
        }
        if self.max_decisions_per_sensor == Some(0) {
            return bad("max_decisions_per_sensor", "1 or more");
        }
        if !matches!(self.botnet_addresses, 0 | 4..=256) {
            return bad("botnet_addresses", "0, or 4 to 256");
        }
        self.canary.validate()?;
        self.models.validate()?;
        validate_kinds("kinds", &self.kinds, self.max_ttl_seconds, is_kind)?;
        if self.groups.len() > MAX_GROUPS {
            return bad("groups", "at most 64");
        }
        for (name, group) in &self.groups {
            group.validate(&format!("groups.{name}"), self.max_ttl_seconds, is_kind)?;
        }
        self.trusted.validate()?;
        if self.block_inside.len() > MAX_PREFIXES {
            return bad("block_inside", "at most 1000 prefixes");
        }
        if self.access.len() > MAX_ACCESS_RULES {
            return bad("access", "at most 16 rules");
        }
        if self.sites.len() > MAX_SITES {
            return bad("sites", "at most 256");
        }
        self.access
            .iter()
            .try_for_each(|(name, rule)| rule.validate(name, |group| self.groups.contains_key(group)))?;
        self.sites.iter().try_for_each(|(name, site)| site.validate(name))?;
        if self.suppressions.len() > MAX_SUPPRESSIONS {
            return bad("suppressions", "at most 1000");
        }
        for (number, suppression) in self.suppressions.iter().enumerate() {
            suppression.validate(&format!("suppressions[{number}]"), is_kind)?;
        }
        Ok(())
    }

    /// Returns the sources whose addresses have to be looked up.
    #[must_use]
    pub fn named_sources(&self) -> BTreeSet<&Source> {
        let trusted = self.trusted.sources().filter(|it| !matches!(it, Source::Prefix(_)));
        trusted.chain(self.access.values().flat_map(AccessRule::needs)).collect()
    }

    /// Returns the most that the strict thresholds may do.
    #[must_use]
    pub fn strict_mode(&self) -> Mode {
        let default = if self.simulates_strictness { Mode::Simulate } else { Mode::Enforce };
        if self.lacks_scopes { Mode::Off } else { self.strict_thresholds.unwrap_or(default) }
    }

    /// Whether an address is not public, and the operator wants it to be blocked like a public one.
    #[must_use]
    pub fn blocks_inside(&self, address: std::net::IpAddr) -> bool {
        !crate::net::is_public(address) && self.block_inside.iter().any(|network| network.contains(address))
    }

    /// Returns the most new automatic decisions a minute in a fleet with this number of sensors.
    #[must_use]
    pub fn decision_limit(&self, sensors: usize) -> u32 {
        match self.max_new_decisions_per_minute {
            DECISIONS_PER_MINUTE => u32::try_from(sensors).unwrap_or(u32::MAX).max(DECISIONS_PER_MINUTE),
            chosen => chosen,
        }
    }

    #[must_use]
    pub fn sensor_quota(&self) -> u32 {
        self.max_decisions_per_sensor.unwrap_or(DECISIONS_PER_SENSOR)
    }

    #[must_use]
    pub fn max_ttl(&self) -> Duration {
        Duration::from_secs(self.max_ttl_seconds)
    }

    /// Returns the mode of automatic decisions of `kind` that lead to `verb`. Kinds that are only reported by
    /// default are enforced only if the operator enables them by name.
    #[must_use]
    pub fn mode_of(&self, kind: Kind, verb: Verb) -> Mode {
        self.mode_with(kind, self.needs_enforcing_by_name(kind, verb))
    }

    /// Returns whether this installation only reports decisions of a built-in kind with this verb, until the operator
    /// enforces the kind by name.
    #[must_use]
    pub fn needs_enforcing_by_name(&self, kind: Kind, verb: Verb) -> bool {
        if kind == Kind::WebScan {
            return self.reports_web_scanners;
        }
        super::is_report_only_by_default(kind, verb)
    }

    /// Returns the mode of automatic decisions of `kind`, which may be one that is only reported by default.
    pub(super) fn mode_with(&self, kind: Kind, is_report_only_by_default: bool) -> Mode {
        let of_kind = self.kinds.get(kind.name()).and_then(|settings| settings.mode);
        let default = if is_report_only_by_default { self.mode.min(Mode::Simulate) } else { self.mode };
        of_kind.unwrap_or(default)
    }
}

impl CanarySettings {
    fn validate(&self) -> Result<(), PolicyError> {
        let of = |setting: &str, fits: bool, takes: &'static str| {
            if fits { Ok(()) } else { Err(PolicyError { setting: format!("canary.{setting}"), takes }) }
        };
        of("burst", (1..=1_000_000).contains(&self.burst), "1 to 1000000")?;
        of("ipv4_prefix", self.ipv4_prefix <= 32, "0 to 32")?;
        of("ipv6_prefix", self.ipv6_prefix <= 128, "0 to 128")?;
        of("percent", (1..=100).contains(&self.percent), "1 to 100")?;
        of("max_hosts", (1..=64).contains(&self.max_hosts), "1 to 64")?;
        of("hold_seconds", (1..=3_600).contains(&self.hold_seconds), "1 to 3600")?;
        of(
            "deadline_seconds",
            self.deadline_seconds > self.hold_seconds && self.deadline_seconds <= 86_400,
            "more than canary.hold_seconds, up to 86400",
        )
    }

    /// Returns whether a prefix is so wide that a decision about it is large by itself.
    #[must_use]
    pub fn is_wide(&self, prefix: &Prefix) -> bool {
        prefix.prefix_len() < if prefix.is_ipv4() { self.ipv4_prefix } else { self.ipv6_prefix }
    }
}
