//! The audit trail, and the proof that it is complete.

use crate::{AuditEntry, audit::Audit, stored::standard::Map};
use netguard_core::{
    audit_chain::{AuditChain, MerkleTree, TrailTree},
    time::Timestamp,
    trace::TraceParent,
};

stored! {
    struct Audit {
        entries: Map<u64, AuditEntry>,
        written: u64,
        #[since(4, absent = Map::new_sync())]
        by_people: Map<u64, AuditEntry>,
        #[since(4, absent = AuditChain::default())]
        chain: AuditChain,
    }
}

stored! {
    struct AuditEntry {
        number: u64,
        log_index: u64,
        at: Timestamp,
        actor: String,
        action: String,
        subject: String,
        outcome: String,
        trace: TraceParent,
    }
}

stored! {
    struct AuditChain { after: u64, entries: TrailTree, by_people: TrailTree, signed_to: u64, head: String }
}

stored! { struct TrailTree { dropped: MerkleTree, all: MerkleTree } }
stored! { struct MerkleTree { size: u64, peaks: Vec<[u8; 32]> } }
