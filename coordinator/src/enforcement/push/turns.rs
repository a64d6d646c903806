//! Limits the number of responders that read a snapshot or a large delta at the same time.

use super::feed::NextPush;
use netguard_cluster::raft::RevisionChanges;
use netguard_proto::v1;
use std::{pin::pin, sync::Arc, time::Duration};
use tokio::{
    sync::{Semaphore, SemaphorePermit, mpsc},
    time::timeout,
};
use tonic::Status;

const READERS: usize = 8;
/// The length of a turn. A slower reader continues without one, so that it does not hold up the others.
const TURN: Duration = Duration::from_secs(1);
/// Transfers of more entries need a turn. Packed, this number takes up to 128 KiB.
const MANY_ENTRIES: usize = 4_096;
/// How often a waiting responder gets a message. It gives up after 35 s without one.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// The queue to a responder. It allocates 32 slots at once, so its items are boxed.
pub(super) type Outbound = mpsc::Sender<Result<Box<v1::Push>, Status>>;

/// Deltas have their own turns, so that new responders do not delay decisions for the others.
#[derive(Debug)]
pub(super) struct Turns {
    snapshots: Semaphore,
    deltas: Semaphore,
}

impl Default for Turns {
    fn default() -> Self {
        Self { snapshots: Semaphore::new(READERS), deltas: Semaphore::new(READERS) }
    }
}

impl Turns {
    /// Returns the turns for a push, or `None` if it is small.
    pub(super) fn needed_for(&self, next: &NextPush) -> Option<&Semaphore> {
        match next {
            NextPush::Snapshot(ledger) => {
                let entries = ledger.decision_count().saturating_sub(ledger.simulated_count());
                (entries + ledger.never_block().len() > MANY_ENTRIES).then_some(&self.snapshots)
            }
            NextPush::Deltas(revisions) => has_many_changes(revisions).then_some(&self.deltas),
            _ => None,
        }
    }
}

fn has_many_changes(revisions: &[Arc<RevisionChanges>]) -> bool {
    revisions.iter().map(|revision| revision.changes.len()).sum::<usize>() > MANY_ENTRIES
}

/// Waits for a turn, in the order of arrival, and keeps the responder's stream alive meanwhile.
pub(super) async fn wait_for_turn<'a>(
    turns: &'a Semaphore,
    outbound: &Outbound,
) -> Option<SemaphorePermit<'a>> {
    let mut turn = pin!(turns.acquire());
    loop {
        if let Ok(turn) = timeout(KEEP_ALIVE, &mut turn).await {
            return turn.ok();
        }
        // If the queue is full, the responder has enough to read.
        let _ = outbound.try_send(Ok(Box::new(v1::Push { waiting: true, ..v1::Push::default() })));
    }
}

/// Runs a transfer, and ends its turn when it is complete or has taken too long.
pub(super) async fn in_turn<T>(turn: Option<SemaphorePermit<'_>>, transfer: impl Future<Output = T>) -> T {
    let mut transfer = pin!(transfer);
    if let Some(_turn) = turn
        && let Ok(outcome) = timeout(TURN, &mut transfer).await
    {
        return outcome;
    }
    transfer.await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_ninth_reader_waits_and_gets_a_message_every_ten_seconds() {
        let (turns, (outbound, pushes)) = (Turns::default(), mpsc::channel(8));
        let others = turns.snapshots.try_acquire_many(8).unwrap();
        let mut ninth = pin!(wait_for_turn(&turns.snapshots, &outbound));
        assert!(timeout(Duration::from_secs(65), &mut ninth).await.is_err());
        assert_eq!(pushes.len(), 6);
        drop(others);
        assert!(ninth.await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_reader_continues_without_its_turn() {
        let turns = Semaphore::new(1);
        let transfer = async {
            let at_first = turns.available_permits();
            tokio::time::sleep(TURN * 2).await;
            (at_first, turns.available_permits())
        };
        assert_eq!(in_turn(turns.try_acquire().ok(), transfer).await, (0, 1));
    }
}
