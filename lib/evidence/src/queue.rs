//! The queue for programs that only send records.

use crate::{clock::now, update::UplinkUpdate};
use netguard_core::evidence::EvidenceRecord;
use netguard_daemon::metrics::DropCounters;
use netguard_proto::v1;
use std::{
    net::IpAddr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio::sync::{mpsc, oneshot};

/// Most updates in the queue. The uplink takes them within milliseconds, even while no coordinator can be reached.
const CAPACITY: usize = 64;
/// Identifies the queue among the senders of updates. Capture threads are numbered from 0.
const QUEUE_NUMBER: usize = usize::MAX - 1;

/// The sending end of a producer's queue. Clones share it.
#[derive(Debug, Clone)]
pub struct EvidenceQueue {
    updates: mpsc::Sender<UplinkUpdate>,
    dropped: DropCounters,
    /// Number of records that were dropped since the last update. The next update reports them.
    unreported: Arc<AtomicU64>,
    /// Hosts that the next update reports.
    log_hosts: Arc<Mutex<Vec<IpAddr>>>,
}

/// The reason why records were not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QueueError {
    #[error("the queue to the coordinators is full; the records were dropped and counted")]
    Full,
    #[error("the connection to the coordinators has been stopped")]
    Stopped,
}

/// The records were dropped before the cluster had them: no coordinator could be reached for too long, or the
/// producer was stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("evidence was dropped before a coordinator acknowledged it")]
pub struct NotAcknowledged;

/// A receipt for the records of one call. It completes when the cluster has them.
#[derive(Debug)]
pub struct Receipt(oneshot::Receiver<()>);

impl Receipt {
    /// Waits until the judges have the records. After that, a program that reads a file can store its position.
    ///
    /// Errors: [`NotAcknowledged`].
    pub async fn acknowledged(mut self) -> Result<(), NotAcknowledged> {
        self.wait().await
    }

    /// As [`Self::acknowledged`]. Can be called again if it was cancelled, but not after it has completed.
    ///
    /// Errors: [`NotAcknowledged`].
    pub async fn wait(&mut self) -> Result<(), NotAcknowledged> {
        (&mut self.0).await.map_err(|_| NotAcknowledged)
    }
}

impl EvidenceQueue {
    /// Creates a queue. Its receiving end is for [`Producer::start`](crate::Producer::start).
    #[must_use]
    pub fn new(dropped: DropCounters) -> (Self, mpsc::Receiver<UplinkUpdate>) {
        let (updates, received) = mpsc::channel(CAPACITY);
        (Self::beside(updates, dropped), received)
    }

    /// Creates a queue for a program whose other threads send updates to the same uplink.
    #[must_use]
    pub fn beside(updates: mpsc::Sender<UplinkUpdate>, dropped: DropCounters) -> Self {
        Self { updates, dropped, unreported: Arc::default(), log_hosts: Arc::default() }
    }

    /// Reports another host whose logs the program receives, so that an admin can accept evidence about it.
    pub fn add_log_host(&self, host: IpAddr) {
        self.log_hosts.lock().unwrap_or_else(PoisonError::into_inner).push(host);
    }

    /// Sends records, and waits while the queue is full. They are not spooled: the caller keeps them until its receipt.
    ///
    /// Errors: [`QueueError::Stopped`].
    pub async fn send(&self, records: Vec<EvidenceRecord>) -> Result<Receipt, QueueError> {
        self.send_with(records, Vec::new()).await
    }

    /// As [`Self::send`], with events.
    ///
    /// Errors: [`QueueError::Stopped`].
    pub async fn send_with(
        &self,
        records: Vec<EvidenceRecord>,
        events: Vec<v1::AgentEvent>,
    ) -> Result<Receipt, QueueError> {
        let permit = self.updates.reserve().await.map_err(|_| QueueError::Stopped)?;
        let (receipt, acknowledged) = oneshot::channel();
        permit.send(UplinkUpdate { events, receipt: Some(receipt), ..self.update(records) });
        Ok(Receipt(acknowledged))
    }

    /// Sends records if the queue has space. For threads that must not wait. Other records are dropped, counted and
    /// reported to the cluster.
    ///
    /// Errors: [`QueueError`].
    pub fn try_send(&self, records: Vec<EvidenceRecord>) -> Result<(), QueueError> {
        self.try_send_with(records, Vec::new())
    }

    /// As [`Self::try_send`], with events.
    ///
    /// Errors: [`QueueError`].
    pub fn try_send_with(
        &self,
        records: Vec<EvidenceRecord>,
        events: Vec<v1::AgentEvent>,
    ) -> Result<(), QueueError> {
        match self.updates.try_reserve() {
            Ok(permit) => {
                permit.send(UplinkUpdate { events, ..self.update(records) });
                Ok(())
            }
            Err(mpsc::error::TrySendError::Full(())) => {
                let lost = u64::try_from(records.len() + events.len()).unwrap_or(u64::MAX);
                self.dropped.count_many("uplink", "queue_full", lost);
                self.unreported.fetch_add(lost, Ordering::Relaxed);
                Err(QueueError::Full)
            }
            Err(mpsc::error::TrySendError::Closed(())) => Err(QueueError::Stopped),
        }
    }

    fn update(&self, records: Vec<EvidenceRecord>) -> UplinkUpdate {
        let lost = self.unreported.swap(0, Ordering::Relaxed);
        UplinkUpdate {
            at: now(),
            records,
            losses: if lost > 0 { vec![("uplink.queue_full", lost)] } else { Vec::new() },
            thread: QUEUE_NUMBER,
            log_hosts: std::mem::take(&mut *self.log_hosts.lock().unwrap_or_else(PoisonError::into_inner)),
            ..UplinkUpdate::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{subject::Subject, time::Timestamp};
    use std::net::Ipv4Addr;

    fn record() -> EvidenceRecord {
        let at = Timestamp::from_secs(1);
        EvidenceRecord::new(Subject::Source(Ipv4Addr::LOCALHOST.into()), at, at)
    }

    #[tokio::test]
    async fn records_that_do_not_fit_are_counted_and_reported_with_the_next_ones() {
        let dropped = DropCounters::unregistered();
        let (queue, mut received) = EvidenceQueue::new(dropped.clone());
        for _ in 0..CAPACITY {
            queue.try_send(vec![record()]).unwrap();
        }
        assert_eq!(queue.try_send(vec![record(), record()]).unwrap_err(), QueueError::Full);
        assert_eq!(dropped.get("uplink", "queue_full"), 2);
        for _ in 0..CAPACITY {
            assert!(received.recv().await.unwrap().losses.is_empty());
        }
        let receipt = queue.send(vec![record()]).await.unwrap();
        assert_eq!(received.recv().await.unwrap().losses, [("uplink.queue_full", 2)]);
        assert_eq!(receipt.acknowledged().await, Err(NotAcknowledged), "its update was dropped");
        drop(received);
        assert_eq!(queue.send(vec![record()]).await.unwrap_err(), QueueError::Stopped);
        assert_eq!(queue.try_send(vec![record()]).unwrap_err(), QueueError::Stopped);
    }
}
