//! Why something is blocked or not.

use super::{Decision, Listing, Location, LocationSource, Technique, format_iso};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::time::Duration;

/// The tries and successes of a source at one service.
#[derive(Debug, Serialize, JsonSchema)]
pub struct BalanceStatement {
    /// The service, the sum and the limit, in words.
    pub heading: String,
    /// The oldest is first. The last row is the sum.
    pub rows: Vec<BalanceRow>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BalanceRow {
    /// With their sign, such as `+25`, `-100` or `=75`.
    pub points: String,
    /// What they are for.
    pub words: String,
}

impl From<v1::BalanceStatement> for BalanceStatement {
    fn from(wire: v1::BalanceStatement) -> Self {
        let rows = wire.rows.into_iter().map(|row| BalanceRow { points: row.points, words: row.words });
        Self { heading: wire.heading, rows: rows.collect() }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Explanation {
    #[serde(rename = "what")]
    pub query: String,
    pub decisions: Vec<ExplainedDecision>,
    pub notes: Vec<String>,
    pub revision: u64,
    /// Where the address, the prefix or the source of the decision is, if that is known.
    #[serde(flatten)]
    pub location: Option<Location>,
    /// The database from which that is.
    pub locations: LocationSource,
    /// What feeds say about it, the highest confidence first.
    pub listings: Vec<Listing>,
    /// The balances of a source, one for each service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub balances: Vec<BalanceStatement>,
    /// Those of the notes that are about scores and thresholds.
    #[serde(skip)]
    pub scores: Vec<String>,
    /// Whether the whole address or prefix is on the allowlist or the never-block list.
    #[serde(skip)]
    pub never_blocked: bool,
    /// The enforced access rules that refuse the address.
    #[serde(skip)]
    pub refused_by: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ExplainedDecision {
    #[serde(flatten)]
    pub decision: Decision,
    pub active: bool,
    pub hosts: Vec<HostEffect>,
    /// The hosts that a brief explanation leaves out of `hosts`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_hosts: Vec<v1::OtherHosts>,
    /// Ids of MITRE ATT&CK techniques.
    pub techniques: Vec<String>,
    /// The same with their names and tactics.
    pub named_techniques: Vec<Technique>,
    /// Why it is enforced or only simulated, and which setting of the policy would change that.
    pub because: String,
    /// Link to its trace, if `telemetry.trace_url` is set.
    pub trace_url: Option<String>,
    /// When it was made or last extended, if that is still known.
    #[serde(skip)]
    changed_at_us: Option<u64>,
}

shown! {
    /// The effect of a decision on a host.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct HostEffect from host: v1::HostEffect {
        pub responder: String,
        pub effective: bool,
        pub effective_at: Option<String> = format_iso(host.effective_at),
        pub effective_at_us: u64 = host.effective_at,
        pub why_not: String,
        /// The host is not connected, so it may or may not have the rule.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub disconnected: bool,
        pub packets: u64,
        pub bytes: u64,
    }
}

impl ExplainedDecision {
    /// Returns the number of hosts on which it is effective, and that of all hosts.
    #[must_use]
    pub fn host_counts(&self) -> (u64, u64) {
        let others = self.other_hosts.iter().map(|group| (group.effective, u64::from(group.count)));
        let all = self.hosts.iter().map(|host| (host.effective, 1)).chain(others);
        let effective = all.clone().filter(|(is_effective, _)| *is_effective);
        (effective.map(|(_, count)| count).sum(), all.map(|(_, count)| count).sum())
    }

    /// Returns how long the decision took to become effective on a host since it was made, or last extended by new
    /// evidence or a repeated import. `None` if it is not effective there, or if one of the times is not known.
    #[must_use]
    pub fn effective_after(&self, host: &HostEffect) -> Option<Duration> {
        let since = self.changed_at_us?;
        let after = host.effective_at_us.checked_sub(since).filter(|_| host.effective);
        after.map(Duration::from_micros)
    }
}

impl From<v1::ExplainedDecision> for ExplainedDecision {
    fn from(explained: v1::ExplainedDecision) -> Self {
        let hosts: Vec<HostEffect> = explained.hosts.into_iter().map(HostEffect::from).collect();
        let mut decision = Decision::from(explained.decision.unwrap_or_default());
        decision.packets = hosts.iter().fold(0, |sum, host| sum.saturating_add(host.packets));
        decision.bytes = hosts.iter().fold(0, |sum, host| sum.saturating_add(host.bytes));
        for others in &explained.other_hosts {
            decision.packets = decision.packets.saturating_add(others.packets);
            decision.bytes = decision.bytes.saturating_add(others.bytes);
        }
        Self {
            decision,
            other_hosts: explained.other_hosts,
            active: explained.active,
            hosts,
            named_techniques: explained.techniques.iter().map(|id| Technique::of(id)).collect(),
            techniques: explained.techniques,
            because: explained.because,
            trace_url: Some(explained.trace_url)
                .filter(|url| url.starts_with("https://") || url.starts_with("http://")),
            changed_at_us: explained.changed_at.filter(|at| *at != 0),
        }
    }
}

impl Explanation {
    /// Converts the response to `query`.
    #[must_use]
    pub fn new(query: String, explanation: v1::Explanation) -> Self {
        let v1::Explanation {
            decisions,
            notes,
            revision,
            location,
            locations,
            listings,
            scores,
            balances,
            never_blocked,
            refused_by,
        } = explanation;
        let decisions = decisions.into_iter().map(ExplainedDecision::from).collect();
        let (location, locations) = (location.map(Location::from), locations.unwrap_or_default().into());
        let listings = listings.into_iter().map(Into::into).collect();
        Self {
            query,
            decisions,
            notes,
            revision,
            location,
            locations,
            listings,
            scores,
            balances: balances.into_iter().map(Into::into).collect(),
            never_blocked,
            refused_by,
        }
    }

    /// Returns the notes that are understood without knowing how scores work.
    pub fn plain_notes(&self) -> impl Iterator<Item = &str> {
        self.notes.iter().filter(|note| !self.scores.contains(note)).map(|note| self.without_subject(note))
    }

    /// Whether a note only repeats the heading of a balance.
    #[must_use]
    pub fn is_heading(&self, note: &str) -> bool {
        self.balances.iter().any(|balance| note.ends_with(&balance.heading))
    }

    /// Returns the notes about scores.
    pub fn score_notes(&self) -> impl Iterator<Item = &str> {
        self.scores.iter().map(|note| self.without_subject(note))
    }

    fn without_subject<'a>(&self, note: &'a str) -> &'a str {
        note.strip_prefix(&self.query).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_to_take_effect_counts_from_the_last_change() {
        let second = 1_000_000;
        let after = |changed_at, effective_at| {
            let decision = v1::Decision { created_at: 100 * second, ..v1::Decision::default() };
            let host = v1::HostEffect {
                effective: effective_at > 0,
                effective_at: effective_at * second,
                ..v1::HostEffect::default()
            };
            let explained = ExplainedDecision::from(v1::ExplainedDecision {
                decision: Some(decision),
                changed_at,
                hosts: vec![host],
                ..v1::ExplainedDecision::default()
            });
            explained.effective_after(&explained.hosts[0]).map(|after| after.as_secs())
        };
        assert_eq!(after(Some(500 * second), 502), Some(2), "a repeated import");
        assert_eq!(after(Some(0), 502), None, "it is not known when it was extended");
        assert_eq!(after(Some(500 * second), 0), None, "it is not effective");
    }
}
