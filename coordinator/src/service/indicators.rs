//! Lists feeds, and lists and searches their entries.

use super::{Service, error::ServiceError, feeds::find_feed};
use crate::{
    caller::Caller,
    conditions::{of_feed, of_unused_sets},
    feeds::settings::{in_catalogue, shown},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    feed::{Feed, FeedAction, FeedSummary, Listing},
    identity::Role,
};
use netguard_intel::Strength;
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::{AgentStatus, wire_time},
    v1,
};
use std::{collections::BTreeMap, ops::Range};

/// The usual and the largest number of entries in an answer.
const DEFAULT_LIMIT: u32 = 100;
const MAX_LIMIT: u32 = 1_000;

impl Service {
    /// Lists the feed with this name, or all if it is empty.
    pub(crate) async fn list_feeds(
        &self,
        caller: &Caller,
        request: v1::ListFeedsRequest,
    ) -> Result<v1::ListFeedsResponse, ServiceError> {
        let fleet = self.fleet().await;
        let sensors: Vec<&AgentStatus> = fleet.connected_as(Role::Sensor).collect();
        let notes = of_unused_sets(&fleet).map(|it| format!("{}: {}", it.named.concat(), it.condition.what));
        // People may have lifted blocks since the leader made them.
        let has_blocks = self.ledger().feeds().any(Feed::is_blocking);
        let blocks = if has_blocks { self.search(Ledger::feed_blocks).await? } else { BTreeMap::new() };
        let sets = self.shared.pipeline.feed_sets().current();
        let strengths: BTreeMap<_, _> = self
            .search(move |_| sets.iter().map(|it| (it.feed.clone(), it.strength(now()))).collect())
            .await?;
        let write = |feed: &Feed| {
            write_feed(
                feed,
                &sensors,
                blocks.get(&feed.name).map_or(0, Vec::len),
                strengths.get(&feed.name).copied(),
            )
        };
        let mut feeds: Vec<_> = select(&self.ledger(), &request.name)?.into_iter().map(write).collect();
        let redaction = self.redaction(caller);
        let settings = feeds.iter_mut().flat_map(|feed| &mut feed.settings);
        settings.flat_map(|settings| &mut settings.urls).for_each(|url| redaction.url(url));
        Ok(v1::ListFeedsResponse {
            feeds,
            sensors_connected: u32::try_from(sensors.len()).unwrap_or(u32::MAX),
            notes: notes.collect(),
        })
    }

    /// Returns what the enabled feeds say about an address, a network, a name, a URL or a fingerprint.
    pub(crate) fn listings(&self, what: &str) -> Vec<v1::Listing> {
        let (ledger, found) = (self.ledger(), self.shared.pipeline.feed_sets().current().search(what, now()));
        found.into_iter().map(|listing| write_listing(&ledger, listing)).collect()
    }

    /// Lists the entries of enabled feeds.
    pub(crate) async fn list_indicators(
        &self,
        _: &Caller,
        request: v1::ListIndicatorsRequest,
    ) -> Result<v1::ListIndicatorsResponse, ServiceError> {
        let v1::ListIndicatorsRequest { feed, what, limit, mut offset, entry_type } = request;
        let limit = if limit == 0 { DEFAULT_LIMIT } else { limit.min(MAX_LIMIT) } as usize;
        let (service, sets) = (self.clone(), self.shared.pipeline.feed_sets().clone());
        self.search(move |ledger| {
            let (feeds, mut list) = (select(ledger, &feed)?, v1::ListIndicatorsResponse::default());
            if !what.is_empty() {
                let mut found = service.listings(&what);
                found.retain(|listing| feed.is_empty() || listing.feed == feed);
                list.total = found.len() as u64;
                list.indicators.extend(
                    found.into_iter().skip(usize::try_from(offset).unwrap_or(usize::MAX)).take(limit),
                );
                return Ok(list);
            }
            for feed in feeds {
                let Some((set, stored)) = sets.loaded(&feed.name, feed.version).zip(feed.set.as_ref()) else {
                    continue;
                };
                let Range { start, end } = positions(&stored.summary, &entry_type)?;
                let first = start.saturating_add(offset).min(end);
                let listings =
                    (first..end).zip(set.listings(first, now())).take(limit - list.indicators.len());
                list.indicators.extend(listings.map(|(_, listing)| write_listing(ledger, listing)));
                (list.total, offset) = (list.total + end - start, offset.saturating_sub(end - start));
            }
            Ok(list)
        })
        .await?
    }
}

fn select<'a>(ledger: &'a Ledger, name: &str) -> Result<Vec<&'a Feed>, ServiceError> {
    Ok(if name.is_empty() { ledger.feeds().collect() } else { vec![find_feed(ledger, name)?] })
}

/// Returns where the entries of a type are in a set.
fn positions(summary: &FeedSummary, entry_type: &str) -> Result<Range<u64>, ServiceError> {
    let (names, urls) = (summary.addresses, summary.addresses + summary.names);
    match entry_type {
        "" => Ok(0..summary.entries()),
        "address" | "ip" => Ok(0..names),
        "name" | "domain" => Ok(names..urls),
        "url" => Ok(urls..urls + summary.urls),
        "ja4" => Ok(urls + summary.urls..summary.entries()),
        _ => Err(ServiceError::invalid("the type of an entry is address, name, url or ja4")),
    }
}

pub(super) fn write_listing(ledger: &Ledger, listing: Listing) -> v1::Listing {
    let last_seen = listing.last_seen.or_else(|| ledger.feed(&listing.feed)?.fetched_at);
    v1::Listing { last_seen: wire_time(last_seen), ..listing.into() }
}

/// Counts the entries of a blocking feed that are not blocked, by reason.
fn left_out(feed: &Feed, blocked: u64, strength: Strength) -> impl Iterator<Item = (String, u64)> {
    let (made, kept_out) = feed.blocks.as_ref().map_or((0, 0), |blocks| (blocks.blocked, blocks.left_out));
    let summary = feed.set.as_ref().map(|set| &set.summary);
    let directions = if feed.settings.action == FeedAction::BlockBoth { 2 } else { 1 };
    let has_problem = feed.blocks.as_ref().is_some_and(|blocks| !blocks.problem.is_empty());
    let all = [
        ("refused when the list was read", summary.map_or(0, |it| it.refused.values().sum())),
        ("without an address", summary.map_or(0, |it| it.entries() - it.addresses)),
        ("without confidence", strength.faded),
        ("excepted", strength.excepted),
        (
            if has_problem {
                "because of the feed's problem, or never blocked"
            } else {
                "on the allowlist, or never blocked"
            },
            kept_out,
        ),
        ("unblocked since", made.saturating_sub(blocked.div_ceil(directions))),
    ];
    all.into_iter()
        .filter(|(_, count)| *count > 0 && feed.is_blocking())
        .map(|(why, count)| (why.to_owned(), count))
}

fn write_feed(feed: &Feed, sensors: &[&AgentStatus], blocked: usize, strength: Option<Strength>) -> v1::Feed {
    let left_out = || left_out(feed, blocked as u64, strength.unwrap_or_default());
    let (now, wanted, blocks) = (now(), feed.content(), feed.blocks.as_ref());
    let used = sensors.iter().flat_map(|sensor| &sensor.contents);
    let users = used
        .filter(|used| wanted.as_ref().is_some_and(|it| it.name == used.name && it.version == used.version));
    v1::Feed {
        name: feed.name.clone(),
        settings: Some(shown(&feed.settings)),
        state: feed.state(now).name().to_owned(),
        problem: of_feed(feed, now).map(|found| found.condition.what).unwrap_or_default(),
        entries: feed.set.as_ref().map(|set| set.summary.clone().into()),
        version: feed.version,
        bytes: feed.set.as_ref().map_or(0, |set| set.size),
        held: feed.held.as_ref().map(|set| set.summary.clone().into()),
        fetched_at: wire_time(feed.fetched_at),
        tried_at: wire_time(feed.tried_at),
        next_try: wire_time(feed.is_fetched().then(|| feed.next_try.unwrap_or(now))),
        added_by: feed.added_by.clone(),
        added_at: feed.added_at.as_micros(),
        declared: feed.declared,
        credit: in_catalogue(&feed.settings).map_or("", |listed| listed.credit).to_owned(),
        blocked: blocked as u64,
        left_out: left_out().map(|(_, count)| count).sum(),
        left_out_by_reason: left_out().collect(),
        able_to_alert: strength.map(|it| it.able_to_alert),
        sensors: u32::try_from(users.count()).unwrap_or(u32::MAX),
        needs_acceptance: feed.held.is_some() || blocks.is_some_and(|blocks| blocks.is_paused),
    }
}
