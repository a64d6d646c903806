//! All evidence of an uplink, from its update to its acknowledgement.
//!
//! Invariants: each record is judged, shed or waiting; a batch is numbered when it is first sent, so that the judges see
//! ascending numbers in whatever order evidence leaves; nothing is sent without credit.

mod spooling;
#[cfg(test)]
mod tests;

use crate::{
    portion::{Portion, Rank},
    receipts::SharedReceipt,
    retained::{Outgoing, RetainedBatches},
    totals::Totals,
    update::UplinkUpdate,
    waiting::{Entry, Waiting},
};
use netguard_core::{time::Timestamp, trace::TraceParent};
use netguard_daemon::telemetry;
use netguard_proto::v1::{Credit, EvidenceBatch};
use spooling::{STORE_EVERY, Spooling};
use std::time::Duration;
use tokio::time::Instant;

/// The size from which a portion is complete. A batch exceeds its credit by at most one portion.
const PORTION_BYTES: usize = 4 << 10;
/// The size from which a batch is complete: several hundred records.
const BATCH_BYTES: usize = 64 << 10;
/// The longest time for which unproven evidence is gathered in a large fleet. All other evidence waits a tenth as long.
const MAX_GATHERING: Duration = Duration::from_secs(4);

/// The credit of one stream, as in [`Credit`].
#[derive(Debug)]
struct Stream {
    since: Instant,
    spent: u64,
    limit: u64,
    window: u64,
    gathering: Duration,
    /// When the last waiting evidence was sent; `None` while more waits behind a batch.
    emptied_at: Option<Instant>,
}

#[derive(Debug)]
pub(crate) struct Outbox {
    pub(crate) epoch: u64,
    /// Unacknowledged batches take at most a quarter, waiting evidence the rest, and acknowledged batches what is free.
    /// Evidence with receipts may take as much again.
    max_bytes: usize,
    waiting: Waiting,
    spool: Spooling,
    pub(crate) retained: RetainedBatches,
    pub(crate) totals: Totals,
    stream: Option<Stream>,
    /// Whether conditions or losses need a batch, even one without records.
    pub(crate) has_report: bool,
}

impl Outbox {
    pub(crate) fn new(max_bytes: usize, totals: Totals) -> Self {
        // Random, so that each run has another epoch. Protobuf cannot distinguish 0 from a missing value.
        let epoch = rand::random::<u64>().max(1);
        let (waiting, spool, retained) = Default::default();
        Self { epoch, max_bytes, waiting, spool, retained, totals, stream: None, has_report: false }
    }

    /// Adds the records and events of an update.
    pub(crate) fn add(&mut self, UplinkUpdate { at, records, events, receipt, .. }: UplinkUpdate) {
        self.totals.count_sent(records.len() as u64);
        // A sender that waits for a receipt sends all its records again if one is shed, so they stay together.
        if receipt.is_some()
            && self.waiting.bytes - self.waiting.spoolable_bytes(Rank::Unproven) > self.max_bytes
        {
            return self.totals.shed(Rank::Proof.name(), records.len() as u64);
        }
        let portion_bytes = if receipt.is_some() { 2 * BATCH_BYTES } else { PORTION_BYTES };
        let (receipt, since) = (receipt.map(SharedReceipt::new), Some(Instant::now()));
        let rank_of = |record| if receipt.is_some() { Rank::Proof } else { Rank::of(record) };
        let before = self.waiting.records;
        for rank in Rank::ALL {
            let of_rank = records.iter().filter(|record| rank_of(record) == rank);
            let mut portions = Portion::of_records(at, of_rank, portion_bytes);
            if rank == Rank::Proof {
                portions.extend(Portion::of_events(at, &events));
            }
            for portion in portions {
                self.waiting.add(rank, Entry { portion, since, receipt: receipt.clone() });
            }
        }
        receipt.into_iter().for_each(SharedReceipt::confirm);
        self.totals.shed("invalid", before + records.len() as u64 - self.waiting.records);
        self.spool.has_new = true;
        self.fit_into_memory();
    }

    /// Begins a stream. Nothing may be sent before the first credit.
    pub(crate) fn connect(&mut self) {
        self.stream = Some(Stream {
            since: Instant::now(),
            spent: 0,
            limit: 0,
            window: 0,
            gathering: Duration::ZERO,
            emptied_at: None,
        });
        self.retained.begin_stream();
    }

    pub(crate) fn disconnect(&mut self) {
        if self.stream.take().is_some() {
            self.spool.due = Some(Instant::now() + STORE_EVERY);
        }
    }

    pub(crate) fn acknowledge(&mut self, credit: &Credit) {
        if let Some(stream) = &mut self.stream {
            (stream.limit, stream.window) = (credit.limit, credit.window);
            stream.gathering = Duration::from_millis(credit.gather_ms.into()).min(MAX_GATHERING);
            self.retained.confirm(credit.batches, &credit.owners);
        }
        self.totals.count_acknowledged(self.retained.acknowledge(credit.acknowledged), credit);
        self.fit_into_memory();
    }

    fn credit(&self) -> u64 {
        self.stream.as_ref().map_or(0, |stream| stream.limit.saturating_sub(stream.spent))
    }

    pub(crate) fn spend(&mut self, cost: u64) {
        if let Some(stream) = &mut self.stream {
            stream.spent += cost;
        }
    }

    /// Whether evidence waits to be sent on this stream for the first time.
    pub(crate) fn has_unsent(&self) -> bool {
        self.retained.has_unsent() || self.waiting.bytes > 0
    }

    fn may_send_records(&self) -> bool {
        self.waiting.bytes > 0 && self.retained.unacknowledged_bytes <= self.max_bytes / 4
    }

    fn may_report(&self) -> bool {
        self.has_report && self.retained.unacknowledged_bytes <= self.max_bytes
    }

    fn may_repeat(&self) -> bool {
        let has_spare = self.stream.as_ref().is_some_and(|stream| self.credit() > stream.window / 2);
        has_spare && self.retained.has_repeats()
    }

    /// Returns the time until which waiting evidence should stay, so that more of it shares a message.
    pub(crate) fn gathers_until(&self) -> Option<Instant> {
        let stream =
            self.stream.as_ref().filter(|_| (1..self.max_bytes / 4).contains(&self.waiting.bytes))?;
        let gathering =
            if self.waiting.has_only_unproven() { stream.gathering } else { stream.gathering / 10 };
        Some(stream.emptied_at? + gathering).filter(|until| *until > Instant::now())
    }

    pub(crate) fn is_among_many_hosts(&self) -> bool {
        self.stream
            .as_ref()
            .is_some_and(|it| it.gathering.as_millis() >= netguard_proto::SLOW_FROM_GATHER_MS.into())
    }

    /// Whether [`Self::take_next`] may be called.
    pub(crate) fn may_send(&self) -> bool {
        self.credit() > 0
            && (self.retained.has_unsent()
                || self.may_send_records()
                || self.may_report()
                || self.may_repeat())
    }

    /// Returns an unacknowledged batch of an earlier stream, or else a new one, or else records for a new owner.
    pub(crate) fn take_next(&mut self, now: Timestamp) -> Option<Outgoing> {
        if !self.retained.has_unsent() && (self.may_send_records() || self.may_report()) {
            self.add_batch(now);
        }
        let next = self.retained.take_next(now, &mut self.totals).or_else(|| self.retained.take_repeat(now));
        self.fit_into_memory();
        next
    }

    fn add_batch(&mut self, now: Timestamp) {
        let max_bytes = usize::try_from(self.credit()).unwrap_or(usize::MAX).min(BATCH_BYTES);
        let taken = if self.may_send_records() { self.waiting.take_batch(max_bytes) } else { None };
        if let Some(stream) = self.stream.as_mut().filter(|_| taken.is_some()) {
            stream.emptied_at = (self.waiting.bytes == 0).then(Instant::now);
        }
        let empty = || (Portion { at: now.as_micros(), ..Portion::default() }, Vec::new());
        let (portion, receipts) = taken.unwrap_or_else(empty);
        let trace = TraceParent::for_batch(self.epoch, self.retained.next_sequence());
        let trace = if telemetry::is_sampled(trace.as_str()) { trace.sampled() } else { trace };
        let count = portion.count();
        let header = EvidenceBatch {
            cut_at: portion.at,
            sent_at: now.as_micros(),
            events: portion.events,
            traceparent: trace.as_str().to_owned(),
            losses: std::mem::take(&mut self.totals.losses).into_iter().collect(),
            ..EvidenceBatch::default()
        };
        self.retained.push(Outgoing { header, records: portion.records, count }, receipts);
        self.has_report = false;
    }

    /// Drops what is too old. Must be called every few seconds.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.waiting.expire(now, self.stream.as_ref().map(|stream| stream.since), &mut self.totals);
        self.retained.expire(now);
        // While records are held back, an empty batch still carries the losses and the conditions.
        self.has_report |= self.waiting.bytes > 0;
        self.fit_into_memory();
    }

    fn fit_into_memory(&mut self) {
        self.waiting.shrink(self.max_bytes / 4 * 3, &mut self.totals);
        self.retained.shrink(self.max_bytes.saturating_sub(self.waiting.bytes));
        self.totals
            .set_waiting(self.waiting.records + self.spool.records + self.retained.unacknowledged_records);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.waiting.bytes + self.retained.bytes
    }

    pub(crate) fn conditions(&self) -> impl Iterator<Item = &'static str> {
        let shedding = self.totals.is_shedding().then_some("uplink.shedding");
        shedding.into_iter().chain(self.spool.has_failed.then_some("uplink.spool_failed"))
    }
}
