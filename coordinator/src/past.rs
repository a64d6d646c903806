//! The index of the history, from which past decisions are counted and listed (`netguard_report`).
//!
//! Invariants: it is derived from the history at each start, and has no stored format; nothing else depends on it; one task
//! changes it, and neither that nor a query runs on a thread that serves requests.
//!
//! * `indexer` adds records of the history to it; `file` takes the rows for which memory has no room
//! * `intel` has what campaigns and lists of matches need, `sessions` the sessions at decoys, and `latencies` the times to decisions

mod file;
mod indexer;
mod intel;
mod latencies;
mod sessions;

pub(crate) use intel::PastIntel;

use crate::events::EventHub;
use indexer::{Indexer, body_of};
use netguard_cluster::store::run_blocking;
use netguard_core::event::DecisionEvent;
use netguard_daemon::ticks;
use netguard_report::Index;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, PoisonError, RwLock},
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    task::{JoinError, yield_now},
    time::{timeout, timeout_at},
};
use tokio_util::sync::CancellationToken;

/// The pause after which new records are added, unless a query needs them earlier.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long a query waits until the index has all events, which takes longer only after a start with a long history.
const PATIENCE: Duration = Duration::from_secs(3);

/// Clones share the same index.
#[derive(Debug, Clone)]
pub(crate) struct Past {
    events: EventHub,
    indexer: Arc<RwLock<Indexer>>,
    /// The number of the first record that is not in the index.
    next: watch::Sender<u64>,
    wanted: Arc<Notify>,
}

impl Past {
    /// Builds the index, and keeps it up to date until `stop`.
    pub(crate) fn start(events: EventHub, stop: CancellationToken) -> Self {
        let indexer = Arc::new(RwLock::new(Indexer::new(events.history(), events.locations())));
        let past = Self { events, indexer, next: watch::Sender::new(0), wanted: Arc::default() };
        tokio::spawn(stop.run_until_cancelled_owned(past.clone().follow()));
        past
    }

    /// Adds all records of the history. Ends only with the runtime.
    async fn follow(self) -> Result<(), JoinError> {
        let (history, locations) = (self.events.history(), self.events.locations());
        let has_locations = || !locations.source().credit.is_empty();
        let (mut reader, mut had_locations, mut known_first) = (history.reader(1), has_locations(), 1);
        loop {
            if !had_locations && has_locations() {
                // The first database gives all earlier decisions their countries and networks.
                self.next.send_replace(0);
                let empty = Indexer::new(history, locations);
                self.change(move |indexer| *indexer = empty).await?;
                (reader, had_locations, known_first) = (history.reader(1), true, 1);
            }
            let (first, end) = (history.first(), history.end().next);
            if first > known_first {
                let begins_at = history.begins_at();
                self.change(move |indexer| indexer.forget_before(first, begins_at)).await?;
                reader.skip_to(first);
                known_first = first;
            }
            if reader.next() < end {
                let read = reader.read().await;
                let number = reader.next() - read.records.len() as u64;
                self.change(move |indexer| indexer.add(number, &read)).await?;
            }
            self.next.send_replace(reader.next());
            if reader.next() >= end {
                let _ = timeout_at(ticks::after(INTERVAL), self.wanted.notified()).await;
            }
        }
    }

    async fn change(&self, change: impl FnOnce(&mut Indexer) + Send + 'static) -> Result<(), JoinError> {
        let indexer = Arc::clone(&self.indexer);
        run_blocking(move || {
            let mut indexer = indexer.write().unwrap_or_else(PoisonError::into_inner);
            change(&mut indexer);
        })
        .await
    }

    /// Waits, for a limited time, until the index has everything that has happened here. Returns whether it has.
    pub(crate) async fn catch_up(&self) -> bool {
        let caught_up = async {
            self.events.wait_until_recorded().await;
            let end = self.events.history().end().next;
            self.wanted.notify_one();
            // This has the sender, so there is no error.
            let _ = self.next.subscribe().wait_for(|next| *next >= end).await;
        };
        timeout(PATIENCE, caught_up).await.is_ok()
    }

    /// Runs a query.
    ///
    /// Errors: the coordinator is stopping.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Index, &PastIntel) -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let indexer = Arc::clone(&self.indexer);
        run_blocking(move || {
            let indexer = indexer.read().unwrap_or_else(PoisonError::into_inner);
            query(&indexer.index, &indexer.intel)
        })
        .await
    }

    /// Returns the `decision` events with these numbers, as far as the history still has them.
    pub(crate) async fn decision_events(&self, numbers: BTreeSet<u64>) -> BTreeMap<u64, DecisionEvent> {
        let (mut reader, mut records, mut found) =
            (self.events.history().reader(0), Vec::new(), BTreeMap::new());
        for number in numbers {
            if number >= reader.next() {
                reader.skip_to(number);
                records = reader.read().await.records;
                // What is in memory is read without waiting.
                yield_now().await;
            }
            let place = number.checked_sub(reader.next() - records.len() as u64);
            let record = place.and_then(|place| records.get(usize::try_from(place).ok()?));
            if let Some(event) = record.and_then(|record| body_of(record.event.as_deref()?)) {
                found.insert(number, event);
            }
        }
        found
    }
}
