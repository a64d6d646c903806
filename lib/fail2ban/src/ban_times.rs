//! Turns the ban times of jails into settings of the kinds that replace them.
//!
//! Invariants: the ladder never changes, and neither does a time that the policy has for a built-in kind.

use crate::{
    cluster::Cluster,
    jail::{Jail, whole},
};
use anyhow::Result;
use netguard_core::time::format_duration;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(crate) const GUESSING: &str = "brute_force";
const FIXED: &str = "ttl_seconds";
const LEAST: &str = "min_ttl_seconds";

#[derive(Debug, Clone, Copy)]
pub(crate) struct BanTime {
    seconds: u64,
    grows: bool,
}

#[derive(Debug, Default)]
pub(crate) struct BanTimes {
    pub(crate) of_built_in: Vec<BanTime>,
    /// By the kind of each pack.
    pub(crate) of_packs: BTreeMap<String, BanTime>,
    pub(crate) has_recidive: bool,
}

impl BanTime {
    pub(crate) fn of(jail: Jail<'_>, max_ttl: u64, notes: &mut Vec<String>) -> Result<Self> {
        let written = jail.number("bantime", 600.0)?;
        let seconds = if written < 0.0 { u64::MAX } else { whole(written) };
        if seconds > max_ttl {
            notes.push(format!(
                "bantime: it is shortened to {}, the policy's max_ttl_seconds",
                format_duration(max_ttl)
            ));
        }
        Ok(Self { seconds: seconds.min(max_ttl), grows: jail.is_on("bantime.increment")? })
    }
}

impl BanTimes {
    /// Returns the settings of the policy by their keys.
    pub(crate) fn settings(&self, cluster: &Cluster, notes: &mut Vec<String>) -> BTreeMap<String, Value> {
        let mut settings = BTreeMap::new();
        for (kind, time) in &self.of_packs {
            let key = if time.grows || self.has_recidive { LEAST } else { FIXED };
            settings.insert(format!("kinds.{kind}.{key}"), json!(time.seconds));
            if key == LEAST && cluster.seconds_of(kind, FIXED).is_some() {
                settings.insert(format!("kinds.{kind}.{FIXED}"), Value::Null);
            }
        }
        let least = self.least_for_guessing(cluster, notes);
        settings.extend(least.map(|seconds| (format!("kinds.{GUESSING}.{LEAST}"), json!(seconds))));
        if self.has_recidive || self.of_packs.values().chain(&self.of_built_in).any(|time| time.grows) {
            let steps: Vec<_> = cluster.ladder().into_iter().map(format_duration).collect();
            notes.push(format!("the times of bantime.increment and recidive: a source that returns gets the policy's steps, {}", steps.join(", ")));
        }
        settings
    }

    /// One kind replaces these jails on all hosts, so the shortest time applies.
    fn least_for_guessing(&self, cluster: &Cluster, notes: &mut Vec<String>) -> Option<u64> {
        let shortest = self.of_built_in.iter().map(|time| time.seconds).min()?;
        let first_step = cluster.ladder().first().copied().unwrap_or_default();
        let present = cluster.seconds_of(GUESSING, FIXED).or(cluster.seconds_of(GUESSING, LEAST));
        let seconds = present.unwrap_or(shortest.max(first_step));
        if self.of_built_in.iter().any(|time| time.seconds != seconds) {
            notes.push(format!(
                "other ban times of built-in jails: blocks for {GUESSING} begin at {} on all hosts",
                format_duration(seconds)
            ));
        }
        (present.is_none() && seconds > first_step).then_some(seconds)
    }
}
