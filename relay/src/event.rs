//! Events as the relay receives them.

use netguard_core::{
    event::{Event, EventContext, EventRecord, NewEnd, OtherEvent, Severity},
    time::Timestamp,
};
use netguard_proto::{convert, v1};
use serde::Deserialize;
use serde_json::Map;
use std::{
    borrow::Cow,
    sync::{Arc, OnceLock},
};

/// Separates the id of an import's event from the number of a decision that it has extended.
pub(crate) const EXTENSION_MARK: char = '+';

/// The reason why an event cannot be written in a format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unsendable(pub String);

/// An event of the cluster. Readers recognise a repeated event by its id.
#[derive(Debug)]
pub struct RelayEvent {
    received: v1::Event,
    /// Missing while the relay does not know it.
    installation: Option<Arc<str>>,
    /// Parsed for the first format that needs it; `None` if that fails.
    record: OnceLock<Option<EventRecord>>,
}

impl RelayEvent {
    /// Creates the event that an output sends when an admin tests it.
    #[must_use]
    pub fn test(output: &str, number: u64, at: Timestamp) -> Self {
        let what = format!("a test of the output {output}: nothing has happened");
        let event = Event::Other(OtherEvent {
            event_type: "test".to_owned(),
            netguard: Map::from_iter([("what".to_owned(), what.into())]),
            severity: None,
        });
        let record = EventRecord::new(at, EventContext::default(), event);
        Self::from(v1::Event {
            cursor: String::new(),
            json: record.to_json(),
            severity: v1::Severity::Informational.into(),
            id: format!("test.{output}.{number}"),
        })
    }

    /// Returns the id. It is the same at every coordinator and in every output.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.received.id
    }

    /// Returns the event as one of the installation with this id.
    #[must_use]
    pub fn of_installation(self, id: &Arc<str>) -> Self {
        Self { installation: (!id.is_empty()).then(|| Arc::clone(id)), ..self }
    }

    /// Returns the id of the installation, within which [`id`](Self::id) is unique.
    #[must_use]
    pub fn installation(&self) -> Option<&str> {
        self.installation.as_deref()
    }

    /// Returns both ids in one, which no event of another installation has.
    #[must_use]
    pub fn unique_id(&self) -> String {
        match self.installation() {
            Some(installation) => [installation, ".", self.id()].concat(),
            None => self.id().to_owned(),
        }
    }

    /// Returns the position in the event stream after this event. Of several events in one message, only the last
    /// has one; that of the others is empty.
    #[must_use]
    pub fn cursor(&self) -> &str {
        &self.received.cursor
    }

    /// Returns the event as a JSON object on one line, as the coordinator wrote it.
    #[must_use]
    pub fn json(&self) -> &str {
        &self.received.json
    }

    #[must_use]
    pub fn severity(&self) -> Severity {
        convert::severity(self.received.severity())
            .or_else(|| self.record().ok().map(EventRecord::severity))
            .unwrap_or(Severity::Informational)
    }

    /// Returns the event with its typed fields.
    ///
    /// Errors: it cannot be read.
    pub fn record(&self) -> Result<&EventRecord, Unsendable> {
        let record = self.record.get_or_init(|| EventRecord::try_from(&self.received).ok());
        record.as_ref().ok_or_else(|| Unsendable("the event cannot be read".to_owned()))
    }

    /// Returns whether an output that selects some event types sends the event. An empty selection contains all
    /// types. A gap in the stream concerns every output.
    #[must_use]
    pub fn is_selected(&self, types: &[String]) -> bool {
        types.is_empty()
            || self.event_type().is_some_and(|event_type| {
                event_type == "lost" || types.iter().any(|selected| *selected == event_type)
            })
    }

    /// Returns a `decision` event for each decision that this event of an import has extended. They have no positions.
    pub(crate) fn extensions(&self) -> Vec<Self> {
        let record = (self.event_type().as_deref() == Some("import")).then(|| self.record());
        let Some(Ok(EventRecord { at, context, event: Event::Import(import), .. })) = record else {
            return Vec::new();
        };
        let events = (1_usize..).zip(import.new_ends.iter().flat_map(NewEnd::events));
        let single = events.map(|(number, event)| {
            let record = EventRecord::new(*at, context.clone(), Event::Decision(event));
            let received = v1::Event {
                cursor: String::new(),
                json: record.to_json(),
                severity: v1::Severity::from(record.severity()).into(),
                id: format!("{}{EXTENSION_MARK}{number}", self.id()),
            };
            Self { received, installation: self.installation.clone(), record: OnceLock::new() }
        });
        single.collect()
    }

    /// Returns the type. In most events it is the first field, and the others need not be read.
    pub(crate) fn event_type(&self) -> Option<Cow<'_, str>> {
        #[derive(Deserialize)]
        struct OnlyType<'a> {
            #[serde(borrow)]
            event_type: Cow<'a, str>,
        }

        let first = self.json().strip_prefix(r#"{"event_type":""#).and_then(|rest| rest.split_once('"'));
        match first {
            Some((name, _)) if !name.contains('\\') => Some(name.into()),
            _ => serde_json::from_str(self.json()).ok().map(|OnlyType { event_type }| event_type),
        }
    }
}

impl From<v1::Event> for RelayEvent {
    fn from(mut received: v1::Event) -> Self {
        if received.id.is_empty() {
            // An event about a gap in this stream has no id, since no other reader misses the same events. Its text
            // has the time, so the digest is unique.
            let digest = ring::digest::digest(&ring::digest::SHA256, received.json.as_bytes());
            let digest =
                digest.as_ref().iter().take(8).fold(0, |sum: u64, byte| (sum << 8) | u64::from(*byte));
            received.id = format!("lost.{digest:016x}");
        }
        Self { received, installation: None, record: OnceLock::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(json: &str, severity: v1::Severity) -> RelayEvent {
        let (cursor, id) = ("41.0-1.a.2".to_owned(), "41.2".to_owned());
        RelayEvent::from(v1::Event { cursor, json: json.to_owned(), severity: severity.into(), id })
    }

    #[test]
    fn outputs_select_events_by_type_and_always_get_gaps() {
        let of = |name: &str| {
            let json = format!(
                r#"{{"event_type":"{name}","netguard":{{"event_type":"breaker"}},"timestamp":"2026-01-01T12:00:00.000000+0000"}}"#
            );
            event(&json, v1::Severity::Unspecified)
        };
        let types = ["decision".to_owned(), "breaker".to_owned()];
        assert!(of("decision").is_selected(&types) && of("decision").is_selected(&[]));
        assert!(of("lost").is_selected(&types));
        assert!(!of("drift").is_selected(&types));
        assert!(of("d\\u0065cision").is_selected(&types));
        let later = r#"{"dest_ip":"192.0.2.7","event_type":"decision"}"#;
        assert!(event(later, v1::Severity::Unspecified).is_selected(&types));
        assert!(!event("{", v1::Severity::Unspecified).is_selected(&types));
    }

    #[test]
    fn a_test_event_can_be_read_and_is_marked() {
        let test = RelayEvent::test("search", 3, Timestamp::from_secs(1_700_000_000));
        assert_eq!((test.id(), test.severity()), ("test.search.3", Severity::Informational));
        assert_eq!(test.record().unwrap().event.event_type(), "test");
        assert!(test.json().contains("a test of the output search"), "{}", test.json());
    }

    #[test]
    fn a_gap_has_an_id_of_its_own() {
        let gap = |json: &str| RelayEvent::from(v1::Event { json: json.into(), ..v1::Event::default() });
        let (first, second) = (gap(r#"{"timestamp":1}"#), gap(r#"{"timestamp":2}"#));
        assert!(first.id().starts_with("lost.") && first.id().len() == 21, "{first:?}");
        assert_ne!(first.id(), second.id());
    }
}
