//! A copy of the decisions that the cluster pushed.

use super::ignored_items::IgnoredItems;
use netguard_core::{
    change::{Change, Entry, SetDigest},
    decision::DecisionId,
    net::NeverBlockEntry,
    plan::{Desired, Element, SnapshotBuilder},
    rollout::Hold,
    time::Timestamp,
};
use netguard_proto::convert::{Delta, Digest, LeftOut, SnapshotPart};

/// Maximum number of entries in a snapshot: ten times what a ledger is designed for. They take less than 200
/// MiB in a responder.
const MAX_ENTRIES: usize = 1_000_000;

/// A position in the ledger's history.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Position {
    pub ledger_id: String,
    pub revision: u64,
}

/// The copy of the ledger's entries that the cluster pushed, and their digest.
#[derive(Debug, Default)]
pub struct Mirror {
    desired: Desired,
    /// This host's name in the cluster.
    own_name: String,
    digest: SetDigest,
    position: Option<Position>,
    partial_snapshot: Option<PartialSnapshot>,
    /// The first changes of the next revision, until the rest arrives.
    partial_delta: Option<Delta>,
    ignored: IgnoredItems,
}

/// A snapshot that is not complete yet.
#[derive(Debug)]
struct PartialSnapshot {
    position: Position,
    entries: SnapshotBuilder,
    never_block: Vec<NeverBlockEntry>,
    throttle_per_minute: Option<u32>,
    holds: Vec<Hold>,
    left_out: Vec<LeftOut>,
}

/// The effect of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MirrorChange {
    /// These elements changed.
    Elements(Vec<Element>),
    /// Any element may have changed.
    All,
    /// The message is incomplete, so there is nothing to enforce yet.
    Incomplete,
}

/// Why the subscription has to start again with a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Resubscribe {
    #[error("a delta does not follow the current revision")]
    Gap,
    #[error("the digest differs")]
    Digest,
    #[error("a message is malformed")]
    Malformed,
    #[error("the snapshot is too large, or its parts do not belong together")]
    Snapshot,
}

impl Resubscribe {
    /// Returns the label in metrics.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Gap => "gap",
            Self::Digest => "digest",
            Self::Malformed => "malformed",
            Self::Snapshot => "snapshot",
        }
    }
}

impl Mirror {
    /// Sets this host's name in the cluster. Without it, the host is never a canary.
    pub fn set_own_name(&mut self, own: &str) {
        own.clone_into(&mut self.own_name);
        self.desired.set_own_name(own);
    }

    #[must_use]
    pub fn own_name(&self) -> &str {
        &self.own_name
    }

    /// Returns the current position, or `None` before the first complete snapshot.
    #[must_use]
    pub fn position(&self) -> Option<&Position> {
        self.position.as_ref()
    }

    #[must_use]
    pub fn desired(&self) -> &Desired {
        &self.desired
    }

    pub(super) fn desired_mut(&mut self) -> &mut Desired {
        &mut self.desired
    }

    /// Takes the cluster's decisions from another copy, and keeps what belongs to this host.
    pub(crate) fn adopt(&mut self, mut other: Self) {
        other.desired.copy_host_never_block(&self.desired);
        other.set_own_name(&self.own_name);
        *self = other;
    }

    /// Starts a new subscription, and discards incomplete snapshots and revisions of the previous one.
    pub fn start_subscription(&mut self) {
        self.partial_snapshot = None;
        self.partial_delta = None;
    }

    /// Adds one part of a snapshot. The last part replaces all data.
    pub fn add_snapshot_part(&mut self, part: SnapshotPart) -> Result<MirrorChange, Resubscribe> {
        let position = Position { ledger_id: part.ledger_id.clone(), revision: part.revision };
        let mut incoming = self.partial_snapshot.take().unwrap_or_else(|| PartialSnapshot {
            position: position.clone(),
            entries: SnapshotBuilder::default(),
            never_block: Vec::new(),
            throttle_per_minute: None,
            holds: Vec::new(),
            left_out: Vec::new(),
        });
        if incoming.position != position
            || incoming.entries.len() + part.entries.len() > MAX_ENTRIES
            || incoming.never_block.len() + part.never_block.len() > MAX_ENTRIES
            || incoming.holds.len() + part.holds.len() > MAX_ENTRIES
            || incoming.left_out.len() + part.left_out.len() > MAX_ENTRIES
        {
            return Err(Resubscribe::Snapshot);
        }
        incoming.entries.extend(part.entries);
        incoming.never_block.extend(part.never_block);
        incoming.throttle_per_minute = part.throttle_per_minute.or(incoming.throttle_per_minute);
        incoming.holds.extend(part.holds);
        incoming.left_out.extend(part.left_out);
        if !part.last {
            self.partial_snapshot = Some(incoming);
            return Ok(MirrorChange::Incomplete);
        }
        let PartialSnapshot { position, entries, never_block, throttle_per_minute, holds, left_out } =
            incoming;
        self.ignored = IgnoredItems::default();
        self.ignored.add(&left_out);
        self.digest = SetDigest::default();
        holds.iter().for_each(|hold| self.digest.insert_hold(hold));
        self.desired.replace(entries, holds);
        self.desired.apply(Change::NeverBlock(never_block));
        let rate = throttle_per_minute.unwrap_or_else(|| Desired::default().throttle_per_minute());
        self.desired.apply(Change::ThrottlePerMinute(rate));
        for entry in self.desired.entries() {
            self.digest.insert(&entry);
        }
        self.position = Some(position);
        Ok(MirrorChange::All)
    }

    /// Adds changes of one revision. They are applied when all changes of the revision are there. Fails if
    /// the revision does not follow the current one.
    pub fn add_delta(&mut self, mut delta: Delta) -> Result<MirrorChange, Resubscribe> {
        let position = self.position.as_mut().ok_or(Resubscribe::Gap)?;
        if delta.previous != position.revision || self.partial_snapshot.is_some() {
            return Err(Resubscribe::Gap);
        }
        if let Some(mut partial) = self.partial_delta.take() {
            if partial.revision != delta.revision || partial.changes.len() + delta.changes.len() > MAX_ENTRIES
            {
                return Err(Resubscribe::Gap);
            }
            partial.changes.append(&mut delta.changes);
            partial.left_out.append(&mut delta.left_out);
            (delta.changes, delta.left_out) = (partial.changes, partial.left_out);
        }
        if delta.more {
            self.partial_delta = Some(delta);
            return Ok(MirrorChange::Incomplete);
        }
        position.revision = delta.revision;
        let mut changed = Vec::new();
        let mut all = false;
        for change in delta.changes {
            let mut about = None;
            match &change {
                Change::Put(Entry { verb, target, .. }) | Change::Remove { verb, target } => {
                    changed.push(*about.insert(Element { verb: *verb, target: *target }));
                }
                Change::NeverBlock(_) | Change::ThrottlePerMinute(_) => all = true,
                Change::NeverBlockPut(NeverBlockEntry { prefix, .. }) | Change::NeverBlockRemove(prefix) => {
                    changed.extend(self.desired.protected_by(prefix));
                }
                Change::Hold(Hold { rollout, .. }) | Change::Release(rollout) => {
                    if let Some(hold) = self.desired.holds().get(*rollout) {
                        self.digest.remove_hold(&hold);
                    }
                    changed.extend(self.desired.elements_of_rollout(*rollout));
                }
            }
            match &change {
                Change::Put(entry) => self.digest.insert(entry),
                Change::Hold(hold) => self.digest.insert_hold(hold),
                _ => {}
            }
            match (self.desired.apply(change), about) {
                (Some(before), _) => self.digest.remove(&before),
                (None, Some(element)) => self.ignored.decision_changed(&element),
                (None, None) => {}
            }
        }
        self.ignored.add(&delta.left_out);
        Ok(if all { MirrorChange::All } else { MirrorChange::Elements(changed) })
    }

    /// Whether the ledger's sets have this digest, apart from items that this responder does not understand.
    pub fn matches_digest(&mut self, digest: &Digest) -> bool {
        let never_block = self.desired.never_block_digest();
        self.position.as_ref().is_some_and(|position| position.revision == digest.revision)
            && self.ignored.explains_entries(&self.digest, &digest.entries)
            && self.ignored.explains_never_block(&never_block, &digest.never_block)
    }

    /// Returns how many items from newer coordinators are not understood and therefore not enforced.
    #[must_use]
    pub fn ignored_count(&self, now: Timestamp) -> u64 {
        self.ignored.count(now)
    }

    /// Returns the decisions behind these items, as far as they are known.
    pub fn ignored_decisions(&self, now: Timestamp) -> impl Iterator<Item = DecisionId> {
        self.ignored.decisions(now)
    }
}
