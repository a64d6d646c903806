//! Sends evidence, and moves the positions of the logs forward once the cluster has it.
//!
//! Invariants: marks are committed in the order of their batches, and only after all evidence of these batches; evidence
//! that was dropped on its way is sent again; the number of waiting records is limited, so that logs are read only as
//! fast as the cluster accepts their evidence.

use crate::logs::position::{PositionMark, Positions};
use netguard_core::{evidence::EvidenceRecord, honeytoken::HoneytokenUse};
use netguard_evidence::{EvidenceQueue, QueueError, Receipt};
use netguard_proto::v1::AgentEvent;
use std::{collections::VecDeque, future::pending, net::IpAddr, time::Duration};
use tokio::time::{Instant, sleep_until};

/// Number of groups of records that may wait for an acknowledgement. Without a flood, they contain the evidence of some
/// seconds.
const MAX_GROUPS: usize = 64;
/// Number of records that may wait for an acknowledgement. They take about 7 MiB.
const MAX_RECORDS: usize = 4_096;
/// The pause before evidence that was dropped is sent again, so that a lack of memory does not keep a processor busy.
const RESEND_AFTER: Duration = Duration::from_millis(200);

/// Evidence on its way to the cluster.
#[derive(Debug)]
pub(super) struct Delivery {
    queue: EvidenceQueue,
    positions: Positions,
    waiting: VecDeque<SentGroup>,
}

/// Records that were sent together, until the cluster has them.
#[derive(Debug)]
struct SentGroup {
    state: GroupState,
    records: Vec<EvidenceRecord>,
    /// Committed when the cluster has the records, and those of all groups before.
    marks: Vec<PositionMark>,
    events: Vec<AgentEvent>,
}

#[derive(Debug)]
enum GroupState {
    Sent(Receipt),
    /// The group was dropped before the cluster had it, for instance because no coordinator could be reached for minutes.
    /// It is sent again at this time.
    Lost(Instant),
    Delivered,
}

impl Delivery {
    pub(super) fn new(queue: EvidenceQueue, positions: Positions) -> Self {
        Self { queue, positions, waiting: VecDeque::new() }
    }

    /// Whether more lines may be judged.
    pub(super) fn has_capacity(&self) -> bool {
        let records: usize = self.waiting.iter().map(|group| group.records.len()).sum();
        self.waiting.len() < MAX_GROUPS && records < MAX_RECORDS
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Names other hosts whose logs are received, so that an admin can accept evidence about them.
    ///
    /// Errors: as [`Self::send`].
    pub(super) async fn name_hosts(&self, hosts: Vec<IpAddr>) -> Result<(), QueueError> {
        hosts.into_iter().for_each(|host| self.queue.add_log_host(host));
        self.queue.send(Vec::new()).await.map(drop)
    }

    /// Sends uses of honeytokens as a group of their own.
    ///
    /// Errors: as [`Self::send`].
    pub(super) async fn report(&mut self, uses: Vec<HoneytokenUse>) -> Result<(), QueueError> {
        let events: Vec<AgentEvent> = uses.into_iter().map(Into::into).collect();
        if !events.is_empty() {
            let state = GroupState::Sent(self.queue.send_with(Vec::new(), events.clone()).await?);
            self.waiting.push_back(SentGroup { state, records: Vec::new(), marks: Vec::new(), events });
        }
        Ok(())
    }

    /// Sends groups of records, each of which has one record for each source. The marks are those of all batches whose
    /// evidence was sent before or is among these records.
    ///
    /// Errors: the connection to the cluster has been stopped.
    pub(super) async fn send(
        &mut self,
        groups: Vec<Vec<EvidenceRecord>>,
        marks: Vec<PositionMark>,
    ) -> Result<(), QueueError> {
        for records in groups {
            let receipt = self.queue.send(records.clone()).await?;
            self.waiting.push_back(SentGroup {
                state: GroupState::Sent(receipt),
                records,
                marks: Vec::new(),
                events: Vec::new(),
            });
        }
        match self.waiting.back_mut() {
            Some(last) => last.marks.extend(marks),
            None => marks.into_iter().for_each(|mark| self.positions.commit(mark)),
        }
        Ok(())
    }

    /// Waits until the next group is delivered, and commits its marks. Waits forever if there is none. May be cancelled.
    ///
    /// Errors: as [`Self::send`].
    pub(super) async fn deliver_next(&mut self) -> Result<(), QueueError> {
        loop {
            let Some(first) = self.waiting.front_mut() else { return pending().await };
            match &mut first.state {
                GroupState::Sent(receipt) => {
                    let is_delivered = receipt.wait().await.is_ok();
                    first.state = if is_delivered {
                        GroupState::Delivered
                    } else {
                        GroupState::Lost(Instant::now() + RESEND_AFTER)
                    };
                }
                GroupState::Lost(due) => {
                    sleep_until(*due).await;
                    let receipt = self.queue.send_with(first.records.clone(), first.events.clone()).await?;
                    first.state = GroupState::Sent(receipt);
                }
                GroupState::Delivered => {
                    let delivered = self.waiting.pop_front();
                    delivered
                        .into_iter()
                        .flat_map(|group| group.marks)
                        .for_each(|mark| self.positions.commit(mark));
                    self.positions.store_soon();
                    return Ok(());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{subject::Subject, time::Timestamp};
    use netguard_daemon::metrics::DropCounters;
    use tokio::sync::oneshot;

    fn records() -> Vec<EvidenceRecord> {
        let at = Timestamp::from_secs(1);
        vec![EvidenceRecord::new(Subject::Source([192, 0, 2, 1].into()), at, at)]
    }

    fn mark() -> (PositionMark, oneshot::Receiver<()>) {
        let (confirm, confirmed) = oneshot::channel();
        (PositionMark::Confirm(confirm), confirmed)
    }

    #[tokio::test]
    async fn a_position_moves_on_once_the_cluster_has_all_evidence_before_it() {
        let (queue, mut updates) = EvidenceQueue::new(DropCounters::unregistered());
        let mut delivery = Delivery::new(queue, Positions::in_memory());
        let (quiet, mut quiet_confirmed) = mark();
        delivery.send(Vec::new(), vec![quiet]).await.unwrap();
        assert_eq!(quiet_confirmed.try_recv(), Ok(()), "nothing was to be sent");

        let ((first, mut first_confirmed), (second, mut second_confirmed)) = (mark(), mark());
        delivery.send(vec![records(), records()], vec![first]).await.unwrap();
        delivery.send(Vec::new(), vec![second]).await.unwrap();
        let (one, other) = (updates.recv().await.unwrap(), updates.recv().await.unwrap());
        one.receipt.unwrap().send(()).unwrap();
        delivery.deliver_next().await.unwrap();
        assert!(first_confirmed.try_recv().is_err(), "the other half is missing");
        other.receipt.unwrap().send(()).unwrap();
        delivery.deliver_next().await.unwrap();
        assert_eq!([first_confirmed.try_recv(), second_confirmed.try_recv()], [Ok(()), Ok(())]);
        assert!(delivery.is_idle());
    }

    #[tokio::test]
    async fn a_flood_of_records_waits_in_bounded_memory() {
        let (queue, mut updates) = EvidenceQueue::new(DropCounters::unregistered());
        let mut delivery = Delivery::new(queue, Positions::in_memory());
        let flood: Vec<EvidenceRecord> = std::iter::repeat_with(records).take(1_000).flatten().collect();
        let mut sent = 0;
        while delivery.has_capacity() {
            delivery.send(vec![flood.clone()], Vec::new()).await.unwrap();
            sent += 1;
        }
        assert_eq!(sent, 5);
        updates.recv().await.unwrap().receipt.unwrap().send(()).unwrap();
        delivery.deliver_next().await.unwrap();
        assert!(delivery.has_capacity());
    }

    #[tokio::test]
    async fn evidence_that_was_dropped_is_sent_again() {
        let (queue, mut updates) = EvidenceQueue::new(DropCounters::unregistered());
        let mut delivery = Delivery::new(queue, Positions::in_memory());
        let (position, mut confirmed) = mark();
        delivery.send(vec![records()], vec![position]).await.unwrap();
        drop(updates.recv().await.unwrap());
        let again = async {
            let update = updates.recv().await.unwrap();
            assert_eq!(update.records, records());
            update.receipt.unwrap().send(()).unwrap();
        };
        let (delivered, ()) = tokio::join!(delivery.deliver_next(), again);
        delivered.unwrap();
        assert_eq!(confirmed.try_recv(), Ok(()));
        drop(updates);
        assert_eq!(delivery.send(vec![records()], Vec::new()).await, Err(QueueError::Stopped));
    }
}
