//! What coordinators push to responders.

use super::{
    ConvertError, at_most,
    decision::verb_fits,
    decision_id, hash16, known_time, newer,
    newer::LeftOut,
    optional_time,
    packed::{MAX_CHANGES, unpack},
    required, text, verb, wire_time,
};
use crate::v1;
use netguard_core::{
    change::{Change, Entry, SetDigest},
    decision::{Target, Verb},
    net::NeverBlockEntry,
    rollout::{Hold, RolloutId},
    time::Timestamp,
    trace::TraceParent,
};
use prost::bytes::Bytes;

/// Most entries of the never-block list.
pub const MAX_NEVER_BLOCK: usize = 65_536;
/// The allowed numbers of new connections a minute for a throttled source, as in
/// [`netguard_core::policy::Policy::validate`].
const THROTTLE_PER_MINUTE: std::ops::RangeInclusive<u32> = 1..=60_000;

/// A part of a snapshot. The last part completes it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SnapshotPart {
    pub ledger_id: String,
    pub revision: u64,
    pub entries: Vec<Entry>,
    pub never_block: Vec<NeverBlockEntry>,
    pub last: bool,
    pub throttle_per_minute: Option<u32>,
    pub holds: Vec<Hold>,
    /// What a newer coordinator sent and this program does not know.
    pub left_out: Vec<LeftOut>,
}

/// The changes of one revision, or some of them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Delta {
    pub previous: u64,
    pub revision: u64,
    pub changes: Vec<Change>,
    pub trace: TraceParent,
    pub committed_at: Option<Timestamp>,
    /// Whether further changes of this revision follow.
    pub more: bool,
    /// What a newer coordinator sent and this program does not know.
    pub left_out: Vec<LeftOut>,
}

/// The digests that a responder's state must have at a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Digest {
    pub revision: u64,
    pub entries: SetDigest,
    /// The digest of the never-block list.
    pub never_block: SetDigest,
}

/// The time of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClusterTime {
    pub at: Timestamp,
    /// Identifies the last setting of the clock. If it changes, the expiries of all decisions have changed
    /// too.
    pub set_at: u64,
}

impl TryFrom<v1::ClusterTime> for ClusterTime {
    type Error = ConvertError;

    fn try_from(wire: v1::ClusterTime) -> Result<Self, ConvertError> {
        Ok(Self { at: known_time("push.time", wire.at)?, set_at: wire.set_at })
    }
}

impl TryFrom<v1::Entry> for Entry {
    type Error = ConvertError;

    fn try_from(wire: v1::Entry) -> Result<Self, ConvertError> {
        let verb = verb(wire.verb)?;
        let target = Target::try_from(required("entry.target", wire.target)?)?;
        verb_fits(verb, &target)?;
        Ok(Self {
            decision: decision_id("entry.decision_id", &wire.decision_id)?,
            verb,
            target,
            expires_at: known_time("entry.expires_at", wire.expires_at)?,
            trace: TraceParent::parse(&wire.traceparent),
            revision: wire.revision,
            rollout: (wire.rollout > 0).then_some(RolloutId(wire.rollout)),
        })
    }
}

impl From<Entry> for v1::Entry {
    fn from(entry: Entry) -> Self {
        Self {
            decision_id: entry.decision.0.to_be_bytes().to_vec(),
            verb: v1::Verb::from(entry.verb).into(),
            target: Some(entry.target.into()),
            expires_at: entry.expires_at.as_micros(),
            traceparent: entry.trace.as_str().to_owned(),
            revision: entry.revision,
            rollout: entry.rollout.map_or(0, |rollout| rollout.0),
            needs: 0,
        }
    }
}

impl TryFrom<v1::EntryKey> for (Verb, Target) {
    type Error = ConvertError;

    fn try_from(wire: v1::EntryKey) -> Result<Self, ConvertError> {
        let verb = verb(wire.verb)?;
        let target = Target::try_from(required("key.target", wire.target)?)?;
        verb_fits(verb, &target)?;
        Ok((verb, target))
    }
}

impl From<(Verb, Target)> for v1::EntryKey {
    fn from((verb, target): (Verb, Target)) -> Self {
        Self { verb: v1::Verb::from(verb).into(), target: Some(target.into()) }
    }
}

impl TryFrom<v1::NeverBlockEntry> for NeverBlockEntry {
    type Error = ConvertError;

    fn try_from(wire: v1::NeverBlockEntry) -> Result<Self, ConvertError> {
        Ok(Self {
            prefix: required("never_block.prefix", wire.prefix)?.try_into()?,
            why: text("never_block.why", wire.why)?,
        })
    }
}

impl From<NeverBlockEntry> for v1::NeverBlockEntry {
    fn from(entry: NeverBlockEntry) -> Self {
        Self { prefix: Some(entry.prefix.into()), why: entry.why }
    }
}

fn never_block(wire: Vec<v1::NeverBlockEntry>) -> Result<Vec<NeverBlockEntry>, ConvertError> {
    at_most("never_block", wire.len(), MAX_NEVER_BLOCK)?;
    wire.into_iter().map(NeverBlockEntry::try_from).collect()
}

fn throttle_per_minute(wire: v1::EnforcementSettings) -> Result<u32, ConvertError> {
    let value = wire.throttle_per_minute;
    if THROTTLE_PER_MINUTE.contains(&value) {
        return Ok(value);
    }
    Err(ConvertError::OutOfRange {
        field: "settings.throttle_per_minute",
        value: u64::from(value),
        takes: "1 to 60000",
    })
}

impl TryFrom<v1::Change> for Change {
    type Error = ConvertError;

    fn try_from(wire: v1::Change) -> Result<Self, ConvertError> {
        Ok(match required("change", wire.of)? {
            v1::change::Of::Put(entry) => Self::Put(entry.try_into()?),
            v1::change::Of::Remove(key) => {
                let (verb, target) = key.try_into()?;
                Self::Remove { verb, target }
            }
            v1::change::Of::NeverBlock(list) => Self::NeverBlock(never_block(list.entries)?),
            v1::change::Of::NeverBlockPut(entry) => Self::NeverBlockPut(entry.try_into()?),
            v1::change::Of::NeverBlockRemove(prefix) => Self::NeverBlockRemove(prefix.try_into()?),
            v1::change::Of::Hold(hold) => Self::Hold(hold.try_into()?),
            v1::change::Of::Release(rollout) => Self::Release(RolloutId(rollout)),
            v1::change::Of::Settings(settings) => Self::ThrottlePerMinute(throttle_per_minute(settings)?),
        })
    }
}

impl From<Change> for v1::Change {
    fn from(change: Change) -> Self {
        let of = match change {
            Change::Put(entry) => v1::change::Of::Put(entry.into()),
            Change::Hold(hold) => v1::change::Of::Hold(hold.into()),
            Change::Release(rollout) => v1::change::Of::Release(rollout.0),
            Change::Remove { verb, target } => v1::change::Of::Remove((verb, target).into()),
            Change::NeverBlock(entries) => v1::change::Of::NeverBlock(v1::NeverBlockList {
                entries: entries.into_iter().map(Into::into).collect(),
            }),
            Change::NeverBlockPut(entry) => v1::change::Of::NeverBlockPut(entry.into()),
            Change::NeverBlockRemove(prefix) => v1::change::Of::NeverBlockRemove(prefix.into()),
            Change::ThrottlePerMinute(throttle_per_minute) => {
                v1::change::Of::Settings(v1::EnforcementSettings { throttle_per_minute })
            }
        };
        Self { of: Some(of) }
    }
}

impl TryFrom<v1::Delta> for Delta {
    type Error = ConvertError;

    fn try_from(wire: v1::Delta) -> Result<Self, ConvertError> {
        at_most("delta.changes", wire.changes.len(), MAX_CHANGES)?;
        if wire.revision <= wire.previous {
            return Err(ConvertError::Order { field: "delta.revision", other: "delta.previous" });
        }
        let mut left_out = Vec::new();
        let mut changes = newer::changes(wire.changes, &mut left_out);
        unpack(&wire.packed, &mut changes, &mut left_out)?;
        Ok(Self {
            previous: wire.previous,
            revision: wire.revision,
            changes,
            trace: TraceParent::parse(&wire.traceparent),
            committed_at: optional_time("delta.committed_at", wire.committed_at)?,
            more: wire.more,
            left_out,
        })
    }
}

impl From<Delta> for v1::Delta {
    fn from(delta: Delta) -> Self {
        Self {
            previous: delta.previous,
            revision: delta.revision,
            changes: delta.changes.into_iter().map(Into::into).collect(),
            traceparent: delta.trace.as_str().to_owned(),
            committed_at: wire_time(delta.committed_at),
            more: delta.more,
            packed: Bytes::new(),
        }
    }
}

impl TryFrom<v1::Digest> for Digest {
    type Error = ConvertError;

    fn try_from(wire: v1::Digest) -> Result<Self, ConvertError> {
        let never_block = SetDigest {
            count: wire.never_block_count,
            hash: hash16("digest.never_block_hash", &wire.never_block_hash)?,
        };
        let entries = SetDigest { count: wire.count, hash: hash16("digest.hash", &wire.hash)? };
        Ok(Self { revision: wire.revision, entries, never_block })
    }
}

impl From<Digest> for v1::Digest {
    fn from(digest: Digest) -> Self {
        Self {
            revision: digest.revision,
            count: digest.entries.count,
            hash: digest.entries.hash.to_vec(),
            never_block_count: digest.never_block.count,
            never_block_hash: digest.never_block.hash.to_vec(),
        }
    }
}

impl TryFrom<v1::SnapshotPart> for SnapshotPart {
    type Error = ConvertError;

    fn try_from(wire: v1::SnapshotPart) -> Result<Self, ConvertError> {
        at_most("snapshot.entries", wire.entries.len(), MAX_CHANGES)?;
        at_most("never_block", wire.never_block.len(), MAX_NEVER_BLOCK)?;
        let (mut packed, mut left_out) = (Vec::new(), Vec::new());
        unpack(&wire.packed, &mut packed, &mut left_out)?;
        let mut part = Self {
            ledger_id: text("snapshot.ledger_id", wire.ledger_id)?,
            revision: wire.revision,
            entries: newer::entries(wire.entries, &mut left_out),
            never_block: newer::never_block(wire.never_block, &mut left_out),
            last: wire.last,
            throttle_per_minute: wire
                .settings
                .and_then(|settings| newer::or_left_out(throttle_per_minute(settings), &mut left_out)),
            holds: newer::holds(wire.holds, &mut left_out),
            left_out,
        };
        for change in packed {
            match change {
                Change::Put(entry) => part.entries.push(entry),
                Change::NeverBlockPut(entry) => part.never_block.push(entry),
                Change::Hold(hold) => part.holds.push(hold),
                // An entry that was left out reads as a removal, and a snapshot has nothing to remove.
                _ => {}
            }
        }
        Ok(part)
    }
}

impl From<SnapshotPart> for v1::SnapshotPart {
    fn from(part: SnapshotPart) -> Self {
        Self {
            ledger_id: part.ledger_id,
            revision: part.revision,
            entries: part.entries.into_iter().map(Into::into).collect(),
            never_block: part.never_block.into_iter().map(Into::into).collect(),
            last: part.last,
            settings: part
                .throttle_per_minute
                .map(|throttle_per_minute| v1::EnforcementSettings { throttle_per_minute }),
            holds: part.holds.into_iter().map(Into::into).collect(),
            packed: Bytes::new(),
        }
    }
}
