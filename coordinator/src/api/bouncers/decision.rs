//! Converts decisions to the format of CrowdSec's local API.

use super::{
    names::{FEED_SCENARIO, origin, remediation, scenario, scope},
    query::BouncerQuery,
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin},
    net::Prefix,
    time::Timestamp,
};
use netguard_ledger::{Ledger, Removal};
use serde::Serialize;
use std::time::Duration;

/// A decision as CrowdSec's local API v1 encodes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct CrowdsecDecision {
    /// A Go duration, such as `3h59m49s`.
    duration: String,
    id: u64,
    pub(super) origin: &'static str,
    scenario: String,
    scope: &'static str,
    #[serde(rename = "type")]
    remediation: &'static str,
    uuid: String,
    value: String,
}

impl CrowdsecDecision {
    /// Returns the parts of a decision in force that a query selects.
    pub(super) fn selected(
        ledger: &Ledger,
        query: &BouncerQuery,
        decision: &Decision,
        now: Timestamp,
    ) -> Vec<Self> {
        let parts = ledger
            .parts_of(decision)
            .into_iter()
            .filter(|part| query.matches(decision, *part) && !ledger.is_confined(decision.id));
        parts.filter_map(|part| Self::from_decision(decision, part, now)).collect()
    }

    /// Returns `None` for a decision that bouncers cannot enforce, or that has expired at `now`.
    fn from_decision(decision: &Decision, source: Prefix, now: Timestamp) -> Option<Self> {
        if decision.is_simulated() || decision.expires_at <= now {
            return None;
        }
        Some(Self {
            duration: go_duration(decision.expires_at.since(now)),
            id: numeric_id(decision.id),
            origin: origin(decision.origin),
            scenario: scenario(decision),
            scope: scope(&source),
            remediation: remediation(decision.verb),
            uuid: decision.id.to_string(),
            value: source.to_string(),
        })
    }

    /// Returns the entry with which a bouncer removes a source.
    pub(super) fn from_removal(removal: &Removal) -> Self {
        let scenario = if removal.origin == Origin::Feed { FEED_SCENARIO } else { "netguard/ended" };
        Self {
            duration: "-1s".to_owned(),
            id: numeric_id(removal.decision),
            origin: origin(removal.origin),
            scenario: scenario.to_owned(),
            scope: scope(&removal.source),
            remediation: remediation(removal.verb),
            uuid: removal.decision.to_string(),
            value: removal.source.to_string(),
        }
    }
}

/// Returns 53 of the id's 128 random bits: bouncers written in Lua or JavaScript read larger integers inexactly.
fn numeric_id(id: DecisionId) -> u64 {
    u64::try_from(id.0 & ((1 << 53) - 1)).unwrap_or_default()
}

/// Formats whole seconds as Go's `time.Duration` does: `3h59m49s`, `1m0s`. Rounds down, to at least one second:
/// bouncers in other languages cannot parse fractions, and read an empty duration as "never ends".
fn go_duration(left: Duration) -> String {
    let seconds = left.as_secs().max(1);
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    match (hours, minutes) {
        (0, 0) => format!("{seconds}s"),
        (0, minutes) => format!("{minutes}m{seconds}s"),
        (hours, minutes) => format!("{hours}h{minutes}m{seconds}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected texts are the output of `time.Duration.String` (Go's package documentation and tests).
    #[test]
    fn durations_are_whole_seconds_in_gos_format() {
        for (micros, text) in [
            (0, "1s"),
            (1, "1s"),
            (500_000, "1s"),
            (1_000_000, "1s"),
            (2_200_000, "2s"),
            (59_500_000, "59s"),
            (60_000_000, "1m0s"),
            (3_599_999_999, "59m59s"),
            (14_389_572_957, "3h59m49s"),
            (30 * 24 * 3_600_000_000, "720h0m0s"),
        ] {
            assert_eq!(go_duration(Duration::from_micros(micros)), text);
        }
    }

    #[test]
    fn ids_are_stable_and_exact_in_every_language() {
        assert_eq!(numeric_id(DecisionId(u128::MAX)), (1 << 53) - 1);
        assert_eq!(numeric_id(DecisionId(7)), 7);
    }
}
