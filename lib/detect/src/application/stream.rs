//! Reassembles one direction of a TCP connection.
//!
//! Every byte is delivered once and in order; of overlapping data the version that arrived first counts. Data
//! that arrives in order is delivered without a copy. The amount of out-of-order data is bounded, and missing
//! data is reported as a gap. Bytes that no parser needs are not stored, and gaps in them do not matter.

mod out_of_order;

use super::buffers::{BufferPool, Full};
use foldhash::fast::FixedState;
use netguard_core::time::Timestamp;
use out_of_order::OutOfOrder;
use std::{hash::BuildHasher, time::Duration};

/// Maximum distance of a segment from the expected position. It exceeds any receive window (RFC 9293 with the
/// scaling that Linux uses).
const MAX_AHEAD: u32 = 4 << 20;
/// How long to wait for data that the receiver has already acknowledged. If the capture has not seen it by
/// then, it is lost. Reordering between the queues of a network interface takes far less time.
const LOST_AFTER: Duration = Duration::from_millis(200);
/// Number of segments that are remembered to compare retransmissions with.
const REMEMBERED_SEGMENTS: u8 = 4;

/// The next part of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StreamEvent<'a> {
    Bytes(&'a [u8]),
    /// This number of bytes is missing.
    Gap(u32),
}

/// A captured TCP segment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Segment<'a> {
    pub(super) sequence: u32,
    /// Length of the payload on the wire; `bytes` may be truncated.
    pub(super) length: u32,
    pub(super) bytes: &'a [u8],
    pub(super) at: Timestamp,
}

/// Problems found in a segment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SegmentFindings {
    pub(super) has_conflict: bool,
    pub(super) is_out_of_window: bool,
    pub(super) is_buffer_full: bool,
}

#[derive(Debug, Clone, Copy, Default)]
struct DeliveredSegment {
    sequence: u32,
    length: u32,
    digest: u64,
}

/// The reassembly state of one direction; see the module documentation.
#[derive(Debug, Default)]
pub(super) struct Stream {
    next: u32,
    is_started: bool,
    /// Number of following bytes that no parser needs; `u64::MAX` for all of them.
    skip: u64,
    out_of_order: OutOfOrder,
    waiting_since: Timestamp,
    delivered: [DeliveredSegment; REMEMBERED_SEGMENTS as usize],
    oldest: u8,
}

impl Stream {
    /// Creates a stream whose first byte has this sequence number.
    pub(super) fn starting_at(next: u32) -> Self {
        Self { next, is_started: true, ..Self::default() }
    }

    pub(super) fn is_ignored(&self) -> bool {
        self.skip == u64::MAX
    }

    /// Whether bytes that no parser needs are still to come.
    pub(super) fn is_skipping(&self) -> bool {
        self.skip > 0 && !self.is_ignored()
    }

    pub(super) fn has_out_of_order(&self) -> bool {
        !self.out_of_order.is_empty()
    }

    /// Skips a segment that no parser needs: the next one in a range to skip, or any one of an ignored
    /// stream. Returns false if the segment needs [`Self::push`]; then nothing has changed.
    #[inline]
    pub(super) fn skip_unwanted(&mut self, sequence: u32, length: u32) -> bool {
        if length == 0 || self.is_ignored() {
            return true;
        }
        let is_next = self.is_started && sequence == self.next && u64::from(length) <= self.skip;
        if is_next {
            self.next = self.next.wrapping_add(length);
            self.skip -= u64::from(length);
        }
        is_next
    }

    /// Marks further bytes as not needed.
    pub(super) fn skip_more(&mut self, length: u64) {
        self.skip = self.skip.saturating_add(length);
    }

    /// Ignores the rest of the stream and releases its buffers.
    pub(super) fn ignore_rest(&mut self, buffers: &mut BufferPool) {
        self.skip = u64::MAX;
        self.out_of_order.release(buffers);
    }

    /// Processes a segment. `deliver` receives the next data and returns how many of the bytes after it can
    /// be skipped.
    #[inline]
    pub(super) fn push(
        &mut self,
        segment: &Segment<'_>,
        (max_window, digests, buffers): (usize, &FixedState, &mut BufferPool),
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) -> SegmentFindings {
        let mut findings = SegmentFindings::default();
        let Segment { mut sequence, mut length, mut bytes, at } = *segment;
        if length == 0 || self.is_ignored() {
            return findings;
        }
        if !std::mem::replace(&mut self.is_started, true) {
            self.next = sequence;
        }
        let ahead = sequence.wrapping_sub(self.next);
        if ahead >= 1 << 31 {
            let behind = ahead.wrapping_neg();
            // A keep-alive may repeat the last byte as garbage (RFC 9293 section 3.8.4), which is mostly zero.
            if behind == 1 && bytes == [0] && length == 1 {
                return findings;
            }
            findings.has_conflict = self.has_conflict(sequence, bytes, digests);
            if behind >= length {
                return findings;
            }
            bytes = bytes.get(behind as usize..).unwrap_or_default();
            (sequence, length) = (self.next, length - behind);
        } else if ahead > MAX_AHEAD {
            findings.is_out_of_window = true;
            return findings;
        }
        let ahead = sequence.wrapping_sub(self.next);
        if ahead == 0 {
            if !self.out_of_order.is_empty() {
                findings.has_conflict |= self.out_of_order.has_conflict(sequence, bytes);
            }
            self.deliver_in_order(bytes, length, digests, buffers, deliver);
        } else if u64::from(ahead) + u64::from(length) <= self.skip {
            self.deliver_gap(ahead + length, buffers, deliver);
        } else {
            if self.out_of_order.is_empty() {
                self.waiting_since = at;
            }
            let inserted = self.out_of_order.insert(self.next, sequence, bytes, buffers);
            findings.has_conflict |= inserted == Ok(true);
            if inserted == Err(Full) {
                findings.is_buffer_full = true;
                return findings;
            }
            let too_far = ahead as usize + bytes.len() > max_window;
            if too_far || self.out_of_order.is_full(max_window) {
                self.skip_first_gap(buffers, deliver);
            }
        }
        if !self.out_of_order.is_empty() {
            self.deliver_pending(digests, buffers, deliver);
        }
        while self.out_of_order.is_full(max_window) {
            self.skip_first_gap(buffers, deliver);
            self.deliver_pending(digests, buffers, deliver);
        }
        findings
    }

    /// Processes an acknowledgement. Data before this number that the capture has not seen after a while is
    /// lost.
    pub(super) fn on_acknowledgement(
        &mut self,
        number: u32,
        at: Timestamp,
        (digests, buffers): (&FixedState, &mut BufferPool),
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        if self.out_of_order.is_empty() || at.since(self.waiting_since) < LOST_AFTER {
            return;
        }
        let ahead = number.wrapping_sub(self.next);
        if (1..=MAX_AHEAD).contains(&ahead) {
            self.skip_first_gap(buffers, deliver);
            self.deliver_pending(digests, buffers, deliver);
            self.waiting_since = at;
        }
    }

    /// Delivers all pending data with its gaps, since the connection is over.
    pub(super) fn finish(
        &mut self,
        (digests, buffers): (&FixedState, &mut BufferPool),
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        while !self.out_of_order.is_empty() {
            self.skip_first_gap(buffers, deliver);
            self.deliver_pending(digests, buffers, deliver);
        }
    }

    fn deliver_in_order(
        &mut self,
        bytes: &[u8],
        length: u32,
        digests: &FixedState,
        buffers: &mut BufferPool,
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        let captured = u32::try_from(bytes.len()).unwrap_or(u32::MAX).min(length);
        if u64::from(captured) > self.skip && captured > 0 {
            let recent =
                DeliveredSegment { sequence: self.next, length: captured, digest: digests.hash_one(bytes) };
            if let Some(place) = self.delivered.get_mut(usize::from(self.oldest)) {
                *place = recent;
            }
            self.oldest = (self.oldest + 1) % REMEMBERED_SEGMENTS;
        }
        self.next = self.next.wrapping_add(captured);
        let skipped = self.consume_skip(captured);
        if let Some(needed) = bytes.get(skipped..captured as usize)
            && !needed.is_empty()
        {
            self.skip = deliver(StreamEvent::Bytes(needed), buffers);
        }
        if length > captured {
            self.deliver_gap(length - captured, buffers, deliver);
        }
    }

    /// Counts received bytes against the number of bytes to skip. Returns how many of them are skipped.
    fn consume_skip(&mut self, length: u32) -> usize {
        let skipped = self.skip.min(u64::from(length));
        if self.skip != u64::MAX {
            self.skip -= skipped;
        }
        usize::try_from(skipped).unwrap_or(usize::MAX)
    }

    fn deliver_gap(
        &mut self,
        length: u32,
        buffers: &mut BufferPool,
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        self.next = self.next.wrapping_add(length);
        let skipped = u32::try_from(self.consume_skip(length)).unwrap_or(u32::MAX);
        if length > skipped {
            self.skip = deliver(StreamEvent::Gap(length - skipped), buffers);
        }
    }

    fn skip_first_gap(
        &mut self,
        buffers: &mut BufferPool,
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        if let Some(first) = self.out_of_order.first() {
            let hole = first.wrapping_sub(self.next);
            if (1..=MAX_AHEAD).contains(&hole) {
                self.deliver_gap(hole, buffers, deliver);
            }
        }
    }

    /// Delivers out-of-order data that is next in the stream now.
    fn deliver_pending(
        &mut self,
        digests: &FixedState,
        buffers: &mut BufferPool,
        deliver: &mut impl FnMut(StreamEvent<'_>, &mut BufferPool) -> u64,
    ) {
        while let Some((sequence, mut bytes)) = self.out_of_order.take_due(self.next) {
            let behind = self.next.wrapping_sub(sequence) as usize;
            if let Some(rest) = bytes.get(behind..)
                && !self.is_ignored()
            {
                let length = u32::try_from(rest.len()).unwrap_or(u32::MAX);
                self.deliver_in_order(rest, length, digests, buffers, deliver);
            }
            buffers.release(&mut bytes);
        }
        if self.is_ignored() {
            self.out_of_order.release(buffers);
        }
    }

    /// Returns whether retransmitted bytes differ from the delivered ones, as far as complete segments can be
    /// compared.
    fn has_conflict(&self, sequence: u32, bytes: &[u8], digests: &FixedState) -> bool {
        self.delivered.iter().filter(|recent| recent.length > 0).any(|recent| {
            let offset = recent.sequence.wrapping_sub(sequence) as usize;
            let end = offset.saturating_add(recent.length as usize);
            bytes.get(offset..end).is_some_and(|repeated| digests.hash_one(repeated) != recent.digest)
        })
    }
}

#[cfg(test)]
mod tests;
