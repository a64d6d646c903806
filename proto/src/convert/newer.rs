//! Handles what a newer coordinator sends and this program does not know. It is left out and counted, and
//! everything else is used: a responder that refused the whole message would request it again, and never get
//! any later decision.
//!
//! Invariant: if something cannot be read, a host enforces less than was decided, never more. The only
//! exception is a never-block entry whose prefix cannot be read.

use super::{ConvertError, MAX_TEXT_BYTES, decision_id, optional_time, verb};
use crate::v1;
use netguard_core::{
    change::{Change, Entry},
    decision::{DecisionId, Target, Verb},
    net::NeverBlockEntry,
    rollout::{Hold, RolloutId},
    time::Timestamp,
};

/// What an entry can require of a responder, one bit each. There is nothing so far. An entry with an unknown
/// bit is left out.
const KNOWN_NEEDS: u32 = 0;

/// An entry or change that was left out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeftOut {
    /// The decision with its verb and target, as far as they can be read.
    pub decision: Option<DecisionId>,
    pub key: Option<(Verb, Target)>,
    /// Until when it would have been in force.
    pub until: Timestamp,
}

impl LeftOut {
    /// Something other than an entry.
    const OTHER: Self = Self { decision: None, key: None, until: Timestamp::MAX_SANE };
    /// The removal of an entry.
    const REMOVAL: Self = Self { until: Timestamp::from_micros(0), ..Self::OTHER };

    fn from_entry(entry: &v1::Entry) -> Self {
        let about = entry
            .target
            .clone()
            .and_then(|target| Some((verb(entry.verb).ok()?, Target::try_from(target).ok()?)));
        Self {
            decision: decision_id("entry.decision_id", &entry.decision_id).ok(),
            key: about,
            until: optional_time("entry.expires_at", entry.expires_at)
                .ok()
                .flatten()
                .unwrap_or(Timestamp::MAX_SANE),
        }
    }
}

fn entry(wire: v1::Entry) -> Result<Entry, LeftOut> {
    let left = LeftOut::from_entry(&wire);
    if wire.needs & !KNOWN_NEEDS != 0 {
        return Err(left);
    }
    Entry::try_from(wire).map_err(|_| left)
}

/// Returns the entries that can be read.
pub(super) fn entries(wire: Vec<v1::Entry>, left_out: &mut Vec<LeftOut>) -> Vec<Entry> {
    wire.into_iter().filter_map(|one| entry(one).map_err(|left| left_out.push(left)).ok()).collect()
}

/// Returns the never-block entries whose prefixes can be read.
pub(super) fn never_block(
    wire: Vec<v1::NeverBlockEntry>,
    left_out: &mut Vec<LeftOut>,
) -> Vec<NeverBlockEntry> {
    wire.into_iter().filter_map(|one| or_left_out(never_block_entry(one), left_out)).collect()
}

/// Converts a never-block entry. A reason that is too long is dropped, because the prefix counts without it.
fn never_block_entry(mut wire: v1::NeverBlockEntry) -> Result<NeverBlockEntry, ConvertError> {
    if wire.why.len() > MAX_TEXT_BYTES {
        wire.why.clear();
    }
    wire.try_into()
}

/// Returns the rollouts that are limited to their canaries.
pub(super) fn holds(wire: Vec<v1::Hold>, left_out: &mut Vec<LeftOut>) -> Vec<Hold> {
    wire.into_iter().filter_map(|one| hold(one, left_out)).collect()
}

/// Converts a rollout. If its canaries cannot be read, this host is none of them and waits until all hosts
/// enforce it.
fn hold(wire: v1::Hold, left_out: &mut Vec<LeftOut>) -> Option<Hold> {
    let rollout = RolloutId(wire.rollout);
    or_left_out(Hold::try_from(wire), left_out)
        .or_else(|| (rollout.0 > 0).then(|| Hold { rollout, canaries: Vec::new() }))
}

/// Returns the changes that can be read.
pub(super) fn changes(wire: Vec<v1::Change>, left_out: &mut Vec<LeftOut>) -> Vec<Change> {
    wire.into_iter().filter_map(|one| change(one, left_out)).collect()
}

pub(super) fn change(wire: v1::Change, left_out: &mut Vec<LeftOut>) -> Option<Change> {
    match wire.of {
        Some(v1::change::Of::Put(put)) => match entry(put) {
            Ok(entry) => Some(Change::Put(entry)),
            Err(left) => {
                left_out.push(left);
                // The previous entry with the same verb and target is no longer in force.
                left.key.map(|(verb, target)| Change::Remove { verb, target })
            }
        },
        Some(v1::change::Of::Remove(key)) => {
            // If this cannot be read, the entry that it removes was left out too.
            let read = Change::try_from(v1::Change { of: Some(v1::change::Of::Remove(key)) });
            read.map_err(|_| left_out.push(LeftOut::REMOVAL)).ok()
        }
        Some(v1::change::Of::NeverBlock(list)) => {
            Some(Change::NeverBlock(never_block(list.entries, left_out)))
        }
        Some(v1::change::Of::NeverBlockPut(put)) => {
            or_left_out(never_block_entry(put), left_out).map(Change::NeverBlockPut)
        }
        Some(v1::change::Of::Hold(one)) => hold(one, left_out).map(Change::Hold),
        of => or_left_out(Change::try_from(v1::Change { of }), left_out),
    }
}

/// Returns the converted value. Instead of an error, returns `None` and adds an element to `left_out`.
pub(super) fn or_left_out<T>(read: Result<T, ConvertError>, left_out: &mut Vec<LeftOut>) -> Option<T> {
    read.map_err(|_| left_out.push(LeftOut::OTHER)).ok()
}
