//! Feeds and their entries.

use super::{format_iso, text::known};
use crate::v1;
use netguard_core::{
    feed::{self, Reading, RefusedIndicator},
    plural::counted,
};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// What was found in a list.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct FeedSummary {
    pub format: String,
    /// The number of different entries that were taken: the sum of the next four.
    pub entries: u64,
    /// With networks.
    pub addresses: u64,
    pub names: u64,
    pub urls: u64,
    pub fingerprints: u64,
    /// Entries that no sensor can see, such as digests of files.
    pub unmatched: u64,
    pub refused: u64,
    pub refused_by_reason: BTreeMap<String, u64>,
    /// The first 20.
    pub refused_entries: Vec<RefusedIndicator>,
    #[serde(flatten)]
    pub reading: Reading,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Feed {
    pub name: String,
    /// `ok`, `stale`, `held`, `failing` or `disabled`.
    pub state: String,
    /// What is wrong, and what to do.
    pub problem: Option<String>,
    /// The entries in use.
    #[serde(flatten)]
    pub summary: FeedSummary,
    pub version: u64,
    pub bytes: u64,
    /// The connected sensors that use this version.
    pub sensors: u32,
    /// The entries that wait to be accepted.
    pub held: Option<FeedSummary>,
    /// Whether held entries or reverted blocks wait for an owner.
    pub needs_acceptance: bool,
    /// The last good fetch or upload.
    pub fetched_at: Option<String>,
    pub fetched_at_us: u64,
    pub tried_at: Option<String>,
    pub tried_at_us: u64,
    pub next_try: Option<String>,
    pub next_try_us: u64,
    pub provider: String,
    /// Its URLs, without the values of their queries. Empty for an uploaded file.
    pub sources: Vec<String>,
    pub every_seconds: u64,
    pub confidence: Option<u32>,
    pub reliability: u32,
    /// `alert` or `block`.
    pub action: String,
    /// The networks that it blocks, and those that a check or a limit kept out.
    pub blocked: u64,
    pub left_out: u64,
    pub left_out_by_reason: BTreeMap<String, u64>,
    /// The entries with enough confidence for an alert.
    pub able_to_alert: Option<u64>,
    pub column: Option<String>,
    pub lifetime_days: Option<u32>,
    /// What neither matches nor is blocked.
    pub except: Vec<String>,
    /// The name of its secret.
    pub secret: Option<String>,
    pub allow_private: bool,
    pub allow_reserved: bool,
    /// Whether the settings of the coordinators declare it.
    pub declared: bool,
    pub added_by: String,
    /// The publisher and the terms of a feed of the catalogue.
    pub credit: Option<String>,
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct Feeds from wire: v1::ListFeedsResponse {
        pub feeds: Vec<Feed> = wire.feeds.into_iter().map(Into::into).collect(),
        pub sensors_connected: u32,
        /// What keeps entries from matching, a sentence each.
        pub notes: Vec<String>,
    }
}

shown! {
    /// An entry of a feed. Its texts come from the feed.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Listing from listing: v1::Listing {
        pub feed: String,
        pub version: u64,
        pub entry: String,
        /// 0 to 100, with the feed's reliability and the entry's age.
        pub confidence: u32,
        /// For an entry without a date, the time of the last good fetch or upload.
        pub last_seen: Option<String> = format_iso(listing.last_seen),
        pub last_seen_us: u64 = listing.last_seen,
        pub undated: bool = listing.is_undated,
        /// The feed's object that has it.
        pub reference: Option<String> = known(listing.reference),
        /// The name that the feed gives to the actor behind it.
        pub actor: Option<String> = known(listing.actor),
    }
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct Indicators from wire: v1::ListIndicatorsResponse {
        pub indicators: Vec<Listing> = wire.indicators.into_iter().map(Into::into).collect(),
        /// Their number before the list was cut.
        pub total: u64,
    }
}

impl FeedSummary {
    /// Returns the numbers of entries by type, such as `12 addresses, 1 name`.
    #[must_use]
    pub fn in_words(&self) -> String {
        let types = [
            (self.addresses, "address"),
            (self.names, "name"),
            (self.urls, "URL"),
            (self.fingerprints, "JA4 fingerprint"),
        ];
        let present = types.into_iter().filter(|(count, _)| *count > 0);
        let words: Vec<String> = present.map(|(count, noun)| counted(count, noun)).collect();
        if words.is_empty() { "no entries".to_owned() } else { words.join(", ") }
    }

    /// Returns the numbers of refused entries by reason, such as `ours 1, reserved 3`.
    #[must_use]
    pub fn refusals(&self) -> String {
        let reasons = self.refused_by_reason.iter().map(|(reason, count)| format!("{reason} {count}"));
        reasons.collect::<Vec<_>>().join(", ")
    }
}

impl Feed {
    /// Returns the action, with the numbers of blocks and the reasons for those that are missing.
    #[must_use]
    pub fn action_in_words(&self) -> String {
        let Self { action, blocked, left_out, .. } = self;
        let reasons: Vec<_> =
            self.left_out_by_reason.iter().map(|(why, count)| format!("{count} {why}")).collect();
        let reasons = if reasons.is_empty() { String::new() } else { format!(" ({})", reasons.join("; ")) };
        if action == "alert" {
            action.clone()
        } else {
            format!("{action}: {blocked} blocked, {left_out} left out{reasons}")
        }
    }
}

impl Listing {
    /// Returns the only form in which an actor is named.
    #[must_use]
    pub fn attribution(&self) -> Option<String> {
        Some(format!(
            "reported by {} as {} (confidence {})",
            self.feed,
            self.actor.as_ref()?,
            self.confidence
        ))
    }
}

impl From<feed::FeedSummary> for v1::FeedSummary {
    fn from(summary: feed::FeedSummary) -> Self {
        let feed::FeedSummary {
            format,
            addresses,
            names,
            urls,
            fingerprints,
            unmatched,
            refused,
            samples,
            reading,
        } = summary;
        let (columns, examples, passed_over) =
            (reading.columns, reading.examples, reading.passed_over.into_iter().collect());
        let sample =
            |RefusedIndicator { line, text, reason, why }| v1::RefusedIndicator { line, text, reason, why };
        let (refused, samples) = (refused.into_iter().collect(), samples.into_iter().map(sample).collect());
        Self {
            format: format.to_string(),
            addresses,
            names,
            urls,
            fingerprints,
            unmatched,
            refused,
            samples,
            columns,
            examples,
            passed_over,
        }
    }
}

impl From<v1::FeedSummary> for FeedSummary {
    fn from(summary: v1::FeedSummary) -> Self {
        let v1::FeedSummary {
            format,
            addresses,
            names,
            urls,
            fingerprints,
            unmatched,
            refused,
            samples,
            columns,
            examples,
            passed_over,
        } = summary;
        let sample =
            |v1::RefusedIndicator { line, text, reason, why }| RefusedIndicator { line, text, reason, why };
        Self {
            format,
            entries: [addresses, names, urls, fingerprints].into_iter().fold(0, u64::saturating_add),
            addresses,
            names,
            urls,
            fingerprints,
            unmatched,
            refused: refused.values().copied().fold(0, u64::saturating_add),
            refused_by_reason: refused.into_iter().collect(),
            reading: Reading { columns, examples, passed_over: passed_over.into_iter().collect() },
            refused_entries: samples.into_iter().map(sample).collect(),
        }
    }
}

impl From<v1::Feed> for Feed {
    fn from(feed: v1::Feed) -> Self {
        let settings = feed.settings.unwrap_or_default();
        Self {
            name: feed.name,
            state: feed.state,
            problem: known(feed.problem),
            summary: feed.entries.unwrap_or_default().into(),
            version: feed.version,
            bytes: feed.bytes,
            sensors: feed.sensors,
            held: feed.held.map(Into::into),
            needs_acceptance: feed.needs_acceptance,
            fetched_at: format_iso(feed.fetched_at),
            fetched_at_us: feed.fetched_at,
            tried_at: format_iso(feed.tried_at),
            tried_at_us: feed.tried_at,
            next_try: format_iso(feed.next_try),
            next_try_us: feed.next_try,
            provider: settings.provider().to_owned(),
            every_seconds: settings.every_seconds(),
            confidence: settings.confidence,
            reliability: settings.reliability(),
            action: settings.action().to_owned(),
            blocked: feed.blocked,
            left_out: feed.left_out,
            allow_private: settings.allow_private(),
            allow_reserved: settings.allow_reserved(),
            secret: settings.secret,
            left_out_by_reason: feed.left_out_by_reason.into_iter().collect(),
            able_to_alert: feed.able_to_alert,
            column: settings.column,
            lifetime_days: settings.lifetime_days,
            except: settings.except,
            sources: settings.urls,
            declared: feed.declared,
            added_by: feed.added_by,
            credit: known(feed.credit),
        }
    }
}
