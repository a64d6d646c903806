//! The settings of learned models.

use super::PolicyError;
use crate::time::{format_duration, parse_seconds};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MILLION: u32 = 1_000_000;
const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;

/// How models are trained and used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ModelSettings {
    /// The false alarms that a model may raise for each host with a sensor and each day, 0.000001 to 10.
    #[schemars(with = "f64")]
    pub false_alarms: FalseAlarms,
    /// The time from one training to the next, `1h` to `365d`.
    #[schemars(with = "String")]
    pub train_every: TrainingInterval,
    /// How a version becomes active after its shadow phase.
    pub activation: Activation,
}

impl Default for ModelSettings {
    fn default() -> Self {
        Self {
            false_alarms: FalseAlarms(MILLION / 100),
            train_every: TrainingInterval(30 * DAY),
            activation: Activation::Manual,
        }
    }
}

impl ModelSettings {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn validate(&self) -> Result<(), PolicyError> {
        if !(1..=10 * MILLION).contains(&self.false_alarms.0) {
            return Err(PolicyError::new("models.false_alarms".to_owned(), "0.000001 to 10"));
        }
        if !(HOUR..=365 * DAY).contains(&self.train_every.0) {
            return Err(PolicyError::new("models.train_every".to_owned(), "1h to 365d"));
        }
        Ok(())
    }
}

/// How a version of the model becomes active.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Activation {
    /// By `netguard models activate`.
    Manual,
    /// As soon as it has passed its shadow phase.
    Auto,
}

/// False alarms in a million host-days: an integer, so that all replicas compute the same limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "f64", into = "f64")]
pub struct FalseAlarms(pub u32);

impl FalseAlarms {
    /// Returns the alarms that a number of hosts may have in a day, rounded down.
    #[must_use]
    pub fn of_hosts(self, hosts: u32) -> u64 {
        u64::from(self.0) * u64::from(hosts) / u64::from(MILLION)
    }
}

impl From<f64> for FalseAlarms {
    #[allow(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it saturates, and both ends are invalid"
    )]
    fn from(per_host_day: f64) -> Self {
        Self((per_host_day * f64::from(MILLION)).round() as u32)
    }
}

impl From<FalseAlarms> for f64 {
    fn from(budget: FalseAlarms) -> Self {
        Self::from(budget.0) / Self::from(MILLION)
    }
}

/// Seconds, written as [`format_duration`] does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct TrainingInterval(pub u64);

impl TryFrom<String> for TrainingInterval {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        parse_seconds(&text).map(Self).map_err(|_| "train_every takes a duration, such as 12h or 30d")
    }
}

impl From<TrainingInterval> for String {
    fn from(interval: TrainingInterval) -> Self {
        format_duration(interval.0)
    }
}
