//! Evidence in memory that waits for credit: decides what is sent next, and what is shed.

use crate::{
    portion::{Portion, Rank},
    receipts::SharedReceipt,
    totals::Totals,
};
use netguard_core::time::Timestamp;
use netguard_proto::convert::MAX_EVENTS;
use std::{
    collections::{HashSet, VecDeque},
    time::Duration,
};
use tokio::time::Instant;

/// Evidence that has waited longer lets newer evidence pass.
const FRESH_FOR: Duration = Duration::from_secs(5);
/// How long unproven evidence waits for the credit of a connected coordinator.
const MAX_UNPROVEN_WAIT: Duration = Duration::from_secs(30);
/// The most time between the portions of a batch, which is retained by the age of its oldest.
const MAX_BATCH_MICROS: u64 = 30_000_000;

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) portion: Portion,
    /// `None` if it comes from the spool.
    pub(crate) since: Option<Instant>,
    /// Evidence with a receipt is never spooled: its sender keeps it, and would send it a second time.
    pub(crate) receipt: Option<SharedReceipt>,
}

/// The entries of one rank, ordered by `since`.
#[derive(Debug, Default)]
struct Queue {
    entries: VecDeque<Entry>,
    spoolable_bytes: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Waiting {
    queues: [Queue; 3],
    pub(crate) bytes: usize,
    pub(crate) records: u64,
}

impl Waiting {
    pub(crate) fn add(&mut self, rank: Rank, entry: Entry) {
        let (queue, bytes) = (&mut self.queues[rank as usize], entry.portion.bytes());
        self.bytes += bytes;
        self.records += entry.portion.count();
        queue.spoolable_bytes += if entry.receipt.is_none() { bytes } else { 0 };
        queue.entries.insert(queue.entries.partition_point(|other| other.since <= entry.since), entry);
    }

    fn remove(&mut self, rank: Rank, at: usize) -> Option<Entry> {
        let queue = &mut self.queues[rank as usize];
        let entry = queue.entries.remove(at)?;
        let bytes = entry.portion.bytes();
        self.bytes -= bytes;
        self.records -= entry.portion.count();
        queue.spoolable_bytes -= if entry.receipt.is_none() { bytes } else { 0 };
        Some(entry)
    }

    fn get(&self, rank: Rank, at: usize) -> Option<&Entry> {
        self.queues[rank as usize].entries.get(at)
    }

    pub(crate) fn has_only_unproven(&self) -> bool {
        self.get(Rank::Proof, 0).is_none() && self.get(Rank::Services, 0).is_none()
    }

    fn first_since(&self, rank: Rank, since: Option<Instant>) -> usize {
        self.queues[rank as usize].entries.partition_point(|entry| entry.since < since)
    }

    /// Finds the entry to send next: proof, then other fresh evidence, then the rest.
    fn next(&self, fresh: Option<Instant>) -> Option<(Rank, usize, &Portion)> {
        use Rank::{Proof, Services, Unproven};
        let order = [
            (Proof, fresh),
            (Proof, None),
            (Services, fresh),
            (Unproven, fresh),
            (Services, None),
            (Unproven, None),
        ];
        order.into_iter().find_map(|(rank, since)| {
            let at = self.first_since(rank, since);
            Some((rank, at, &self.get(rank, at)?.portion))
        })
    }

    /// Joins the next portions until they have `max_bytes`. Stops before a second record of a subject, which the judge would
    /// take for a repetition.
    pub(crate) fn take_batch(&mut self, max_bytes: usize) -> Option<(Portion, Vec<SharedReceipt>)> {
        let fresh = Instant::now().checked_sub(FRESH_FOR);
        let (rank, at, _) = self.next(fresh)?;
        let Entry { portion: mut batch, receipt, .. } = self.remove(rank, at)?;
        let (mut receipts, mut subjects) = (Vec::from_iter(receipt), HashSet::<u32>::new());
        while let Some((rank, at, next)) = self.next(fresh)
            && batch.bytes() < max_bytes
            && batch.at.abs_diff(next.at) <= MAX_BATCH_MICROS
            && batch.events.len() + next.events.len() <= MAX_EVENTS
        {
            subjects.extend(batch.subjects.iter().skip(subjects.len()));
            if next.subjects.iter().any(|subject| subjects.contains(subject)) {
                break;
            }
            let Entry { portion, receipt, .. } = self.remove(rank, at)?;
            batch.at = batch.at.min(portion.at);
            batch.subjects.extend(portion.subjects);
            batch.records.extend(portion.records);
            batch.events.extend(portion.events);
            receipts.extend(receipt);
        }
        batch.records.shrink_to_fit();
        Some((batch, receipts))
    }

    /// Returns the size of the portions of this rank and above that may be spooled.
    pub(crate) fn spoolable_bytes(&self, lowest: Rank) -> usize {
        self.queues.iter().skip(lowest as usize).map(|queue| queue.spoolable_bytes).sum()
    }

    /// Removes these portions.
    pub(crate) fn take_spoolable(&mut self, lowest: Rank) -> Vec<(Rank, Portion)> {
        let mut taken = Vec::new();
        for rank in Rank::ALL.into_iter().rev().filter(|rank| *rank >= lowest) {
            let mut at = 0;
            while let Some(entry) = self.get(rank, at) {
                match entry.receipt {
                    Some(_) => at += 1,
                    None => taken.extend(self.remove(rank, at).map(|entry| (rank, entry.portion))),
                }
            }
        }
        taken
    }

    /// Sheds the oldest evidence of the lowest rank until the rest fits. Evidence with a receipt has a limit of its own.
    pub(crate) fn shrink(&mut self, max_bytes: usize, totals: &mut Totals) {
        for rank in Rank::ALL {
            let mut at = 0;
            while self.spoolable_bytes(Rank::Unproven) > max_bytes
                && let Some(entry) = self.get(rank, at)
            {
                match entry.receipt {
                    Some(_) => at += 1,
                    None => self.shed(rank, at, rank.name(), totals),
                }
            }
        }
    }

    /// Sheds evidence that has waited for too long. That from before the connection has its whole hour.
    pub(crate) fn expire(&mut self, now: Timestamp, connected_at: Option<Instant>, totals: &mut Totals) {
        for rank in Rank::ALL {
            while self.get(rank, 0).is_some_and(|entry| entry.portion.has_expired(now)) {
                self.shed(rank, 0, "expired", totals);
            }
        }
        let at = self.first_since(Rank::Unproven, connected_at);
        while connected_at.is_some()
            && let Some(Entry { since: Some(since), .. }) = self.get(Rank::Unproven, at)
            && since.elapsed() > MAX_UNPROVEN_WAIT
        {
            self.shed(Rank::Unproven, at, Rank::Unproven.name(), totals);
        }
    }

    fn shed(&mut self, rank: Rank, at: usize, reason: &'static str, totals: &mut Totals) {
        if let Some(Entry { portion, receipt, .. }) = self.remove(rank, at) {
            totals.shed(reason, portion.count());
            totals.count_dropped("event_shed", portion.events.len() as u64);
            receipt.into_iter().for_each(SharedReceipt::fail);
        }
    }
}
