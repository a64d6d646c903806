//! An event with its id and its JSON, as the readers of the stream share it.

use netguard_cluster::wall_clock::now;
use netguard_core::{
    event::{Event, EventContext, EventId, EventRecord, InvalidEvent, LostEvent, Severity},
    shard::NodeId,
    time::Timestamp,
};
use netguard_proto::{convert, v1};
use std::{ops::Deref, sync::OnceLock};

/// An event that was emitted here or at another coordinator.
#[derive(Debug)]
pub struct EmittedEvent {
    /// Missing in `lost` events, which are about a single reader.
    id: Option<EventId>,
    /// That of a stored event is parsed for the first reader that needs it.
    record: OnceLock<EventRecord>,
    /// Made for the first reader that needs it. An event of another coordinator keeps the text that this one sent.
    json: OnceLock<String>,
    /// What is known of a stored event without parsing it.
    summary: Option<Summary>,
}

#[derive(Debug)]
struct Summary {
    event_type: String,
    at: Timestamp,
    severity: v1::Severity,
}

impl EmittedEvent {
    pub(crate) fn new(id: Option<EventId>, record: EventRecord) -> Self {
        Self { id, record: record.into(), json: OnceLock::new(), summary: None }
    }

    /// Returns a `lost` event, which says that events are missing in a stream.
    pub(crate) fn lost(what: &str, count: Option<u64>) -> Self {
        let lost = LostEvent { what: what.to_owned(), count };
        Self::new(None, EventRecord::new(now(), EventContext::default(), Event::Lost(lost)))
    }

    /// Returns a `lost` event for the place of one that another coordinator sent and that is too long.
    pub(crate) fn too_long(node: NodeId) -> Self {
        Self::lost(&format!("an event of coordinator {node} that is too long"), Some(1))
    }

    /// Returns the event with the id of the one in whose place it is.
    pub(crate) fn with_id(self, id: Option<EventId>) -> Self {
        Self { id, ..self }
    }

    /// Returns an event from a history.
    pub(crate) fn stored(event: v1::Event, event_type: String, at: Timestamp) -> Self {
        let summary = Summary { event_type, at, severity: event.severity() };
        let id = event.id.parse().ok();
        Self { id, record: OnceLock::new(), json: event.json.into(), summary: Some(summary) }
    }

    /// Returns the id, which is the same at every coordinator.
    #[must_use]
    pub const fn id(&self) -> Option<EventId> {
        self.id
    }

    /// Returns the event as a JSON object on one line.
    #[must_use]
    pub fn json(&self) -> &str {
        self.json.get_or_init(|| self.to_json())
    }

    /// Returns the length of the JSON, or 0 while nobody has needed it.
    pub(crate) fn json_length(&self) -> usize {
        self.json.get().map_or(0, String::len)
    }

    /// Returns the value of the field `event_type`.
    #[must_use]
    pub fn event_type(&self) -> &str {
        match &self.summary {
            Some(summary) => &summary.event_type,
            None => self.event.event_type(),
        }
    }

    /// Returns when it happened.
    pub(crate) fn happened_at(&self) -> Timestamp {
        self.summary.as_ref().map_or_else(|| self.at, |summary| summary.at)
    }

    /// Returns whether a reader that selected some types gets the event. Without a selection it gets all of them. A gap
    /// in the stream concerns every reader.
    #[must_use]
    pub fn is_selected(&self, types: &[String]) -> bool {
        let event_type = self.event_type();
        types.is_empty() || event_type == "lost" || types.iter().any(|selected| selected == event_type)
    }

    /// Returns whether a reader that selected a lowest severity gets the event. A gap concerns every reader.
    pub(crate) fn is_at_least(&self, lowest: Severity) -> bool {
        let stored = self.summary.as_ref().and_then(|summary| convert::severity(summary.severity));
        self.event_type() == "lost" || stored.unwrap_or_else(|| self.severity()) >= lowest
    }

    /// Returns the message for another program. `cursor` is empty between coordinators.
    #[must_use]
    pub fn to_wire(&self, cursor: String) -> v1::Event {
        let severity = match &self.summary {
            Some(summary) => summary.severity,
            None => self.severity().into(),
        };
        v1::Event {
            cursor,
            json: self.json().to_owned(),
            severity: severity.into(),
            id: self.id.map(|id| id.to_string()).unwrap_or_default(),
        }
    }

    /// Parses a stored event. It was valid when it was stored, so an error means that a coordinator has a fault.
    fn parse(&self) -> EventRecord {
        EventRecord::try_from(&self.to_wire(String::new())).unwrap_or_else(|error| {
            let lost = LostEvent { what: format!("an event that cannot be read ({error})"), count: Some(1) };
            EventRecord::new(self.happened_at(), EventContext::default(), Event::Lost(lost))
        })
    }
}

impl TryFrom<v1::Event> for EmittedEvent {
    type Error = InvalidEvent;

    fn try_from(wire: v1::Event) -> Result<Self, InvalidEvent> {
        let record = EventRecord::try_from(&wire)?;
        Ok(Self { id: wire.id.parse().ok(), record: record.into(), json: wire.json.into(), summary: None })
    }
}

impl Deref for EmittedEvent {
    type Target = EventRecord;

    fn deref(&self) -> &EventRecord {
        self.record.get_or_init(|| self.parse())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quota() -> v1::Event {
        let json = r#"{"timestamp":"2026-01-01T12:00:00.000000+0000","event_type":"quota","netguard":{"b":1,"a":2}}"#;
        v1::Event {
            cursor: String::new(),
            json: json.to_owned(),
            severity: v1::Severity::Error.into(),
            id: "3.f00d.17".to_owned(),
        }
    }

    #[test]
    fn an_event_of_a_newer_coordinator_is_passed_on_as_it_came() {
        let received = quota();
        let event = EmittedEvent::try_from(received.clone()).unwrap();
        assert_eq!(event.to_wire(String::new()), received);
        assert!(event.is_selected(&["quota".to_owned()]) && !event.is_selected(&["decision".to_owned()]));
    }

    #[test]
    fn a_stored_event_is_the_same_as_before() {
        let before = EmittedEvent::try_from(quota()).unwrap();
        let stored = EmittedEvent::stored(quota(), "quota".to_owned(), before.at);
        assert!(stored.is_selected(&["quota".to_owned()]) && stored.record.get().is_none());
        assert_eq!(stored.to_wire(String::new()), quota());
        assert_eq!((&*stored, stored.id()), (&*before, before.id()));
    }

    #[test]
    fn a_stored_event_that_is_no_json_is_a_lost_one() {
        let broken = v1::Event { json: "{".to_owned(), ..quota() };
        let event = EmittedEvent::stored(broken, "quota".to_owned(), Timestamp::from_secs(7));
        assert_eq!((event.event.event_type(), event.at), ("lost", Timestamp::from_secs(7)));
    }
}
