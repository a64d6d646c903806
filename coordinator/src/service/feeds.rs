//! Adds and changes feeds.

mod words;

use super::{
    Service,
    blocking::refuse_own_address,
    error::ServiceError,
    writer::{ChangeContext, Writer, Written},
};
use crate::feeds::{
    blocks, guard_of, needs_work, result_of,
    settings::{merge, shown},
};
use netguard_cluster::wall_clock::now;
use netguard_core::feed::{Feed, FeedSet, FeedSettings, Provider};
use netguard_intel::{IndicatorSet, NamedSet, Rating, read_feed};
use netguard_ledger::{Command, FeedCommand, FetchResult, Ledger};
use netguard_proto::{
    error::ErrorKind,
    v1::{self, FeedChange},
};
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};
use words::{describe, notes_on};

/// How long an answer waits for the leader's work, and how often it checks. Clients wait for 15 s.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
const SETTLE_INTERVAL: Duration = Duration::from_millis(50);

impl Service {
    /// Adds a feed, or changes its settings or its file.
    pub(crate) async fn set_feed(
        &self,
        by: ChangeContext,
        request: v1::SetFeedRequest,
    ) -> Result<Written, ServiceError> {
        let (v1::SetFeedRequest { name, add, settings, file, complete }, ledger) = (request, self.ledger());
        let known = if add { ledger.feed(&name) } else { Some(find_feed(&ledger, &name)?) };
        // Without its file, an uploaded feed can only be changed.
        let earlier = known
            .map(|feed| &feed.settings)
            .filter(|it| !complete || (it.provider == Provider::Upload && file.is_none()));
        let mut given = settings.unwrap_or_default();
        given.unexcept.extend(earlier.iter().filter(|_| complete).flat_map(|it| it.exceptions.clone()));
        // Clients know a URL only without its key.
        if let Some(known) = known.filter(|feed| shown(&feed.settings).urls == given.urls) {
            given.urls.clone_from(&known.settings.urls);
        }
        let settings = merge(&name, earlier, given, file.is_some()).map_err(ServiceError::invalid)?;
        let is_new_file = |earlier: &FeedSettings| earlier.provider == Provider::Upload && file.is_some();
        if add && !complete && earlier.is_some_and(|earlier| *earlier != settings && !is_new_file(earlier)) {
            let text = format!(
                "the feed {name} exists with other settings: change it with `netguard feeds set {name}`"
            );
            return Err(ServiceError::Other { kind: ErrorKind::AlreadyExists, text });
        }
        let mut in_use = self.read_set(known.and_then(|feed| feed.set.as_ref())).await;
        let mut result = None;
        if let Some(file) = file {
            let (read, set) = self.read_upload(file, settings.clone(), in_use.clone()).await?;
            if matches!(read, FetchResult::Set(_)) {
                in_use = Some(set);
            }
            let is_known = |set: &FeedSet| {
                known
                    .iter()
                    .flat_map(|feed| feed.set.iter().chain(&feed.held))
                    .any(|it| it.digest == set.digest)
            };
            let is_same =
                matches!(&read, FetchResult::Set(set) | FetchResult::Held { set, .. } if is_known(set));
            result = (!(complete && is_same)).then_some(read);
        }
        let blocking = to_block(&name, &settings, in_use).filter(|_| known.is_none_or(|feed| feed.enabled));
        let command =
            FeedCommand::Set { name, settings, declared: known.is_some_and(|feed| feed.declared), result };
        self.commit_feed(by, command, blocking).await
    }

    /// Refreshes, enables, disables, accepts or removes a feed.
    pub(crate) async fn change_feed(
        &self,
        by: ChangeContext,
        request: v1::ChangeFeedRequest,
    ) -> Result<Written, ServiceError> {
        let (change, name, ledger) = (request.change(), request.name, self.ledger());
        if change == FeedChange::Refresh && name.is_empty() {
            return self.refresh_feeds(by).await;
        }
        let feed = find_feed(&ledger, &name)?;
        // With the set that is in use afterwards.
        let (command, set) = match change {
            FeedChange::Unspecified => return Err(ServiceError::invalid("`change` is missing")),
            FeedChange::Refresh if !feed.is_fetched() => {
                let remedy =
                    if feed.enabled { "an uploaded file: add it again" } else { "disabled: enable it" };
                return Err(ServiceError::precondition(format!("the feed {name} is {remedy}")));
            }
            FeedChange::Refresh => (FeedCommand::Refresh { name }, feed.set.as_ref()),
            FeedChange::Enable => (FeedCommand::Enable { name, enabled: true }, feed.set.as_ref()),
            FeedChange::Accept => (
                FeedCommand::Accept { name },
                feed.held.as_ref().or(feed.set.as_ref()).filter(|_| feed.enabled),
            ),
            FeedChange::Disable => (FeedCommand::Enable { name, enabled: false }, None),
            FeedChange::Remove => (FeedCommand::Remove { name }, None),
        };
        self.commit_feed(by, command, to_block(&feed.name, &feed.settings, self.read_set(set).await)).await
    }

    async fn refresh_feeds(&self, by: ChangeContext) -> Result<Written, ServiceError> {
        let (writer, ledger) = (self.writer("feed.refresh", by), self.ledger());
        let names: Vec<&str> =
            ledger.feeds().filter(|feed| feed.is_fetched()).map(|feed| feed.name.as_str()).collect();
        for (number, name) in (0..).zip(&names) {
            commit(&writer, number, FeedCommand::Refresh { name: (*name).to_owned() }).await?;
        }
        let ledger = self.settled(&names).await;
        let notes = ledger.feeds().filter(|feed| feed.is_fetched()).map(describe).collect();
        Ok(written(&ledger, format!("feeds that are fetched again: {}", names.len()), notes))
    }

    async fn read_set(&self, stored: Option<&FeedSet>) -> Option<Arc<IndicatorSet>> {
        self.shared.pipeline.feed_sets().read(stored?).await
    }

    /// Reads a file, and has its set stored unless this is a preview.
    async fn read_upload(
        &self,
        file: Vec<u8>,
        settings: FeedSettings,
        in_use: Option<Arc<IndicatorSet>>,
    ) -> Result<(FetchResult, Arc<IndicatorSet>), ServiceError> {
        let budget = self.shared.pipeline.budget;
        let read = self.search(move |ledger| {
            let read = read_feed(&file, &settings, &guard_of(ledger, &settings, budget), now());
            read.map(|read| result_of(read, String::new(), in_use.as_deref()))
        });
        let (result, set) = read.await?.map_err(|error| ServiceError::invalid(error.to_string()))?;
        if self.copy.is_none() {
            let published = self.shared.pipeline.feed_sets().publish(Arc::clone(&set)).await;
            published.map_err(|error| ServiceError::precondition(error.to_string()))?;
        }
        Ok((result, set))
    }

    /// Commits a command after which the feed blocks the set `blocking`, and describes the result.
    async fn commit_feed(
        &self,
        by: ChangeContext,
        command: FeedCommand,
        blocking: Option<NamedSet>,
    ) -> Result<Written, ServiceError> {
        let (writer, name, before) =
            (self.writer(command.action(), by), command.name().to_owned(), self.ledger());
        super::access::check_feed_change(&before, &command)?;
        // A feed that blocks the caller by mistake can still be refreshed.
        if let Some(set) = blocking.clone().filter(|_| !matches!(command, FeedCommand::Refresh { .. })) {
            let caller = writer.caller.clone();
            let check = move |ledger: &Ledger| {
                set.blockable(now()).find_map(|it| {
                    refuse_own_address(&it, &caller).err().filter(|_| ledger.check_never_block(&it).is_ok())
                })
            };
            self.search(check).await?.map_or(Ok(()), Err)?;
        }
        let mut notes = Vec::new();
        if before.feed(&name).is_some_and(|feed| feed.declared)
            && matches!(command, FeedCommand::Set { .. } | FeedCommand::Remove { .. })
        {
            notes.push(
                "the setting `feeds.sources` declares it: change that too, or the next leader undoes this"
                    .to_owned(),
            );
        }
        commit(&writer, 0, command).await?;
        if self.copy.is_some() {
            self.try_blocks(&writer, name.clone(), blocking).await?;
        }
        let ledger = self.settled(&[&name]).await;
        let Some(feed) = ledger.feed(&name) else {
            return Ok(written(
                &ledger,
                format!("the feed {name} is removed, with its entries and blocks"),
                notes,
            ));
        };
        let (earlier, current) = (before.feed(&name).cloned(), feed.clone());
        let set =
            self.shared.pipeline.feed_sets().loaded(&name, feed.version).filter(|_| self.copy.is_none());
        notes.extend(self.search(move |_| notes_on(earlier.as_ref(), &current, set.as_ref())).await?);
        Ok(written(&ledger, describe(feed), notes))
    }

    /// Does on the copy of the ledger what the leader would do after the change.
    async fn try_blocks(
        &self,
        writer: &Writer,
        name: String,
        set: Option<NamedSet>,
    ) -> Result<(), ServiceError> {
        let (first_id, feed, is_blocking) = (writer.decision_id(), name.clone(), set.is_some());
        let budget = self.shared.pipeline.budget;
        let plan = self
            .search(move |ledger| blocks::plan(ledger, &feed, set.as_ref(), budget, first_id, now()))
            .await?;
        let last = (is_blocking && !plan.commands.is_empty())
            .then_some(FeedCommand::Blocked { name, blocks: plan.blocks });
        for (number, command) in (1..).zip(plan.commands.into_iter().chain(last)) {
            commit(writer, number, command).await?;
        }
        Ok(())
    }

    /// Waits for a while until these feeds are fetched, searched and enforced. Returns the ledger.
    async fn settled(&self, names: &[&str]) -> Arc<Ledger> {
        let sets = self.shared.pipeline.feed_sets();
        let is_pending = |ledger: &Ledger, feed: &Feed| {
            needs_work(feed, sets, now())
                || blocks::are_due(ledger, feed, now())
                || feed.content().is_some() != sets.loaded(&feed.name, feed.version).is_some()
        };
        let has_pending = |ledger: &Ledger| {
            names.iter().filter_map(|name| ledger.feed(name)).any(|it| is_pending(ledger, it))
        };
        let waiting = async {
            while self.copy.is_none() && has_pending(&self.ledger()) {
                sleep(SETTLE_INTERVAL).await;
            }
        };
        // The description of a feed says that its fetch is under way.
        let _ = timeout(SETTLE_TIMEOUT, waiting).await;
        self.ledger()
    }
}

pub(super) fn find_feed<'a>(ledger: &'a Ledger, name: &str) -> Result<&'a Feed, ServiceError> {
    let missing =
        || ServiceError::not_found(format!("there is no feed {name:.63}: `netguard feeds` lists them"));
    ledger.feed(name).ok_or_else(missing)
}

/// Returns the set with the rating of these settings, if they block.
fn to_block(name: &str, settings: &FeedSettings, set: Option<Arc<IndicatorSet>>) -> Option<NamedSet> {
    let set = set.filter(|_| settings.action.blocks())?.rated(Rating::of(settings));
    Some(NamedSet { feed: name.to_owned(), version: 0, set: Arc::new(set) })
}

async fn commit(writer: &Writer, number: u32, command: FeedCommand) -> Result<(), ServiceError> {
    writer.commit_chunk(number, Command::Feed(Box::new(command))).await?.outcome?;
    Ok(())
}

fn written(ledger: &Ledger, outcome: String, notes: Vec<String>) -> Written {
    Written { notes, ..Written::without_decisions(ledger.revision(), ledger.log_index(), outcome) }
}
