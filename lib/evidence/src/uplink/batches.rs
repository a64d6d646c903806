//! Combines the updates of a program's threads into batches.

use super::{MAX_LOG_HOSTS, Uplink};
use crate::update::UplinkUpdate;
use netguard_core::trace::TraceParent;
use netguard_daemon::telemetry;
use netguard_proto::{
    convert::MAX_EVENTS,
    v1::{EvidenceBatch, EvidenceRecord},
};
use prost::Message as _;
use std::{collections::BTreeSet, time::Duration};

/// Shortest interval between reports of losses without evidence.
const LOSSES_EVERY: Duration = Duration::from_secs(1);
/// Largest encoded size of a batch. It is a quarter of the largest message, so that one more record never makes the
/// message too large.
const BATCH_BYTES: usize = netguard_proto::MAX_MESSAGE_BYTES / 4;

impl Uplink {
    /// Creates batches from an update. Losses without evidence wait for up to a second, so that they can be sent
    /// together with evidence.
    pub(super) fn enqueue(&mut self, mut update: UplinkUpdate) {
        for (name, count) in update.losses {
            let total = self.losses.entry(name.to_owned()).or_default();
            *total = total.saturating_add(count);
        }
        if let Some(window) = update.flows {
            self.flows.add(window);
        }
        for host in update.log_hosts {
            if self.log_hosts.0.len() < MAX_LOG_HOSTS {
                self.log_hosts.0.insert(host);
            }
        }
        let previous = self.active_conditions();
        self.conditions.insert(update.thread, update.conditions);
        let changed = previous != self.active_conditions();
        let report_losses = !self.losses.is_empty() && self.losses_reported_at.elapsed() >= LOSSES_EVERY;
        if update.records.is_empty() && update.events.is_empty() {
            // Without records there is nothing to acknowledge. An error means that the sender no longer waits.
            let _ = update.receipt.take().map(|receipt| receipt.send(()));
            if !report_losses && !changed {
                return;
            }
        }
        self.losses_reported_at = tokio::time::Instant::now();
        let first = self.retained.next_sequence();
        let mut portions = split_into_batches(update.records.into_iter().map(Into::into));
        portions.resize(portions.len().max(update.events.len().div_ceil(MAX_EVENTS)), Vec::new());
        let mut events = update.events.into_iter();
        for records in portions {
            let trace = TraceParent::for_batch(self.epoch, self.retained.next_sequence());
            let trace = if telemetry::is_sampled(trace.as_str()) { trace.sampled() } else { trace };
            let batch = EvidenceBatch {
                cut_at: update.at.as_micros(),
                records,
                events: events.by_ref().take(MAX_EVENTS).collect(),
                traceparent: trace.as_str().to_owned(),
                losses: std::mem::take(&mut self.losses).into_iter().collect(),
                ..EvidenceBatch::default()
            };
            let lost = self.retained.push(batch);
            if lost > 0 {
                self.dropped.count_many("uplink", "retained_full", lost);
                *self.losses.entry("uplink.retained_full".into()).or_default() += lost;
            }
        }
        if let Some(receipt) = update.receipt {
            self.receipts.add(first..=self.retained.next_sequence() - 1, receipt);
        }
        self.receipts.settle(self.retained.acknowledged(), self.retained.oldest_sequence());
        self.metrics.retained.set(i64::try_from(self.retained.bytes()).unwrap_or(i64::MAX));
    }

    /// Returns the conditions of all threads and of the program itself.
    pub(super) fn active_conditions(&self) -> Vec<String> {
        let old = self.is_outdated.then_some("version.old");
        let names: BTreeSet<_> = self.conditions.values().flatten().copied().chain(old).collect();
        names.into_iter().map(str::to_owned).collect()
    }
}

/// Splits records into groups that fit into a batch. If there are none, returns one empty group.
fn split_into_batches(records: impl Iterator<Item = EvidenceRecord>) -> Vec<Vec<EvidenceRecord>> {
    let mut portions = vec![Vec::new()];
    let mut bytes = 0;
    for record in records {
        bytes += record.encoded_len();
        if bytes > BATCH_BYTES
            && let Some(last) = portions.last()
            && !last.is_empty()
        {
            bytes = record.encoded_len();
            portions.push(Vec::new());
        }
        if let Some(last) = portions.last_mut() {
            last.push(record);
        }
    }
    portions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_never_exceeds_a_message() {
        let record = |bytes| EvidenceRecord { flows: vec!["x".repeat(bytes)], ..EvidenceRecord::default() };
        assert_eq!(split_into_batches(std::iter::empty()), [Vec::new()]);
        let portions = split_into_batches((0..5_000).map(|_| record(1_000)));
        assert_eq!(portions.iter().map(Vec::len).sum::<usize>(), 5_000);
        assert!(portions.len() > 4);
        for records in portions {
            let batch = EvidenceBatch { records, ..EvidenceBatch::default() };
            assert!(batch.encoded_len() <= netguard_proto::MAX_MESSAGE_BYTES / 2);
        }
    }
}
