//! Content for sensors.

use crate::{
    ContentCommand, ContentItem, ContentState, ContentVersion, content::Contents, stored::standard::Map,
};
use netguard_core::{content::ContentDigest, time::Timestamp};

stored! { struct ContentDigest([u8; 32]) }

stored! {
    enum ContentCommand {
        Add { name: String, content_type: String, digest: ContentDigest, size: u64 },
        Stage { name: String, version: u64, canaries: Vec<String> },
        Promote { name: String, version: u64, why: String },
        Withdraw { name: String, version: u64, why: String },
        Remove { name: String },
    }
}

stored! {
    struct ContentItem {
        name: String,
        content_type: String,
        versions: Vec<ContentVersion>,
        versions_so_far: u64,
        canaries: Vec<String>,
        staged_at: Option<Timestamp>,
    }
}

stored! {
    struct ContentVersion {
        number: u64,
        digest: ContentDigest,
        size: u64,
        added_by: String,
        added_at: Timestamp,
        state: ContentState,
        why: String,
    }
}

stored! { enum ContentState { Canary, Active, Retired, Withdrawn } }
stored! { struct Contents { items: Map<String, ContentItem>, changes: u64, highest_removed: u64 } }
