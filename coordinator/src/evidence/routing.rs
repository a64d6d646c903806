//! Forwards evidence to the coordinator that owns its subject.
//!
//! Invariants: a sub-batch counts as accepted only after its owner's judge has accepted it; otherwise it is sent to the
//! current owner again; forwarding never waits, and every queue on the way is bounded.

mod links;
mod ownership;

pub use super::{sensor_count::SensorCount, sub_batch::SubBatch};
pub(crate) use links::PeerLinks;
pub use ownership::Ownership;

use crate::{
    evidence::{judge_worker::JudgeHandle, trace_feedback::TraceFeedback},
    pipeline_metrics::PipelineMetrics,
};
use netguard_core::{evidence::EvidenceRecord, shard, shard::NodeId};
use std::{collections::BTreeMap, collections::VecDeque, sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// The first and the longest pause before a sub-batch that was not accepted is sent again. The failure of an owner is
/// detected within a second.
const MIN_RETRY_PAUSE: Duration = Duration::from_millis(20);
const MAX_RETRY_PAUSE: Duration = Duration::from_millis(320);

/// A sub-batch that waits for the acknowledgement of its owner.
#[derive(Debug)]
pub struct PendingAck {
    sub_batch: Arc<SubBatch>,
    /// Receives a message once the judge has accepted the sub-batch. If it is `None` or closed, the sub-batch was not
    /// accepted.
    accepted: Option<oneshot::Receiver<()>>,
}

/// Splits batches by owner and forwards the sub-batches. Clones share the same connections.
#[derive(Debug, Clone)]
pub struct Router {
    own: NodeId,
    ownership: Ownership,
    judge: JudgeHandle,
    links: PeerLinks,
    metrics: PipelineMetrics,
}

impl Router {
    pub(crate) fn new(
        own: NodeId,
        ownership: Ownership,
        judge: JudgeHandle,
        links: PeerLinks,
        metrics: PipelineMetrics,
    ) -> Self {
        Self { own, ownership, judge, links, metrics }
    }

    /// Returns the handle that reports to sensors which of their batches led to decisions.
    pub(crate) fn trace_feedback(&self) -> &TraceFeedback {
        self.judge.trace_feedback()
    }

    /// Forwards each record to its owner, without waiting.
    #[must_use]
    pub fn forward(&self, batch: SubBatch) -> Vec<PendingAck> {
        let live = self.ownership.live();
        split_by_owner(batch, &live, self.own)
            .into_iter()
            .map(|(owner, sub_batch)| {
                let sub_batch = Arc::new(sub_batch);
                let accepted = if owner == self.own {
                    self.judge.enqueue(sub_batch.clone())
                } else {
                    self.metrics.sub_batches_forwarded.inc();
                    self.links.enqueue(owner, sub_batch.clone())
                };
                PendingAck { sub_batch, accepted }
            })
            .collect()
    }

    /// Waits until every sub-batch was accepted by its owner, including owners that changed meanwhile.
    pub async fn await_acks(&self, pending_acks: Vec<PendingAck>) {
        let mut pending = VecDeque::from(pending_acks);
        let mut pause = MIN_RETRY_PAUSE;
        while let Some(PendingAck { sub_batch, accepted }) = pending.pop_front() {
            let was_accepted = match accepted {
                Some(accepted) => accepted.await.is_ok(),
                None => false,
            };
            if was_accepted {
                continue;
            }
            self.ownership.changed_within(pause).await;
            pause = (pause * 2).min(MAX_RETRY_PAUSE);
            self.metrics.sub_batches_rerouted.inc();
            pending.extend(self.forward(Arc::unwrap_or_clone(sub_batch)));
        }
    }
}

/// Splits a batch by the owners of its records. If no coordinator is known to be live, this one owns them. The
/// others get the account names in a record, so that each counts those of the whole fleet.
fn split_by_owner(batch: SubBatch, live: &[NodeId], own: NodeId) -> Vec<(NodeId, SubBatch)> {
    if let ([] | [_], false) = (live, batch.records.is_empty()) {
        return vec![(live.first().copied().unwrap_or(own), batch)];
    }
    let owner = |record: &EvidenceRecord| shard::owner(&record.subject, live).unwrap_or(own);
    let SubBatch { sensor, epoch, sequence, trace, records } = batch;
    let mut by_owner: BTreeMap<NodeId, Vec<EvidenceRecord>> = BTreeMap::new();
    for record in records {
        let owner = owner(&record);
        if let Some(names) = record.names() {
            for other in live.iter().filter(|node| **node != owner) {
                by_owner.entry(*other).or_default().push(names.clone());
            }
        }
        by_owner.entry(owner).or_default().push(record);
    }
    by_owner
        .into_iter()
        .map(|(owner, records)| {
            (owner, SubBatch { sensor: sensor.clone(), epoch, sequence, trace: trace.clone(), records })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        balance::{Class, CommonName, Entry},
        subject::Subject,
        time::Timestamp,
        trace::TraceParent,
    };
    use std::net::{IpAddr, Ipv4Addr};

    #[test]
    fn every_judge_learns_the_names_that_are_refused() {
        let at = Timestamp::from_secs(1);
        let mut record = EvidenceRecord::new(Subject::Source([203, 0, 113, 7].into()), at, at);
        let object = CommonName::of_digest(7).object(0);
        for class in [Class::Name, Class::Password] {
            record.count_entry(Entry { class, port: 22, object, count: 1 });
        }
        let owner = shard::owner(&record.subject, &[1, 2, 3]);
        let records = vec![record];
        let batch =
            SubBatch { sensor: "s".into(), epoch: 1, sequence: 2, trace: TraceParent::default(), records };
        let sub_batches = split_by_owner(batch, &[1, 2, 3], 1);
        assert_eq!(sub_batches.len(), 3);
        for (node, sub_batch) in sub_batches {
            let classes = Vec::from_iter(sub_batch.records[0].entries.iter().map(|entry| entry.class));
            let expected: &[Class] =
                if Some(node) == owner { &[Class::Name, Class::Password] } else { &[Class::FailedName] };
            assert_eq!(classes, expected);
        }
    }

    #[test]
    fn every_record_goes_to_exactly_one_owner() {
        let at = Timestamp::from_secs(1);
        let records: Vec<_> = (0..100u32)
            .map(|i| Subject::Source(IpAddr::V4(Ipv4Addr::from(0x0a00_0000 + (i << 8)))))
            .map(|subject| EvidenceRecord::new(subject, at, at))
            .collect();
        let batch =
            SubBatch { sensor: "s".into(), epoch: 1, sequence: 2, trace: TraceParent::default(), records };
        let sub_batches = split_by_owner(batch.clone(), &[1, 2, 3], 1);
        assert_eq!(sub_batches.iter().map(|(owner, _)| *owner).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!(sub_batches.iter().map(|(_, sub_batch)| sub_batch.records.len()).sum::<usize>(), 100);
        for (owner, sub_batch) in &sub_batches {
            assert!(sub_batch.records.iter().all(|r| shard::owner(&r.subject, &[1, 2, 3]) == Some(*owner)));
        }
        assert_eq!(split_by_owner(batch.clone(), &[], 7), [(7, batch.clone())]);
        assert_eq!(split_by_owner(batch.clone(), &[2], 7), [(2, batch)]);
    }
}
