//! Searches the history backwards, so that the newest events are found first.
//!
//! Invariant: a page ends at a position in all streams, so that any coordinator finds the events before it, although each has
//! its own order.

use super::{hub::EventHub, search::Search, watched_event::WatchedEvent};
use crate::history::{Bookmark, Cursor, EmittedEvent, ReadRecords};
use crate::redaction::Redaction;
use netguard_cluster::store::run_blocking;
use netguard_core::{event::Severity, time::Timestamp};
use std::{collections::VecDeque, sync::Arc};
use tokio::task::yield_now;

/// The most work of one request, which takes some tenths of a second, in blocks that are ruled out by their bytes.
const MAX_WORK: u32 = 1_024;
/// The work of reading the records of a block, in the same unit.
const READING_WORK: u32 = 16;
/// The most bytes of events in an answer, so that a message with them stays below the 4 MiB that both sides accept.
const MAX_BYTES: usize = 3 << 20;

/// Selects events.
#[derive(Debug, Clone)]
pub(crate) struct EventFilter {
    /// It applies before the search, so that no search reveals a secret.
    pub(crate) redaction: Redaction,
    /// The event types. None stand for all.
    pub(crate) types: Vec<String>,
    /// A text that occurs in a value, in lower case. The addresses in it are found by containment. Empty: all events match.
    pub(crate) text: String,
    pub(crate) since: Option<Timestamp>,
    /// The first moment after the period. Later records are searched too, since an event can be recorded long after it happened.
    pub(crate) until: Option<Timestamp>,
    /// The lowest severity.
    pub(crate) severity: Option<Severity>,
    /// Only events before this position.
    pub(crate) before: Option<Cursor>,
}

/// The events that a request found.
#[derive(Debug, Default)]
pub(crate) struct FoundEvents {
    /// Newest first.
    pub(crate) events: Vec<WatchedEvent>,
    /// The position before which older events can follow. `None`: there are none.
    pub(crate) next: Option<Cursor>,
    /// Up to which time events were searched.
    pub(crate) searched_to: Option<Timestamp>,
}

impl FoundEvents {
    /// Returns a full page, which was searched up to its last event.
    fn up_to_last(self) -> Self {
        let searched_to = self.events.last().map(|last| last.event.happened_at());
        Self { searched_to, ..self }
    }
}

/// A part of the history, as far as it was searched.
#[derive(Debug, Default)]
struct Section {
    /// The newest events that match, oldest first, each with the position before it.
    found: VecDeque<(Cursor, WatchedEvent)>,
    /// When its first record was made.
    begins_at: Option<Timestamp>,
}

impl EventFilter {
    fn select(&self, event: Arc<EmittedEvent>, search: &Search) -> Option<Arc<EmittedEvent>> {
        // Events without an id have no place in other coordinators' histories.
        let is_before =
            self.before.as_ref().is_none_or(|before| event.id().is_some_and(|id| before.covers(id)));
        let is_candidate = is_before
            && event.is_selected(&self.types)
            && self.since.is_none_or(|since| event.happened_at() >= since)
            && self.until.is_none_or(|until| event.happened_at() < until)
            && self.severity.is_none_or(|lowest| event.is_at_least(lowest))
            && (self.text.is_empty() || search.may_be_in(event.json().as_bytes()));
        let shown = is_candidate.then(|| self.redaction.event(event));
        shown.filter(|event| self.text.is_empty() || search.is_in(event.json()))
    }
}

/// Returns when the block at a bookmark begins, if it has no event that is searched for.
async fn rule_out(bookmark: &Bookmark, search: &Arc<Search>) -> Option<Timestamp> {
    let block = bookmark.block().filter(|_| search.is_selective())?;
    let search = Arc::clone(search);
    let check =
        move || block.unpack().filter(|(_, bytes)| !search.may_be_in(bytes)).map(|(begins_at, _)| begins_at);
    run_blocking(check).await.ok()?
}

impl EventHub {
    /// Returns the newest events that a filter selects, at most `limit`.
    pub(crate) async fn find_past(&self, filter: &EventFilter, limit: usize) -> FoundEvents {
        let mut end = self.end_of_past(filter.before.as_ref()).await;
        let (mut found, mut work, mut bytes) = (FoundEvents::default(), 0, 0);
        let search = Arc::new(Search::new(&filter.text, &filter.types));
        loop {
            let places = self.shared.history.places_before(end).await;
            if places.is_empty() {
                found.next = None;
                return found;
            }
            for bookmark in places.into_iter().rev() {
                let (begin, position) = (bookmark.place.next, bookmark.place.before.clone());
                let missing = limit - found.events.len();
                let section = if let Some(begins_at) = rule_out(&bookmark, &search).await {
                    work += 1;
                    Section { begins_at: Some(begins_at), ..Section::default() }
                } else {
                    work += READING_WORK;
                    self.search_section(bookmark, end, (filter, &search), missing).await
                };
                found.searched_to = section.begins_at.or(found.searched_to);
                for (before, event) in section.found.into_iter().rev() {
                    bytes += event.event.json().len();
                    if bytes > MAX_BYTES && !found.events.is_empty() {
                        return found.up_to_last();
                    }
                    found.next = Some(before);
                    found.events.push(event);
                }
                if found.events.len() >= limit {
                    return found.up_to_last();
                }
                end = begin;
                let is_past_period =
                    filter.since.is_some_and(|since| found.searched_to.is_some_and(|at| at < since));
                found.next = (!is_past_period).then_some(position);
                if is_past_period || work >= MAX_WORK {
                    return found;
                }
            }
        }
    }

    /// Returns the number of a record behind all that are before a position.
    async fn end_of_past(&self, position: Option<&Cursor>) -> u64 {
        let history = &self.shared.history;
        let end = history.end().next;
        let Some(position) = position else { return end };
        let wanted = position.clone();
        let (Ok(place) | Err(place)) = history.find(move |before, _| !before.includes(&wanted)).await;
        let (mut reader, mut reached) = (history.reader(place.next), place.before);
        while !reached.includes(position) && reader.next() < end {
            let ReadRecords { lost, records } = reader.read().await;
            if lost == 0 && records.is_empty() {
                break;
            }
            records.iter().for_each(|record| record.advance(&mut reached));
        }
        reader.next()
    }

    /// Searches the records from a place up to number `end`.
    async fn search_section(
        &self,
        from: Bookmark,
        end: u64,
        (filter, search): (&EventFilter, &Search),
        most: usize,
    ) -> Section {
        let mut position = from.place.before.clone();
        let mut reader = self.shared.history.reader_at(from);
        let mut section = Section::default();
        while reader.next() < end {
            let ReadRecords { lost, records } = reader.read().await;
            if lost == 0 && records.is_empty() {
                break;
            }
            let first = reader.next() - records.len() as u64;
            for (_, record) in (first..end).zip(records) {
                section.begins_at.get_or_insert(record.recorded_at);
                let selected = record.event.clone().and_then(|event| filter.select(event, search));
                let before = selected.is_some().then(|| position.clone());
                record.advance(&mut position);
                if let (Some(event), Some(before)) = (selected, before) {
                    section.found.push_back((before, WatchedEvent { cursor: position.clone(), event }));
                }
                if section.found.len() > most {
                    section.found.pop_front();
                }
            }
            // What is in memory is read without waiting.
            yield_now().await;
        }
        section
    }
}
