//! Feeds.

use crate as ledger;
use crate::{
    parts,
    stored::{
        Map,
        v3::{DecisionId, Prefix, Timestamp},
        v4::ContentDigest,
    },
};
use netguard_core::feed;
use std::collections::BTreeMap;

stored! { pub(crate) struct Feeds for parts::Feeds { items: Map<String, Feed>, changes: u64 } }

stored! {
    pub struct Feed for feed::Feed {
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
    pub struct FeedSettings for feed::FeedSettings {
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
    } without { column = None::<String>, lifetime_days = None::<u16>, exceptions = Vec::<String>::new() }
}

stored! { pub enum Provider for feed::Provider { Url, Upload, Taxii, Misp, MispFeed, Otx } }

stored! {
    pub enum FeedFormat for feed::FeedFormat { Auto, Text, Netset, Csv, Json, JsonLines, Iprep, Zeek, Stix, Misp, Otx }
}

stored! { pub enum FeedAction for feed::FeedAction { Alert, Block } without { BlockBoth, List } }

stored! {
    pub struct FeedSet for feed::FeedSet { digest: ContentDigest, size: u64, summary: FeedSummary, cursor: String }
}

stored! {
    pub struct FeedSummary for feed::FeedSummary {
        format: FeedFormat,
        addresses: u64,
        names: u64,
        urls: u64,
        fingerprints: u64,
        unmatched: u64,
        refused: BTreeMap<String, u64>,
        samples: Vec<RefusedIndicator>,
    } derived { reading }
}

stored! {
    pub struct RefusedIndicator for feed::RefusedIndicator { line: u32, text: String, reason: String, why: String }
}

stored! {
    pub struct FeedBlocks for feed::FeedBlocks {
        version: u64,
        at: Timestamp,
        blocked: u64,
        left_out: u64,
        is_paused: bool,
        problem: String,
    }
}

stored! {
    pub enum FeedCommand for ledger::FeedCommand {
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
    pub enum FetchResult for ledger::FetchResult {
        Set(set: FeedSet),
        Held { set: FeedSet, why: String },
        Failed { why: String },
        Relabelled { set: FeedSet, held: Option<FeedSet> },
    }
}

stored! { pub struct FeedOutcome for ledger::FeedOutcome { state: String, entries: u64, problem: String } }
