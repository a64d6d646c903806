//! The unit in which evidence is forwarded, judged and archived.

use netguard_core::{evidence::EvidenceRecord, time::Timestamp, trace::TraceParent};
use netguard_proto::{convert::write_batch, peer};
use std::sync::Arc;

/// The records of a sensor's batch that have the same owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubBatch {
    pub sensor: Arc<str>,
    pub epoch: u64,
    pub sequence: u64,
    /// The trace context of the sensor's batch.
    pub trace: TraceParent,
    pub records: Vec<EvidenceRecord>,
}

impl SubBatch {
    /// Encodes the sub-batch for the archive, with the time of its arrival and the number of sensors.
    pub(crate) fn archive_message(&self, at: Timestamp, sensors: usize) -> peer::ForwardedEvidence {
        self.encode_records(&self.records, at, sensors)
    }

    /// Encodes the sub-batch for another coordinator, in messages with at most `max_bytes` of evidence each. Returns
    /// the number of records left out, too: those that are larger than `max_bytes` on their own.
    pub(super) fn peer_messages(
        &self,
        at: Timestamp,
        sensors: usize,
        max_bytes: usize,
    ) -> (Vec<peer::ForwardedEvidence>, u64) {
        let (mut messages, mut too_large) = (Vec::new(), 0);
        // The first half is on top of the stack, so that the order of the records is preserved.
        let mut pieces = vec![self.records.as_slice()];
        while let Some(piece) = pieces.pop() {
            let message = self.encode_records(piece, at, sensors);
            if message.batch.len() <= max_bytes {
                messages.push(message);
            } else if piece.len() <= 1 {
                too_large += 1;
            } else {
                let (first, second) = piece.split_at(piece.len() / 2);
                pieces.extend([second, first]);
            }
        }
        (messages, too_large)
    }

    fn encode_records(
        &self,
        records: &[EvidenceRecord],
        at: Timestamp,
        sensors: usize,
    ) -> peer::ForwardedEvidence {
        peer::ForwardedEvidence {
            sensor_id: self.sensor.to_string(),
            epoch: self.epoch,
            batch: write_batch(self.sequence, at, &self.trace, records).into(),
            fleet: u32::try_from(sensors).unwrap_or(u32::MAX),
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::subject::Subject;
    use netguard_proto::convert::Batch;
    use std::net::{IpAddr, Ipv4Addr};

    #[test]
    fn a_large_sub_batch_is_split_and_too_large_records_are_left_out() {
        let at = Timestamp::from_secs(1_800_000_000);
        let mut records: Vec<_> = (0..100_u32)
            .map(|i| EvidenceRecord::new(Subject::Source(IpAddr::V4(Ipv4Addr::from(i + 1))), at, at))
            .collect();
        records[50].peer = "x".repeat(EvidenceRecord::MAX_PEER);
        let sub_batch =
            SubBatch { sensor: "s".into(), epoch: 1, sequence: 2, trace: TraceParent::default(), records };
        assert_eq!(sub_batch.peer_messages(at, 3, 1 << 20), (vec![sub_batch.archive_message(at, 3)], 0));
        let (messages, too_large) = sub_batch.peer_messages(at, 3, 256);
        assert!(messages.len() > 20 && messages.iter().all(|message| message.batch.len() <= 256));
        let read = messages.iter().flat_map(|message| Batch::read(&message.batch).unwrap().records);
        let fits = sub_batch.records.iter().filter(|record| record.peer.is_empty()).cloned();
        assert_eq!((read.collect::<Vec<_>>(), too_large), (fits.collect(), 1));
    }
}
