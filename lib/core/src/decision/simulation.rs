//! Why a decision is only simulated: shown to operators, and not enforced.

use serde::{Deserialize, Serialize};
use std::{fmt, net::IpAddr};

/// Why a decision is only simulated.
///
/// Audit entries contain the texts of [`fmt::Display`], and version 3 of the ledger stores them. All replicas must
/// write the same, so a text can only change together with the ledger's version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SimulationCause {
    /// The policy does not enforce such decisions.
    Policy,
    /// The decision is about a whole host, which has no single service to shield.
    NoService,
    /// Only one sensor reports the source, and it alone has led to this number of decisions within a minute.
    SingleSensor { sensor: String, limit: u32 },
    /// Only one sensor reports an attack on the service, and the service's address belongs to another sensor.
    ForeignService { sensor: String, address: IpAddr, owner: String },
    /// The breaker of the whole fleet was open. Until version 7.
    CircuitBreaker,
    /// The policy's limit of new decisions is reached.
    DecisionLimit { per_minute: u32 },
    /// The pack's rule is only reported until an operator enforces it by name. Since version 4.
    ReportOnlyRule,
    /// This number of decisions is in force because of the sensor. Since version 5.
    SensorQuota { sensor: String, limit: u32 },
}

impl SimulationCause {
    /// Returns whether the cause ends by itself or by an operator's reset, whatever the decision is about.
    #[must_use]
    pub const fn is_temporary(&self) -> bool {
        matches!(self, Self::CircuitBreaker | Self::DecisionLimit { .. })
    }

    /// Returns whether a reason ends with this cause. The policy and the target are no news to its readers.
    pub(super) const fn is_in_reason(&self) -> bool {
        !matches!(self, Self::Policy | Self::NoService | Self::ReportOnlyRule)
    }

    /// Parses what [`fmt::Display`] wrote for a cause in a reason.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let between = |start: &str, end: &str| text.strip_prefix(start)?.strip_suffix(end);
        let cause = if text == "the breaker is open" {
            Self::CircuitBreaker
        } else if let Some(limit) = between("more than ", " new decisions within a minute") {
            Self::DecisionLimit { per_minute: limit.parse().ok()? }
        } else if let Some((sensor, rest)) = text.split_once(" alone led to ") {
            let limit = rest.strip_suffix(" decisions within a minute at this coordinator")?;
            Self::SingleSensor { sensor: sensor.to_owned(), limit: limit.parse().ok()? }
        } else if let Some((sensor, rest)) = text.split_once(" has reached its quota of ") {
            Self::SensorQuota {
                sensor: sensor.to_owned(),
                limit: rest.strip_suffix(" decisions")?.parse().ok()?,
            }
        } else {
            let (sensor, rest) = text.strip_prefix("only ")?.split_once(" reports it, but ")?;
            let (address, owner) = rest.split_once(" belongs to ")?;
            let (sensor, owner) = (sensor.to_owned(), owner.to_owned());
            Self::ForeignService { sensor, address: address.parse().ok()?, owner }
        };
        (cause.to_string() == text).then_some(cause)
    }
}

impl fmt::Display for SimulationCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Policy => f.write_str("the policy does not enforce such decisions"),
            Self::NoService => f.write_str("the host has no single service for a flood filter"),
            Self::SingleSensor { sensor, limit } => {
                write!(f, "{sensor} alone led to {limit} decisions within a minute at this coordinator")
            }
            Self::ForeignService { sensor, address, owner } => {
                write!(f, "only {sensor} reports it, but {address} belongs to {owner}")
            }
            Self::SensorQuota { sensor, limit } => {
                write!(f, "{sensor} has reached its quota of {limit} decisions")
            }
            Self::CircuitBreaker => f.write_str("the breaker is open"),
            Self::DecisionLimit { per_minute } => {
                write!(f, "more than {per_minute} new decisions within a minute")
            }
            Self::ReportOnlyRule => f.write_str("the rule is only reported until it is enforced by name"),
        }
    }
}
