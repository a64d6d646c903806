//! Determines the effect of a match from the level and the status of a rule.
//!
//! A decision needs 80 points, and a warning 50. A single event leads to a decision only if the rule is critical.
//! Other events need a correlation that counts them, or evidence of another kind.

use serde::Deserialize;

/// The level of a rule: how serious an event is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Level {
    Informational,
    Low,
    #[default]
    Medium,
    High,
    Critical,
}

/// The status of a rule: how well it is tested.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Status {
    Stable,
    #[default]
    Test,
    Experimental,
    Deprecated,
    Unsupported,
}

impl Level {
    /// Returns the level that is used for a rule. Experimental rules often report harmless events, so they are one
    /// level lower.
    pub(super) fn with_status(self, status: Status) -> Self {
        match self {
            _ if status != Status::Experimental => self,
            Self::Critical => Self::High,
            Self::High => Self::Medium,
            Self::Medium => Self::Low,
            Self::Low | Self::Informational => Self::Informational,
        }
    }

    /// Returns the points for a single event.
    pub(super) fn event_weight(self) -> u32 {
        match self {
            Self::Critical => 80,
            Self::High => 60,
            Self::Medium => 50,
            Self::Low => 20,
            Self::Informational => 0,
        }
    }

    /// Returns the points for the number of events that a correlation requires.
    pub(super) fn count_weight(self) -> u32 {
        match self {
            Self::Critical | Self::High => 80,
            Self::Medium => 60,
            Self::Low => 50,
            Self::Informational => 0,
        }
    }

    /// Whether a rule never leads to a decision, however often it matches.
    pub(super) fn only_reports(self) -> bool {
        self <= Self::Low
    }
}

impl Status {
    /// Whether the rule is still maintained.
    pub(super) fn is_in_use(self) -> bool {
        !matches!(self, Self::Deprecated | Self::Unsupported)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_event_decides_only_if_it_is_critical() {
        let levels = [Level::Informational, Level::Low, Level::Medium, Level::High, Level::Critical];
        assert_eq!(levels.map(Level::event_weight), [0, 20, 50, 60, 80]);
        assert_eq!(levels.map(Level::count_weight), [0, 50, 60, 80, 80]);
        let experimental = levels.map(|level| level.with_status(Status::Experimental));
        assert_eq!(experimental.map(Level::event_weight), [0, 0, 20, 50, 60]);
        assert_eq!(levels.map(|level| level.with_status(Status::Test)), levels);
        assert_eq!(levels.map(Level::only_reports), [true, true, false, false, false]);
    }
}
