//! Feeds, which can also block outgoing traffic.

use crate as ledger;
use crate::{
    parts,
    stored::{
        Map,
        v3::{DecisionId, Prefix, Timestamp},
        v5::{FeedBlocks, FeedFormat, FeedSet, FetchResult, Provider},
    },
};
use netguard_core::feed;

stored! { pub(crate) struct Feeds for parts::Feeds { items: Map<String, Feed>, changes: u64 } }
stored! { pub enum FeedAction for feed::FeedAction { Alert, Block, BlockBoth } }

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
