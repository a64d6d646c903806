//! Blocks of a segment: a header with the positions around its records, then the compressed records.
//!
//! A block begins at a multiple of [`ALIGNMENT`], so that the next one is found after a damaged one:
//!
//! ```text
//! NGH1 | CRC-32C of all that follows up to the records | length of the header | header | records | zeros
//! ```

use super::record::{MAX_RECORD_BYTES, Record, is_intact};
use crate::history::Cursor;
use crc32c::crc32c;
use netguard_core::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Blocks begin at multiples of this number of bytes.
pub(super) const ALIGNMENT: u64 = 512;
/// Size of the records in a block, before they are compressed. Larger blocks need more memory for each reader, and
/// smaller ones compress worse.
pub(super) const BLOCK_BYTES: usize = 256 << 10;
/// The largest size of the records in a block. It is complete once it has [`BLOCK_BYTES`].
const MAX_BLOCK_BYTES: usize = BLOCK_BYTES + MAX_RECORD_BYTES + 64;
/// The format's name and version.
const MAGIC: [u8; 4] = *b"NGH1";
/// Bytes before the header: name, checksum and length.
pub(super) const PREFIX_BYTES: usize = 12;
/// The largest header: two cursors with the highest number of coordinators.
pub(super) const MAX_HEADER_BYTES: usize = 32 << 10;

/// What is known about a block without reading its records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BlockHeader {
    /// The number of the first record, and the one after the last.
    pub(super) first: u64,
    pub(super) next: u64,
    /// When the first record was made.
    pub(super) recorded_at: Timestamp,
    /// The positions in all streams before and after the records.
    pub(super) before: Cursor,
    pub(super) after: Cursor,
    /// The sizes of the records on the disk and in memory, and the CRC-32C of the former.
    pub(super) compressed_bytes: u32,
    bytes: u32,
    checksum: u32,
}

impl BlockHeader {
    /// Returns the length of the whole header, if `bytes` begin like a block.
    pub(super) fn length(bytes: &[u8]) -> Option<usize> {
        let rest = bytes.strip_prefix(&MAGIC)?;
        let length = rest.get(4..8)?.first_chunk()?;
        let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
        (length <= MAX_HEADER_BYTES).then_some(PREFIX_BYTES + length)
    }

    /// Reads a header of the length that [`Self::length`] returned. Returns `None` if it is damaged.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let rest = bytes.strip_prefix(&MAGIC)?;
        let (checksum, rest) = rest.split_first_chunk()?;
        if !is_intact(rest, u32::from_le_bytes(*checksum)) {
            return None;
        }
        let header: Self = postcard::from_bytes(rest.get(4..)?).ok()?;
        let is_possible = header.first < header.next
            && usize::try_from(header.bytes).is_ok_and(|bytes| bytes <= MAX_BLOCK_BYTES);
        is_possible.then_some(header)
    }

    /// Returns the records in their stored form, or `None` if they are damaged.
    pub(super) fn unpack(&self, compressed: &[u8]) -> Option<Vec<u8>> {
        if !is_intact(compressed, self.checksum) {
            return None;
        }
        lz4_flex::block::decompress(compressed, usize::try_from(self.bytes).ok()?).ok()
    }
}

/// Returns the records of an unpacked block with their numbers, or `None` if they are damaged.
pub(super) fn records_in(mut bytes: &[u8]) -> Option<Vec<(u64, Record)>> {
    let mut records = Vec::new();
    while !bytes.is_empty() {
        records.push(Record::decode(&mut bytes)?);
    }
    Some(records)
}

/// Records that will be a block.
#[derive(Debug)]
pub(super) struct BlockBuilder {
    /// The records in their stored form.
    pub(super) bytes: Vec<u8>,
    /// The number of the first record, and the one after the last.
    pub(super) first: u64,
    pub(super) next: u64,
    pub(super) recorded_at: Timestamp,
    pub(super) before: Cursor,
    pub(super) after: Cursor,
}

impl BlockBuilder {
    /// Returns an empty block after these positions.
    pub(super) fn new(next: u64, after: Cursor) -> Self {
        Self {
            bytes: Vec::new(),
            first: next,
            next,
            recorded_at: Timestamp::default(),
            before: after.clone(),
            after,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes.len() >= BLOCK_BYTES
    }

    /// Adds a record, which must follow the one before unless the block is empty. Returns whether it is short enough;
    /// otherwise a `lost` event is in its place.
    pub(super) fn add(&mut self, number: u64, record: &Record) -> bool {
        if self.bytes.is_empty() {
            (self.first, self.recorded_at) = (number, record.recorded_at);
        }
        let is_complete = record.encode(number, &mut self.bytes);
        if !is_complete {
            record.without_content().encode(number, &mut self.bytes);
        }
        record.advance(&mut self.after);
        self.next = number + 1;
        is_complete
    }

    /// Returns the block as it is stored, without the zeros at its end.
    pub(super) fn encode(&self) -> Vec<u8> {
        let compressed = lz4_flex::block::compress(&self.bytes);
        let size = |bytes: &[u8]| u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        let header = BlockHeader {
            first: self.first,
            next: self.next,
            recorded_at: self.recorded_at,
            before: self.before.clone(),
            after: self.after.clone(),
            compressed_bytes: size(&compressed),
            bytes: size(&self.bytes),
            checksum: crc32c(&compressed),
        };
        // postcard can encode all types of the header, so this cannot fail.
        let header = postcard::to_vec(&header).unwrap_or_default();
        let mut checked = size(&header).to_le_bytes().to_vec();
        checked.extend(header);
        let mut block = MAGIC.to_vec();
        block.extend(crc32c(&checked).to_le_bytes());
        block.extend(checked);
        block.extend(compressed);
        block
    }
}
