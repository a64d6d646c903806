//! Sends the results of a worker: updates to the uplink, and records for other tools.

use super::{MAX_PENDING, Worker};
use crate::records::{Record, RecordBatch};
use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use netguard_evidence::{UplinkUpdate, now};

/// The pipeline's condition that embryonic flows arrive faster than the table has capacity for them.
const EMERGENCY: &str = "flow.emergency";

impl Worker {
    /// Records the flows that are still open at the end of the capture. Discards their evidence, since unanswered
    /// connection attempts prove nothing yet.
    pub(super) fn record_open_flows(&mut self) {
        if self.connections.recording.is_some() {
            let _ = self.pipeline.finish();
            self.record_results(now(), &[]);
        }
    }

    /// Adds flows to the summaries, and sends records to the writer if other tools want them.
    pub(super) fn record_results(&mut self, at: Timestamp, evidence: &[EvidenceRecord]) {
        let (flows, transactions) = (self.pipeline.take_flows(), self.pipeline.take_transactions());
        if let Some(summaries) = &mut self.summaries {
            flows.iter().for_each(|flow| summaries.add(flow));
        }
        let Some(recording) = &self.connections.recording else { return };
        let transactions =
            transactions.into_iter().map(|transaction| Record::Transaction(Box::new(transaction)));
        let flows = flows.into_iter().filter(|_| recording.flows).map(Record::from_flow);
        let evidence = evidence.iter().filter(|_| recording.evidence);
        let evidence = evidence.map(|record| Record::Evidence(at, Box::new(record.clone())));
        let records: Vec<_> = transactions.chain(flows).chain(evidence).collect();
        if records.is_empty() {
            return;
        }
        // A flow may pass several interfaces, and counts once: its interface is then `any`, as in other tools.
        let interface = match self.watched.as_slice() {
            [only] => only.label.interface.as_str().into(),
            _ => "any".into(),
        };
        let lost = recording.queue.push(RecordBatch { thread: self.number, interface, records });
        if lost > 0 {
            self.connections.metrics.dropped.count_many("records", "queue_full", lost);
            add_loss(&mut self.losses, "records.queue_full", lost);
        }
    }

    /// Sends the results since the last flush. Returns whether there were none.
    pub(super) fn flush(&mut self, at: Timestamp) -> bool {
        let records = self.pipeline.flush(at);
        self.record_results(at, &records);
        let is_quiet = records.is_empty();
        let flows = i64::try_from(self.pipeline.flows()).unwrap_or(i64::MAX);
        let before = std::mem::replace(&mut self.flows, flows);
        let metrics = &self.connections.metrics;
        metrics.flows.inc_by(flows - before);
        self.emergency.set_active(self.pipeline.conditions().contains(&EMERGENCY));
        let repeated = std::mem::take(&mut self.duplicate_packets);
        if repeated > 0 {
            metrics.dropped.count_many("capture", "repeated", repeated);
        }
        let mut losses = Vec::new();
        for (name, count, is_loss) in self.pipeline.take_new_counts() {
            let (stage, reason) = name.split_once('.').unwrap_or(("pipeline", name));
            metrics.dropped.count_many(stage, reason, count);
            if is_loss {
                losses.push((name, count));
            }
        }
        self.send_update(at, records, losses);
        is_quiet && self.pending.is_empty() && self.losses.is_empty() && !self.pipeline.has_honeytoken_uses()
    }

    /// Sends evidence and losses to the uplink, or keeps them for the next time if it is busy.
    pub(super) fn send_update(
        &mut self,
        at: Timestamp,
        records: Vec<EvidenceRecord>,
        mut losses: Vec<(&'static str, u64)>,
    ) {
        // An update has one record for each subject, so new records are merged with those that wait.
        if self.pending.is_empty() {
            self.pending = records;
        } else {
            records.into_iter().for_each(|record| self.merge_pending(record));
        }
        let conditions = self.conditions();
        let has_summary = self.summaries.as_ref().is_some_and(|summaries| summaries.is_due(at));
        let has_changes = !self.losses.is_empty() || conditions != self.reported_conditions || has_summary;
        if self.pending.is_empty()
            && losses.is_empty()
            && !has_changes
            && !self.pipeline.has_honeytoken_uses()
        {
            return;
        }
        match self.connections.updates.try_reserve() {
            Ok(permit) => {
                losses.append(&mut self.losses);
                if self.unreported_drops > 0 {
                    self.connections.metrics.dropped.count_many(
                        "capture",
                        "uplink_slow",
                        self.unreported_drops,
                    );
                    losses.push(("capture.uplink_slow", std::mem::take(&mut self.unreported_drops)));
                }
                let records = std::mem::take(&mut self.pending);
                let flows = self.summaries.as_mut().and_then(|summaries| summaries.take(at));
                permit.send(UplinkUpdate {
                    at,
                    records,
                    losses,
                    thread: self.number,
                    conditions: conditions.clone(),
                    flows,
                    log_hosts: Vec::new(),
                    events: self.pipeline.take_honeytoken_uses().into_iter().map(Into::into).collect(),
                    receipt: None,
                });
                self.reported_conditions = conditions;
            }
            Err(_) => {
                for (name, count) in losses {
                    add_loss(&mut self.losses, name, count);
                }
            }
        }
    }

    /// Returns the conditions that impair this worker now.
    fn conditions(&self) -> Vec<&'static str> {
        let is_blind = self.watched.iter().any(|watched| watched.is_blind);
        is_blind.then_some("capture.blind").into_iter().chain(self.pipeline.conditions()).collect()
    }

    fn merge_pending(&mut self, record: EvidenceRecord) {
        if let Some(pending) = self.pending.iter_mut().find(|pending| pending.subject == record.subject) {
            pending.merge(&record);
        } else if self.pending.len() < MAX_PENDING {
            self.pending.push(record);
        } else {
            self.unreported_drops += 1;
        }
    }
}

/// Adds a loss to those that the next update reports.
pub(super) fn add_loss(losses: &mut Vec<(&'static str, u64)>, name: &'static str, count: u64) {
    match losses.iter_mut().find(|(known, _)| *known == name) {
        Some((_, total)) => *total += count,
        None => losses.push((name, count)),
    }
}
