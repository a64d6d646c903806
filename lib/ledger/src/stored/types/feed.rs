//! Feeds.

use crate::{FeedCommand, FeedOutcome, FetchResult, feeds::Feeds, stored::standard::Map};
use netguard_core::{
    content::ContentDigest,
    decision::DecisionId,
    feed::{
        Feed, FeedAction, FeedBlocks, FeedFormat, FeedSet, FeedSettings, FeedSummary, Provider, Reading,
        RefusedIndicator,
    },
    net::Prefix,
    time::Timestamp,
};
use std::collections::BTreeMap;

stored! { struct Feeds { items: Map<String, Feed>, changes: u64 } }

stored! {
    struct Feed {
        name: String,
        settings: FeedSettings,
        enabled: bool,
        declared: bool,
        added_by: String,
        added_at: Timestamp,
        revision: u64,
        version: u64,
        set: Option<FeedSet>,
        held: Option<FeedSet>,
        problem: String,
        failures: u32,
        tried_at: Option<Timestamp>,
        fetched_at: Option<Timestamp>,
        next_try: Option<Timestamp>,
        blocks: Option<FeedBlocks>,
    }
}

stored! {
    struct FeedSettings {
        provider: Provider,
        urls: Vec<String>,
        format: FeedFormat,
        every_seconds: u64,
        confidence: Option<u8>,
        reliability: u8,
        action: FeedAction,
        secret: Option<String>,
        allow_private: bool,
        allow_reserved: bool,
        #[since(6, absent = None)]
        column: Option<String>,
        #[since(6, absent = None)]
        lifetime_days: Option<u16>,
        #[since(6, absent = Vec::new())]
        exceptions: Vec<String>,
    }
}

stored! { enum Provider { Url, Upload, Taxii, Misp, MispFeed, Otx } }
stored! { enum FeedFormat { Auto, Text, Netset, Csv, Json, JsonLines, Iprep, Zeek, Stix, Misp, Otx } }

stored! {
    enum FeedAction {
        Alert,
        Block,
        #[since(6)]
        BlockBoth,
        #[since(6)]
        List,
    }
}

stored! { struct FeedSet { digest: ContentDigest, size: u64, summary: FeedSummary, cursor: String } }

stored! {
    struct FeedSummary {
        format: FeedFormat,
        addresses: u64,
        names: u64,
        urls: u64,
        fingerprints: u64,
        unmatched: u64,
        refused: BTreeMap<String, u64>,
        samples: Vec<RefusedIndicator>,
        #[since(6, absent = Reading::default(), drops_others = true)]
        reading: Reading,
    }
}

stored! { struct RefusedIndicator { line: u32, text: String, reason: String, why: String } }

stored! {
    struct FeedBlocks {
        version: u64,
        at: Timestamp,
        blocked: u64,
        left_out: u64,
        is_paused: bool,
        problem: String,
    }
}

stored! {
    enum FeedCommand {
        Set { name: String, settings: FeedSettings, declared: bool, result: Option<FetchResult> },
        Enable { name: String, enabled: bool },
        Refresh { name: String },
        Accept { name: String },
        Remove { name: String },
        Record { name: String, revision: u64, result: FetchResult, next_try: Timestamp },
        Block { name: String, first_id: DecisionId, prefixes: Vec<Prefix> },
        Release { name: String, ids: Vec<DecisionId> },
        Blocked { name: String, blocks: FeedBlocks },
    }
}

stored! {
    enum FetchResult {
        Set(set: FeedSet),
        Held { set: FeedSet, why: String },
        Failed { why: String },
        Relabelled { set: FeedSet, held: Option<FeedSet> },
    }
}

stored! { struct FeedOutcome { state: String, entries: u64, problem: String } }
stored! { struct Reading { columns: Vec<String>, examples: Vec<String>, passed_over: BTreeMap<String, u64> } }
