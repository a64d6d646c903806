//! Content for sensors.

use crate as ledger;
use crate::stored::v3::Timestamp;
use netguard_core::content;

stored! { pub struct ContentDigest([u8; 32]) for content::ContentDigest }

stored! {
    pub enum ContentCommand for ledger::ContentCommand {
        Add { name: String, content_type: String, digest: ContentDigest, size: u64 },
        Stage { name: String, version: u64, canaries: Vec<String> },
        Promote { name: String, version: u64, why: String },
        Withdraw { name: String, version: u64, why: String },
        Remove { name: String },
    }
}

stored! {
    pub struct ContentItem for ledger::ContentItem {
        name: String,
        content_type: String,
        versions: Vec<ContentVersion>,
        versions_so_far: u64,
        canaries: Vec<String>,
        staged_at: Option<Timestamp>,
    }
}

stored! {
    pub struct ContentVersion for ledger::ContentVersion {
        number: u64,
        digest: ContentDigest,
        size: u64,
        added_by: String,
        added_at: Timestamp,
        state: ContentState,
        why: String,
    }
}

stored! {
    pub enum ContentState for ledger::ContentState { Canary, Active, Retired, Withdrawn }
}
