//! Reads frames: each interface in turn, and each packet once, however many interfaces show it.

use super::{
    CapturedInterface, Worker, WorkerReport, captured_interface::PreviousSource, duplicates::DuplicateFilter,
};
use crate::{frame::Frame, pipeline::Pipeline};
use netguard_evidence::now;

/// Blocks read from one interface before it is the turn of the others: some hundred microseconds of work.
const BLOCKS_PER_TURN: usize = 4;

impl Worker {
    /// Reads the frames that have arrived, each interface in turn. Returns whether there were any.
    pub(super) fn read_frames(&mut self) -> bool {
        let mut intake =
            Intake { pipeline: &mut self.pipeline, duplicate_packets: &mut self.duplicate_packets };
        // With a single interface no packet can be seen at another one.
        let is_only = self.watched.len() == 1;
        let (mut has_frames, mut failed, mut finished) = (false, Vec::new(), Vec::new());
        for watched in &mut self.watched {
            if !std::mem::take(&mut watched.is_ready) {
                continue;
            }
            let CapturedInterface { id, source, previous, frames, bytes, is_ready, .. } = watched;
            let has_previous = previous.is_some();
            let (source, until) = match previous {
                // Frames keep their order, unless waiting for the last block of the old ring would lose new ones.
                Some(previous) if !source.is_half_full() => (&mut previous.source, Some(previous.until)),
                _ => (source, None),
            };
            // Checked before reading, so that everything the source contains at that time is still read.
            let is_finished = until.is_some_and(|until| now() >= until);
            for turn in 1..=BLOCKS_PER_TURN {
                match source.ready_frames() {
                    Ok(Some(ready)) => {
                        has_frames = true;
                        *is_ready = turn == BLOCKS_PER_TURN;
                        let counted = ready.inspect(|frame| count_frame(frame, frames, bytes));
                        intake.push_frames(counted, (!is_only).then_some((&mut self.duplicates, *id)));
                    }
                    Ok(None) => {
                        if is_finished {
                            finished.push(*id);
                        }
                        break;
                    }
                    Err(error) => {
                        failed.push((*id, error));
                        break;
                    }
                }
            }
            *is_ready |= has_previous;
        }
        finished.into_iter().for_each(|id| self.retire_previous_source(id));
        failed.into_iter().for_each(|(id, error)| self.remove_failed(id, error));
        has_frames
    }

    /// Captures another interface, or replaces the source of one that is captured already.
    pub(super) fn add_source(&mut self, new: CapturedInterface) {
        self.retire_previous_source(new.id);
        let Some(known) = self.watched.iter_mut().find(|known| known.id == new.id) else {
            return self.watched.push(new);
        };
        let mut source = new.source;
        match source.take_over(&known.source) {
            Ok(lag) => {
                let until = now().saturating_add(lag);
                let kernel_dropped = std::mem::take(&mut known.kernel_dropped);
                source = std::mem::replace(&mut known.source, source);
                known.previous = Some(PreviousSource { source, kernel_dropped, until });
                (known.is_ready, known.has_requested_larger_ring) = (true, false);
            }
            Err(error) => {
                tracing::debug!(%error, "a ring could not be replaced");
                self.report(WorkerReport::SourceRetired(Box::new(source)));
            }
        }
    }

    /// Gives up the source that the current source of an interface replaced.
    fn retire_previous_source(&mut self, id: u32) {
        let known = self.watched.iter_mut().find(|known| known.id == id);
        if let Some(PreviousSource { source, kernel_dropped, .. }) =
            known.and_then(|known| known.previous.take())
        {
            self.retire_source(source, kernel_dropped);
        }
    }
}

/// Passes frames to the pipeline, and counts those that are duplicates.
struct Intake<'a> {
    pipeline: &'a mut Pipeline,
    duplicate_packets: &'a mut u64,
}

impl Intake<'_> {
    /// Passes frames to the pipeline. `others` recognises those that another interface has shown; it is `None` if there
    /// is only one interface.
    fn push_frames<'a>(
        &mut self,
        frames: impl Iterator<Item = Frame<'a>>,
        others: Option<(&mut DuplicateFilter, u32)>,
    ) {
        let Some((duplicates, id)) = others else { return self.pipeline.push_all(frames) };
        self.pipeline.push_all(frames.filter(|frame| {
            let is_repeated = duplicates.is_duplicate(frame, id);
            *self.duplicate_packets += u64::from(is_repeated);
            !is_repeated
        }));
    }
}

#[inline]
fn count_frame(frame: &Frame<'_>, frames: &mut u64, bytes: &mut u64) {
    *frames += 1;
    *bytes += u64::from(frame.wire_length);
}
