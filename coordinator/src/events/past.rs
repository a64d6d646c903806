//! Searches the history backwards, so that the newest events are found first.
//!
//! Invariant: a page ends at a position in all streams, so that any coordinator finds the events before it, although each has
//! its own order.

use super::{hub::EventHub, watched_event::WatchedEvent};
use crate::history::{Bookmark, Cursor, EmittedEvent, ReadRecords};
use crate::redaction::Redaction;
use netguard_core::{event::Severity, time::Timestamp};
use netguard_proto::search::Words;
use serde_json::Value;
use std::{collections::VecDeque, sync::Arc};
use tokio::task::yield_now;

/// The most records that one request searches, which takes some tenths of a second.
const MAX_SEARCHED: u64 = 50_000;
/// The most bytes of events in an answer, so that a message with them stays below the 4 MiB that both sides accept.
const MAX_BYTES: usize = 3 << 20;
/// The field that every event has, and that would match most numbers.
const TIMESTAMP: &str = "timestamp";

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
    fn select(&self, event: Arc<EmittedEvent>) -> Option<Arc<EmittedEvent>> {
        // Events without an id have no place in other coordinators' histories.
        let is_before =
            self.before.as_ref().is_none_or(|before| event.id().is_some_and(|id| before.covers(id)));
        let is_candidate = is_before
            && event.is_selected(&self.types)
            && self.since.is_none_or(|since| event.happened_at() >= since)
            && self.until.is_none_or(|until| event.happened_at() < until)
            && self.severity.is_none_or(|lowest| event.is_at_least(lowest));
        let shown = is_candidate.then(|| self.redaction.event(event));
        shown.filter(|event| self.text.is_empty() || has_text(event.json(), &self.text))
    }
}

/// Returns whether a text occurs in a value of an event. Numbers have to be equal to it.
fn has_text(json: &str, text: &str) -> bool {
    let words = Words::new(text);
    if !words.prefixes.is_empty() {
        return words.are_addresses_in(json) && words.others.iter().all(|word| has_text(json, word));
    }
    // JSON escapes these, and nothing else that occurs in our events.
    let is_escaped = |character: char| matches!(character, '"' | '\\') || character.is_control();
    if !text.contains(is_escaped) && !json.to_lowercase().contains(text) {
        return false;
    }
    let Ok(Value::Object(fields)) = serde_json::from_str(json) else { return false };
    fields.iter().any(|(name, value)| name != TIMESTAMP && value_has(value, text))
}

fn value_has(value: &Value, text: &str) -> bool {
    match value {
        Value::String(value) => value.to_lowercase().contains(text),
        Value::Number(value) => value.to_string() == text,
        Value::Array(values) => values.iter().any(|value| value_has(value, text)),
        Value::Object(fields) => fields.values().any(|value| value_has(value, text)),
        Value::Null | Value::Bool(_) => false,
    }
}

impl EventHub {
    /// Returns the newest events that a filter selects, at most `limit`.
    pub(crate) async fn find_past(&self, filter: &EventFilter, limit: usize) -> FoundEvents {
        let mut end = self.end_of_past(filter.before.as_ref()).await;
        let (mut found, mut searched, mut bytes) = (FoundEvents::default(), 0, 0);
        loop {
            let places = self.shared.history.places_before(end).await;
            if places.is_empty() {
                found.next = None;
                return found;
            }
            for bookmark in places.into_iter().rev() {
                let (begin, position) = (bookmark.place.next, bookmark.place.before.clone());
                let missing = limit - found.events.len();
                let section = self.search_section(bookmark, end, filter, missing).await;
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
                searched += end.saturating_sub(begin);
                end = begin;
                let is_past_period =
                    filter.since.is_some_and(|since| found.searched_to.is_some_and(|at| at < since));
                found.next = (!is_past_period).then_some(position);
                if is_past_period || searched >= MAX_SEARCHED {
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
    async fn search_section(&self, from: Bookmark, end: u64, filter: &EventFilter, most: usize) -> Section {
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
                let selected = record.event.clone().and_then(|event| filter.select(event));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_found_in_values_and_not_in_names_or_times() {
        let json = serde_json::json!({
            "timestamp": "2026-12-24T22:13:20+0000",
            "event_type": "decision",
            "netguard": { "target": "203.0.113.7", "port": 22, "kinds": ["port_scan"], "reason": "the \"B\u{dc}RO\"" },
        });
        for (text, is_found) in [
            ("203.0.113", true),
            ("port_scan", true),
            ("decision", true),
            ("22", true),
            ("\"b\u{fc}ro\"", true),
            ("target", false),
            ("22:13", false),
            ("24", false),
        ] {
            assert_eq!(has_text(&json.to_string(), text), is_found, "{text}");
        }
        assert!(!has_text("{", "x"));
    }
}
