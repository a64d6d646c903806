//! A reader of the event stream gets every event once and in order, also when it changes coordinators, and every
//! decision is an event.

use crate::simulate::cluster::Cluster;
use netguard_coordinator::{
    events::{EventStream, WatchedEvent},
    history::Cursor,
};
use netguard_core::{
    decision::DecisionId,
    event::{Event, EventId},
    shard::NodeId,
};
use netguard_ledger::Ledger;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::sync::mpsc::error::TryRecvError;

const READERS: usize = 3;
/// Longest time after which a reader connects to another coordinator.
const MAX_STAY: Duration = Duration::from_secs(3);

/// Readers that continue at their cursors, as `netguard-admin watch` and the relay do.
#[derive(Debug, Default)]
pub(in crate::simulate) struct EventReaders {
    readers: [Reader; READERS],
    /// The decisions that any reader has got an event about.
    decisions: BTreeSet<DecisionId>,
}

#[derive(Debug, Default)]
struct Reader {
    stream: Option<EventStream>,
    leaves_at: Duration,
    /// The text of the position after the last event. It is empty before the first.
    cursor: String,
    /// All events of the log that it has got.
    replicated: BTreeSet<EventId>,
    /// The last event that each coordinator observed itself.
    local: BTreeMap<NodeId, EventId>,
}

impl EventReaders {
    /// Takes the events that have arrived, and lets readers connect again if necessary.
    ///
    /// Errors: a reader got an event twice, or too late, or misses some.
    pub(in crate::simulate) fn step(&mut self, cluster: &mut Cluster) -> Result<(), String> {
        for reader in &mut self.readers {
            if cluster.now >= reader.leaves_at {
                reader.stream = None;
            }
            while let Some(stream) = &mut reader.stream {
                match stream.try_next() {
                    Ok(watched) => {
                        reader.receive(&watched)?;
                        self.decisions.extend(decision_of(&watched));
                    }
                    Err(TryRecvError::Empty) => break,
                    // The coordinator has lost its power.
                    Err(TryRecvError::Disconnected) => reader.stream = None,
                }
            }
            if reader.stream.is_none() {
                reader.connect(cluster)?;
            }
        }
        Ok(())
    }

    /// Checks that all readers have the same events of the log. Returns `None` until each of them has the last one, and
    /// there was one about each decision in the ledger.
    pub(in crate::simulate) fn compare(&self, ledger: &Ledger) -> Option<Result<(), String>> {
        let last = self.readers.iter().filter_map(|reader| reader.replicated.last()).max()?;
        let has_arrived = self.readers.iter().all(|reader| reader.replicated.last() == Some(last))
            && ledger.decisions().all(|decision| self.decisions.contains(&decision.id));
        if !has_arrived {
            return None;
        }
        let all: BTreeSet<EventId> =
            self.readers.iter().flat_map(|reader| &reader.replicated).copied().collect();
        Some(match self.readers.iter().find_map(|reader| reader.first_missing(&all)) {
            Some(id) => Err(format!("a reader of events did not get {id}")),
            None => Ok(()),
        })
    }
}

impl Reader {
    /// Connects to any coordinator.
    ///
    /// Errors: the last cursor is not valid.
    fn connect(&mut self, cluster: &mut Cluster) -> Result<(), String> {
        let Some(at) = cluster.random_running() else { return Ok(()) };
        let after = match self.cursor.as_str() {
            "" => None,
            cursor => Some(cursor.parse::<Cursor>().map_err(|error| format!("{cursor}: {error}"))?),
        };
        self.stream = cluster.machines.get(&at).and_then(|machine| machine.watch(after));
        self.leaves_at = cluster.now + cluster.random.duration(Duration::ZERO, MAX_STAY);
        Ok(())
    }

    fn receive(&mut self, watched: &WatchedEvent) -> Result<(), String> {
        self.cursor = watched.cursor.to_string();
        let id = watched.event.id();
        let id = id.ok_or_else(|| format!("a reader of events misses some: {}", watched.event.json()))?;
        let last = match id {
            EventId::Replicated { .. } => {
                let last = self.replicated.last().copied();
                self.replicated.insert(id);
                last
            }
            EventId::Local { node, .. } => self.local.insert(node, id),
        };
        match last {
            Some(last) if !may_follow(last, id) => Err(format!("a reader of events got {id} after {last}")),
            _ => Ok(()),
        }
    }

    /// Returns the first event that this reader did not get, of all since the first that it got.
    fn first_missing(&self, all: &BTreeSet<EventId>) -> Option<EventId> {
        let first = *self.replicated.first()?;
        all.range(first..).copied().find(|id| !self.replicated.contains(id))
    }
}

/// Returns whether `next` can be the next event of the log, or the next one of the same coordinator, after `last`. A
/// coordinator that lost its power may also have lost its last events, and begins to count again.
fn may_follow(last: EventId, next: EventId) -> bool {
    let is_next = match (last, next) {
        (
            EventId::Local { epoch, sequence, .. },
            EventId::Local { epoch: next_epoch, sequence: next, .. },
        ) => next == if next_epoch == epoch { sequence + 1 } else { 1 },
        _ => true,
    };
    is_next && last < next
}

/// Returns the decision that an event is about, if it was made.
fn decision_of(watched: &WatchedEvent) -> Option<DecisionId> {
    // Parsing the others would take longer than everything else here.
    if watched.event.event_type() != "decision" {
        return None;
    }
    match &watched.event.event {
        Event::Decision(event) => event.decision.id,
        _ => None,
    }
}
