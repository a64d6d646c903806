//! Makes changes of the audit trail detectable: a Merkle tree covers its entries (RFC 6962, section 2.1), and witnesses
//! outside of the cluster store the signed heads.
//!
//! Invariants: the tree covers every entry since the cluster uses version 4. Old entries are dropped, but the hashes of
//! their complete subtrees are kept, so that every head since the oldest entry can be checked. Entries of people's
//! actions are kept longer than others, so they have a second tree.

mod check;
mod entry;
mod head;
mod merkle;

pub use check::{AuditFault, AuditReport, check};
pub use entry::AuditEntry;
pub use head::{AuditHead, SignedAuditHead, TreeHead};
pub use merkle::{Hash, MerkleTree};

use crate::identity::{SpiffeId, is_name};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// Maximum number of audit entries in the ledger. Numbers continue when old entries are dropped, so that readers notice
/// gaps. Once entries were dropped, the trail always has this number of them, and [`check`] relies on that: a different
/// limit has to be known to it.
pub const MAX_AUDIT: usize = 10_000;
/// Maximum number of older audit entries of people's actions. They are kept regardless of the number of entries by
/// programs.
pub const MAX_AUDIT_BY_PEOPLE: usize = 10_000;

/// The audit trail's name for the renewal of a certificate: the only action that programs carry out automatically in a
/// person's name.
pub const RENEW: &str = "renew";

/// Returns whether an admin, or a person at a console, carried out an action or tried to.
#[must_use]
pub fn is_by_person(actor: &str, action: &str) -> bool {
    if actor.split(' ').next().is_some_and(is_name) {
        return true;
    }
    action != RENEW && actor.parse::<SpiffeId>().is_ok_and(|actor| actor.role.is_admin())
}

/// An entry of the audit trail, as the trees contain it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuditLeaf {
    /// The number of the entry.
    pub number: u64,
    pub hash: Hash,
    pub is_by_person: bool,
}

impl AuditLeaf {
    /// Computes the leaf of an entry. The hashed data are the number, the log index, the time in microseconds, and the
    /// `texts`: actor, action, subject, outcome and trace. Each is a text that follows its length in bytes, a
    /// big-endian number of 8 bytes.
    #[must_use]
    pub fn new(number: u64, log_index: u64, at_us: u64, texts: [&str; 5]) -> Self {
        let numbers = [number, log_index, at_us].map(|number| number.to_string());
        let mut digest = Sha256::new_with_prefix([merkle::LEAF]);
        for text in numbers.iter().map(String::as_str).chain(texts) {
            digest.update((text.len() as u64).to_be_bytes());
            digest.update(text);
        }
        let [actor, action, ..] = texts;
        Self { number, hash: digest.finalize().into(), is_by_person: is_by_person(actor, action) }
    }
}

/// The tree of all entries, and the tree of those that were dropped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrailTree {
    /// The tree of the entries that are no longer in the trail.
    pub dropped: MerkleTree,
    /// The tree of all entries.
    pub all: MerkleTree,
}

/// The hashes and signed heads that prove that the audit trail is complete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditChain {
    /// The number of the last entry that was written before the chain began.
    pub after: u64,
    pub entries: TrailTree,
    /// The entries of people's actions only.
    pub by_people: TrailTree,
    /// The number of the last entry that the latest signed head covers.
    pub signed_to: u64,
    /// The latest [`SignedAuditHead`], or an empty text.
    pub head: String,
}

impl AuditChain {
    /// Adds a new entry.
    pub fn append(&mut self, leaf: &AuditLeaf) {
        if self.entries.all.size == 0 {
            self.after = leaf.number.saturating_sub(1);
        }
        self.entries.all.append(leaf.hash);
        if leaf.is_by_person {
            self.by_people.all.append(leaf.hash);
        }
    }

    /// Records that the oldest entry is no longer among the latest [`MAX_AUDIT`] entries.
    pub fn drop_entry(&mut self, leaf: &AuditLeaf) {
        if leaf.number > self.after {
            self.entries.dropped.append(leaf.hash);
        }
    }

    /// Records that the oldest entry of a person's action was dropped from the trail.
    pub fn drop_entry_of_person(&mut self, leaf: &AuditLeaf) {
        if leaf.number > self.after {
            self.by_people.dropped.append(leaf.hash);
        }
    }

    /// Returns the number of the last entry.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.after.saturating_add(self.entries.all.size)
    }

    /// Returns the head of both trees, to be signed. `cluster` is the ledger's id, and `at` the time in seconds since
    /// 1970.
    #[must_use]
    pub fn head_at(&self, cluster: &str, at: u64) -> AuditHead {
        let head = |tree: &TrailTree| TreeHead { size: tree.all.size, root: tree.all.root() };
        AuditHead {
            cluster: cluster.to_owned(),
            at,
            last: self.last(),
            entries: head(&self.entries),
            by_people: head(&self.by_people),
        }
    }
}

#[cfg(test)]
mod tests;
