//! Reads a query for decisions from its request, and writes a page as its response.

use super::{DecisionPage, DecisionQuery, ListInForce, ListedDecision, parse_search};
use crate::service::{
    error::ServiceError,
    selected::parse_order,
    text::{self, given},
};
use netguard_core::net::Prefix;
use netguard_proto::{convert, v1};

impl TryFrom<v1::ListDecisionsRequest> for DecisionQuery {
    type Error = ServiceError;

    fn try_from(request: v1::ListDecisionsRequest) -> Result<Self, ServiceError> {
        let after = match request.page.as_str() {
            "" => None,
            page => Some(page.parse().map_err(|_| text::not_a_page(page))?),
        };
        let order = parse_order(&request);
        Ok(Self {
            overlapping: request.overlapping.map(Prefix::try_from).transpose()?,
            verb: (request.verb != 0).then(|| convert::verb(request.verb)).transpose()?,
            origin: (request.origin != 0).then(|| convert::origin(request.origin)).transpose()?,
            without_simulated: request.without_simulated,
            kind: given(request.kind),
            sensor: given(request.sensor),
            search: parse_search(&request.search)?,
            limit: request.limit,
            after,
            newest: request.newest,
            with_total: request.with_total,
            only: request.only.unwrap_or_default().try_into()?,
            order,
            ascending: request.ascending,
            group_lists: request.group_lists,
            by_source: request.by_source,
            ..Self::default()
        })
    }
}

impl From<ListedDecision> for v1::Decision {
    fn from(listed: ListedDecision) -> Self {
        Self {
            held_by_rollout: listed.held_by.map_or(0, |rollout| rollout.0),
            witness: listed.witness.unwrap_or_default(),
            holes: listed.holes.iter().map(ToString::to_string).collect(),
            claims: listed.claims.into_iter().map(Into::into).collect(),
            ..listed.decision.into()
        }
    }
}

impl From<DecisionPage> for v1::ListDecisionsResponse {
    fn from(page: DecisionPage) -> Self {
        Self {
            decisions: page.decisions.into_iter().map(Into::into).collect(),
            revision: page.revision,
            next_page: page.next.map_or_else(String::new, |last| last.to_string()),
            stopped: page.stopped.into_iter().map(Into::into).collect(),
            total: page.total.map(|total| total as u64),
            floods: page.floods as u64,
            period: None,
            lists: page.lists.into_iter().map(Into::into).collect(),
            notes: page.note.into_iter().collect(),
        }
    }
}

impl From<ListInForce> for v1::ImportedList {
    fn from(ListInForce { name, at, decisions }: ListInForce) -> Self {
        Self { name, actor: String::new(), at: at.as_micros(), decisions }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{Decision, DecisionId, Origin, Proof, Score, Target, Verb},
        kind::Kind,
        time::Timestamp,
        trace::TraceParent,
    };
    use netguard_proto::error::ErrorKind;
    use prost::Message as _;

    /// The service estimates how many bytes a decision takes, so that a page fits into a message.
    #[test]
    fn a_page_of_decisions_fits_into_a_message() {
        let decision = Decision {
            id: DecisionId(u128::MAX),
            verb: Verb::Block,
            target: Target::Source("2001:db8::1".parse().unwrap()),
            origin: Origin::Detector,
            kinds: vec![Kind::PortScan, Kind::BruteForce],
            score: Score::default(),
            proof: Proof::Handshake,
            sensors: vec!["web-1".into(); 16],
            sample_flows: vec!["1:wCb3OG7yAFWelaUydu0D+125CLM=".into(); 4],
            reason: "x".repeat(100),
            created_at: Timestamp::MAX_SANE,
            expires_at: Timestamp::MAX_SANE,
            revision: u64::MAX,
            trace: TraceParent::parse("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
            simulated_because: None,
            first_packet_at: Some(Timestamp::MAX_SANE),
            threshold_at: Some(Timestamp::MAX_SANE),
            service: None,
            behaviour: None,
        };
        let listed =
            ListedDecision { holes: Vec::new(), decision, held_by: None, witness: None, claims: Vec::new() };
        let estimated = listed.message_bytes();
        let page = DecisionPage { decisions: vec![listed], ..DecisionPage::default() };
        let response = v1::ListDecisionsResponse::from(page);
        let encoded = response.encoded_len();
        assert!(encoded <= estimated, "{encoded} bytes, estimated {estimated}");

        // Every front end gets the same JSON from it.
        let listed = netguard_proto::json::Blocklist::from(response).decisions.remove(0);
        assert_eq!((listed.target.as_str(), listed.proof, listed.score), ("2001:db8::1", "handshake", 0.0));
    }

    #[test]
    fn bad_filters_of_decisions_are_refused() {
        for bad in [
            v1::ListDecisionsRequest { page: "x".into(), ..Default::default() },
            v1::ListDecisionsRequest { search: "x".repeat(1_000), ..Default::default() },
            v1::ListDecisionsRequest { verb: 99, ..Default::default() },
            v1::ListDecisionsRequest {
                overlapping: Some(v1::Prefix { address: vec![1, 2, 3], length: 8 }),
                ..Default::default()
            },
        ] {
            assert_eq!(DecisionQuery::try_from(bad).unwrap_err().kind(), ErrorKind::Invalid);
        }
    }
}
