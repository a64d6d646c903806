//! Acknowledges a sensor's batches once the judges have them, and returns their credit.

use super::{IngestState, Outbound, window::PendingBatch};
use crate::{enforcement::agents::Connection, evidence::ingest::credits::gather_ms};
use netguard_proto::v1::{self, sensor_instruction::Of};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, mpsc};

/// Runs until the last batch is acknowledged. `settled` comes from the hello.
pub(super) async fn acknowledge(
    shared: &IngestState,
    connection: &Connection,
    settled: u64,
    pending: mpsc::Receiver<Box<PendingBatch>>,
    outbound: &Outbound,
) {
    let acks = Acknowledgements::default();
    let following = acks.follow(shared, connection, settled, pending);
    tokio::join!(biased; following, acks.send_credits(shared, outbound));
}

#[derive(Debug, Default)]
struct Progress {
    /// The next acknowledgement.
    credit: v1::Credit,
    /// The cost of all batches that the judges have.
    cost: u64,
    has_ended: bool,
}

/// The acknowledgements of one stream. One covers all batches that were accepted since the last.
#[derive(Debug, Default)]
struct Acknowledgements {
    progress: Mutex<Progress>,
    changed: Notify,
}

impl Acknowledgements {
    /// Follows the batches in the order of their arrival. Those up to `settled` were acknowledged on an earlier stream.
    async fn follow(
        &self,
        shared: &IngestState,
        connection: &Connection,
        settled: u64,
        mut pending: mpsc::Receiver<Box<PendingBatch>>,
    ) {
        self.progress().credit.acknowledged = settled;
        while let Some(batch) = pending.recv().await {
            let PendingBatch { outcome, pending_acks, permits } = *batch;
            Box::pin(shared.router.await_acks(pending_acks)).await;
            drop(permits);
            let Progress { credit, cost, .. } = &mut *self.progress();
            *cost += outcome.cost;
            credit.batches += 1;
            if outcome.sequence > credit.acknowledged {
                credit.acknowledged = outcome.sequence;
                credit.judged += outcome.judged;
                credit.quarantined += outcome.quarantined;
                credit.network_not_accepted += outcome.network_not_accepted;
            }
            connection.record_acknowledged(credit.acknowledged);
            self.changed.notify_one();
        }
        self.progress().has_ended = true;
        self.changed.notify_one();
    }

    /// Sends them with credit, and with the owners whenever those have changed, up to the last batch.
    async fn send_credits(&self, shared: &IngestState, outbound: &Outbound) {
        let (mut owners, mut limit, mut reported) = (shared.ownership.owners(), 0, 0);
        owners.mark_changed();
        while !self.is_complete(reported) {
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                Ok(()) = owners.changed() => owners.mark_changed(),
            }
            let (sensors, is_first) = (shared.sensors(), limit == 0);
            let window = shared.credits.window(sensors);
            let due = (self.progress().cost + window).saturating_sub(limit);
            if !is_first {
                shared.credits.take(due, sensors).await;
            }
            limit += due;
            let Ok(permit) = outbound.reserve().await else { return };
            let (mut credit, mut coordinators) =
                (v1::Credit { limit, window, gather_ms: gather_ms(sensors), ..self.take() }, Vec::new());
            if owners.has_changed().unwrap_or(false) {
                let live = owners.borrow_and_update().clone();
                credit.owners =
                    live.iter().map(|&(node, incarnation)| v1::Owner { node, incarnation }).collect();
                coordinators = shared.cluster.borrow().agent_addresses();
                shared.metrics.resend_requests.inc_by(u64::from(!is_first));
            }
            reported = credit.batches;
            let of = Some(Of::Credit(credit));
            permit.send(Box::new(Ok(v1::SensorInstruction { of, coordinators, ..Default::default() })));
        }
    }

    fn is_complete(&self, reported: u64) -> bool {
        let progress = self.progress();
        progress.has_ended && progress.credit.batches == reported
    }

    fn take(&self) -> v1::Credit {
        let credit = &mut self.progress().credit;
        let next =
            v1::Credit { batches: credit.batches, acknowledged: credit.acknowledged, ..Default::default() };
        std::mem::replace(credit, next)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
