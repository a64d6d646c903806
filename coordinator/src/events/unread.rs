//! Selects the events that a reader has not read yet.

use super::watched_event::WatchedEvent;
use crate::history::{Cursor, EmittedEvent, LogPosition, Record, WHOLE_ENTRY};
use netguard_cluster::simulation::{PlantedFault, is_planted};
use netguard_core::{event::EventId, shard::NodeId, time::Timestamp};
use std::{collections::BTreeSet, sync::Arc};

/// The position of a reader in the history of a coordinator. The reader may have read the history of another
/// coordinator before, whose events were in another order.
#[derive(Debug)]
pub(super) struct Unread {
    pub(super) position: Cursor,
    /// Earlier events are skipped.
    pub(super) since: Option<Timestamp>,
    unknown: Option<Unknown>,
    /// Whether no unread event was found yet.
    is_resuming: bool,
    /// A `lost` event since the last event that was read. If a later event was read, the reader has received this
    /// one too.
    held_back: Option<WatchedEvent>,
}

/// Coordinators that are missing in a cursor with a position in the log only. Their events
/// count as read up to that log entry. A reader that copies the events of one coordinator gets none of the others.
#[derive(Debug)]
struct Unknown {
    until_log_index: u64,
    known: BTreeSet<NodeId>,
}

impl Unread {
    /// Begins at a place in the history, whose positions are `position`.
    pub(super) fn from_place(position: Cursor, since: Option<Timestamp>) -> Self {
        Self { position, since, unknown: None, is_resuming: false, held_back: None }
    }

    /// Continues after a cursor. `counts_as_read`: events of coordinators that are missing in the cursor count as read
    /// up to its log entry. Otherwise the reader gets all of them.
    pub(super) fn after(mut position: Cursor, counts_as_read: bool) -> Self {
        // This reader requests only events of the coordinators in its cursor, even if others emit their first event
        // later.
        let has_unknown = counts_as_read || position.log == LogPosition::END;
        let unknown = has_unknown.then(|| Unknown {
            until_log_index: position.log.log_index,
            known: position.local.keys().copied().collect(),
        });
        if position.log.number != WHOLE_ENTRY {
            if is_planted(PlantedFault::EventSentTwice) {
                position.log.number = position.log.number.saturating_sub(1);
            }
            if is_planted(PlantedFault::EventSkipped) {
                position.log = LogPosition::after(position.log.log_index.saturating_add(1));
            }
        }
        Self { position, since: None, unknown, is_resuming: true, held_back: None }
    }

    /// Returns the events that the reader receives for the next record of the history: its event, and before it
    /// perhaps a `lost` event.
    pub(super) fn select(&mut self, record: Record) -> [Option<WatchedEvent>; 2] {
        let id = record.event.as_ref().and_then(|event| event.id());
        let is_read = match id {
            Some(id) => self.position.covers(id) || self.is_unknown(id),
            None if record.log_index > 0 => self.position.log >= LogPosition::after(record.log_index),
            None => self.position.log == LogPosition::END,
        };
        record.advance(&mut self.position);
        self.reach(id, record.log_index);
        let Some(event) = record.event else { return [None, None] };
        if is_read {
            self.held_back = None;
            return [None, None];
        }
        if id.is_none() && self.is_resuming {
            self.held_back = Some(self.watched(event));
            return [None, None];
        }
        self.is_resuming = false;
        let is_selected = self.since.is_none_or(|since| event.happened_at() >= since);
        [self.held_back.take(), is_selected.then(|| self.watched(event))]
    }

    /// Returns an event with the position at which the reader can resume after it.
    pub(super) fn watched(&self, event: Arc<EmittedEvent>) -> WatchedEvent {
        WatchedEvent { cursor: self.position.clone(), event }
    }

    fn is_unknown(&self, id: EventId) -> bool {
        matches!((&self.unknown, id), (Some(unknown), EventId::Local { node, .. }) if !unknown.known.contains(&node))
    }

    /// Detects the log entry from which on the events of all coordinators are unread.
    fn reach(&mut self, id: Option<EventId>, log_index: u64) {
        let log_index = match id {
            Some(EventId::Replicated { log_index, .. }) => log_index,
            _ => log_index,
        };
        if self.unknown.as_ref().is_some_and(|unknown| log_index >= unknown.until_log_index) {
            self.unknown = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::cursor::LocalPosition;
    use netguard_core::event::{Event, EventContext, EventRecord, LostEvent};

    /// Returns a record with an event of this id, or one without an id if the text is no id.
    fn record(id: &str) -> Record {
        let at = Timestamp::from_secs(id.len() as u64);
        let event = Event::Lost(LostEvent { what: id.to_owned(), count: None });
        let event = EmittedEvent::new(id.parse().ok(), EventRecord::new(at, EventContext::default(), event));
        Record::new(event, at)
    }

    /// Returns the events that a reader receives for some records.
    fn read(unread: &mut Unread, records: &[&str]) -> Vec<String> {
        let selected = records.iter().flat_map(|id| unread.select(record(id)));
        let name = |watched: WatchedEvent| match &watched.event.event {
            Event::Lost(lost) => lost.what.clone(),
            other => panic!("{other:?}"),
        };
        selected.flatten().map(name).collect()
    }

    #[test]
    fn a_reader_gets_each_event_once_although_another_coordinator_recorded_them_in_another_order() {
        let mut unread = Unread::after("41.1_1.1.7_2.1.3".parse().unwrap(), false);
        let here = ["40.1", "2.1.3", "2.1.4", "41.1", "41.2", "1.1.7", "1.2.1", "42.1"];
        assert_eq!(read(&mut unread, &here), ["2.1.4", "41.2", "1.2.1", "42.1"]);
        assert_eq!(unread.position, "42.1_1.2.1_2.1.4".parse().unwrap());
    }

    #[test]
    fn local_events_begin_at_the_log_entry_of_a_cursor_that_names_no_coordinator() {
        let mut unread = Unread::after("41.1".parse().unwrap(), true);
        let here = ["40.1", "2.1.3", "41.1", "2.1.4", "2.1.5", "42.1"];
        assert_eq!(read(&mut unread, &here), ["2.1.4", "2.1.5", "42.1"]);
    }

    #[test]
    fn a_coordinator_that_copies_the_events_of_another_gets_no_others() {
        let copied = Cursor { log: LogPosition::END, local: [(2, LocalPosition::default())].into() };
        let mut unread = Unread::after(copied, false);
        assert_eq!(read(&mut unread, &["41.1", "2.1.1", "3.1.1", "42.1", "2.1.2"]), ["2.1.1", "2.1.2"]);
    }

    #[test]
    fn a_reader_that_leaves_after_a_gap_gets_the_event_behind_it_later() {
        let mut unread = Unread::after("41.1".parse().unwrap(), false);
        assert_eq!(read(&mut unread, &["gap"]), [""; 0]);
        let [gap, next] = unread.select(record("42.1")).map(|watched| watched.unwrap().cursor);
        assert_eq!((gap, next), ("41.1".parse().unwrap(), "42.1".parse().unwrap()));
    }

    #[test]
    fn a_gap_is_reported_to_readers_that_have_not_passed_it() {
        let mut unread = Unread::after("41.1".parse().unwrap(), false);
        assert_eq!(read(&mut unread, &["40.1", "old gap", "41.1", "gap", "42.1"]), ["gap", "42.1"]);
        assert_eq!(read(&mut unread, &["new gap"]), ["new gap"]);
    }

    #[test]
    fn a_reader_of_a_period_gets_only_its_events() {
        let since = Some(Timestamp::from_secs(5));
        let mut unread = Unread::from_place(Cursor::default(), since);
        assert_eq!(read(&mut unread, &["1.1", "2.1.1", "3.1"]), ["2.1.1"], "by the time of the event");
        unread.since = None;
        assert_eq!(read(&mut unread, &["4.1"]), ["4.1"]);
    }
}
