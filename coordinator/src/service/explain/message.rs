//! Writes an explanation as a response.

use super::{ExplainedDecision, Explanation};
use netguard_proto::{convert::wire_time, v1};

impl From<ExplainedDecision> for v1::ExplainedDecision {
    fn from(explained: ExplainedDecision) -> Self {
        Self {
            decision: Some(explained.decision.into()),
            active: explained.active,
            other_hosts: explained.other_hosts,
            hosts: explained.hosts.into_iter().map(Into::into).collect(),
            techniques: explained.techniques,
            because: explained.because,
            changed_at: Some(wire_time(explained.changed_at)),
            trace_url: explained.trace_url.unwrap_or_default(),
        }
    }
}

impl From<Explanation> for v1::Explanation {
    fn from(explanation: Explanation) -> Self {
        let Explanation {
            decisions,
            notes,
            scores,
            balances,
            revision,
            location,
            listings,
            never_blocked,
            refused_by,
        } = explanation;
        let location = (!location.is_empty()).then(|| location.into());
        Self {
            decisions: decisions.into_iter().map(Into::into).collect(),
            notes,
            scores,
            balances,
            revision,
            location,
            locations: None,
            listings,
            never_blocked,
            refused_by,
        }
    }
}
