//! The YAML form of a jail.

use super::{Jail, JailLogs};
use crate::logs::{ItemError, scenario::ScenarioEntry};
use netguard_core::decision::Ports;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// A jail with its filter. The options have the names and the meaning of fail2ban's.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JailEntry {
    pub jail: String,
    pub logs: JailLogs,
    pub maxretry: u64,
    pub findtime_seconds: u64,
    /// `web`, `mail`, `ssh` or numbers. Without any, a block can close all ports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub datepattern: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefregex: Option<String>,
    pub failregex: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignoreregex: Vec<String>,
}

impl JailEntry {
    /// The name of its rule in the pack.
    pub const RULE: &str = "failures";

    /// Returns for each `failregex` whether a match can name a source.
    ///
    /// Errors: the first expression that cannot be used.
    pub fn with_addresses(&self) -> Result<Vec<bool>, ItemError> {
        let jail = Jail::compile(self)?;
        let is_in_prefix = jail.prefix.iter().any(|prefix| prefix.has_address());
        Ok(jail.failures.iter().map(|failure| is_in_prefix || failure.has_address()).collect())
    }

    /// Returns the scenario that counts its matches.
    pub(in crate::logs) fn into_scenario(self) -> Result<ScenarioEntry, ItemError> {
        if self.maxretry == 0 || self.findtime_seconds == 0 {
            return Err(ItemError::new("maxretry", "maxretry and findtime_seconds are at least 1"));
        }
        let counting = json!({
            "type": if self.maxretry > 1 { "leaky" } else { "trigger" },
            "name": Self::RULE,
            "description": format!("A source exceeds the limit of the jail {}.", self.jail),
            "filter": "true",
            "groupby": "evt.Meta.source_ip",
            "capacity": self.maxretry - 1,
            "leakspeed": format!("{}ms", self.findtime_seconds.saturating_mul(1_000).div_ceil(self.maxretry)),
            "labels": { "remediation": true },
        });
        let mut scenario: ScenarioEntry = serde_json::from_value(counting)
            .map_err(|_| ItemError::new("maxretry", "maxretry or findtime_seconds is too large"))?;
        let ports = self.ports.iter().map(|name| name.parse().ok().filter(|ports| *ports != Ports::Outgoing));
        scenario.ports = ports
            .collect::<Option<_>>()
            .ok_or_else(|| ItemError::new("ports", "ports are web, mail, ssh, or numbers"))?;
        scenario.jail = Some(self);
        Ok(scenario)
    }
}
