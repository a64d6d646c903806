//! Reads a segment: the blocks in their order, without those that are damaged.

use super::{
    block::{ALIGNMENT, BlockHeader, MAX_HEADER_BYTES, PREFIX_BYTES, records_in},
    record::Record,
};
use crate::history::EmittedEvent;
use std::{fs::File, io, os::unix::fs::FileExt as _, sync::Arc};

/// Number of bytes that are read for a header. Only headers with very many coordinators are longer.
const HEADER_READ_BYTES: usize = 1 << 10;

/// Bytes that can be read from any offset.
pub(super) trait ReadAt {
    /// Fills the buffer. Returns fewer bytes only at the end.
    fn read_at_most(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
}

impl ReadAt for File {
    fn read_at_most(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut done = 0;
        while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
            match self.read_at(rest, offset + done as u64) {
                Ok(0) => break,
                Ok(read) => done += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(done)
    }
}

impl ReadAt for &[u8] {
    fn read_at_most(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let rest = usize::try_from(offset).ok().and_then(|offset| self.get(offset..)).unwrap_or_default();
        let length = rest.len().min(buffer.len());
        for (to, from) in buffer.iter_mut().zip(rest) {
            *to = *from;
        }
        Ok(length)
    }
}

/// A block that was found in a segment.
#[derive(Debug)]
pub(super) struct FoundBlock {
    pub(super) header: BlockHeader,
    /// The offset of the block. Damaged bytes before it were skipped.
    pub(super) begin: u64,
    records_at: u64,
    /// The offset of the next block.
    pub(super) end: u64,
}

impl FoundBlock {
    /// Reads the records with their numbers. Returns `None` if they are damaged.
    pub(super) fn read(&self, segment: &impl ReadAt) -> io::Result<Option<Vec<(u64, Record)>>> {
        Ok(self.unpack(segment)?.and_then(|bytes| records_in(&bytes)))
    }

    /// Reads the records in their stored form. Returns `None` if they are damaged.
    pub(super) fn unpack(&self, segment: &impl ReadAt) -> io::Result<Option<Vec<u8>>> {
        let compressed = read_exactly(segment, self.records_at, self.header.compressed_bytes)?;
        Ok(compressed.and_then(|compressed| self.header.unpack(&compressed)))
    }
}

/// Finds the next block of a segment from `offset` on and before `end`. Returns `None` if there is none.
///
/// Errors: the disk cannot be read.
pub(super) fn find_block(segment: &impl ReadAt, mut offset: u64, end: u64) -> io::Result<Option<FoundBlock>> {
    while offset < end {
        if let Some(found) = read_block(segment, offset)?.filter(|found| found.end <= align(end)) {
            return Ok(Some(found));
        }
        offset += ALIGNMENT;
    }
    Ok(None)
}

fn read_block(segment: &impl ReadAt, offset: u64) -> io::Result<Option<FoundBlock>> {
    let mut bytes = vec![0; HEADER_READ_BYTES];
    let read = segment.read_at_most(&mut bytes, offset)?;
    bytes.truncate(read);
    let Some(length) = BlockHeader::length(&bytes) else { return Ok(None) };
    if length > bytes.len() {
        bytes.resize(length.min(PREFIX_BYTES + MAX_HEADER_BYTES), 0);
        let read = segment.read_at_most(&mut bytes, offset)?;
        bytes.truncate(read);
    }
    let Some(header) = bytes.get(..length).and_then(BlockHeader::decode) else { return Ok(None) };
    let records_at = offset + length as u64;
    let end = align(records_at + u64::from(header.compressed_bytes));
    Ok(Some(FoundBlock { header, begin: offset, records_at, end }))
}

fn read_exactly(segment: &impl ReadAt, offset: u64, length: u32) -> io::Result<Option<Vec<u8>>> {
    let Ok(length) = usize::try_from(length) else { return Ok(None) };
    // lz4 makes incompressible records slightly longer.
    if length > 2 << 20 {
        return Ok(None);
    }
    let mut bytes = vec![0; length];
    let read = segment.read_at_most(&mut bytes, offset)?;
    Ok((read == length).then_some(bytes))
}

/// Returns the next offset at which a block can begin.
pub(super) const fn align(offset: u64) -> u64 {
    offset.next_multiple_of(ALIGNMENT)
}

/// Returns the events in a segment, without those that are damaged.
#[must_use]
pub fn events_of_segment(segment: &[u8]) -> Vec<Arc<EmittedEvent>> {
    let (mut offset, mut events) = (0, Vec::new());
    // Reading from memory does not fail.
    while let Ok(Some(found)) = find_block(&segment, offset, segment.len() as u64) {
        offset = found.end;
        let records = found.read(&segment).ok().flatten().unwrap_or_default();
        events.extend(records.into_iter().filter_map(|(_, record)| record.event));
    }
    events
}
