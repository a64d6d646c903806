//! Events as JSON objects with the field names of Suricata's EVE format, where that has one, and all others
//! in the object `netguard`.

use super::{Event, EventContext, EventRecord, EventTarget, OtherEvent, Severity};
use crate::{
    net::Protocol,
    subject::Service,
    time::{eve_time, parse_eve_time},
};
use serde::{Deserialize as _, Serialize};
use serde_json::{Map, Value};

/// The object of the fields that EVE does not have.
const NETGUARD: &str = "netguard";

impl EventRecord {
    /// Writes the event as JSON on one line. Fields are in alphabetical order, so that the same event always
    /// has the same text.
    #[must_use]
    pub fn to_json(&self) -> String {
        Value::Object(self.to_fields()).to_string()
    }

    /// Returns the fields of the JSON object.
    #[must_use]
    pub fn to_fields(&self) -> Map<String, Value> {
        let mut fields = fields_of(&self.event);
        fields.insert("timestamp".into(), eve_time(self.at).into());
        match self.event.target() {
            Some(EventTarget::Source(prefix)) if prefix.is_host() => {
                fields.insert("src_ip".into(), prefix.address().to_string().into());
            }
            target => fields.extend(target.and_then(EventTarget::service).into_iter().flat_map(destination)),
        }
        if let Event::DecoySession(session) = &self.event {
            let decoy = Service { address: session.destination, protocol: Protocol::TCP, port: session.port };
            fields.extend(destination(&decoy));
        }
        if let Some(flow) = self.event.sample_flow() {
            fields.insert("community_id".into(), flow.into());
        }
        merge(&mut fields, Map::from_iter([(NETGUARD.into(), Value::Object(fields_of(&self.context)))]));
        merge(&mut fields, self.unknown.clone());
        fields
    }

    /// Reads an event that any version wrote.
    ///
    /// Errors: the text is not a JSON object with a type and a time.
    pub fn from_json(json: &str) -> Result<Self, InvalidEvent> {
        let Value::Object(fields) = serde_json::from_str(json)? else { return Err(InvalidEvent::NoObject) };
        let at = fields.get("timestamp").and_then(Value::as_str).and_then(parse_eve_time);
        let at = at.ok_or(InvalidEvent::NoTime)?;
        let event = Event::deserialize(&fields)?;
        let context = fields.get(NETGUARD).map(EventContext::deserialize).and_then(Result::ok);
        let mut record = Self::new(at, context.unwrap_or_default(), event);
        record.unknown = difference(fields, &record.to_fields());
        Ok(record)
    }

    /// Sets the severity that the sender gave. It is used only for an event that this version does not know.
    #[must_use]
    pub fn with_severity(mut self, given: Severity) -> Self {
        if let Event::Other(OtherEvent { severity, .. }) = &mut self.event {
            *severity = Some(given);
        }
        self
    }
}

/// Returns the fields of a type that is serialised as an object.
fn fields_of(value: &impl Serialize) -> Map<String, Value> {
    match serde_json::to_value(value) {
        Ok(Value::Object(fields)) => fields,
        // Only types with other keys than texts cannot be serialised, and events have none.
        _ => Map::new(),
    }
}

fn destination(service: &Service) -> [(String, Value); 3] {
    [
        ("dest_ip".into(), service.address.to_string().into()),
        ("dest_port".into(), service.port.into()),
        ("proto".into(), service.protocol.to_string().to_uppercase().into()),
    ]
}

/// Adds fields, and replaces those with the same names. The `netguard` objects are merged.
fn merge(fields: &mut Map<String, Value>, mut more: Map<String, Value>) {
    if let Some(Value::Object(netguard)) = fields.get_mut(NETGUARD)
        && let Some(Value::Object(more)) = more.remove(NETGUARD)
    {
        netguard.extend(more);
    }
    fields.extend(more);
}

/// Returns the fields that `known` lacks or has with another value; of the `netguard` object, only such ones.
fn difference(fields: Map<String, Value>, known: &Map<String, Value>) -> Map<String, Value> {
    let unknown = fields.into_iter().filter_map(|(name, value)| match (value, known.get(&name)) {
        (value, Some(known)) if value == *known => None,
        (Value::Object(fields), Some(Value::Object(known))) if name == NETGUARD => {
            let fields = difference(fields, known);
            (!fields.is_empty()).then_some((name, Value::Object(fields)))
        }
        (value, _) => Some((name, value)),
    });
    unknown.collect()
}

/// Why a text is not an event.
#[derive(Debug, thiserror::Error)]
pub enum InvalidEvent {
    #[error("not an event: {0}")]
    Json(#[from] serde_json::Error),
    #[error("not an event, but another JSON value than an object")]
    NoObject,
    #[error("an event without a `timestamp`")]
    NoTime,
}
