//! The policy with the settings of models.

use crate as ledger;
use crate::{
    parts,
    stored::{
        Map,
        v3::{CanarySettings, HostGroup, KindSettings, Mode, Suppression, Timestamp, Trusted},
    },
};
use netguard_core::policy;
use std::collections::BTreeMap;

stored! { pub struct FalseAlarms(u32) for policy::FalseAlarms }
stored! { pub struct TrainingInterval(u64) for policy::TrainingInterval }
stored! { pub enum Activation for policy::Activation { Manual, Auto } }
stored! { pub(crate) struct Policies for parts::Policies { versions: Map<u64, PolicyVersion> } }

stored! {
    pub struct ModelSettings for policy::ModelSettings {
        false_alarms: FalseAlarms,
        train_every: TrainingInterval,
        activation: Activation,
    }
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
    }
    without { strictness = policy::Strictness::Normal, strict_thresholds = None::<policy::Mode>, access = BTreeMap::new(), sites = BTreeMap::new(), block_inside = Vec::<netguard_core::net::Prefix>::new() }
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
