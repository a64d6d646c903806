//! Pages of decisions.

mod lists;
mod message;
mod only;
mod order;
mod search;
#[cfg(test)]
mod selecting;

pub(crate) use lists::ListInForce;
pub(crate) use only::Only;
pub(crate) use search::parse_search;

use super::{Service, error::ServiceError};
use crate::single_host;
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Verb},
    net::Prefix,
    rollout::RolloutId,
    time::Timestamp,
};
use netguard_intel::Locations;
use netguard_ledger::{Claim, Ledger, Recency};
use netguard_proto::{convert::Stopped, v1};
use netguard_report::Order;
use order::{Position, Rank};
use std::{
    collections::{HashMap, HashSet},
    fmt,
    ops::ControlFlow,
    str::FromStr,
};

/// Number of decisions on a page: by default, and at most.
const DEFAULT_PAGE: usize = 1_000;
const MAX_PAGE: usize = 10_000;
/// A page ends early once its entries take this many bytes, so that a message with them stays below the 4 MiB that
/// both sides of a gRPC call accept.
pub(super) const MAX_PAGE_BYTES: usize = 3 << 20;
/// The most bytes that a decision takes in a message without its texts, scores and claims, and those that each of
/// these takes besides its text.
const DECISION_BYTES: usize = 256;
const ITEM_BYTES: usize = 48;

/// Selects the decisions of a page.
#[derive(Debug, Clone, Default)]
pub(crate) struct DecisionQuery {
    pub(crate) overlapping: Option<Prefix>,
    pub(crate) verb: Option<Verb>,
    pub(crate) origin: Option<Origin>,
    pub(crate) without_simulated: bool,
    /// The name of a kind of which there is evidence.
    pub(crate) kind: Option<String>,
    /// A sensor that has evidence.
    pub(crate) sensor: Option<String>,
    pub(crate) search: netguard_report::Search,
    /// 0: the default.
    pub(crate) limit: u32,
    /// The end of the previous page.
    pub(crate) after: Option<PageEnd>,
    /// Whether the newest decisions come first, and not those with the lowest ids.
    pub(crate) newest: bool,
    /// Whether to count all decisions that match.
    pub(crate) with_total: bool,
    pub(crate) only: Only,
    /// With `newest`: the order, which is descending unless `ascending` is set.
    pub(crate) order: Order,
    pub(crate) ascending: bool,
    /// Whether imported lists stand in the place of their decisions.
    pub(crate) group_lists: bool,
    /// Whether the decision that stops most stands in the place of all about its source.
    pub(crate) by_source: bool,
    /// Where sources are, and for [`Order::Packets`] what decisions have stopped. The service adds both.
    pub(crate) locations: Locations,
    pub(crate) packets: HashMap<DecisionId, u64>,
}

/// The last decision of a page, behind which the next one begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PageEnd {
    Id(DecisionId),
    Recency(Recency),
    Ranked(Rank, Recency),
}

/// A decision with what the ledger knows besides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedDecision {
    /// The allowed prefixes inside its network.
    pub(crate) holes: Vec<netguard_core::net::Prefix>,
    /// The sensor to whose quota it is charged.
    pub(crate) witness: Option<String>,
    pub(crate) decision: Decision,
    /// The rollout that limits it to its canaries for now.
    pub(crate) held_by: Option<RolloutId>,
    /// The reasons for it, if there are several.
    pub(crate) claims: Vec<Claim>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DecisionPage {
    pub(crate) decisions: Vec<ListedDecision>,
    pub(crate) revision: u64,
    /// The end of this page, if there is another one.
    pub(crate) next: Option<PageEnd>,
    /// The number of decisions that match, on all pages, if it was requested.
    pub(crate) total: Option<usize>,
    /// In a list by source: how many of them are shields.
    pub(crate) floods: usize,
    /// What these decisions have stopped, summed over the connected responders.
    pub(crate) stopped: Vec<Stopped>,
    /// On the first page: the lists whose decisions are left out, and a note if not all of them are named.
    pub(crate) lists: Vec<ListInForce>,
    pub(crate) note: Option<String>,
}

impl fmt::Display for PageEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Recency(Recency { created_at, revision, id }) => {
                write!(f, "{}.{revision}.{id}", created_at.as_micros())
            }
            Self::Ranked([high, low], recency) => write!(f, "{high:x}-{low:x}-{}", Self::Recency(*recency)),
        }
    }
}

impl FromStr for PageEnd {
    type Err = NoPageEnd;

    fn from_str(text: &str) -> Result<Self, NoPageEnd> {
        if let [high, low, rest] = text.split('-').take(4).collect::<Vec<_>>().as_slice() {
            let half = |text: &str| u128::from_str_radix(text, 16).map_err(|_| NoPageEnd);
            let Self::Recency(recency) = rest.parse::<Self>()? else { return Err(NoPageEnd) };
            return Ok(Self::Ranked([half(high)?, half(low)?], recency));
        }
        let Some((at, rest)) = text.split_once('.') else {
            return text.parse().map(Self::Id).map_err(|_| NoPageEnd);
        };
        let (revision, id) = rest.split_once('.').ok_or(NoPageEnd)?;
        let number = |text: &str| text.parse::<u64>().map_err(|_| NoPageEnd);
        let id = id.parse().map_err(|_| NoPageEnd)?;
        let created_at = Timestamp::from_micros(number(at)?);
        Ok(Self::Recency(Recency { created_at, revision: number(revision)?, id }))
    }
}

/// The text is not the end of a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NoPageEnd;

impl DecisionQuery {
    /// Returns whether a decision is listed by itself. `buffer` is reused for all decisions.
    fn matches(&self, ledger: &Ledger, decision: &Decision, buffer: &mut String) -> bool {
        self.may_list(ledger, decision, buffer)
            && !(self.by_source && self.has_stronger(ledger, decision, buffer))
    }

    /// Returns whether another decision about the same source stops more, and may be listed.
    fn has_stronger(&self, ledger: &Ledger, decision: &Decision, buffer: &mut String) -> bool {
        let strength =
            |it: &Decision| (!it.is_simulated(), it.verb == Verb::Block, it.target.ports().is_none(), it.id);
        let Some(source) = decision.target.source() else { return false };
        let mut others =
            [Verb::Block, Verb::Throttle].into_iter().flat_map(|verb| ledger.decisions_about(source, verb));
        others.any(|other| strength(other) > strength(decision) && self.may_list(ledger, other, buffer))
    }

    fn may_list(&self, ledger: &Ledger, decision: &Decision, buffer: &mut String) -> bool {
        !(self.group_lists && lists::is_entry(ledger, decision)) && self.selects(ledger, decision, buffer)
    }

    /// Returns whether a decision passes all filters.
    fn selects(&self, ledger: &Ledger, decision: &Decision, buffer: &mut String) -> bool {
        self.verb.is_none_or(|verb| decision.verb == verb)
            && self.origin.is_none_or(|origin| decision.origin == origin)
            && !(self.without_simulated && decision.is_simulated())
            && self.kind.as_ref().is_none_or(|kind| decision.kinds.iter().any(|known| known.name() == kind))
            && self.sensor.as_ref().is_none_or(|sensor| {
                decision.sensors.contains(sensor) || ledger.witness_of(decision.id) == Some(sensor.as_str())
            })
            && self.overlapping.is_none_or(|prefix| search::overlaps(&decision.target, &prefix))
            && self.only.matches(decision, &self.locations)
            && self
                .search
                .matches(&mut search::InForce { ledger, locations: &self.locations, decision }, buffer)
    }

    /// Returns whether the query has no filter.
    fn is_unfiltered(&self) -> bool {
        let Self {
            overlapping,
            verb,
            origin,
            without_simulated,
            kind,
            sensor,
            search,
            limit: _,
            after: _,
            newest: _,
            with_total: _,
            only,
            order: _,
            ascending: _,
            group_lists,
            by_source,
            locations: _,
            packets: _,
        } = self;
        overlapping.is_none()
            && verb.is_none()
            && origin.is_none()
            && !without_simulated
            && kind.is_none()
            && sensor.is_none()
            && search.is_empty()
            && *only == Only::default()
            && !group_lists
            && !by_source
    }

    /// Returns the number of decisions that match.
    fn count(&self, ledger: &Ledger) -> usize {
        if self.is_unfiltered() {
            return ledger.decision_count();
        }
        let mut buffer = String::new();
        ledger.decisions().filter(|decision| self.matches(ledger, decision, &mut buffer)).count()
    }
}

impl ListedDecision {
    pub(super) fn new(ledger: &Ledger, decision: &Decision) -> Self {
        let pending = ledger.rollout_of(decision.id).filter(|rollout| rollout.ended_at.is_none());
        let claims = if decision.is_simulated() { Vec::new() } else { ledger.claims_on(decision) };
        Self {
            decision: decision.clone(),
            witness: ledger.witness_of(decision.id).map(str::to_owned),
            holes: ledger.holes_in(decision),
            held_by: pending.map(|rollout| rollout.id),
            // A single claim repeats what the decision itself says.
            claims: if claims.len() > 1 { claims } else { Vec::new() },
        }
    }

    /// Returns a decision that has ended, so that it has no claims any more.
    pub(super) fn ended(decision: &Decision) -> Self {
        Self {
            decision: decision.clone(),
            held_by: None,
            holes: Vec::new(),
            witness: None,
            claims: Vec::new(),
        }
    }

    /// Estimates from above how many bytes the decision takes in a message.
    pub(crate) fn message_bytes(&self) -> usize {
        let Decision { reason, sensors, sample_flows, kinds, score, .. } = &self.decision;
        let texts = sensors.iter().chain(sample_flows).chain(self.claims.iter().map(|claim| &claim.reason));
        let texts = texts.map(|text| text.len() + ITEM_BYTES);
        let kinds = kinds.iter().map(|kind| kind.name().len() + ITEM_BYTES);
        let scores = score.parts.iter().map(|part| part.kind.name().len() + 2 * ITEM_BYTES);
        let services = self.decision.target.ports().map_or(0, |_| super::closed_services::MAX_NAME_BYTES);
        DECISION_BYTES + services + reason.len() + texts.chain(kinds).chain(scores).sum::<usize>()
    }
}

/// Returns the number of entries on a page; `requested` is 0 for the default.
pub(super) fn page_size(requested: u32, default: usize, max: usize) -> usize {
    match usize::try_from(requested) {
        Ok(0) => default,
        Ok(requested) => requested.min(max),
        Err(_) => max,
    }
}

/// Returns one page. The first one also has the lists, if the query groups them.
fn page_with_lists(ledger: &Ledger, query: &DecisionQuery) -> DecisionPage {
    let mut page = page(ledger, query);
    if query.by_source && query.with_total {
        let mut buffer = String::new();
        let shields = ledger.decisions().filter(|decision| decision.verb == Verb::Shield);
        page.floods = shields.filter(|decision| query.matches(ledger, decision, &mut buffer)).count();
    }
    if query.group_lists && query.after.is_none() {
        let mut buffer = String::new();
        let entries = ledger.decisions().filter(|decision| lists::is_entry(ledger, decision));
        let entries = entries.filter(|decision| query.selects(ledger, decision, &mut buffer));
        (page.lists, page.note) = lists::group(ledger, entries);
    }
    page
}

/// Returns one page, in the order of the decisions' ids or, if the query says so, newest first.
fn page(ledger: &Ledger, query: &DecisionQuery) -> DecisionPage {
    if query.newest {
        return newest(ledger, query);
    }
    let limit = page_size(query.limit, DEFAULT_PAGE, MAX_PAGE);
    let after = match query.after {
        Some(
            PageEnd::Id(id) | PageEnd::Recency(Recency { id, .. }) | PageEnd::Ranked(_, Recency { id, .. }),
        ) => Some(id),
        None => None,
    };
    let (mut decisions, mut bytes): (Vec<ListedDecision>, usize) = (Vec::new(), 0);
    let mut buffer = String::new();
    let mut matching =
        ledger.decisions_after(after).filter(|decision| query.matches(ledger, decision, &mut buffer));
    let rest = matching.try_for_each(|decision| {
        if decisions.len() >= limit || bytes >= MAX_PAGE_BYTES {
            return ControlFlow::Break(());
        }
        let listed = ListedDecision::new(ledger, decision);
        bytes += listed.message_bytes();
        decisions.push(listed);
        ControlFlow::Continue(())
    });
    let next = decisions.last().map(|last| PageEnd::Id(last.decision.id)).filter(|_| rest.is_break());
    let total = query.with_total.then(|| query.count(ledger));
    DecisionPage { decisions, revision: ledger.revision(), next, total, ..DecisionPage::default() }
}

/// Returns the decisions behind the previous page in the order of the query, by default newest first.
fn newest(ledger: &Ledger, query: &DecisionQuery) -> DecisionPage {
    let limit = page_size(query.limit, DEFAULT_PAGE, MAX_PAGE);
    let after: Option<Position> = match query.after {
        Some(PageEnd::Recency(last)) => Some(([0, 0], last)),
        Some(PageEnd::Ranked(rank, last)) => Some((rank, last)),
        Some(PageEnd::Id(_)) | None => None,
    };
    // The extra decision shows whether another page follows.
    let (found, total) = if query.is_unfiltered() && query.order == Order::Time && !query.ascending {
        let before = after.map(|(_, last)| last);
        (ledger.newest_decisions(before).take(limit + 1).collect(), ledger.decision_count())
    } else {
        search_in_order(ledger, query, after, limit + 1)
    };
    let (mut decisions, mut bytes) = (Vec::new(), 0);
    for decision in found.iter().take(limit) {
        let listed = ListedDecision::new(ledger, decision);
        bytes += listed.message_bytes();
        if bytes >= MAX_PAGE_BYTES {
            break;
        }
        decisions.push(listed);
    }
    let last =
        decisions.last().map(|last| match order::position(query.order, &last.decision, &query.packets) {
            ([0, 0], recency) => PageEnd::Recency(recency),
            (rank, recency) => PageEnd::Ranked(rank, recency),
        });
    DecisionPage {
        next: last.filter(|_| found.len() > decisions.len()),
        decisions,
        revision: ledger.revision(),
        total: query.with_total.then_some(total),
        ..DecisionPage::default()
    }
}

/// Returns up to `limit` matching decisions behind `after`, and the number of all matches. Scans by id, since the order of
/// recency would cost a lookup for each decision.
fn search_in_order<'a>(
    ledger: &'a Ledger,
    query: &DecisionQuery,
    after: Option<Position>,
    limit: usize,
) -> (Vec<&'a Decision>, usize) {
    let mut buffer = String::new();
    let matching = ledger.decisions().filter(|decision| query.matches(ledger, decision, &mut buffer));
    let positions = matching.map(|decision| order::position(query.order, decision, &query.packets));
    let (first, total) = order::first(positions, after, query.ascending, limit);
    (first.into_iter().filter_map(|(_, recency)| ledger.decision(recency.id)).collect(), total)
}

impl Service {
    /// Returns a page of the decisions in force, or of those that were made in a period.
    pub(crate) async fn list_decisions(
        &self,
        request: v1::ListDecisionsRequest,
    ) -> Result<v1::ListDecisionsResponse, ServiceError> {
        if request.period.is_some() {
            return self.past_decisions(request).await;
        }
        let page = self.decisions(request.try_into()?).await?;
        self.locate_list(self.with_closed_services(page.into())).await
    }

    /// Returns a page of decisions with what they have stopped.
    ///
    /// Errors: the coordinator is stopping.
    async fn decisions(&self, mut query: DecisionQuery) -> Result<DecisionPage, ServiceError> {
        let shared = &self.shared;
        query.locations = shared.locations.clone();
        query.only.host = query.only.host.take().map(|host| single_host::resolve(&self.ledger(), host));
        if query.order == Order::Packets {
            let most = shared.pipeline.agents().query_most_stopped(&shared.consensus).await;
            query.packets = most.into_iter().map(|stopped| (stopped.decision, stopped.packets)).collect();
        }
        let mut page = self.search(move |ledger| page_with_lists(ledger, &query)).await?;
        let ids: HashSet<DecisionId> = page.decisions.iter().map(|listed| listed.decision.id).collect();
        if !ids.is_empty() {
            page.stopped = shared.pipeline.agents().query_stopped(&shared.consensus, &ids).await;
        }
        Ok(page)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use netguard_core::{
        identity::{Role, SpiffeId},
        time::Timestamp,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Command, Request, RequestId};

    /// Returns a ledger with this number of decisions, of which every second one throttles.
    pub(in super::super) fn ledger_with_blocks(blocks: u32) -> Ledger {
        let mut ledger = Ledger::default();
        for i in 0..blocks {
            let command = Command::AdminBlock {
                id: DecisionId(u128::from(i) + 1),
                verb: if i % 2 == 0 { Verb::Block } else { Verb::Throttle },
                prefix: Prefix::host(std::net::IpAddr::V4((0xc000_0200 + i).into())),
                ttl_seconds: 60,
                reason: "test".into(),
                canary: false,
            };
            let actor =
                Actor::Identity(SpiffeId { cluster: "c".into(), role: Role::AdminOwner, id: "a".into() });
            let request = Request {
                id: RequestId(u128::from(i) + 1),
                at: Timestamp::from_secs(1_000),
                actor,
                trace: TraceParent::default(),
                command,
            };
            assert!(ledger.apply(u64::from(i) + 1, &request).0.outcome.is_ok());
        }
        ledger
    }

    #[test]
    fn pages_together_are_the_whole_list() {
        let ledger = ledger_with_blocks(25);
        let (mut after, mut seen) = (None, Vec::new());
        loop {
            let page_of_ten = page(&ledger, &DecisionQuery { limit: 10, after, ..DecisionQuery::default() });
            seen.extend(page_of_ten.decisions.into_iter().map(|listed| listed.decision.id));
            after = page_of_ten.next;
            if after.is_none() {
                break;
            }
        }
        assert_eq!(seen.len(), 25);
        seen.dedup();
        assert_eq!(seen.len(), 25);
        let exact = page(&ledger, &DecisionQuery { limit: 25, ..DecisionQuery::default() });
        assert_eq!((exact.decisions.len(), exact.next), (25, None));
    }

    #[test]
    fn pages_by_age_contain_each_decision_once_newest_first() {
        let ledger = ledger_with_blocks(25);
        let (mut after, mut seen) = (None, Vec::new());
        loop {
            let query = DecisionQuery { limit: 10, newest: true, after, ..DecisionQuery::default() };
            let shown = page(&ledger, &query);
            seen.extend(shown.decisions.iter().map(|listed| listed.decision.revision));
            let Some(next) = shown.next else { break };
            assert_eq!(next.to_string().parse::<PageEnd>(), Ok(next));
            after = Some(next);
        }
        assert_eq!(seen, (1..=25).rev().collect::<Vec<u64>>());
    }

    #[test]
    fn a_search_that_finds_everything_has_the_same_pages_as_no_search() {
        let ledger = ledger_with_blocks(25);
        for limit in [1, 5, 7, 25, 26] {
            let mut all = DecisionQuery { limit, newest: true, with_total: true, ..DecisionQuery::default() };
            loop {
                let searched = DecisionQuery { search: parse_search("test").unwrap(), ..all.clone() };
                let shown = page(&ledger, &all);
                assert!(!shown.decisions.is_empty());
                assert_eq!(page(&ledger, &searched), shown);
                all.after = shown.next;
                if all.after.is_none() {
                    break;
                }
            }
        }
    }

    #[test]
    fn a_count_includes_all_pages() {
        let ledger = ledger_with_blocks(25);
        for newest in [false, true] {
            let all = DecisionQuery { limit: 3, newest, with_total: true, ..DecisionQuery::default() };
            let first = page(&ledger, &all);
            assert_eq!((first.decisions.len(), first.total), (3, Some(25)));
            let next = page(&ledger, &DecisionQuery { after: first.next, ..all.clone() });
            assert_eq!((next.decisions.len(), next.total), (3, Some(25)));
            let search = parse_search("throttle test").unwrap();
            assert_eq!(page(&ledger, &DecisionQuery { search, ..all.clone() }).total, Some(12));
            assert_eq!(page(&ledger, &DecisionQuery { with_total: false, ..all }).total, None);
        }
    }

    #[test]
    fn only_ends_of_pages_are_accepted_as_such() {
        for bad in ["", "x", "1", "1.2", "1.2.3", ".2.00000000000000000000000000000007", "1.2.3.4"] {
            assert_eq!(bad.parse::<PageEnd>(), Err(NoPageEnd), "{bad}");
        }
    }

    #[test]
    fn filters_select_decisions() {
        let ledger = ledger_with_blocks(10);
        let count = |query: DecisionQuery| page(&ledger, &query).decisions.len();
        let all = DecisionQuery::default;
        assert_eq!(count(DecisionQuery { verb: Some(Verb::Throttle), ..all() }), 5);
        assert_eq!(count(DecisionQuery { origin: Some(Origin::Detector), ..all() }), 0);
        assert_eq!(count(DecisionQuery { kind: Some("port_scan".into()), ..all() }), 0);
        assert_eq!(count(DecisionQuery { sensor: Some("web-1".into()), ..all() }), 0);
        for (prefix, overlapping) in [("192.0.2.3", 1), ("192.0.2.0/30", 4)] {
            let prefix = Some(prefix.parse().unwrap());
            assert_eq!(count(DecisionQuery { overlapping: prefix, ..all() }), overlapping);
        }
    }
}
