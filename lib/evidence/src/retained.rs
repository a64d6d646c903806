//! The batches that were sent last, kept to be sent again.

use netguard_core::{time::Timestamp, trace::TraceParent};
use netguard_proto::v1::EvidenceBatch;
use prost::Message as _;
use std::{collections::VecDeque, time::Duration};

/// How long batches are kept. A take-over never needs older ones, and judges rely on it that none are sent again
/// (`lib/judge/src/dedup.rs`).
pub(crate) const MAX_AGE: Duration = Duration::from_secs(300);

/// The last batches in the order of their sequence numbers, acknowledged or not.
#[derive(Debug)]
pub(crate) struct RetainedBatches {
    /// Largest total size of the batches, in encoded bytes.
    max_bytes: usize,
    batches: VecDeque<RetainedBatch>,
    bytes: usize,
    next_sequence: u64,
    acknowledged: u64,
    /// The sequence number to send next.
    next_to_send: u64,
    /// The highest sequence number that was sent.
    highest_sent: u64,
}

/// A batch whose records stay encoded, since they take a third of the memory that way.
#[derive(Debug)]
struct RetainedBatch {
    /// Everything but the records.
    header: EvidenceBatch,
    /// An [`EvidenceBatch`] with nothing but the records.
    records: Vec<u8>,
    /// The size of both when the batch was added.
    bytes: usize,
}

impl RetainedBatch {
    fn new(mut batch: EvidenceBatch) -> Self {
        let records = std::mem::take(&mut batch.records);
        let records = EvidenceBatch { records, ..EvidenceBatch::default() }.encode_to_vec();
        Self { bytes: batch.encoded_len() + records.len(), header: batch, records }
    }

    /// Returns the whole batch.
    fn decode(&self) -> EvidenceBatch {
        let mut batch = self.header.clone();
        // What was encoded above can always be read.
        let _ = batch.merge(self.records.as_slice());
        batch
    }
}

impl RetainedBatches {
    /// Keeps at most `max_bytes` of encoded batches. Five minutes of a hundred records a second with 200 bytes each are
    /// 6 MB.
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self {
            max_bytes,
            batches: VecDeque::new(),
            bytes: 0,
            next_sequence: 1,
            acknowledged: 0,
            next_to_send: 1,
            highest_sent: 0,
        }
    }

    /// Numbers a batch and keeps it. Returns how many unacknowledged batches were dropped for lack of space.
    pub(crate) fn push(&mut self, mut batch: EvidenceBatch) -> u64 {
        batch.sequence = self.next_sequence;
        self.next_sequence += 1;
        let (now, batch) = (Timestamp::from_micros(batch.cut_at), RetainedBatch::new(batch));
        self.bytes += batch.bytes;
        self.batches.push_back(batch);
        self.shrink(now)
    }

    /// Drops the oldest batches while they are too old, or the total is too large. Never drops the newest.
    fn shrink(&mut self, now: Timestamp) -> u64 {
        let mut lost = 0;
        while self.batches.len() > 1 {
            let Some(RetainedBatch { header, bytes, .. }) = self.batches.front() else { break };
            let aged = now.since(Timestamp::from_micros(header.cut_at)) > MAX_AGE;
            if !aged && self.bytes <= self.max_bytes {
                break;
            }
            lost += u64::from(header.sequence > self.acknowledged);
            self.bytes -= bytes;
            self.batches.pop_front();
        }
        lost
    }

    /// Records that the judges received everything up to `sequence`.
    pub(crate) fn acknowledge(&mut self, sequence: u64) {
        // An acknowledgement of batches that were never sent is ignored.
        if sequence <= self.highest_sent {
            self.acknowledged = self.acknowledged.max(sequence);
        }
    }

    /// Lets everything that is kept be sent again.
    pub(crate) fn send_again(&mut self) {
        self.next_to_send = self.oldest_sequence();
    }

    pub(crate) fn has_unsent(&self) -> bool {
        self.next_to_send < self.next_sequence
    }

    /// Returns the next batch to send, with the time of sending and whether it was sent before.
    pub(crate) fn take_next(&mut self, now: Timestamp) -> Option<EvidenceBatch> {
        let first = self.batches.front()?.header.sequence;
        let sequence = self.next_to_send.max(first);
        let at = usize::try_from(sequence.checked_sub(first)?).ok()?;
        let retained = self.batches.get_mut(at)?;
        let again = sequence <= self.highest_sent;
        if !again {
            retained.header.sent_at = now.as_micros();
        }
        if sequence <= self.acknowledged {
            // A new judge needs the records again, but the events are in the history already.
            retained.header.events = Vec::new();
        }
        let batch = EvidenceBatch { again, sent_at: now.as_micros(), ..retained.decode() };
        self.highest_sent = self.highest_sent.max(sequence);
        self.next_to_send = sequence + 1;
        Some(batch)
    }

    /// Marks the trace of a batch as sampled, because the batch contributed to a decision. Returns the batch if its
    /// trace was not sampled before.
    pub(crate) fn mark_decided(&mut self, sequence: u64) -> Option<EvidenceBatch> {
        let first = self.batches.front()?.header.sequence;
        let at = usize::try_from(sequence.checked_sub(first)?).ok()?;
        let retained = self.batches.get_mut(at).filter(|_| sequence <= self.highest_sent)?;
        let trace = TraceParent::parse(&retained.header.traceparent);
        if trace.is_sampled() {
            return None;
        }
        trace.sampled().as_str().clone_into(&mut retained.header.traceparent);
        Some(retained.decode())
    }

    /// Returns the sequence number of the oldest batch that is kept, or of the next one if there is none.
    pub(crate) fn oldest_sequence(&self) -> u64 {
        self.batches.front().map_or(self.next_sequence, |oldest| oldest.header.sequence)
    }

    /// Returns the sequence number of the next batch that is added.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.next_sequence
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1::EvidenceRecord;

    const MAX_BYTES: usize = 8 << 20;

    fn batch(at_seconds: u64, bytes: usize) -> EvidenceBatch {
        EvidenceBatch {
            cut_at: at_seconds * 1_000_000,
            traceparent: "x".repeat(bytes),
            ..EvidenceBatch::default()
        }
    }

    fn drain(retained: &mut RetainedBatches) -> Vec<(u64, bool)> {
        std::iter::from_fn(|| retained.take_next(Timestamp::from_secs(1)))
            .map(|b| (b.sequence, b.again))
            .collect()
    }

    #[test]
    fn events_are_sent_again_only_until_they_are_acknowledged() {
        let mut retained = RetainedBatches::new(MAX_BYTES);
        for at in 1..=2 {
            retained.push(EvidenceBatch { events: vec![Default::default()], ..batch(at, 1) });
        }
        drain(&mut retained);
        retained.acknowledge(1);
        retained.send_again();
        let again = std::iter::from_fn(|| retained.take_next(Timestamp::from_secs(3)));
        assert_eq!(again.map(|batch| batch.events.len()).collect::<Vec<_>>(), [0, 1]);
    }

    #[test]
    fn batches_are_sent_once_and_again_on_request() {
        let mut retained = RetainedBatches::new(MAX_BYTES);
        for at in 1..=3 {
            assert_eq!(retained.push(batch(at, 1)), 0);
        }
        assert_eq!(drain(&mut retained), [(1, false), (2, false), (3, false)]);
        assert!(!retained.has_unsent());
        retained.acknowledge(2);
        retained.push(batch(4, 1));
        retained.send_again();
        assert_eq!(drain(&mut retained), [(1, true), (2, true), (3, true), (4, false)]);
        retained.acknowledge(99);
        assert_eq!(retained.acknowledged(), 2);
    }

    #[test]
    fn a_batch_is_sent_with_all_its_records() {
        let record =
            |start| EvidenceRecord { start, flows: vec!["a".to_owned()], ..EvidenceRecord::default() };
        let mut batch = batch(1, 55);
        batch.records = [7, 8].map(record).into();
        batch.losses.insert("capture.full".to_owned(), 3);
        let mut retained = RetainedBatches::new(MAX_BYTES);
        retained.push(batch.clone());
        let sent = retained.take_next(Timestamp::from_secs(2));
        assert_eq!(sent, Some(EvidenceBatch { sequence: 1, sent_at: 2_000_000, ..batch }));
    }

    #[test]
    fn the_trace_of_a_batch_behind_a_decision_is_exported_once() {
        let mut retained = RetainedBatches::new(MAX_BYTES);
        for sequence in 1..=2 {
            let traceparent = TraceParent::for_batch(1, sequence).as_str().to_owned();
            retained.push(EvidenceBatch { cut_at: 1_000_000, traceparent, ..EvidenceBatch::default() });
        }
        assert!(retained.mark_decided(1).is_none(), "it was never sent");
        drain(&mut retained);
        let batch = retained.mark_decided(1).unwrap();
        assert_eq!((batch.sequence, batch.sent_at), (1, 1_000_000));
        assert_eq!(batch.traceparent, TraceParent::for_batch(1, 1).sampled().as_str());
        assert!(
            retained.mark_decided(1).is_none()
                && retained.mark_decided(3).is_none()
                && retained.mark_decided(0).is_none()
        );
    }

    #[test]
    fn age_and_bytes_are_bounded_and_loss_is_counted() {
        let mut retained = RetainedBatches::new(MAX_BYTES);
        retained.push(batch(1, 1));
        retained.push(batch(2, 1));
        drain(&mut retained);
        retained.acknowledge(1);
        assert_eq!(retained.push(batch(400, 1)), 1, "the second was never acknowledged");
        assert_eq!(drain(&mut retained), [(3, false)]);
        let lost: u64 = (0..20).map(|_| retained.push(batch(401, 1 << 20))).sum();
        assert!(retained.bytes() <= MAX_BYTES && lost >= 12, "{} {lost}", retained.bytes());
    }
}
