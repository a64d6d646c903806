//! Publishes the ledger to all subscribers: at once after a pause, and in a large fleet otherwise in ticks.
//!
//! Subscribers read the ledger of the last tick, not the newest one. So they pass through the same revisions, and
//! share the encoded messages between them.

use super::{feed::RevisionSource, snapshot_messages::snapshot_messages};
use crate::{events::is_large_fleet, pipeline_metrics::PipelineMetrics};
use netguard_cluster::raft::{Consensus, RevisionChanges};
use netguard_ledger::Ledger;
use netguard_proto::v1::push;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// A push and its report cost about 55 µs, so that they take a quarter of a tick.
const PAUSE_PER_SUBSCRIBER: Duration = Duration::from_micros(225);
const MAX_PAUSE: Duration = Duration::from_millis(750);
/// The most revisions from which the delta to a tick is kept. Nearly all subscribers are at the tick before.
const MAX_SHARED_DELTAS: usize = 16;

/// A state of the ledger, with the messages that lead to it.
#[derive(Debug)]
pub(super) struct Tick {
    consensus: Consensus,
    pub(super) ledger: Arc<Ledger>,
    /// The shortest time until the next tick; zero in a small fleet.
    pub(super) pause: Duration,
    snapshot: OnceLock<Arc<[push::Of]>>,
    deltas: Mutex<BTreeMap<u64, Arc<[push::Of]>>>,
}

impl Tick {
    /// Publishes ticks until `stop`.
    pub(super) fn start(
        consensus: Consensus,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> watch::Receiver<Arc<Self>> {
        let mut applied = consensus.applied();
        let (sender, ticks) = watch::channel(Self::now(&consensus, &metrics));
        tokio::spawn(stop.run_until_cancelled_owned(async move {
            while applied.changed().await.is_ok() {
                let tick = Self::now(&consensus, &metrics);
                if tick.position() == sender.borrow().position() {
                    continue;
                }
                let pause = tick.pause;
                sender.send_replace(tick);
                if !pause.is_zero() {
                    tokio::time::sleep(pause).await;
                }
            }
        }));
        ticks
    }

    fn now(consensus: &Consensus, metrics: &PipelineMetrics) -> Arc<Self> {
        Arc::new(Self {
            consensus: consensus.clone(),
            ledger: consensus.ledger(),
            pause: pause(consensus, metrics),
            snapshot: OnceLock::new(),
            deltas: Mutex::default(),
        })
    }

    /// Returns what changes whenever a log entry concerns responders.
    fn position(&self) -> (&str, u64, u64) {
        (self.ledger.id(), self.ledger.revision(), self.ledger.clock_set_at())
    }

    /// Returns the packed snapshot, which the first caller encodes.
    pub(super) fn snapshot(&self) -> Arc<[push::Of]> {
        self.snapshot.get_or_init(|| snapshot_messages(&self.ledger).collect()).clone()
    }

    /// Returns the packed delta from revision `previous`. Only the first caller's `encode` runs.
    pub(super) fn delta(&self, previous: u64, encode: impl FnOnce() -> Arc<[push::Of]>) -> Arc<[push::Of]> {
        let mut deltas = self.deltas.lock().unwrap_or_else(PoisonError::into_inner);
        let messages = deltas.entry(previous).or_insert_with(encode).clone();
        if deltas.len() > MAX_SHARED_DELTAS {
            deltas.pop_first();
        }
        messages
    }
}

/// Returns the shortest time between two ticks for the present fleet.
pub(super) fn pause(consensus: &Consensus, metrics: &PipelineMetrics) -> Duration {
    let subscribers = u32::try_from(metrics.responders_connected.get()).unwrap_or_default();
    let paced = if is_large_fleet(consensus, metrics) { subscribers } else { 0 };
    (PAUSE_PER_SUBSCRIBER * paced).min(MAX_PAUSE)
}

impl RevisionSource for Tick {
    fn ledger(&self) -> Arc<Ledger> {
        self.ledger.clone()
    }

    fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>> {
        let mut changes = self.consensus.changes_after(revision)?;
        changes.truncate(changes.partition_point(|changes| changes.revision <= self.ledger.revision()));
        Some(changes)
    }
}
