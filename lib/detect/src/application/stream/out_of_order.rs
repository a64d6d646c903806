//! Stores segments until those before them arrive.

use crate::application::buffers::{BufferPool, Full};

/// Maximum number of separate pieces. A lost segment causes one, but a peer can send single bytes in any
/// order.
const MAX_PIECES: usize = 64;

/// Segments that arrived out of order, merged into pieces that do not touch, sorted by position.
#[derive(Debug, Default)]
pub(super) struct OutOfOrder {
    pieces: Vec<(u32, Vec<u8>)>,
    bytes: usize,
}

impl OutOfOrder {
    pub(super) fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    pub(super) fn is_full(&self, max_bytes: usize) -> bool {
        self.pieces.len() > MAX_PIECES || self.bytes > max_bytes
    }

    /// Returns the sequence number of the first stored byte.
    pub(super) fn first(&self) -> Option<u32> {
        self.pieces.first().map(|(sequence, _)| *sequence)
    }

    /// Stores the new part of a segment. Positions count from `next`. Returns whether the rest differs from
    /// the stored data.
    pub(super) fn insert(
        &mut self,
        next: u32,
        sequence: u32,
        bytes: &[u8],
        buffers: &mut BufferPool,
    ) -> Result<bool, Full> {
        let from_next = |number: u32| number.wrapping_sub(next) as usize;
        let (mut at, mut rest) = (from_next(sequence), bytes);
        let (mut conflict, mut index) = (false, 0);
        while !rest.is_empty() {
            let known = self.pieces.get(index).map(|(start, piece)| (from_next(*start), piece));
            let free = match known {
                Some((start, piece)) if start + piece.len() <= at => 0,
                Some((start, piece)) if start <= at => {
                    let stored = piece.get(at - start..).unwrap_or_default();
                    let common = stored.len().min(rest.len());
                    conflict |= stored.get(..common) != rest.get(..common);
                    (at, rest) = (at + common, rest.get(common..).unwrap_or_default());
                    0
                }
                Some((start, _)) => rest.len().min(start - at),
                None => rest.len(),
            };
            if free > 0 {
                let (new, after) = rest.split_at_checked(free).unwrap_or_default();
                self.insert_piece(
                    index,
                    next.wrapping_add(u32::try_from(at).unwrap_or(u32::MAX)),
                    new,
                    buffers,
                )?;
                (at, rest) = (at + free, after);
            }
            index += 1;
        }
        self.merge_adjacent(buffers)?;
        Ok(conflict)
    }

    fn insert_piece(
        &mut self,
        index: usize,
        sequence: u32,
        bytes: &[u8],
        buffers: &mut BufferPool,
    ) -> Result<(), Full> {
        // The usual case: this segment directly follows the last stored one.
        if index == self.pieces.len()
            && let Some((start, last)) = self.pieces.last_mut()
            && start.wrapping_add(u32::try_from(last.len()).unwrap_or(u32::MAX)) == sequence
        {
            buffers.extend(last, bytes)?;
        } else {
            let mut piece = Vec::new();
            buffers.extend(&mut piece, bytes)?;
            self.pieces.insert(index.min(self.pieces.len()), (sequence, piece));
        }
        self.bytes += bytes.len();
        Ok(())
    }

    /// Merges adjacent pieces.
    fn merge_adjacent(&mut self, buffers: &mut BufferPool) -> Result<(), Full> {
        let mut index = 0;
        while let Some([(start, piece), (after, more)]) = self.pieces.get_mut(index..index + 2) {
            if start.wrapping_add(u32::try_from(piece.len()).unwrap_or(u32::MAX)) == *after {
                buffers.extend(piece, more)?;
                buffers.release(more);
                self.pieces.remove(index + 1);
            } else {
                index += 1;
            }
        }
        Ok(())
    }

    /// Returns whether a segment differs from stored data at the same position.
    pub(super) fn has_conflict(&self, sequence: u32, bytes: &[u8]) -> bool {
        self.pieces.iter().any(|(start, piece)| {
            let offset = start.wrapping_sub(sequence) as usize;
            bytes.get(offset..).is_some_and(|new| new.iter().zip(piece).any(|(new, stored)| new != stored))
        })
    }

    /// Removes and returns the first piece if it begins at or before `next`.
    pub(super) fn take_due(&mut self, next: u32) -> Option<(u32, Vec<u8>)> {
        let first = self.first()?;
        let ahead = first.wrapping_sub(next);
        if ahead != 0 && ahead < 1 << 31 {
            return None;
        }
        let piece = self.pieces.remove(0);
        self.bytes -= piece.1.len();
        Some(piece)
    }

    pub(super) fn release(&mut self, buffers: &mut BufferPool) {
        self.bytes = 0;
        for (_, mut piece) in self.pieces.drain(..) {
            buffers.release(&mut piece);
        }
    }
}
