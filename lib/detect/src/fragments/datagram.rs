//! Collects the fragments of one datagram.

use crate::packet::{Fragment, Header};
use netguard_core::time::Timestamp;

/// The effect of one fragment on its datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FragmentOutcome {
    /// Further fragments are missing.
    Waiting,
    Complete,
    Duplicate,
    /// An IPv6 fragment that violates RFC 8200; see [`super::MalformedFragment`].
    Rejected,
    /// The whole datagram has to be discarded.
    Discard(Reason),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    Overlap,
    Contradiction,
    Oversized,
}

/// A range of bytes that arrived in order without a gap. Data that is repeated within one run is a duplicate;
/// data that is repeated across runs is an overlap, because Linux compares a fragment with one run only.
#[derive(Debug, Clone, Copy)]
struct Run {
    start: u32,
    end: u32,
}

/// The position of captured bytes in the datagram.
#[derive(Debug, Clone, Copy)]
struct CapturedPiece {
    offset: u32,
    length: u32,
}

/// A datagram whose fragments have not all arrived.
#[derive(Debug)]
pub(super) struct IncompleteDatagram {
    /// Header of the first fragment; until that arrives, of the fragment that arrived first.
    pub(super) header: Header,
    pub(super) started: Timestamp,
    /// Whether checksums of the reassembled packet can be verified; false if one fragment forbids it.
    pub(super) verify: bool,
    /// Sorted by offset, without overlaps.
    runs: Vec<Run>,
    /// In order of arrival, like `bytes`.
    pieces: Vec<CapturedPiece>,
    bytes: Vec<u8>,
    has_first: bool,
    has_last: bool,
    /// The highest end of any fragment so far.
    end: u32,
    /// Number of payload bytes received, as on the wire.
    received_length: u32,
    /// Offset of the first gap in the captured data. Gaps arise when frames are truncated by the capture.
    captured_to: u32,
    /// Total length of the IP packets that carried the fragments.
    wire_length: u32,
    /// Number of fragments received.
    pub(super) fragment_count: u32,
}

/// The longest IP packet (RFC 791) and the longest IPv6 payload (RFC 8200).
const MAX_LENGTH: u32 = 65_535;
const IPV6_HEADER: u32 = 40;
const FRAGMENT_HEADER: u32 = 8;

impl IncompleteDatagram {
    pub(super) fn new(header: Header, began: Timestamp) -> Self {
        Self {
            header,
            started: began,
            verify: true,
            runs: Vec::new(),
            pieces: Vec::new(),
            bytes: Vec::new(),
            has_first: false,
            has_last: false,
            end: 0,
            received_length: 0,
            captured_to: u32::MAX,
            wire_length: 0,
            fragment_count: 0,
        }
    }

    /// Returns the memory that the datagram uses, in bytes.
    pub(super) fn memory(&self) -> usize {
        size_of::<Self>()
            + self.runs.capacity() * size_of::<Run>()
            + self.pieces.capacity() * size_of::<CapturedPiece>()
            + self.bytes.capacity()
    }

    /// Adds a fragment, of which `captured` is the captured data. The checks have the same order as in
    /// `ip_frag_queue` and `ip6_frag_queue`.
    pub(super) fn add(&mut self, header: &Header, fragment: &Fragment, captured: &[u8]) -> FragmentOutcome {
        let offset = u32::from(fragment.offset);
        let mut end = offset.saturating_add(fragment.length);
        if fragment.ipv6 && end > MAX_LENGTH {
            return FragmentOutcome::Rejected;
        }
        if fragment.more {
            if end % 8 != 0 && fragment.ipv6 {
                return FragmentOutcome::Rejected;
            }
            end -= end % 8;
            if end > self.end && self.has_last {
                return FragmentOutcome::Discard(Reason::Contradiction);
            }
            self.end = self.end.max(end);
        } else {
            if end < self.end || (self.has_last && end != self.end) {
                return FragmentOutcome::Discard(Reason::Contradiction);
            }
            self.has_last = true;
            self.end = end;
        }
        if end <= offset {
            return FragmentOutcome::Discard(Reason::Contradiction);
        }
        match self.insert_range(offset, end) {
            InsertResult::Duplicate => return FragmentOutcome::Duplicate,
            InsertResult::Overlap => return FragmentOutcome::Discard(Reason::Overlap),
            InsertResult::New => {}
        }
        self.store(offset, end - offset, captured);
        self.wire_length = self.wire_length.saturating_add(header.ip_length);
        self.fragment_count += 1;
        if offset == 0 {
            self.has_first = true;
            self.header = *header;
        }
        if !(self.has_first && self.has_last && self.received_length == self.end) {
            return FragmentOutcome::Waiting;
        }
        let headers = self.header.ip_length.saturating_sub(match self.header.transport {
            crate::packet::Transport::Fragment(first) => first.length,
            _ => 0,
        });
        // The limit for IPv6 excludes the fixed header, and the fragment header is removed.
        let excluded = if fragment.ipv6 { IPV6_HEADER + FRAGMENT_HEADER } else { 0 };
        if headers.saturating_sub(excluded).saturating_add(self.end) > MAX_LENGTH {
            return FragmentOutcome::Discard(Reason::Oversized);
        }
        FragmentOutcome::Complete
    }

    /// Records a range of received bytes, as `inet_frag_queue_insert` does.
    fn insert_range(&mut self, offset: u32, end: u32) -> InsertResult {
        let new = Run { start: offset, end };
        match self.runs.last_mut() {
            Some(last) if last.end >= end => {
                let at = self.runs.partition_point(|run| run.end <= offset);
                match self.runs.get(at) {
                    Some(run) if end > run.start => {
                        return if offset >= run.start && end <= run.end {
                            InsertResult::Duplicate
                        } else {
                            InsertResult::Overlap
                        };
                    }
                    _ => self.runs.insert(at, new),
                }
            }
            Some(last) if offset < last.end => return InsertResult::Overlap,
            Some(last) if offset == last.end => last.end = end,
            _ => self.runs.push(new),
        }
        InsertResult::New
    }

    fn store(&mut self, offset: u32, length: u32, captured: &[u8]) {
        self.received_length = self.received_length.saturating_add(length);
        let stated = usize::try_from(length).unwrap_or(usize::MAX);
        let captured = captured.get(..stated).unwrap_or(captured);
        let stored = u32::try_from(captured.len()).unwrap_or(length);
        if stored < length {
            self.captured_to = self.captured_to.min(offset + stored);
        }
        // Bytes beyond the longest packet are never read.
        if stored > 0 && offset + stored <= MAX_LENGTH {
            self.pieces.push(CapturedPiece { offset, length: stored });
            self.bytes.extend_from_slice(captured);
        }
    }

    /// Returns the payload in order, up to the first gap in the captured data, and its length on the wire.
    pub(super) fn assemble(&self) -> (Vec<u8>, u32) {
        let known = usize::try_from(self.end.min(self.captured_to)).unwrap_or(0);
        let mut whole = vec![0; known];
        let mut rest = self.bytes.as_slice();
        for piece in &self.pieces {
            let [offset, length] = [piece.offset, piece.length].map(|n| usize::try_from(n).unwrap_or(0));
            let (bytes, after) = rest.split_at_checked(length).unwrap_or_default();
            rest = after;
            if let Some(place) = whole.get_mut(offset..) {
                let fits = place.len().min(bytes.len());
                if let (Some(place), Some(bytes)) = (place.get_mut(..fits), bytes.get(..fits)) {
                    place.copy_from_slice(bytes);
                }
            }
        }
        (whole, self.end)
    }

    /// Returns the header of the reassembled packet. Its length is the sum of all fragments' packets.
    pub(super) fn reassembled_header(&self) -> Header {
        Header { ip_length: self.wire_length, ..self.header }
    }
}

enum InsertResult {
    New,
    Duplicate,
    Overlap,
}
