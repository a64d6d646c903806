//! Rollouts of large changes.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Rollout from rollout: v1::Rollout {
        pub id: u64,
        pub state: String,
        #[serde(rename = "what")]
        pub summary: String = rollout.what,
        pub decisions: u64,
        pub opened_by: String,
        pub opened_at: Option<String> = format_iso(rollout.opened_at),
        pub opened_at_us: u64 = rollout.opened_at,
        pub canaries: Vec<String>,
        pub ended_at: Option<String> = format_iso(rollout.ended_at),
        pub why: String,
        pub reports: BTreeMap<String, CanaryReport> =
            rollout.reports.into_iter().map(|(id, report)| (id, report.into())).collect(),
    }
}

shown! {
    /// The state of a rollout on one of its canaries.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct CanaryReport from report: v1::CanaryReport {
        pub revision: u64,
        pub elements: u64,
        pub failing: u64,
        #[serde(rename = "good_known")]
        pub known_peers: u64 = report.good_known,
        #[serde(rename = "good_hit")]
        pub known_peers_hit: u64 = report.good_hit,
        pub active_before: u64,
        pub active_after: u64,
        pub healthy_seconds: u64 = report.healthy_for / 1_000_000,
        #[serde(rename = "bad")]
        pub problem: String = report.bad,
        pub why_failing: String,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Rollouts from list: v1::ListRolloutsResponse {
        pub rollouts: Vec<Rollout> = list.rollouts.into_iter().map(Rollout::from).collect(),
        pub revision: u64,
    }
}
