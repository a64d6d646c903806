//! Finds the alerts in which an address took part. An alert stores only its first attackers, so the others are found
//! by their decisions.

use super::{Service, error::ServiceError, text::parse_prefix};
use netguard_core::{
    alert::{Alert, Concern},
    net::Prefix,
};
use netguard_proto::{json::Decision, search::prefixes_in, v1};

/// How far back decisions are read, which is as long as coordinators keep them by default, and the most that are read.
const SECONDS: u64 = 30 * 86_400;
const MAX_DECISIONS: u32 = 1_000;
/// How long an alert can be recorded after its decision, in microseconds.
const MARGIN: u64 = 60_000_000;

/// An address or a network with its decisions.
#[derive(Debug)]
pub(super) struct Attacks {
    source: Prefix,
    decisions: Vec<Decision>,
}

impl Service {
    /// Returns the attacks of a source, or `None` for an empty text.
    pub(super) async fn attacks_of(&self, source: &str) -> Result<Option<Attacks>, ServiceError> {
        if source.is_empty() {
            return Ok(None);
        }
        let prefix = parse_prefix(source)?;
        let request = v1::ListDecisionsRequest {
            period: Some(v1::Period { seconds: SECONDS, ..v1::Period::default() }),
            only: Some(v1::Selection { source: source.to_owned(), ..v1::Selection::default() }),
            limit: MAX_DECISIONS,
            newest: true,
            ..v1::ListDecisionsRequest::default()
        };
        let decisions =
            self.past_decisions(request).await?.decisions.into_iter().map(Decision::from).collect();
        Ok(Some(Attacks { source: prefix, decisions }))
    }
}

impl Attacks {
    pub(super) fn are_part_of(&self, alert: &Alert) -> bool {
        let mut named = alert.named_sources.iter().chain([&alert.summary]).flat_map(|text| prefixes_in(text));
        let period = alert.first_at.as_micros().saturating_sub(MARGIN)..=alert.last_at.as_micros();
        let is_among_unnamed = |decision: &Decision| {
            let is_there = match &alert.concern {
                Concern::Host(name) | Concern::Group(name) => {
                    decision.sensors.iter().any(|host| Concern::Host(host.clone()).is_within(name))
                }
                Concern::Cluster => true,
            };
            is_there && decision.kinds.contains(&alert.kind) && period.contains(&decision.created_at_us)
        };
        named.any(|prefix| prefix.overlaps(&self.source))
            || (alert.sources > alert.named_sources.len() as u64
                && self.decisions.iter().any(is_among_unnamed))
    }
}
