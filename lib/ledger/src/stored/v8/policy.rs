//! The policy with the inside networks in which sources are blocked.

use crate::{
    self as ledger,
    stored::{
        Map,
        v3::{CanarySettings, Mode, Prefix, Suppression, Timestamp},
        v5::ModelSettings,
        v6::{AccessRule, Site, Trusted},
        v7::{HostGroup, KindSettings, Strictness},
    },
};
use netguard_core::policy;
use std::collections::BTreeMap;

stored! {
    pub(crate) struct Policies for ledger::policies::Policies { versions: Map<u64, PolicyVersion> }
}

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
        models: ModelSettings,
        max_decisions_per_sensor: Option<u32>,
        botnet_addresses: u32,
        strict_thresholds: Option<Mode>,
        access: BTreeMap<String, AccessRule>,
        sites: BTreeMap<String, Site>,
        strictness: Strictness,
        block_inside: Vec<Prefix>,
    }
    derived { reports_web_scanners, lacks_scopes, simulates_strictness, ranges, has_challenges }
}

stored! {
    pub(crate) struct PolicyVersion for ledger::PolicyVersion {
        version: u64,
        policy: Policy,
        applied_by: String,
        applied_at: Timestamp,
    }
}
