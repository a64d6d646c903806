//! The allowlist, and the entries that are never blocked.

use crate::{Allow, AllowEntry, AllowlistEntry};
use netguard_core::{
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};

stored! { struct NeverBlockEntry { prefix: Prefix, why: String } }

stored! {
    struct AllowlistEntry {
        prefix: Prefix,
        reason: String,
        added_by: String,
        added_at: Timestamp,
        expires_at: Option<Timestamp>,
    }
}

stored! { struct Allow { entries: Vec<AllowEntry>, wide: bool } }
stored! { struct AllowEntry { prefix: Prefix, reason: String, expires_at: Option<Timestamp> } }
