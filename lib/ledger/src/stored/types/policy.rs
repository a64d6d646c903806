//! The policy and its versions.

use crate::{
    PolicyVersion,
    policies::Policies,
    stored::{
        convert::NeedsUpgrade,
        format::{Changed, Format, Writer},
        standard::Map,
    },
};
use netguard_core::{
    decision::Verb,
    net::Prefix,
    policy::{
        AccessRule, Activation, CanarySettings, FalseAlarms, HostGroup, KindSettings, Limits, Mode,
        ModelSettings, Policy, Site, Source, Strictness, Suppression, TrainingInterval, Trusted,
    },
    time::Timestamp,
};
use serde::de::SeqAccess;
use std::collections::BTreeMap;

stored! { enum Mode { Off, Observe, Simulate, Enforce } }
stored! { enum Strictness { Gentle, Normal, Strict } }
stored! { struct Policies { versions: Map<u64, PolicyVersion> } }
stored! { struct PolicyVersion { version: u64, policy: Policy, applied_by: String, applied_at: Timestamp } }

stored! {
    struct Policy {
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
        #[since(5, absent = ModelSettings::default())]
        models: ModelSettings,
        #[since(5, absent = None)]
        max_decisions_per_sensor: Option<u32>,
        #[since(5, absent = 8)]
        botnet_addresses: u32,
        #[since(6, absent = None)]
        strict_thresholds: Option<Mode>,
        #[since(6, absent = BTreeMap::new())]
        access: BTreeMap<String, AccessRule>,
        #[since(6, absent = BTreeMap::new())]
        sites: BTreeMap<String, Site>,
        #[since(7, absent = Strictness::Normal)]
        strictness: Strictness,
        #[since(8, absent = Vec::new())]
        block_inside: Vec<Prefix>,
    }
    derived { reports_web_scanners, lacks_scopes, simulates_strictness, ranges, has_challenges }
}

stored! {
    struct CanarySettings {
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
    struct KindSettings {
        mode: Option<Mode>,
        threshold: Option<u64>,
        window_seconds: Option<u64>,
        weight: Option<u32>,
        half_life_seconds: Option<u32>,
        verb: Option<Verb>,
        ttl_seconds: Option<u64>,
        #[since(7, absent = None)]
        min_ttl_seconds: Option<u64>,
    }
}

stored! {
    struct HostGroup {
        hosts: Vec<Prefix>,
        #[since(6, absent = Vec::new())]
        names: Vec<String>,
        #[since(6, absent = BTreeMap::new())]
        labels: BTreeMap<String, String>,
        #[since(6, absent = None)]
        application: Option<bool>,
        mode: Option<Mode>,
        kinds: BTreeMap<String, KindSettings>,
        limits: Limits,
    }
    derived { members }
}

stored! { struct Limits { pps: Option<u64>, mbps: Option<u64>, syns: Option<u64>, new_flows: Option<u64> } }

stored! {
    struct Trusted {
        crawlers: Vec<TrustedSource>,
        proxies: Vec<TrustedSource>,
        monitoring: Vec<TrustedSource>,
        scanners: Vec<TrustedSource>,
        #[since(6, absent = Vec::new())]
        fronts: Vec<Source>,
    }
}

/// A member of a trusted list.
type TrustedSource = Changed<6, TrustedPrefix, Source>;

/// A member of a trusted list that can only be a prefix.
pub(in crate::stored) struct TrustedPrefix;

impl Format for TrustedPrefix {
    type Domain = Source;

    fn write<W: Writer>(source: &Source, version: u16, writer: &mut W) -> Result<(), W::Error> {
        let Source::Prefix(prefix) = source else {
            return Err(W::refuse(NeedsUpgrade("the name of a trusted list")));
        };
        Prefix::write(prefix, version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Source, R::Error> {
        Prefix::read(version, reader).map(Source::Prefix)
    }
}

stored! {
    struct Suppression { sources: Vec<Prefix>, targets: Vec<Prefix>, kinds: Vec<String>, reason: String }
}

stored! { struct FalseAlarms(u32) }
stored! { struct TrainingInterval(u64) }
stored! { enum Activation { Manual, Auto } }

stored! {
    struct ModelSettings { false_alarms: FalseAlarms, train_every: TrainingInterval, activation: Activation }
}
