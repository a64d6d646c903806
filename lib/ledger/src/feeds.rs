//! Feeds with their settings, states and cursors. Since version 5.
//!
//! Invariants: the set of a feed and its cursor change in one step; a try that failed or is held leaves the set in use;
//! the sets of the enabled feeds take at most [`MAX_SETS_BYTES`].

mod blocks;
mod command;

pub use blocks::FeedBlock;
pub use command::{FeedCommand, FeedOutcome, FetchResult};

use super::{
    Ledger, Outcome, Refusal,
    clock::ClockStep,
    context::{Context, bad, check_name},
};
use netguard_core::{
    content::{MAX_CONTENT_TOTAL, MAX_CONTENTS},
    feed::{
        CONTENT_PREFIX, Feed, FeedSet, FeedSettings, MAX_CURSOR, MAX_FEEDS, MAX_REFUSED_SAMPLES,
        MAX_SETS_BYTES, Provider, Reading,
    },
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;

/// Maximum number of URLs of a feed, and their length in bytes.
const MAX_URLS: usize = 8;
const MAX_URL: usize = 2_048;
/// Maximum number of exceptions of a feed.
const MAX_EXCEPTIONS: usize = 1_000;

/// All feeds by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Feeds {
    pub(crate) items: RedBlackTreeMapSync<String, Feed>,
    pub(crate) changes: u64,
}

impl Feeds {
    /// Shifts the times of all feeds after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let shift = |at: Timestamp| if step.applies_to(at) { step.shift(at) } else { at };
        for mut feed in self.items.values().cloned().collect::<Vec<_>>() {
            (feed.tried_at, feed.fetched_at) = (feed.tried_at.map(shift), feed.fetched_at.map(shift));
            feed.next_try = feed.next_try.map(|at| step.shift(at));
            if let Some(blocks) = &mut feed.blocks {
                blocks.at = shift(blocks.at);
            }
            self.items.insert_mut(feed.name.clone(), feed);
        }
    }
}

impl Ledger {
    /// Iterates over the feeds, by name.
    pub fn feeds(&self) -> impl Iterator<Item = &Feed> {
        self.feeds.items.values()
    }

    #[must_use]
    pub fn feed(&self, name: &str) -> Option<&Feed> {
        self.feeds.items.get(name)
    }

    /// Returns the number of changes of the feeds so far.
    #[must_use]
    pub fn feed_changes(&self) -> u64 {
        self.feeds.changes
    }

    pub(super) fn change_feed(
        &mut self,
        context: &mut Context<'_>,
        command: &FeedCommand,
    ) -> Result<Outcome, Refusal> {
        let known = self.feed(command.name()).cloned();
        let existing = || known.clone().ok_or_else(|| bad("the command", "the name of a feed that exists"));
        let changed = match command {
            FeedCommand::Set { name, settings, declared, result } => {
                let mut feed = known.clone().map_or_else(|| self.new_feed(context, name), Ok)?;
                set_settings(&mut feed, settings, *declared)?;
                if let Some(result) = result {
                    record(context, &mut feed, result)?;
                }
                feed
            }
            FeedCommand::Enable { enabled, .. } if existing()?.enabled == *enabled => {
                return Ok(Outcome::Unchanged);
            }
            FeedCommand::Enable { enabled, .. } => Feed { enabled: *enabled, blocks: None, ..existing()? },
            FeedCommand::Refresh { .. } => Feed { next_try: None, ..existing()? },
            FeedCommand::Accept { .. } => {
                let mut feed = existing()?;
                feed.blocks.take_if(|blocks| blocks.is_paused);
                if let Some(held) = feed.held.take() {
                    record(context, &mut feed, &FetchResult::Set(held))?;
                }
                feed
            }
            FeedCommand::Record { revision, result, next_try, .. } => {
                let Some(mut feed) = known.clone().filter(|feed| feed.revision == *revision) else {
                    return Ok(Outcome::Unchanged);
                };
                record(context, &mut feed, result)?;
                Feed { next_try: Some(*next_try), ..feed }
            }
            FeedCommand::Remove { name } => {
                let removed = existing()?.version;
                self.feeds.items.remove_mut(name);
                self.contents.highest_removed = self.contents.highest_removed.max(removed);
                (self.contents.changes, self.feeds.changes) =
                    (self.contents.changes + 1, self.feeds.changes + 1);
                return Ok(Outcome::Done);
            }
            FeedCommand::Block { name, first_id, prefixes } => {
                return self.block_for_feed(context, name, *first_id, prefixes);
            }
            FeedCommand::Release { name, ids } => return self.release_for_feed(context, name, ids),
            FeedCommand::Blocked { name, blocks } => {
                context.check_text("the problem of a feed", &blocks.problem)?;
                // The revision stays, so that a fetch that is under way still counts.
                self.feeds
                    .items
                    .insert_mut(name.clone(), Feed { blocks: Some(blocks.clone()), ..existing()? });
                self.feeds.changes += 1;
                return Ok(Outcome::Done);
            }
        };
        self.put_feed(context.now, known.as_ref(), changed)
    }

    fn new_feed(&self, context: &Context<'_>, name: &str) -> Result<Feed, Refusal> {
        let content = format!("{CONTENT_PREFIX}{name}");
        check_name("the name of a feed", name)?;
        check_name(&format!("`{CONTENT_PREFIX}` with the name of a feed"), &content)?;
        if self.content(&content).is_some() {
            return Err(bad("a feed", "a name that no content has"));
        }
        if self.feeds.items.size() >= MAX_FEEDS || self.content_count() >= MAX_CONTENTS {
            return Err(Refusal::Full {
                what: "the list of feeds".to_owned(),
                limit: self.feeds.items.size() as u64,
            });
        }
        Ok(Feed {
            name: name.to_owned(),
            settings: FeedSettings::default(),
            enabled: true,
            declared: false,
            added_by: context.actor.to_string(),
            added_at: context.now,
            revision: 0,
            version: 0,
            set: None,
            held: None,
            problem: String::new(),
            failures: 0,
            tried_at: None,
            fetched_at: None,
            next_try: None,
            blocks: None,
        })
    }

    /// Stores a feed if its sets have room, and numbers a new set.
    fn put_feed(&mut self, now: Timestamp, known: Option<&Feed>, mut feed: Feed) -> Result<Outcome, Refusal> {
        // Version 5 does not store it.
        for set in feed.set.iter_mut().chain(&mut feed.held).filter(|_| self.version() < 6) {
            set.summary.reading = Reading::default();
        }
        if known == Some(&feed) {
            return Ok(Outcome::Unchanged);
        }
        let others = || self.feeds().filter(|other| other.name != feed.name);
        let in_use = others().chain([&feed]).filter_map(Feed::content).map(|set| set.size);
        if in_use.fold(0, u64::saturating_add) > MAX_SETS_BYTES {
            let limit = MAX_SETS_BYTES >> 20;
            return Err(bad(
                "each sensor",
                &format!("at most {limit} MiB of entries: disable or remove another feed"),
            ));
        }
        let bytes =
            |feed: &Feed| feed.set.iter().chain(&feed.held).map(|set| set.size).fold(0, u64::saturating_add);
        let stored: u64 = self.content_digests().values().sum();
        if stored.saturating_add(bytes(&feed)).saturating_sub(known.map_or(0, bytes)) > MAX_CONTENT_TOTAL {
            return Err(Refusal::ContentTotal { limit: MAX_CONTENT_TOTAL });
        }
        let digests = |feed: &Feed| [&feed.set, &feed.held].map(|set| set.as_ref().map(|set| set.digest));
        let (before, after) = (known.map_or([None; 2], digests), digests(&feed));
        if before.first() != after.first() {
            feed.version = if feed.version == 0 { self.contents.highest_removed } else { feed.version } + 1;
        }
        if before != after || known.and_then(Feed::content) != feed.content() {
            self.contents.changes += 1;
        }
        self.feeds.changes += 1;
        feed.revision = self.feeds.changes;
        let outcome = FeedOutcome::of(&feed, now);
        let is_news = known.is_none_or(|known| FeedOutcome::of(known, now) != outcome);
        self.feeds.items.insert_mut(feed.name.clone(), feed);
        Ok(if is_news { Outcome::Feed(outcome) } else { Outcome::Done })
    }
}

/// Changes the settings. If they decide what is fetched or taken, the next fetch begins anew and at once.
fn set_settings(feed: &mut Feed, new: &FeedSettings, declared: bool) -> Result<(), Refusal> {
    let is_url = |url: &String| url.len() <= MAX_URL && !url.chars().any(char::is_control);
    let urls = if new.provider == Provider::Upload { 0..=0 } else { 1..=MAX_URLS };
    if !urls.contains(&new.urls.len()) || !new.urls.iter().all(is_url) {
        return Err(bad("a feed", &format!("a file, or 1 to {MAX_URLS} URLs of at most {MAX_URL} bytes")));
    }
    if new.exceptions.len() > MAX_EXCEPTIONS || !new.exceptions.iter().chain(&new.column).all(is_url) {
        return Err(bad(
            "a feed",
            &format!("a column and up to {MAX_EXCEPTIONS} exceptions of at most {MAX_URL} bytes"),
        ));
    }
    if new.confidence.unwrap_or(0).max(new.reliability) > 100 {
        return Err(bad("a confidence or a reliability", "0 to 100"));
    }
    if let Some(secret) = &new.secret {
        check_name("the name of a secret", secret)?;
    }
    feed.declared = declared;
    let old = std::mem::replace(&mut feed.settings, new.clone());
    if old == *new {
        return Ok(());
    }
    feed.blocks.take_if(|blocks| !blocks.is_paused || old.action != new.action);
    let FeedSettings { confidence, reliability, action, lifetime_days, exceptions, .. } = new.clone();
    if (FeedSettings { confidence, reliability, action, lifetime_days, exceptions, ..old }) != *new {
        feed.next_try = None;
        feed.set.iter_mut().for_each(|set| set.cursor.clear());
    }
    Ok(())
}

/// Records the result of a try.
fn record(context: &Context<'_>, feed: &mut Feed, result: &FetchResult) -> Result<(), Refusal> {
    match result {
        FetchResult::Relabelled { set, held } => {
            (feed.set, feed.held) = (Some(checked(set)?), held.as_ref().map(checked).transpose()?);
            return Ok(());
        }
        FetchResult::Set(set) => {
            (feed.set, feed.held, feed.failures) = (Some(checked(set)?), None, 0);
            (feed.fetched_at, feed.problem) = (Some(context.now), String::new());
        }
        FetchResult::Held { set, why } => {
            context.check_text("the problem of a feed", why)?;
            (feed.held, feed.failures, feed.problem) = (Some(checked(set)?), 0, why.clone());
        }
        FetchResult::Failed { why } => {
            context.check_text("the problem of a feed", why)?;
            (feed.failures, feed.problem) = (feed.failures.saturating_add(1), why.clone());
        }
    }
    feed.tried_at = Some(context.now);
    Ok(())
}

fn checked(set: &FeedSet) -> Result<FeedSet, Refusal> {
    if set.size == 0 || set.cursor.len() > MAX_CURSOR || set.summary.samples.len() > MAX_REFUSED_SAMPLES {
        return Err(bad("the set of a feed", "bytes, a short cursor and few samples"));
    }
    Ok(set.clone())
}
