//! The compact encoding of changes that all responders of a coordinator share. `Delta.packed` in `responder.proto`
//! describes its bytes. Reading a block or a throttle allocates nothing.

use super::{ConvertError, LeftOut, at_most, known_time, newer};
use crate::v1;
use ipnet::IpNet;
use netguard_core::{
    change::{Change, Entry},
    decision::{DecisionId, Target, Verb},
    net::Prefix,
    rollout::RolloutId,
    trace::TraceParent,
};
use prost::{
    Message as _,
    bytes::Bytes,
    encoding::{decode_varint, encode_varint},
};
use std::net::IpAddr;

/// Most changes in one delta: as many of the smallest changes as fit into the largest message, 4 MiB.
pub const MAX_CHANGES: usize = 131_072;

/// A message is complete at this size. A connection keeps a buffer as large as the largest message that it has sent.
const FULL_BYTES: usize = 4 << 10;

const REMOVE: u8 = 1;
const THROTTLE: u8 = 2;
const IPV6: u8 = 4;
/// The first byte of any other change, which follows as a [`v1::Change`].
const OTHER: u8 = 8;

const MALFORMED: ConvertError = ConvertError::Missing { field: "packed.change" };

/// Both halves of an entry's id, its expiry, its revision and its rollout.
type Numbers = [u64; 5];

/// Returns the messages of a delta, at least one. They have the other fields of `head`.
pub fn packed_delta(
    head: v1::Delta,
    changes: impl Iterator<Item = Change>,
) -> impl Iterator<Item = v1::Delta> {
    pack(changes).map(move |(packed, more)| v1::Delta { packed, more, ..head.clone() })
}

/// Returns the messages of a snapshot with the holds, entries and never-block entries that `changes` add.
pub fn packed_snapshot(
    head: v1::SnapshotPart,
    changes: impl Iterator<Item = Change>,
) -> impl Iterator<Item = v1::SnapshotPart> {
    pack(changes).map(move |(packed, more)| v1::SnapshotPart { packed, last: !more, ..head.clone() })
}

/// Returns the bytes of each message, and whether another one follows.
fn pack(changes: impl Iterator<Item = Change>) -> impl Iterator<Item = (Bytes, bool)> {
    let (mut changes, mut more) = (changes.peekable(), true);
    std::iter::from_fn(move || {
        if !more {
            return None;
        }
        let (mut bytes, mut previous) = (Vec::new(), Numbers::default());
        while bytes.len() < FULL_BYTES
            && let Some(change) = changes.next()
        {
            write(change, &mut previous, &mut bytes);
        }
        more = changes.peek().is_some();
        Some((bytes.into_boxed_slice().into(), more))
    })
}

fn write(change: Change, previous: &mut Numbers, bytes: &mut Vec<u8>) {
    match change {
        Change::Put(
            entry @ Entry { verb: Verb::Block | Verb::Throttle, target: Target::Source(source), .. },
        ) => {
            write_key(0, entry.verb, source, bytes);
            let (id, rollout) = (entry.decision.0, entry.rollout.map_or(0, |rollout| rollout.0));
            #[expect(clippy::cast_possible_truncation, reason = "the halves of the id")]
            let numbers =
                [(id >> 64) as u64, id as u64, entry.expires_at.as_micros(), entry.revision, rollout];
            for (number, before) in numbers.into_iter().zip(*previous) {
                encode_varint(number ^ before, bytes);
            }
            *previous = numbers;
        }
        Change::Remove { verb: verb @ (Verb::Block | Verb::Throttle), target: Target::Source(source) } => {
            write_key(REMOVE, verb, source, bytes);
        }
        other => {
            bytes.push(OTHER);
            bytes.extend(v1::Change::from(other).encode_length_delimited_to_vec());
        }
    }
}

fn write_key(action: u8, verb: Verb, source: Prefix, bytes: &mut Vec<u8>) {
    let verb = if verb == Verb::Throttle { THROTTLE } else { 0 };
    let family = if source.is_ipv4() { 0 } else { IPV6 };
    bytes.extend([action | verb | family, source.prefix_len()]);
    match source.address() {
        IpAddr::V4(address) => bytes.extend(address.octets()),
        IpAddr::V6(address) => bytes.extend(address.octets()),
    }
}

/// Appends the changes of one message that can be read.
pub(super) fn unpack(
    mut bytes: &[u8],
    changes: &mut Vec<Change>,
    left_out: &mut Vec<LeftOut>,
) -> Result<(), ConvertError> {
    let mut numbers = Numbers::default();
    // An entry with a random id takes about 32 bytes.
    changes.reserve(bytes.len().min(FULL_BYTES) / 28);
    while let Ok([flags]) = take(&mut bytes) {
        match flags {
            ..OTHER => changes.push(read(flags, &mut numbers, &mut bytes)?),
            OTHER => {
                let wire = v1::Change::decode_length_delimited(&mut bytes).map_err(|_| MALFORMED)?;
                changes.extend(newer::change(wire, left_out));
            }
            _ => return Err(MALFORMED),
        }
        at_most("packed", changes.len().max(left_out.len()), MAX_CHANGES)?;
    }
    Ok(())
}

fn read(flags: u8, numbers: &mut Numbers, bytes: &mut &[u8]) -> Result<Change, ConvertError> {
    let [length] = take(bytes)?;
    let address: IpAddr =
        if flags & IPV6 == 0 { take::<4>(bytes)?.into() } else { take::<16>(bytes)?.into() };
    let network = IpNet::new(address, length).map_err(|_| MALFORMED)?;
    let source =
        Prefix::try_from(network).map_err(|error| ConvertError::Prefix { field: "packed", error })?;
    let verb = if flags & THROTTLE == 0 { Verb::Block } else { Verb::Throttle };
    if flags & REMOVE != 0 {
        return Ok(Change::Remove { verb, target: Target::Source(source) });
    }
    for number in &mut *numbers {
        *number ^= decode_varint(bytes).map_err(|_| MALFORMED)?;
    }
    let [high, low, expires_at, revision, rollout] = *numbers;
    Ok(Change::Put(Entry {
        decision: DecisionId((u128::from(high) << 64) | u128::from(low)),
        verb,
        target: Target::Source(source),
        expires_at: known_time("packed.expires_at", expires_at)?,
        trace: TraceParent::default(),
        revision,
        rollout: (rollout > 0).then_some(RolloutId(rollout)),
    }))
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], ConvertError> {
    let (first, rest) = bytes.split_first_chunk().ok_or(MALFORMED)?;
    *bytes = rest;
    Ok(*first)
}
