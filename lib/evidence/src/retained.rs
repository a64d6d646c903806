//! The batches that were sent last, kept until they are acknowledged, and then for the next owners of their subjects.

use crate::{receipts::SharedReceipt, totals::Totals};
use netguard_core::{shard, subject::Subject, time::Timestamp, trace::TraceParent};
use netguard_proto::{
    convert::{Batch, write_records},
    v1::{EvidenceBatch, Owner},
};
use prost::Message as _;
use std::{collections::VecDeque, sync::Arc, time::Duration};

/// How long batches are kept. A take-over never needs older ones, and judges rely on it that none are sent again
/// (`lib/judge/src/dedup.rs`).
const MAX_AGE: Duration = Duration::from_secs(300);

/// A batch whose records stay encoded, since they take a third of the memory that way.
#[derive(Debug, Clone)]
pub(crate) struct Outgoing {
    /// Everything but the records.
    pub(crate) header: EvidenceBatch,
    /// An [`EvidenceBatch`] with nothing but the records, and their number.
    pub(crate) records: Vec<u8>,
    pub(crate) count: u64,
}

impl Outgoing {
    pub(crate) fn encode(&self) -> Vec<u8> {
        [self.header.encode_to_vec().as_slice(), &self.records].concat()
    }

    pub(crate) fn decode(&self) -> EvidenceBatch {
        let mut batch = self.header.clone();
        // What this program has encoded can always be read.
        let _ = batch.merge(self.records.as_slice());
        batch
    }

    /// Keeps the records whose subjects have another owner now, or one that may have restarted.
    fn keep_moved(&mut self, before: &[Owner], now: &[Owner]) {
        let owner = |subject: &Subject, owners: &[Owner]| {
            let node = shard::owner(subject, &owners.iter().map(|owner| owner.node).collect::<Vec<_>>())?;
            owners.iter().copied().find(|owner| owner.node == node && owner.incarnation != 0)
        };
        let mut records = Batch::read(&self.encode()).map(|batch| batch.records).unwrap_or_default();
        records.retain(|record| {
            owner(&record.subject, now).is_none_or(|now| Some(now) != owner(&record.subject, before))
        });
        (self.records, self.count) = (Vec::new(), records.len() as u64);
        write_records(&records, &mut self.records);
    }
}

#[derive(Debug)]
struct RetainedBatch {
    batch: Outgoing,
    /// Its size when it was added.
    bytes: usize,
    receipts: Vec<SharedReceipt>,
    /// The coordinators that it was last sent to; empty if they are not known.
    owners: Arc<[Owner]>,
    /// Its number among the batches of this stream, or 0.
    position: u64,
}

/// The last batches in the order of their sequence numbers, acknowledged or not.
#[derive(Debug, Default)]
pub(crate) struct RetainedBatches {
    batches: VecDeque<RetainedBatch>,
    pub(crate) bytes: usize,
    pub(crate) unacknowledged_bytes: usize,
    pub(crate) unacknowledged_records: u64,
    /// The sequence numbers up to which batches were removed, acknowledged, sent on this stream, and repeated for `owners`.
    removed: u64,
    pub(crate) acknowledged: u64,
    sent: u64,
    repeated: u64,
    owners: Arc<[Owner]>,
    /// The number of batches on this stream, and of those that the judges have.
    position: u64,
    confirmed: u64,
}

impl RetainedBatches {
    /// Numbers a batch and keeps it.
    pub(crate) fn push(&mut self, mut batch: Outgoing, receipts: Vec<SharedReceipt>) {
        batch.header.sequence = self.next_sequence();
        let bytes = size_of::<RetainedBatch>() + batch.header.encoded_len() + batch.records.len();
        self.bytes += bytes;
        self.unacknowledged_bytes += bytes;
        self.unacknowledged_records += batch.count;
        self.batches.push_back(RetainedBatch { batch, bytes, receipts, owners: Arc::default(), position: 0 });
    }

    /// Drops the oldest acknowledged batches while the total is too large.
    pub(crate) fn shrink(&mut self, max_bytes: usize) {
        self.remove_while(|bytes, _| bytes > max_bytes);
    }

    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.remove_while(|_, header| is_old(header.cut_at, now));
    }

    fn remove_while(&mut self, is_excess: impl Fn(usize, &EvidenceBatch) -> bool) {
        while self.removed < self.acknowledged
            && let Some(oldest) = self.batches.front()
            && is_excess(self.bytes, &oldest.batch.header)
        {
            self.bytes -= oldest.bytes;
            self.batches.pop_front();
            self.removed += 1;
        }
        (self.sent, self.repeated) = (self.sent.max(self.removed), self.repeated.max(self.removed));
    }

    /// Returns the index of the batch after this sequence number.
    fn after(&self, sequence: u64) -> usize {
        usize::try_from(sequence.wrapping_sub(self.removed)).unwrap_or(usize::MAX)
    }

    /// Records that the judges received everything up to `sequence`. Returns the number of records for which that is new.
    pub(crate) fn acknowledge(&mut self, sequence: u64) -> u64 {
        let before = self.unacknowledged_records;
        // An acknowledgement of batches that were never sent is ignored.
        while (self.acknowledged + 1..self.next_sequence()).contains(&sequence)
            && let Some(retained) = self.batches.get_mut(self.after(self.acknowledged))
        {
            self.acknowledged += 1;
            self.unacknowledged_bytes -= retained.bytes;
            self.unacknowledged_records -= retained.batch.count;
            // A new judge needs the records again, but events and losses are in the history already.
            (retained.batch.header.events, retained.batch.header.losses) = Default::default();
            retained.receipts.drain(..).for_each(SharedReceipt::confirm);
        }
        before - self.unacknowledged_records
    }

    /// Records how many batches of this stream the judges have, and the owners if they have changed.
    pub(crate) fn confirm(&mut self, batches: u64, owners: &[Owner]) {
        if !owners.is_empty() {
            self.change_owners(owners);
        }
        self.confirmed = batches;
    }

    fn change_owners(&mut self, owners: &[Owner]) {
        for retained in &mut self.batches {
            // A batch that was on its way may have reached the old owners, the new ones, or none.
            if std::mem::take(&mut retained.position) > self.confirmed {
                retained.owners = Arc::default();
            }
        }
        (self.owners, self.repeated) = (owners.into(), self.removed);
    }

    pub(crate) fn begin_stream(&mut self) {
        self.change_owners(&[]);
        (self.sent, self.position, self.confirmed) = (self.acknowledged, 0, 0);
    }

    pub(crate) fn has_unsent(&self) -> bool {
        self.sent + 1 < self.next_sequence()
    }

    pub(crate) fn has_repeats(&self) -> bool {
        !self.owners.is_empty() && self.repeated < self.acknowledged
    }

    /// Returns the next batch that this stream has not carried.
    pub(crate) fn take_next(&mut self, now: Timestamp, totals: &mut Totals) -> Option<Outgoing> {
        let retained = self.batches.get_mut(self.after(self.sent))?;
        (self.sent, self.position) = (self.sent + 1, self.position + 1);
        (retained.owners, retained.position) = (self.owners.clone(), self.position);
        let kept = &mut retained.batch;
        if is_old(kept.header.sent_at, now) {
            if self.sent > self.acknowledged {
                totals.shed("unconfirmed", kept.count);
                self.unacknowledged_records -= kept.count;
                retained.receipts.drain(..).for_each(SharedReceipt::fail);
            }
            (kept.records, kept.count) = (Vec::new(), 0);
        }
        let batch = kept.clone();
        kept.header.again = true;
        Some(batch)
    }

    /// Returns the records of the next acknowledged batch that their owners have not seen, if it has any.
    pub(crate) fn take_repeat(&mut self, now: Timestamp) -> Option<Outgoing> {
        let retained = self.batches.get_mut(self.after(self.repeated))?;
        self.repeated += 1;
        let before = std::mem::replace(&mut retained.owners, self.owners.clone());
        let is_unchanged = Arc::ptr_eq(&before, &self.owners)
            || (before == self.owners && before.iter().all(|owner| owner.incarnation != 0));
        if is_unchanged || is_old(retained.batch.header.cut_at, now) {
            return None;
        }
        let mut batch = retained.batch.clone();
        batch.keep_moved(&before, &self.owners);
        if batch.count == 0 {
            return None;
        }
        self.position += 1;
        retained.position = self.position;
        Some(batch)
    }

    /// Marks the trace of a batch as sampled, because the batch contributed to a decision. Returns the batch if its
    /// trace was not sampled before.
    pub(crate) fn mark_decided(&mut self, sequence: u64) -> Option<EvidenceBatch> {
        let batch = &mut self.batches.get_mut(self.after(sequence.checked_sub(1)?))?.batch;
        let trace = TraceParent::parse(&batch.header.traceparent);
        if trace.is_sampled() {
            return None;
        }
        trace.sampled().as_str().clone_into(&mut batch.header.traceparent);
        Some(batch.decode())
    }

    /// Returns the sequence number of the next batch that is added.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.removed + self.batches.len() as u64 + 1
    }
}

fn is_old(micros: u64, now: Timestamp) -> bool {
    now.since(Timestamp::from_micros(micros)) > MAX_AGE
}
