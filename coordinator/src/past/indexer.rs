//! Adds records of the history to the index, and notes where the history begins and what it has lost.

use super::{file::IndexFile, intel::PastIntel};
use crate::history::{EmittedEvent, History, ReadRecords, Record};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    event::{DecisionEvent, DecoySessionEvent, Event, EventId, EventTarget, MembershipEvent},
    time::Timestamp,
};
use netguard_intel::Locations;
use netguard_report::{Index, Storage};
use serde::{Deserialize, de::DeserializeOwned};
use std::io;

#[derive(Debug)]
pub(super) struct Indexer {
    pub(super) index: Index,
    pub(super) intel: PastIntel,
    locations: Locations,
    /// The time of the last event of the log, or of the last position in it.
    last_replicated_at: Option<u64>,
    /// Whether records are missing before the next event.
    is_in_gap: bool,
    has_failed: bool,
}

/// The field of an event's context that names who made the request.
#[derive(Deserialize)]
struct Author {
    #[serde(default)]
    actor: String,
}

impl Indexer {
    pub(super) fn new(history: &History, locations: &Locations) -> Self {
        let file = IndexFile::create(history).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot create a file in the data directory: reports count only the newest decisions");
            None
        });
        Self {
            index: Index::new(file.map(|file| Box::new(file) as Box<dyn Storage>), rand::random()),
            intel: PastIntel::default(),
            locations: locations.clone(),
            last_replicated_at: None,
            is_in_gap: false,
            has_failed: false,
        }
    }

    /// Removes what the history has deleted. It now begins with record `first`.
    pub(super) fn forget_before(&mut self, first: u64, begins_at: Option<Timestamp>) {
        self.index.forget_before(first);
        self.intel.sessions.forget_before(first);
        self.index.coverage.deleted_before = begins_at.unwrap_or_else(now).as_micros();
        self.intel.forget_before(self.index.coverage.deleted_before);
    }

    /// Adds records, of which the first has this number.
    pub(super) fn add(&mut self, first: u64, read: &ReadRecords) {
        self.is_in_gap |= read.lost > 0;
        for (number, record) in (first..).zip(&read.records) {
            let event = record.event.as_deref();
            let at = event.map_or(record.recorded_at, EmittedEvent::happened_at).as_micros();
            let is_of_log = record.log_index > 0
                || matches!(event.and_then(EmittedEvent::id), Some(EventId::Replicated { .. }));
            if is_of_log && self.last_replicated_at.is_none() && self.index.coverage.deleted_before == 0 {
                // The event that creates the cluster corrects this. Otherwise the cluster is older than the history.
                self.index.coverage.unrecorded_before = at;
            }
            if let Some(event) = event {
                self.add_event(number, at, record, event);
            }
            if is_of_log {
                self.last_replicated_at = Some(at);
            }
        }
    }

    fn add_event(&mut self, number: u64, at: u64, record: &Record, event: &EmittedEvent) {
        let indexed = self.index_event(number, at, event);
        if let Err(error) = &indexed
            && !std::mem::replace(&mut self.has_failed, true)
        {
            tracing::warn!(%error, "events are missing in reports: check the disk, and restart the coordinator");
        }
        let coverage = &mut self.index.coverage;
        if std::mem::take(&mut self.is_in_gap) || event.event_type() == "lost" || indexed.is_err() {
            // Events of the log can be missing since the last one of them, whatever was observed meanwhile.
            let of_log = self.last_replicated_at.filter(|_| record.log_index > 0);
            let since = of_log.or(coverage.first_at.map(|_| coverage.last_at));
            coverage.add_gap(since.unwrap_or(at), at);
        }
        coverage.observe(at);
    }

    fn index_event(&mut self, number: u64, at: u64, emitted: &EmittedEvent) -> io::Result<()> {
        let event = match emitted.event_type() {
            "decision" => body_of(emitted).map(|event| Event::Decision(self.located(event))),
            "detection" => body_of(emitted).map(Event::Detection),
            "unblock" => body_of(emitted).map(Event::Unblock),
            "stopped" => body_of(emitted).map(Event::Stopped),
            "decoy_session" => {
                if let Some(event) = body_of::<DecoySessionEvent>(emitted) {
                    self.intel.sessions.add(number, at, event.decoy.clone(), event.into());
                }
                None
            }
            "import" => {
                let Some((event, Author { actor })) = body_of(emitted).zip(body_of(emitted)) else {
                    return Ok(());
                };
                return self.index.add(number, at, &actor, &Event::Import(event));
            }
            "membership" => {
                if matches!(emitted.event, Event::Membership(MembershipEvent::Initialise)) {
                    self.index.coverage.unrecorded_before = 0;
                }
                None
            }
            _ => None,
        };
        let Some(event) = event else { return Ok(()) };
        self.intel.add(at, &event);
        self.index.add(number, at, "", &event)
    }

    /// Adds the location to an event that was recorded without a database.
    fn located(&self, mut event: DecisionEvent) -> DecisionEvent {
        if let EventTarget::Source(prefix) = event.decision.target
            && event.location.is_empty()
        {
            event.location = self.locations.lookup_prefix(prefix);
        }
        event
    }
}

/// Reads the object `netguard` of an event. That is several times as fast as reading the whole event, and keeps nothing in memory.
pub(super) fn body_of<T: DeserializeOwned>(event: &EmittedEvent) -> Option<T> {
    #[derive(Deserialize)]
    struct Body<T> {
        netguard: T,
    }
    serde_json::from_str::<Body<T>>(event.json()).ok().map(|body| body.netguard)
}
