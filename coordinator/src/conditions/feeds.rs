//! The conditions of feeds.

use super::{HostCondition, relay::condition};
use crate::{enforcement::agents::Fleet, feeds::FAILING};
use netguard_core::{
    alert::Problem,
    feed::{CONTENT_PREFIX, Feed, FeedState},
    time::Timestamp,
};
use std::{collections::BTreeMap, time::Duration};

/// Time that a fetch may take before a stale feed is a problem.
const LONGEST_FETCH: Duration = Duration::from_secs(30 * 60);

/// Returns what keeps a feed from being current, or from blocking.
pub(crate) fn of_feed(feed: &Feed, now: Timestamp) -> Option<HostCondition> {
    let Feed { name, problem, .. } = feed;
    let (kind, what) = match feed.state(now) {
        FeedState::Failing => (FAILING, problem.clone()),
        FeedState::Held => {
            ("feed.held", format!("{problem}: if that is right, run `netguard feeds accept {name}`"))
        }
        FeedState::Stale
            if now.since(feed.next_try.or(feed.tried_at).unwrap_or(feed.added_at)) > LONGEST_FETCH =>
        {
            ("feed.stale", "its fetch is overdue: check its server, and the log of the leader".to_owned())
        }
        FeedState::Ok if feed.is_cut_list() => {
            let command =
                if feed.is_fetched() { format!("refresh {name}") } else { format!("add {name} FILE") };
            (
                FAILING,
                format!(
                    "it was read as a threat feed, so networks are missing: run `netguard feeds {command}`"
                ),
            )
        }
        FeedState::Ok if stays_empty(feed, now) => ("feed.empty", Problem::describe("feed.empty")),
        _ => ("feed.not_blocking", feed.blocks.as_ref().filter(|_| feed.is_blocking())?.problem.clone()),
    };
    (!what.is_empty()).then(|| condition(format!("feed {name}"), kind, what))
}

/// Returns whether a fetched list has no entries although it is older than a day.
fn stays_empty(feed: &Feed, now: Timestamp) -> bool {
    feed.is_fetched()
        && now.since(feed.added_at).as_secs() > 86_400
        && feed.set.iter().any(|set| set.summary.entries() == 0)
}

/// Returns a condition for each feed whose set some sensor cannot use.
pub(crate) fn of_unused_sets(fleet: &Fleet) -> impl Iterator<Item = HostCondition> {
    let mut found = BTreeMap::new();
    for agent in fleet.connected() {
        for used in agent.contents.iter().filter(|used| !used.problem.is_empty()) {
            if let Some(feed) = used.name.strip_prefix(CONTENT_PREFIX) {
                found.entry(feed).or_insert((&agent.id, &used.problem, 0_u32)).2 += 1;
            }
        }
    }
    found.into_iter().map(|(feed, (sensor, problem, sensors))| {
        let what = format!("{sensors} of the sensors cannot use them, such as {sensor}: {problem}");
        condition(format!("entries of the feed {feed}"), "feed.unused", what)
    })
}
