//! Runs a capture through a pipeline, in the capture's own time.

use super::{FLUSH_INTERVAL, Pipeline};
use crate::frame::{FrameSource, NextFrame};
use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use netguard_detect::{application::Transaction, flow::FlowSummary};

/// One result of a replay.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "passed on one by one, not stored")]
pub enum ReplayOutput {
    /// An evidence record, and the time at which a live sensor would have sent it.
    Evidence(Timestamp, EvidenceRecord),
    Flow(FlowSummary),
    /// A transaction comes before the flow that it belongs to.
    Transaction(Transaction),
}

/// Runs a capture through a pipeline in the capture's own time, as a live sensor would: flushes evidence every
/// [`FLUSH_INTERVAL`], and hot evidence at once. Long silences are skipped, timeouts in them are not.
///
/// Errors: the source's; the results up to there were passed to `emit`.
pub fn replay<S: FrameSource>(
    source: &mut S,
    pipeline: &mut Pipeline,
    mut emit: impl FnMut(ReplayOutput),
) -> Result<(), S::Error> {
    let mut next_flush: Option<Timestamp> = None;
    let outcome = loop {
        match source.next() {
            Ok(NextFrame::Frame(frame)) => {
                let mut due = next_flush.unwrap_or_else(|| {
                    // Frames that belong to no flow do not set the pipeline's clock.
                    pipeline.advance(frame.at);
                    frame.at.saturating_add(FLUSH_INTERVAL)
                });
                while due <= frame.at {
                    let records = pipeline.flush(due);
                    emit_results(pipeline, due, records, &mut emit);
                    let mut next = due.saturating_add(FLUSH_INTERVAL);
                    // Nothing can happen before the next deadline or frame.
                    let quiet_until = pipeline.next_deadline().unwrap_or(frame.at).min(frame.at);
                    if quiet_until > next {
                        next = quiet_until;
                    }
                    due = next;
                }
                next_flush = Some(due);
                pipeline.push(&frame);
                if pipeline.is_hot() {
                    let now = pipeline.now().max(frame.at);
                    let records = pipeline.flush_hot(now);
                    emit_results(pipeline, now, records, &mut emit);
                }
            }
            Ok(NextFrame::Idle) => {}
            Ok(NextFrame::End) => break Ok(()),
            Err(error) => break Err(error),
        }
    };
    let records = pipeline.finish();
    emit_results(pipeline, pipeline.now(), records, &mut emit);
    outcome
}

fn emit_results(
    pipeline: &mut Pipeline,
    at: Timestamp,
    records: Vec<EvidenceRecord>,
    emit: &mut impl FnMut(ReplayOutput),
) {
    for transaction in pipeline.take_transactions() {
        emit(ReplayOutput::Transaction(transaction));
    }
    for flow in pipeline.take_flows() {
        emit(ReplayOutput::Flow(flow));
    }
    for record in records {
        emit(ReplayOutput::Evidence(at, record));
    }
}
