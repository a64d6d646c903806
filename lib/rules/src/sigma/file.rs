//! The YAML form of Sigma's files. Keys for people, such as `author`, are ignored.

use super::{
    log_source::LogSourceEntry,
    severity::{Level, Status},
};
use crate::{one_or_many::OneOrMany, technique::first_technique};
use serde::Deserialize;
use serde_norway::Value;
use std::collections::BTreeMap;

/// A rule or a correlation.
#[derive(Debug, Deserialize)]
pub(super) struct RuleEntry {
    #[serde(default)]
    pub(super) title: String,
    /// A name by which correlations refer to the rule, besides its `id`.
    pub(super) name: Option<String>,
    pub(super) id: Option<String>,
    #[serde(default)]
    pub(super) level: Level,
    #[serde(default)]
    pub(super) status: Status,
    #[serde(default)]
    pub(super) tags: Vec<String>,
    #[serde(default)]
    pub(super) logsource: LogSourceEntry,
    /// The selections, `condition`, and for the counts of older rules `timeframe`.
    pub(super) detection: Option<BTreeMap<String, Value>>,
    pub(super) correlation: Option<CorrelationEntry>,
}

/// A correlation: how many events of other rules are an attack.
#[derive(Debug, Deserialize)]
pub(super) struct CorrelationEntry {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) rules: OneOrMany,
    #[serde(default, rename = "group-by")]
    pub(super) group_by: OneOrMany,
    pub(super) timespan: String,
    #[serde(default)]
    pub(super) condition: BTreeMap<String, Value>,
    /// For each name in `group-by`, the name of the field in each rule.
    #[serde(default)]
    pub(super) aliases: BTreeMap<String, BTreeMap<String, String>>,
    /// Whether the rules also count by themselves.
    #[serde(default)]
    pub(super) generate: bool,
}

impl RuleEntry {
    /// Returns the title as one line of at most 200 characters.
    pub(super) fn description(&self) -> String {
        let line = self.title.split_whitespace().collect::<Vec<_>>().join(" ");
        let line: String = line.chars().filter(|char| !char.is_control()).take(200).collect();
        if line.is_empty() { "A Sigma rule without a title".to_owned() } else { line }
    }

    /// Returns the first ATT&CK technique of the tags, which look like `attack.t1110.003`.
    pub(super) fn technique(&self) -> Option<String> {
        first_technique(self.tags.iter().map(String::as_str))
    }
}
