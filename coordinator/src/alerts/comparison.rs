//! Compares the alerts with the current state, while events are recorded: it has to query every coordinator, and one that is
//! dead answers late.

use super::current::CurrentState;
use netguard_cluster::{raft::Consensus, wall_clock};
use netguard_core::alert::{AlertChange, lifted};
use netguard_daemon::ticks;
use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{sync::mpsc, task::spawn_blocking, time::sleep_until};
use tokio_util::task::AbortOnDropHandle;

/// Interval at which alerts are compared with the current state.
const INTERVAL: Duration = Duration::from_secs(15);
/// The interval for the only coordinator of a cluster, which has to query no other one.
const INTERVAL_ALONE: Duration = Duration::from_secs(3);

/// A comparison that runs until this is dropped.
#[derive(Debug)]
pub(super) struct Comparison {
    changes: mpsc::Receiver<Vec<AlertChange>>,
    /// Whether decisions may have ended before their time.
    has_lifted: Arc<AtomicBool>,
    _task: AbortOnDropHandle<()>,
}

impl Comparison {
    pub(super) fn start(consensus: Consensus, current: CurrentState) -> Self {
        // Decisions may have ended while there was no leader.
        let has_lifted = Arc::new(AtomicBool::new(true));
        let (sender, changes) = mpsc::channel(1);
        let task = tokio::spawn(compare(consensus, current, has_lifted.clone(), sender));
        Self { changes, has_lifted, _task: AbortOnDropHandle::new(task) }
    }

    /// Returns changes without an event: for agents and coordinators that were away for too long, and for problems that
    /// ended.
    pub(super) async fn changes(&mut self) -> Vec<AlertChange> {
        match self.changes.recv().await {
            Some(changes) => changes,
            // The task has failed, which is in the log. Events still cause alerts.
            None => pending().await,
        }
    }

    /// Makes the next comparison search for alerts whose decisions were all lifted.
    pub(super) fn search_lifted(&self) {
        self.has_lifted.store(true, Relaxed);
    }
}

async fn compare(
    consensus: Consensus,
    mut current: CurrentState,
    has_lifted: Arc<AtomicBool>,
    sender: mpsc::Sender<Vec<AlertChange>>,
) {
    loop {
        let is_alone = consensus.cluster().borrow().addresses.len() <= 1;
        let next_at = ticks::after(if is_alone { INTERVAL_ALONE } else { INTERVAL });
        let mut changes = current.changes().await;
        if has_lifted.swap(false, Relaxed) {
            let (ledger, now) = (consensus.ledger(), wall_clock::now());
            // The ledger may have hundreds of thousands of decisions.
            let found = spawn_blocking(move || lifted(ledger.alerts(), ledger.decisions(), now));
            changes.extend(found.await.unwrap_or_default());
        }
        if sender.send(changes).await.is_err() {
            return;
        }
        sleep_until(next_at).await;
    }
}
