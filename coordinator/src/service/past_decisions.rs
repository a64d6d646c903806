//! Lists the decisions that were made in a period, also those that have ended.

mod message;

use super::{
    Service,
    decisions::{MAX_PAGE_BYTES, page_size},
    error::ServiceError,
    past_query::{selection, unreadable, write_lists},
    selected::parse_order,
    text::{self, given},
};
use message::write_decision;
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{Decision, DecisionId},
    net::Prefix,
    time::Timestamp,
};
use netguard_ledger::{EndReason, EndedDecision};
use netguard_proto::{convert, v1};
use netguard_report::{ListQuery, Listed, Position};
use prost::Message as _;
use std::{collections::HashMap, ops::Range};

/// Number of decisions on a page: by default, and at most.
const DEFAULT_PAGE: usize = 1_000;
const MAX_PAGE: usize = 10_000;
/// The first word of `next_page`.
const PAGE: &str = "past";

impl Service {
    /// Returns a page of the decisions in the period of a request.
    ///
    /// Errors: the request is not valid, or the index cannot be read.
    pub(crate) async fn past_decisions(
        &self,
        request: v1::ListDecisionsRequest,
    ) -> Result<v1::ListDecisionsResponse, ServiceError> {
        let (period, query) = read_query(request)?;
        let found = self.query_past(move |past| {
            let query = ListQuery { period: past.period(&period)?, ..query };
            let page = past.index.list(&query).map_err(|error| unreadable(&error))?;
            Ok((page, past.notes(&query.period), query.period))
        });
        let (page, notes, period) = found.await?;
        let mut response = v1::ListDecisionsResponse {
            revision: self.ledger().revision(),
            total: page.total,
            floods: page.floods,
            period: Some(v1::Period { since: period.start, until: period.end, seconds: 0 }),
            lists: write_lists(page.lists),
            notes,
            ..v1::ListDecisionsResponse::default()
        };
        let (all, mut bytes) = (page.decisions.len(), 0);
        let decisions = self.complete(page.decisions).await;
        if decisions.iter().any(|(_, decision)| decision.is_none()) {
            response.notes.push(
                "some decisions are counted but not listed, since their events were deleted".to_owned(),
            );
        }
        for (number, (listed, decision)) in (1..).zip(decisions) {
            if let Some(decision) = decision {
                bytes += decision.encoded_len();
                if listed.packets > 0 {
                    let (decision_id, packets) = (decision.id.clone(), listed.packets);
                    response.stopped.push(v1::Stopped { decision_id, packets, bytes: listed.bytes });
                }
                response.decisions.push(decision);
            }
            let is_end_of_page = if number == all { page.has_more } else { bytes >= MAX_PAGE_BYTES };
            if is_end_of_page {
                response.next_page = write_page(&period, &listed.position);
                break;
            }
        }
        Ok(response)
    }

    /// Returns a decision that has ended and that the ledger has forgotten, if the history has it.
    pub(super) async fn ended_long_ago(&self, id: DecisionId) -> Option<EndedDecision> {
        let found = self.query_past(move |past| past.index.find(id).map_err(|error| unreadable(&error)));
        let listed = found.await.ok()??;
        let (listed, decision) = self.complete(vec![listed]).await.pop()?;
        let ended_at = Timestamp::from_micros(listed.lifted_at.unwrap_or(listed.expires_at));
        let why = match listed.lifted_at {
            Some(_) => {
                EndReason::Unblocked { by: "an admin or the cluster".to_owned(), reason: String::new() }
            }
            None => EndReason::Expired,
        };
        let decision = Decision::try_from(decision?).ok()?;
        (listed.lifted_at.is_some() || ended_at <= now()).then_some(EndedDecision { decision, ended_at, why })
    }

    /// Reads the events of decisions. One whose event was deleted in the meantime has no message.
    async fn complete(&self, decisions: Vec<Listed>) -> Vec<(Listed, Option<v1::Decision>)> {
        let records = decisions.iter().map(|listed| listed.record).collect();
        let mut events = self.shared.past.decision_events(records).await;
        // Some ends have no event of their own, such as those by a rollout that is reverted.
        let ledger = self.ledger();
        // An undo brings a decision back, so only its last end counts, and none while it is in force.
        let ended = ledger.ended_decisions().filter(|it| ledger.decision(it.decision.id).is_none());
        let ends: HashMap<(u128, u64), Option<u64>> = ended
            .map(|EndedDecision { decision, ended_at, .. }| {
                let early = (*ended_at < decision.expires_at).then(|| ended_at.as_micros());
                ((decision.id.0, decision.created_at.as_micros()), early)
            })
            .collect();
        let complete = decisions.into_iter().map(|mut listed| {
            let Position { id, at, .. } = listed.position;
            listed.lifted_at = listed.lifted_at.or_else(|| *ends.get(&(id, at))?);
            let decision =
                events.remove(&listed.record).and_then(|event| write_decision(&listed, event.decision));
            (listed, decision)
        });
        complete.collect()
    }
}

/// Returns the requested period, and the query without it.
fn read_query(request: v1::ListDecisionsRequest) -> Result<(v1::Period, ListQuery), ServiceError> {
    let order = parse_order(&request);
    let (period, after) = match request.page.as_str() {
        "" => (request.period.unwrap_or_default(), None),
        page => read_page(page)
            .map(|(period, after)| (period, Some(after)))
            .ok_or_else(|| text::not_a_page(page))?,
    };
    let mut only = selection(request.only)?;
    only.overlapping = request.overlapping.map(Prefix::try_from).transpose()?;
    only.verb = (request.verb != 0).then_some(request.verb).map(convert::verb).transpose()?;
    only.origin = (request.origin != 0).then_some(request.origin).map(convert::origin).transpose()?;
    only.without_simulated |= request.without_simulated;
    only.kinds.extend(given(request.kind));
    only.hosts.extend(given(request.sensor));
    let query = ListQuery {
        period: Range::default(),
        only,
        search: super::decisions::parse_search(&request.search)?,
        order,
        is_ascending: request.ascending,
        limit: page_size(request.limit, DEFAULT_PAGE, MAX_PAGE),
        after,
        with_total: request.with_total,
        by_source: request.by_source,
        now: netguard_cluster::wall_clock::now().as_micros(),
    };
    Ok((period, query))
}

/// Returns `next_page`. It contains the period, so that one that ends now is the same on all pages.
fn write_page(period: &Range<u64>, last: &Position) -> String {
    let Position { text, number, at, id } = last;
    format!("{PAGE}.{}.{}.{number}.{at}.{id}.{text}", period.start, period.end)
}

fn read_page(page: &str) -> Option<(v1::Period, Position)> {
    let parts: Vec<&str> = page.splitn(7, '.').collect();
    let [PAGE, since, until, number, at, id, text] = parts[..] else { return None };
    // A period that begins in 1970 has a `since` that is not 0, which would mean something else.
    let since = since.parse::<u64>().ok()?.max(1);
    let period = v1::Period { since, until: until.parse().ok()?, seconds: 0 };
    let (number, at, id) = (number.parse().ok()?, at.parse().ok()?, id.parse().ok()?);
    Some((period, Position { text: text.to_owned(), number, at, id }))
}
