//! Emits events and gives them to readers.

use super::{
    host_summaries::{HostSummaries, SUMMARY_INTERVAL, is_large_fleet},
    located::located,
};
use crate::{
    history::{Cursor, EmittedEvent, History, Record},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    event::{Event, EventContext, EventId, EventRecord},
    shard::NodeId,
};
use netguard_intel::Locations;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{RwLock, watch};

/// The most events that are held after a start: a quarter of those that the history keeps in memory.
const MAX_HELD: usize = 8_192;

/// Emits events and serves them to readers. Clones share the same stream.
#[derive(Debug, Clone)]
pub struct EventHub {
    pub(super) shared: Arc<HubState>,
}

#[derive(Debug)]
pub(super) struct HubState {
    pub(super) consensus: Consensus,
    pub(super) node: NodeId,
    /// Grows with each start of this coordinator, so that its events are ordered.
    pub(super) epoch: u32,
    pub(super) history: History,
    pub(super) locations: Locations,
    /// The log entry up to which the events are in the history.
    pub(super) recorded: watch::Sender<u64>,
    pub(super) copying: Copying,
    summaries: Mutex<HostSummaries>,
    /// New events of this coordinator, while those of its last start are [fetched](super::unstored).
    held: Mutex<Option<Vec<EventRecord>>>,
    pub(super) metrics: PipelineMetrics,
}

/// Stops the exchange of new local events while older ones are copied, since each coordinator's events have to be
/// recorded in their order.
#[derive(Debug, Default)]
pub(super) struct Copying {
    pub(super) is_active: watch::Sender<bool>,
    /// Shared by all connections from which new events are received.
    pub(super) connections: Arc<RwLock<()>>,
}

impl EventHub {
    pub(super) fn new(
        consensus: Consensus,
        history: History,
        locations: Locations,
        metrics: PipelineMetrics,
    ) -> Self {
        let node = consensus.node_id();
        let Cursor { log, local } = history.end().before;
        // The history can be newer than the count of starts, or be lost.
        let earlier = local.get(&node).map_or(0, |last| last.epoch);
        let epoch = consensus.start_count().max(earlier.saturating_add(1));
        let recorded = watch::Sender::new(log.last_whole_entry());
        consensus.pace_steps_by(recorded.subscribe());
        let shared = HubState {
            consensus,
            node,
            epoch,
            history,
            locations,
            recorded,
            copying: Copying::default(),
            summaries: Mutex::default(),
            held: Mutex::new((epoch > 1).then(Vec::new)),
            metrics,
        };
        Self { shared: Arc::new(shared) }
    }

    /// Returns the databases from which events get their countries and networks.
    pub(crate) fn locations(&self) -> &Locations {
        &self.shared.locations
    }

    /// Emits an event that this coordinator observed.
    pub(crate) fn emit(&self, event: Event) {
        self.emit_with(EventContext::default(), event);
    }

    /// Emits an event that belongs to a trace or a revision.
    pub(super) fn emit_with(&self, context: EventContext, event: Event) {
        let context = EventContext { coordinator: Some(self.shared.node), ..context };
        let record = located(EventRecord::new(now(), context, event), self.locations());
        if is_large_fleet(&self.shared.consensus, &self.shared.metrics) && !self.summaries().admit(&record) {
            return;
        }
        let mut held = self.held();
        match held.as_mut().filter(|held| held.len() < MAX_HELD) {
            Some(held) => held.push(record),
            None => held.take().into_iter().flatten().chain([record]).for_each(|it| self.record_own(it)),
        }
    }

    pub(super) fn is_holding(&self) -> bool {
        self.held().is_some()
    }

    /// Records the held events, and all later ones at once.
    pub(super) fn release_held(&self) {
        let mut held = self.held();
        held.take().into_iter().flatten().for_each(|record| self.record_own(record));
    }

    fn held(&self) -> MutexGuard<'_, Option<Vec<EventRecord>>> {
        self.shared.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record_own(&self, record: EventRecord) {
        let HubState { node, epoch, .. } = *self.shared;
        self.shared.history.add(|end| {
            let last = end.local.get(&node).filter(|last| last.epoch == epoch);
            let sequence = last.map_or(0, |last| last.sequence) + 1;
            let id = EventId::Local { node, epoch, sequence };
            Some(Record::new(EmittedEvent::new(Some(id), record), now()))
        });
    }

    pub(super) async fn emit_summaries_regularly(self) {
        loop {
            tokio::time::sleep(SUMMARY_INTERVAL).await;
            self.emit_summaries();
        }
    }

    fn emit_summaries(&self) {
        let summaries = std::mem::take(&mut *self.summaries());
        summaries.into_events().for_each(|event| self.emit(event));
    }

    fn summaries(&self) -> MutexGuard<'_, HostSummaries> {
        self.shared.summaries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an event of another coordinator, unless it is in the history. One without an id is always recorded.
    pub(super) fn record_copy(&self, event: EmittedEvent) {
        self.shared.history.add(|end| {
            let is_known = event.id().is_some_and(|id| end.covers(id));
            (!is_known).then(|| Record::new(event, now()))
        });
    }

    /// Returns the position behind all events that have happened.
    pub(super) fn position(&self) -> Cursor {
        self.shared.history.end().before
    }

    pub(crate) fn history(&self) -> &History {
        &self.shared.history
    }

    /// Waits until the history has the events of all log entries that were applied here.
    pub(crate) async fn wait_until_recorded(&self) {
        let applied = self.shared.consensus.applied().borrow().log_index;
        // The sender is a part of this hub, so there is no error.
        let _ = self.shared.recorded.subscribe().wait_for(|recorded| *recorded >= applied).await;
    }

    /// Waits until all events are on the disk, or until there is no disk for them.
    pub async fn flush(&self) {
        self.release_held();
        self.emit_summaries();
        self.shared.history.flush().await;
    }
}
