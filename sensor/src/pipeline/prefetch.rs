//! Processes frames in stages, so that the memory that a later stage needs is in the processor's cache by then.

use super::Pipeline;
use crate::frame::Frame;
use netguard_detect::{
    flow::FlowLookup,
    lanes::Slot,
    packet::{self, PlainPacket},
};
use prefetch_index::prefetch_index;

/// Frames between two stages: what one stage prefetches has arrived when the next one needs it.
const STAGE_DISTANCE: usize = 3;
/// Frames between the two steps that prefetch the application state of a flow.
const DISSECTION_DISTANCE: usize = 2;
/// Slots for frames between the stages: more than there ever are, and a power of two.
const SLOTS: usize = 8;
/// Bytes of a cache line and of a memory page.
const CACHE_LINE: usize = 64;
const PAGE_BYTES: usize = 4_096;
/// Cache lines to prefetch after a frame: they hold the headers of the next frame, unless this one is large. The
/// processor would prefetch them by itself if there were fewer lookups between two frames. More lines would delay the
/// other prefetches.
const PREFETCHED_LINES: usize = 10;

/// A frame between the stages.
#[derive(Clone, Copy)]
struct PendingFrame<'a> {
    frame: Frame<'a>,
    plain: Option<(PlainPacket<'a>, FlowLookup)>,
    /// The probable slot of its flow, if payloads are parsed.
    dissection: Option<Slot>,
}

impl Pipeline {
    /// Processes frames in order as [`Self::push`] does, but in stages, so that the processor fetches the memory for
    /// the next frames meanwhile. Each round decodes one frame, prefetches the flow of another and processes a third.
    pub fn push_all<'a>(&mut self, mut frames: impl Iterator<Item = Frame<'a>>) {
        let Some(first) = frames.next() else { return };
        let mut pending = [PendingFrame { frame: first, plain: None, dissection: None }; SLOTS];
        self.decode_ahead(&mut pending[0], first);
        let mut begun = 1;
        for frame in frames {
            self.decode_ahead(&mut pending[begun % SLOTS], frame);
            if begun >= STAGE_DISTANCE {
                self.prefetch_flow(&mut pending[(begun - STAGE_DISTANCE) % SLOTS]);
            }
            if begun >= STAGE_DISTANCE + DISSECTION_DISTANCE {
                self.prefetch_dissection(&pending[(begun - STAGE_DISTANCE - DISSECTION_DISTANCE) % SLOTS]);
            }
            if begun >= 2 * STAGE_DISTANCE {
                self.process_pending(&pending[(begun - 2 * STAGE_DISTANCE) % SLOTS]);
            }
            begun += 1;
        }
        for number in begun.saturating_sub(2 * STAGE_DISTANCE)..begun {
            self.process_pending(&pending[number % SLOTS]);
        }
    }

    #[inline(always)]
    fn decode_ahead<'a>(&self, pending: &mut PendingFrame<'a>, frame: Frame<'a>) {
        prefetch_next_frames(frame.bytes);
        pending.frame = frame;
        // The result is written in place: collecting it first would take registers that the lookup needs.
        if let Some((plain, ends)) = packet::decode_plain_ipv4(frame.bytes, frame.link) {
            pending.plain = Some((plain, self.table.prepare_lookup(&plain, &ends)));
        } else {
            self.decode_other_ahead(pending);
        }
    }

    /// Decodes a frame that is not IPv4.
    fn decode_other_ahead(&self, pending: &mut PendingFrame<'_>) {
        let plain = packet::decode_plain_ipv6(pending.frame.bytes, pending.frame.link);
        pending.plain = plain.map(|(plain, ends)| (plain, self.table.prepare_lookup(&plain, &ends)));
    }

    #[inline]
    fn prefetch_flow(&self, pending: &mut PendingFrame<'_>) {
        let flow = pending.plain.as_mut().map(|(_, lookup)| self.table.locate(lookup));
        pending.dissection = self.collector.applications.as_ref().and(flow);
        if let (Some((applications, _)), Some(flow)) = (&self.collector.applications, flow) {
            applications.prefetch(flow);
        }
    }

    #[inline]
    fn prefetch_dissection(&self, pending: &PendingFrame<'_>) {
        if let (Some((applications, _)), Some(flow)) = (&self.collector.applications, pending.dissection) {
            applications.prefetch_dissection(flow);
        }
    }

    #[inline]
    fn process_pending(&mut self, pending: &PendingFrame<'_>) {
        match &pending.plain {
            Some((plain, lookup)) => self.push_prepared(&pending.frame, plain, lookup),
            None => self.push(&pending.frame),
        }
    }
}

/// Prefetches the frames after this one: in a ring and in a file they follow it in memory. Also prefetches from the
/// page after them, since translating the address of a new page takes longer than processing a frame.
#[inline]
fn prefetch_next_frames(frame: &[u8]) {
    for line in 0..PREFETCHED_LINES {
        prefetch_index(frame, frame.len() + line * CACHE_LINE);
    }
    prefetch_index(frame, frame.len() + PAGE_BYTES);
}
