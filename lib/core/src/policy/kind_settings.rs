//! The operator's settings of one kind, and their allowed values.

use super::{Mode, PolicyError};
use crate::{decision::Verb, kind::Kind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Settings of one detection. Values that are not set are those of the table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct KindSettings {
    /// How far decisions of this detection go. Overrides the policy's mode.
    pub mode: Option<Mode>,
    /// Threshold, in the unit that the detection counts. The detection's other thresholds change by the same factor.
    pub threshold: Option<u64>,
    /// Window of the threshold, in seconds. The detection's other windows, including the slow ones, change by the
    /// same factor, up to a day.
    pub window_seconds: Option<u64>,
    /// Points at the threshold, 0 to 100.
    pub weight: Option<u32>,
    /// Half-life of the detection's points after the end of the window, in seconds.
    pub half_life_seconds: Option<u32>,
    /// The most severe verb to which the detection may lead. It cannot be more severe than that of the table.
    pub verb: Option<Verb>,
    /// How long decisions of this detection last, in seconds. Replaces the escalating block times.
    pub ttl_seconds: Option<u64>,
    /// How long they last at least, in seconds. Longer escalating block times still apply. `ttl_seconds` takes precedence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_ttl_seconds: Option<u64>,
}

/// Checks the settings of all kinds. `within` is the path of the setting that contains them, `max_ttl` is in
/// seconds, and `is_kind` says which names are allowed.
///
/// Errors: [`PolicyError`] names the setting and its allowed values.
pub(super) fn validate_kinds(
    within: &str,
    kinds: &BTreeMap<String, KindSettings>,
    max_ttl: u64,
    is_kind: &dyn Fn(&str) -> bool,
) -> Result<(), PolicyError> {
    for (name, settings) in kinds {
        if !is_kind(name) {
            return Err(PolicyError::new(
                format!("{within}.{name}"),
                "a name from docs/reference/detection.md",
            ));
        }
        let row = Kind::built_in(name).and_then(super::first_row);
        let severest = row.map_or(Verb::Block, |row| row.verb_proven);
        let bounds = [
            (
                "threshold",
                settings.threshold.is_none_or(|v| (1..=1_000_000_000).contains(&v)),
                "1 to 1000000000",
            ),
            (
                "window_seconds",
                settings.window_seconds.is_none_or(|v| (1..=86_400).contains(&v)),
                "1 to 86400",
            ),
            ("weight", settings.weight.is_none_or(|v| v <= 100), "0 to 100"),
            (
                "half_life_seconds",
                settings.half_life_seconds.is_none_or(|v| (1..=86_400).contains(&v)),
                "1 to 86400",
            ),
            (
                "verb",
                settings.verb.is_none_or(|verb| {
                    verb <= severest && (verb == Verb::Shield) == (severest == Verb::Shield)
                }),
                "a milder verb than the detection's own in docs/reference/detection.md",
            ),
            (
                "min_ttl_seconds",
                settings.min_ttl_seconds.is_none_or(|v| (1..=max_ttl).contains(&v)),
                "1 to max_ttl_seconds",
            ),
            (
                "ttl_seconds",
                settings.ttl_seconds.is_none_or(|v| (1..=max_ttl).contains(&v)),
                "1 to max_ttl_seconds",
            ),
        ];
        if let Some((field, _, takes)) = bounds.into_iter().find(|(_, fits, _)| !fits) {
            return Err(PolicyError::new(format!("{within}.{name}.{field}"), takes));
        }
    }
    Ok(())
}
