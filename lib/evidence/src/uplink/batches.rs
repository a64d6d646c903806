//! Turns the updates of a program's threads into messages with batches.

use super::{MAX_LOG_HOSTS, Uplink};
use crate::{clock::now, spans, update::UplinkUpdate};
use netguard_core::trace::TraceParent;
use netguard_proto::ingest::{Of, SensorMessage, cost};
use std::{collections::BTreeSet, time::Duration};

/// Shortest interval between reports of losses without evidence.
const LOSSES_EVERY: Duration = Duration::from_secs(1);

impl Uplink {
    pub(super) fn enqueue(&mut self, mut update: UplinkUpdate) {
        let totals = &mut self.outbox.totals;
        for &(name, count) in &update.losses {
            let total = totals.losses.entry(name.to_owned()).or_default();
            *total = total.saturating_add(count);
            if matches!(name, "uplink.queue_full" | "capture.uplink_slow") {
                totals.count_sent(count);
                totals.count_shed("queue_full", count);
            }
        }
        if let Some(window) = update.flows.take() {
            self.flows.add(window);
        }
        for &host in &update.log_hosts {
            if self.log_hosts.0.len() < MAX_LOG_HOSTS {
                self.log_hosts.0.insert(host);
            }
        }
        self.conditions.insert(update.thread, std::mem::take(&mut update.conditions));
        self.outbox.add(update);
        self.report_changes();
    }

    /// Requests a batch for changed conditions and for losses. Losses wait for up to a second, so that they can be sent
    /// together with evidence.
    pub(super) fn report_changes(&mut self) {
        let has_losses =
            !self.outbox.totals.losses.is_empty() && self.losses_reported_at.elapsed() >= LOSSES_EVERY;
        self.outbox.has_report |= has_losses || self.reported_conditions != self.active_conditions();
        self.metrics.retained.set(i64::try_from(self.outbox.bytes()).unwrap_or(i64::MAX));
    }

    /// Returns the next batch, and spends its credit.
    pub(super) fn next_batch(&mut self) -> Option<SensorMessage> {
        let mut batch = self.outbox.take_next(now())?;
        // Every batch reports the current conditions, even if it is sent again.
        self.reported_conditions = self.active_conditions();
        batch.header.conditions.clone_from(&self.reported_conditions);
        batch.header.sent_at = now().as_micros();
        self.losses_reported_at = tokio::time::Instant::now();
        self.metrics.batches.inc();
        self.metrics.resent.inc_by(u64::from(batch.header.again));
        self.metrics.records.inc_by(batch.count);
        if !batch.header.again && TraceParent::parse(&batch.header.traceparent).is_sampled() {
            spans::export(&self.identity.borrow().spiffe.id, &batch.decode());
        }
        let encoded = batch.encode();
        self.outbox.spend(cost(&encoded));
        Some(SensorMessage { of: Some(Of::Batch(encoded.into())) })
    }

    /// Returns the conditions of all threads and of the program itself.
    pub(super) fn active_conditions(&self) -> Vec<String> {
        let own = self.outbox.conditions().chain(self.is_outdated.then_some("version.old"));
        let names: BTreeSet<_> = self.conditions.values().flatten().copied().chain(own).collect();
        names.into_iter().map(str::to_owned).collect()
    }
}
