//! Judges a sub-batch in several turns, so that a long one does not delay others.

use super::worker::{JUDGE_SPAN, JudgeContext, JudgeThread};
use crate::evidence::routing::SubBatch;
use netguard_core::evidence::EvidenceRecord;
use netguard_daemon::telemetry::{self, LateSpan};
use netguard_judge::{Arrival, BatchId, Proposal};
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// How long one turn takes. Most sub-batches are complete after the first.
const TURN_DURATION: Duration = Duration::from_micros(250);
/// The number of records judged between two checks of the time.
const RECORDS_PER_CHECK: usize = 8;

/// A sub-batch that waits for the judge, or is partially judged.
#[derive(Debug)]
pub(super) struct EvidenceTask {
    sub_batch: Arc<SubBatch>,
    /// The number of records judged so far.
    judged_count: usize,
    has_decided: bool,
    accept: oneshot::Sender<()>,
    /// The permit that limits the sub-batches that wait.
    _permit: OwnedSemaphorePermit,
}

impl EvidenceTask {
    pub(super) fn new(
        sub_batch: Arc<SubBatch>,
        accept: oneshot::Sender<()>,
        permit: OwnedSemaphorePermit,
    ) -> Self {
        Self { sub_batch, judged_count: 0, has_decided: false, accept, _permit: permit }
    }

    pub(super) fn sensor(&self) -> &Arc<str> {
        &self.sub_batch.sensor
    }
}

impl JudgeThread {
    /// Judges a sub-batch for one [`TURN_DURATION`]. Returns it if records are left.
    pub(super) fn judge_for_a_turn(
        &mut self,
        mut task: EvidenceTask,
        context: &JudgeContext,
    ) -> Option<EvidenceTask> {
        let (began, at, sub_batch) = (Instant::now(), SystemTime::now(), task.sub_batch.clone());
        let is_sampled = sub_batch.trace.is_sampled() && telemetry::is_sampled(sub_batch.trace.as_str());
        // Most evidence leads to no decision, and then there is no span.
        let mut span = is_sampled.then(|| span_of(&sub_batch, at));
        for records in
            sub_batch.records.get(task.judged_count..).unwrap_or_default().chunks(RECORDS_PER_CHECK)
        {
            if began.elapsed() >= TURN_DURATION {
                return Some(task);
            }
            for record in records {
                for proposal in self.judge_record(&sub_batch, record, context) {
                    task.has_decided = true;
                    self.submit(proposal, span.get_or_insert_with(|| span_of(&sub_batch, at)));
                }
            }
            task.judged_count += records.len();
        }
        if task.has_decided {
            let (sensor, epoch, sequence) = (sub_batch.sensor.clone(), sub_batch.epoch, sub_batch.sequence);
            self.trace_feedback.report(&BatchId { sensor, epoch, sequence });
        }
        self.accepted.push(task.accept);
        None
    }

    fn judge_record(
        &mut self,
        sub_batch: &SubBatch,
        record: &EvidenceRecord,
        context: &JudgeContext,
    ) -> Vec<Proposal> {
        self.metrics.records_judged.inc();
        let JudgeContext { ledger, now, fleet } = context;
        let arrival = Arrival {
            sensor: &sub_batch.sensor,
            epoch: sub_batch.epoch,
            sequence: sub_batch.sequence,
            trace: &sub_batch.trace,
            now: *now,
        };
        let judge = &mut self.judge;
        // An error in judging one record must not end the judge's thread.
        let result =
            catch_unwind(AssertUnwindSafe(|| judge.observe(&arrival, record, ledger.policy(), *fleet)));
        result.unwrap_or_else(|_| {
            tracing::error!(subject = %record.subject, sensor = %sub_batch.sensor, "judging a record failed; the judge starts again without its state");
            self.start_again();
            Vec::new()
        })
    }
}

fn span_of(sub_batch: &SubBatch, began: SystemTime) -> LateSpan {
    let mut span = LateSpan::child(JUDGE_SPAN, began, sub_batch.trace.as_str());
    span.set("sensor", sub_batch.sensor.clone());
    span.set("sequence", i64::try_from(sub_batch.sequence).unwrap_or(i64::MAX));
    span.set("records", i64::try_from(sub_batch.records.len()).unwrap_or(i64::MAX));
    span
}
