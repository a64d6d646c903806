//! The policy.

use super::{Prefix, Verb};
use crate::stored::{NeedsUpgrade, Stored};
use netguard_core::policy;
use std::collections::BTreeMap;

stored! { pub enum Mode for policy::Mode { Off, Observe, Simulate, Enforce } }

stored! {
    pub struct Policy for policy::Policy {
        mode: Mode,
        warn_score: u32,
        act_score: u32,
        half_life_seconds: u32,
        default_ttl_seconds: u64,
        max_ttl_seconds: u64,
        ttl_ladder_seconds: Vec<u64>,
        max_new_decisions_per_minute: u32,
        widest_ipv4_prefix: u8,
        widest_ipv6_prefix: u8,
        throttle_per_minute: u32,
        max_address_share_percent: u32,
        canary: CanarySettings,
        breaker_responders: u32,
        kinds: BTreeMap<String, KindSettings>,
        groups: BTreeMap<String, HostGroup>,
        trusted: Trusted,
        suppressions: Vec<Suppression>,
    }
    without { models = policy::ModelSettings::default(), max_decisions_per_sensor = None::<u32>, botnet_addresses = 8_u32, strictness = policy::Strictness::Normal, strict_thresholds = None::<policy::Mode>, access = BTreeMap::new(), sites = BTreeMap::new(), block_inside = Vec::<netguard_core::net::Prefix>::new() }
    derived { reports_web_scanners, lacks_scopes, simulates_strictness, ranges, has_challenges }
}

stored! {
    pub struct CanarySettings for policy::CanarySettings {
        enabled: bool,
        burst: u32,
        ipv4_prefix: u8,
        ipv6_prefix: u8,
        percent: u32,
        max_hosts: u32,
        hold_seconds: u32,
        deadline_seconds: u32,
    }
}

stored! {
    pub struct KindSettings for policy::KindSettings {
        mode: Option<Mode>,
        threshold: Option<u64>,
        window_seconds: Option<u64>,
        weight: Option<u32>,
        half_life_seconds: Option<u32>,
        verb: Option<Verb>,
        ttl_seconds: Option<u64>,
    }
    without { min_ttl_seconds = None::<u64> }
}

stored! {
    pub struct HostGroup for policy::HostGroup {
        hosts: Vec<Prefix>,
        mode: Option<Mode>,
        kinds: BTreeMap<String, KindSettings>,
        limits: Limits,
    }
    without { names = Vec::<String>::new(), labels = policy::Labels::new(), application = None }
    derived { members }
}

stored! {
    pub struct Limits for policy::Limits {
        pps: Option<u64>,
        mbps: Option<u64>,
        syns: Option<u64>,
        new_flows: Option<u64>,
    }
}

stored! {
    pub struct Trusted for policy::Trusted {
        crawlers: Vec<TrustedPrefix>,
        proxies: Vec<TrustedPrefix>,
        monitoring: Vec<TrustedPrefix>,
        scanners: Vec<TrustedPrefix>,
    }
    without { fronts = Vec::<policy::Source>::new() }
}

/// A member of a trusted list, which cannot be a name yet.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct TrustedPrefix(pub(crate) Prefix);

impl Stored for TrustedPrefix {
    type Domain = policy::Source;

    fn store(domain: &policy::Source) -> Result<Self, NeedsUpgrade> {
        let policy::Source::Prefix(prefix) = domain else {
            return Err(NeedsUpgrade("the name of a trusted list"));
        };
        Prefix::store(prefix).map(Self)
    }

    fn restore(self) -> policy::Source {
        policy::Source::Prefix(self.0.restore())
    }
}

stored! {
    pub struct Suppression for policy::Suppression {
        sources: Vec<Prefix>,
        targets: Vec<Prefix>,
        kinds: Vec<String>,
        reason: String,
    }
}
