//! Feeds: lists of what others know to be bad. The ledger has their settings and states; their entries are content.

mod listing;
mod settings;

pub use listing::{Listing, Listings};
pub use settings::{FeedAction, FeedFormat, FeedSettings, Provider};

use crate::{
    content::{ContentDigest, WantedContent},
    time::Timestamp,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// Maximum number of feeds.
pub const MAX_FEEDS: usize = 200;
/// Maximum size of the sets of all enabled feeds, which each sensor keeps in memory: 30 million IPv4 addresses.
pub const MAX_SETS_BYTES: u64 = 64 << 20;
/// Maximum number of networks that one feed blocks, and that all do. The ledger holds twice as many decisions.
pub const MAX_FEED_BLOCKS: usize = 50_000;
pub const MAX_ALL_FEED_BLOCKS: usize = 100_000;
/// The duration of a feed's block, which is renewed at half of it.
pub const FEED_BLOCK_SECONDS: u64 = 7 * 86_400;
/// The lowest confidence that raises an alert. An address with the default of 50 has it for five days after it was seen.
pub const MIN_CONFIDENCE: u8 = 30;
/// Number of refused entries that are kept with their lines.
pub const MAX_REFUSED_SAMPLES: usize = 20;
/// Maximum length of a cursor in bytes.
pub const MAX_CURSOR: usize = 4_096;
/// The type of content that is the set of a feed.
pub const INDICATORS: &str = "indicators";
/// The name of that content is this and the name of the feed.
pub const CONTENT_PREFIX: &str = "feed.";

/// A feed is stale after it has missed this number of fetches.
const MISSED_FETCHES: u64 = 3;

/// A list of indicators, as the cluster knows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Feed {
    pub name: String,
    pub settings: FeedSettings,
    pub enabled: bool,
    /// Whether the settings of the coordinators declare it.
    pub declared: bool,
    pub added_by: String,
    pub added_at: Timestamp,
    /// Grows with each change, and is never used again. The result of a fetch that began at another one is dropped.
    pub revision: u64,
    /// The number of `set`, which grows with each new one; 0 without a set.
    pub version: u64,
    /// The entries in use.
    pub set: Option<FeedSet>,
    /// Entries that differ too much from those in use, until a person accepts them.
    pub held: Option<FeedSet>,
    /// Why the last try failed or is held, and what to do. Empty after a good one.
    pub problem: String,
    /// The number of tries that failed since the last good one.
    pub failures: u32,
    pub tried_at: Option<Timestamp>,
    /// The time of the last good fetch or upload.
    pub fetched_at: Option<Timestamp>,
    /// `None`: at once, or never for an uploaded file.
    pub next_try: Option<Timestamp>,
    /// `None` until the blocks of a feed that blocks were first made, and after a change of its settings.
    pub blocks: Option<FeedBlocks>,
}

/// What one fetch or upload gave.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedSet {
    pub digest: ContentDigest,
    pub size: u64,
    pub summary: FeedSummary,
    /// Where the next fetch continues. Only the fetcher reads it; empty: at the beginning.
    pub cursor: String,
}

/// What was found in a list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedSummary {
    /// The format that was recognised.
    pub format: FeedFormat,
    /// The numbers of different entries. Addresses include networks.
    pub addresses: u64,
    pub names: u64,
    pub urls: u64,
    pub fingerprints: u64,
    /// Entries that no sensor can see, such as digests of files.
    pub unmatched: u64,
    /// The numbers of refused entries by reason, such as `reserved`.
    pub refused: BTreeMap<String, u64>,
    /// The first [`MAX_REFUSED_SAMPLES`] of them.
    pub samples: Vec<RefusedIndicator>,
    pub reading: Reading,
}

/// How a list was read, so that a person can notice a wrong column.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reading {
    /// The columns or fields that had the entries.
    pub columns: Vec<String>,
    /// Some of the entries.
    pub examples: Vec<String>,
    /// The numbers of values that look like entries and were not taken, by place or reason.
    pub passed_over: BTreeMap<String, u64>,
}

impl Reading {
    /// Returns a title and a text for each field that is not empty.
    #[must_use]
    pub fn in_words(&self) -> Vec<(&'static str, String)> {
        let passed: Vec<_> = self.passed_over.iter().map(|(why, count)| format!("{count} {why}")).collect();
        let all = [
            ("columns", self.columns.join(", ")),
            ("examples", self.examples.join(", ")),
            ("passed over", passed.join("; ")),
        ];
        all.into_iter().filter(|(_, text)| !text.is_empty()).collect()
    }
}

/// An entry that was not taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusedIndicator {
    /// From 1; in a document, its position.
    pub line: u32,
    /// Its beginning, as the feed has it.
    pub text: String,
    /// A key of [`FeedSummary::refused`].
    pub reason: String,
    /// The reason in words.
    pub why: String,
}

/// When the blocks of a feed were last made equal to its set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedBlocks {
    /// The [`Feed::version`] of the set.
    pub version: u64,
    pub at: Timestamp,
    /// The number of networks that it blocks, and of those that a check or a limit kept out.
    pub blocked: u64,
    pub left_out: u64,
    /// Whether it makes no new blocks until a person accepts that, since a rollout of them was reverted.
    pub is_paused: bool,
    /// Why the feed does not block as it should, and what to do. Empty if it does.
    pub problem: String,
}

/// The state of a feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FeedState {
    Ok,
    /// It has no entries yet, or has missed several fetches.
    Stale,
    Held,
    Failing,
    Disabled,
}

impl FeedState {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Stale => "stale",
            Self::Held => "held",
            Self::Failing => "failing",
            Self::Disabled => "disabled",
        }
    }
}

impl FeedSummary {
    /// Returns the number of different entries that were taken.
    #[must_use]
    pub const fn entries(&self) -> u64 {
        self.addresses + self.names + self.urls + self.fingerprints
    }
}

impl Feed {
    /// Whether it is a list that was read with the guards of a threat feed: before its action changed, or by version 0.4.0.
    #[must_use]
    pub fn is_cut_list(&self) -> bool {
        let is_guard =
            |reason: &String| matches!(reason.as_str(), "too-wide" | "cdn" | "shared" | "resolver" | "ours");
        self.settings.action == FeedAction::List
            && self.set.iter().any(|set| set.summary.refused.keys().any(is_guard))
    }

    #[must_use]
    pub fn state(&self, now: Timestamp) -> FeedState {
        let patience = Duration::from_secs(self.settings.every_seconds.saturating_mul(MISSED_FETCHES));
        // A large set is fetched less often than its interval says.
        let is_fresh = |at| {
            self.settings.provider == Provider::Upload
                || now.since(at) <= patience
                || self.next_try > Some(now)
        };
        if !self.enabled {
            FeedState::Disabled
        } else if self.failures > 0 {
            FeedState::Failing
        } else if self.held.is_some() {
            FeedState::Held
        } else if self.fetched_at.is_some_and(is_fresh) {
            FeedState::Ok
        } else {
            FeedState::Stale
        }
    }

    /// Returns the content that sensors and judges use, if there is any.
    #[must_use]
    pub fn content(&self) -> Option<WantedContent> {
        self.set.as_ref().filter(|_| self.enabled).map(|set| WantedContent {
            name: format!("{CONTENT_PREFIX}{}", self.name),
            content_type: INDICATORS.to_owned(),
            version: self.version,
            digest: set.digest,
            size: set.size,
        })
    }

    /// Returns whether the leader fetches it.
    #[must_use]
    pub fn is_fetched(&self) -> bool {
        self.enabled && self.settings.provider != Provider::Upload
    }

    /// Returns whether its networks are to be blocked.
    #[must_use]
    pub fn is_blocking(&self) -> bool {
        self.enabled && self.settings.action.blocks()
    }
}
