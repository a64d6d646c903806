//! The leader fetches the feeds that are due, and keeps the confidence in their sets current.

use super::{FeedSets, GATHERING, SWEEP_INTERVAL, commit, guard_of, result_of};
use crate::enforcement::rollouts::truncate_reason;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    escape,
    feed::{Feed, FeedSet, Provider},
    time::Timestamp,
};
use netguard_feeds::{Fetch, FetchError, Fetcher, next_try};
use netguard_intel::{Day, IndicatorSet, Rating};
use netguard_ledger::{FeedCommand, FetchResult};
use std::{collections::HashMap, fmt::Display, sync::Arc, time::Duration};
use tokio::{
    task::{AbortHandle, JoinSet, spawn_blocking},
    time::sleep,
};

/// Most fetches at the same time: slow servers do not delay the others, and each fetch may hold a whole list in memory.
const MAX_FETCHES: usize = 4;
/// Entries without a date begin to decay once their feed is overdue by this time.
const OVERDUE: Duration = Duration::from_secs(86_400);
/// Pause before work is repeated whose result could not be recorded.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// Never returns. Dropping it ends all fetches.
pub(super) async fn run(consensus: &Consensus, sets: &FeedSets, fetcher: Fetcher) {
    // By the revision of the feed, which no other feed and no later state has.
    let (mut tasks, mut running) = (JoinSet::new(), HashMap::<u64, AbortHandle>::new());
    let mut changes = consensus.changes();
    let mut loaded = sets.watch();
    loop {
        tokio::select! {
            () = changes.gather(GATHERING, SWEEP_INTERVAL) => {}
            Ok(()) = loaded.changed() => {}
        }
        while tasks.try_join_next().is_some() {}
        let ledger = consensus.ledger();
        running.retain(|revision, task| {
            if ledger.feeds().all(|feed| feed.revision != *revision) {
                task.abort();
            }
            !task.is_finished()
        });
        let mut waiting: Vec<&Feed> = ledger.feeds().filter(|feed| needs_work(feed, sets, now())).collect();
        waiting.retain(|feed| !running.contains_key(&feed.revision));
        waiting.sort_by_key(|feed| feed.next_try);
        for feed in waiting.into_iter().take(MAX_FETCHES.saturating_sub(running.len())) {
            let update = Update { consensus: consensus.clone(), sets: sets.clone(), feed: feed.clone() };
            running.insert(feed.revision, tasks.spawn(update.run(fetcher.clone())));
        }
    }
}

/// Returns whether the leader has to fetch a feed, to replace its lost set, or to give that another rating.
pub(crate) fn needs_work(feed: &Feed, sets: &FeedSets, now: Timestamp) -> bool {
    let is_lost = feed.problem.is_empty() && feed.set.as_ref().is_some_and(|set| !sets.is_stored(set));
    let loaded = sets.loaded(&feed.name, feed.version);
    feed.enabled
        && (is_due(feed, now) || is_lost || loaded.is_some_and(|it| *it.set.rating() != rating(feed, now)))
}

fn is_due(feed: &Feed, now: Timestamp) -> bool {
    feed.is_fetched() && feed.next_try.is_none_or(|at| at <= now)
}

fn rating(feed: &Feed, now: Timestamp) -> Rating {
    let patience = OVERDUE.saturating_add(Duration::from_secs(feed.settings.every_seconds));
    let overdue = feed.fetched_at.filter(|at| feed.is_fetched() && now.since(*at) > patience);
    Rating { undated_seen: overdue.map(Day::of), ..Rating::of(&feed.settings) }
}

fn failure(why: impl Display) -> FetchError {
    FetchError { why: why.to_string(), retry_after: None }
}

/// The work on one revision of a feed.
struct Update {
    consensus: Consensus,
    sets: FeedSets,
    feed: Feed,
}

impl Update {
    async fn run(self, fetcher: Fetcher) {
        let Feed { name, settings, set, failures, .. } = &self.feed;
        let previous = match set {
            Some(stored) => self.sets.read(stored).await.map(|set| (set, stored.clone())),
            None => None,
        };
        let done = match previous {
            Some((set, stored)) if !is_due(&self.feed, now()) => self.rate(&set, stored).await,
            _ => match self.fetch(&fetcher, previous).await {
                Ok(()) => Ok(()),
                Err(FetchError { why, retry_after }) => {
                    let why = truncate_reason(escape::one_line(&why).into_owned());
                    tracing::warn!(feed = name, why, "a feed fails; its earlier entries stay in use");
                    let pause = next_try(settings, failures.saturating_add(1), retry_after, 0);
                    self.record(FetchResult::Failed { why }, now().saturating_add(pause)).await
                }
            },
        };
        if let Err(error) = done {
            tracing::warn!(feed = name, %error, "cannot record the state of a feed; trying again");
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn fetch(
        &self,
        fetcher: &Fetcher,
        previous: Option<(Arc<IndicatorSet>, FeedSet)>,
    ) -> Result<(), FetchError> {
        let settings = &self.feed.settings;
        if settings.provider == Provider::Upload {
            return Err(failure(
                "no coordinator has its entries, which are in no backup: add the file again",
            ));
        }
        let in_use = previous.as_ref().map(|(set, _)| Arc::clone(set));
        let previous = previous.filter(|_| !self.feed.is_cut_list());
        let guard = guard_of(&self.consensus.ledger(), settings, self.sets.budget);
        let fetched =
            fetcher.fetch(Fetch { settings: settings.clone(), guard, previous, now: now() }).await?;
        let compared = spawn_blocking(move || result_of(fetched.read, fetched.cursor, in_use.as_deref()));
        let (result, set) = compared.await.map_err(failure)?;
        let pause = next_try(settings, 0, None, set.bytes().len() as u64);
        self.sets.publish(set).await.map_err(failure)?;
        self.record(result, now().saturating_add(pause)).await.map_err(failure)
    }

    /// Publishes the same entries with today's rating.
    async fn rate(&self, set: &IndicatorSet, stored: FeedSet) -> anyhow::Result<()> {
        let rated = Arc::new(set.rated(rating(&self.feed, now())));
        let set =
            FeedSet { size: rated.bytes().len() as u64, digest: self.sets.publish(rated).await?, ..stored };
        let result = FetchResult::Relabelled { set, held: self.feed.held.clone() };
        self.record(result, self.feed.next_try.unwrap_or_else(now)).await
    }

    async fn record(&self, result: FetchResult, next_try: Timestamp) -> anyhow::Result<()> {
        let (name, revision) = (self.feed.name.clone(), self.feed.revision);
        commit(&self.consensus, FeedCommand::Record { name, revision, result, next_try }).await??;
        Ok(())
    }
}
