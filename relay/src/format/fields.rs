//! The fields of an event for which other formats have names.
//!
//! They are borrowed from the event's JSON, since a search engine is sent up to hundreds of thousands of events a second.
//! Fields that a newer coordinator adds are in [`EventFields::netguard`].

use super::Unsendable;
use crate::event::RelayEvent;
use netguard_core::{
    decision::only_at,
    escape,
    event::{Event, EventContext, EventRecord},
    net::Prefix,
    time::{Timestamp, parse_eve_time},
};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::{borrow::Cow, ops::Deref};

/// The end of every time in an event: they are all in UTC.
const OFFSET: &str = "+0000";

/// A text that is borrowed from JSON, unless it has escapes there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

impl Deref for Text<'_> {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl<'a> From<&'a str> for Text<'a> {
    fn from(text: &'a str) -> Self {
        Self(Cow::Borrowed(text))
    }
}

impl<'a> From<Cow<'a, str>> for Text<'a> {
    fn from(text: Cow<'a, str>) -> Self {
        Self(text)
    }
}

impl From<String> for Text<'_> {
    fn from(text: String) -> Self {
        Self(Cow::Owned(text))
    }
}

/// The fields of an event. Their names are those of the event stream.
#[derive(Debug)]
pub(crate) struct EventFields<'a> {
    top: TopFields<'a>,
    inner: InnerFields<'a>,
    /// Whether `inner` could be read. If not, it is empty.
    is_inner_readable: bool,
}

#[derive(Debug, Deserialize)]
struct TopFields<'a> {
    #[serde(borrow)]
    timestamp: Cow<'a, str>,
    #[serde(borrow)]
    event_type: Cow<'a, str>,
    #[serde(borrow, default)]
    src_ip: Option<Text<'a>>,
    #[serde(borrow, default)]
    dest_ip: Option<Text<'a>>,
    #[serde(default)]
    dest_port: Option<u16>,
    #[serde(borrow, default)]
    proto: Option<Text<'a>>,
    #[serde(borrow, default)]
    community_id: Option<Text<'a>>,
    #[serde(borrow, default)]
    netguard: Option<&'a RawValue>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TechniqueId<'a> {
    #[serde(borrow)]
    pub(crate) id: Text<'a>,
}

/// Fields of the object `netguard`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct InnerFields<'a> {
    #[serde(borrow)]
    pub(crate) verb: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) target: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) ports: Option<Text<'a>>,
    /// The id of a decision.
    #[serde(borrow)]
    pub(crate) id: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) origin: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) actor: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) proof: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) trace_id: Option<Text<'a>>,
    #[serde(borrow)]
    pub(crate) kinds: Vec<Text<'a>>,
    #[serde(borrow)]
    pub(crate) techniques: Vec<TechniqueId<'a>>,
    #[serde(borrow)]
    pub(crate) sensors: Vec<Text<'a>>,
    #[serde(borrow)]
    pub(crate) seen_from: Vec<Text<'a>>,
    #[serde(borrow)]
    pub(crate) country: Option<Text<'a>>,
    pub(crate) asn: Option<u32>,
    #[serde(borrow)]
    pub(crate) as_name: Option<Text<'a>>,
    pub(crate) simulated: bool,
    pub(crate) extended: Option<bool>,
    pub(crate) coordinator: Option<u64>,
    pub(crate) log_index: Option<u64>,
    pub(crate) after_commit_us: Option<u64>,
    /// Read only for a description, so that another type of value does not hide the other fields.
    #[serde(borrow)]
    revision: Option<&'a RawValue>,
    #[serde(borrow)]
    expires_at: Option<Text<'a>>,
    score: Option<u64>,
    score_milli: Option<u64>,
    #[serde(borrow)]
    reason: Option<Text<'a>>,
    #[serde(borrow)]
    why: Option<Text<'a>>,
    #[serde(borrow)]
    held_back_by: Option<Text<'a>>,
    #[serde(borrow)]
    refused_because: Option<Text<'a>>,
    #[serde(borrow)]
    lifted_because: Option<Text<'a>>,
    #[serde(borrow)]
    responder: Option<Text<'a>>,
    #[serde(borrow)]
    sensor: Option<Text<'a>>,
    #[serde(borrow)]
    decoy: Option<Text<'a>>,
}

impl<'a> EventFields<'a> {
    /// Errors: the text is not an event.
    pub(crate) fn of(event: &'a RelayEvent) -> Result<Self, Unsendable> {
        let top: TopFields<'a> = serde_json::from_str(event.json())
            .map_err(|_| Unsendable("the event cannot be read".to_owned()))?;
        if !top.timestamp.ends_with(OFFSET) {
            return Err(Unsendable("the time of the event is not in UTC".to_owned()));
        }
        // A newer coordinator may use one of these names for another type of value. The object is then sent
        // unchanged, without second names for its fields.
        let inner = top.netguard.and_then(|inner| serde_json::from_str(inner.get()).ok());
        Ok(Self { top, is_inner_readable: inner.is_some(), inner: inner.unwrap_or_default() })
    }

    pub(crate) fn event_type(&self) -> &str {
        &self.top.event_type
    }

    /// Returns when it happened, in ISO 8601 and UTC with microseconds, but without the offset.
    pub(crate) fn time(&self) -> &str {
        self.top.timestamp.strip_suffix(OFFSET).unwrap_or_default()
    }

    /// Returns when it happened.
    ///
    /// Errors: the time is in another format.
    pub(crate) fn at(&self) -> Result<Timestamp, Unsendable> {
        parse_eve_time(&self.top.timestamp)
            .ok_or_else(|| Unsendable("the time of the event cannot be read".to_owned()))
    }

    /// Returns the address of the source, if the event is about a single one.
    pub(crate) fn source(&self) -> Option<&str> {
        self.top.src_ip.as_deref()
    }

    /// Returns the address or the prefix of the source.
    pub(crate) fn source_prefix(&self) -> Option<&str> {
        let prefix = || self.inner.target.as_deref().filter(|target| target.parse::<Prefix>().is_ok());
        self.source().or_else(prefix)
    }

    /// Returns the address and the port of the service that the event is about.
    pub(crate) fn service(&self) -> Option<(&str, Option<u16>)> {
        Some((self.top.dest_ip.as_deref()?, self.top.dest_port))
    }

    /// Returns the protocol of the service, in upper case.
    pub(crate) fn protocol(&self) -> Option<&str> {
        self.top.proto.as_deref()
    }

    pub(crate) fn community_id(&self) -> Option<&str> {
        self.top.community_id.as_deref()
    }

    /// Returns the object `netguard`, with the fields that only NetGuard has.
    pub(crate) fn netguard(&self) -> Option<&'a RawValue> {
        self.top.netguard
    }

    /// Returns the fields of that object.
    pub(crate) fn inner(&self) -> &InnerFields<'a> {
        &self.inner
    }

    /// Returns the monitored host that the event is about.
    pub(crate) fn host(&self) -> Option<&str> {
        self.inner.responder.as_deref().or(self.inner.sensor.as_deref()).or(self.inner.decoy.as_deref())
    }

    /// Returns the score, 0 to 100.
    pub(crate) fn score(&self) -> Option<u64> {
        self.inner.score.or(self.inner.score_milli.map(|score| score / 1_000))
    }

    /// Returns when the decision expires.
    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        parse_eve_time(self.inner.expires_at.as_deref()?)
    }

    /// Returns why it happened. The reason why a decision was overruled takes precedence over the reason of the decision.
    pub(crate) fn reason(&self) -> Option<&str> {
        let InnerFields { held_back_by, refused_because, lifted_because, why, reason, .. } = &self.inner;
        let reasons = [held_back_by, refused_because, lifted_because, why, reason];
        reasons.into_iter().filter_map(Option::as_deref).find(|reason| !reason.is_empty())
    }

    /// Describes what happened in one line, with the words of `EventRecord::describe`. Most events are about
    /// decisions, and these are described without parsing the whole record.
    ///
    /// Errors: the event cannot be read.
    pub(crate) fn describe(&self, event: &RelayEvent) -> Result<String, Unsendable> {
        let described = match self.event_type() {
            "decision" => self.describe_decision(),
            "expire" => self.describe_end(),
            _ => None,
        };
        // `RelayEvent::record` would keep the result in memory for as long as the event waits.
        let from_record = || EventRecord::from_json(event.json()).ok().map(|record| record.describe());
        let described = described.map(escape::into_one_line).or_else(|| self.describe_from_body());
        described.or_else(from_record).ok_or_else(|| Unsendable("the event cannot be read".to_owned()))
    }

    /// Describes an event without the search for unknown fields, which takes many times as long. Returns `None` if the type is
    /// unknown or the object `netguard` cannot be read.
    fn describe_from_body(&self) -> Option<String> {
        let body = self.top.netguard.filter(|_| self.is_inner_readable)?;
        let actor = self.inner.actor.as_deref().map(str::to_owned);
        let revision = self.inner.revision.map(u64::deserialize).transpose().ok()?;
        let context = EventContext { actor, revision, ..EventContext::default() };
        Some(Event::from_body(self.event_type(), body)?.describe(&context))
    }

    fn describe_decision(&self) -> Option<String> {
        let inner = &self.inner;
        let (verb, target) = (inner.verb.as_deref()?, inner.target.as_deref()?);
        let state = match inner.extended {
            _ if inner.simulated => "SIMULATED ",
            Some(true) => "extended ",
            _ => "",
        };
        let reason = match inner.reason.as_deref() {
            Some(reason) if !reason.is_empty() => format!(" ({reason})"),
            _ if inner.kinds.is_empty() => String::new(),
            _ => format!(" ({})", inner.kinds.iter().map(Deref::deref).collect::<Vec<_>>().join(",")),
        };
        let origin = inner.origin.as_deref().unwrap_or("unknown");
        Some(format!("{state}{verb} {target}{}{reason} by {origin}", only_at(inner.ports.as_deref())))
    }

    fn describe_end(&self) -> Option<String> {
        let (verb, target) = (self.inner.verb.as_deref()?, self.inner.target.as_deref()?);
        let actor = self.inner.actor.as_deref().filter(|actor| !actor.is_empty());
        let actor = actor.map(|actor| format!(" by {actor}")).unwrap_or_default();
        Some(format!("{verb} {target}{} has ended{actor}", only_at(self.inner.ports.as_deref())))
    }
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};

    #[test]
    fn events_are_described_as_their_records_are() {
        let hostile = samples::HOSTILE.iter().flat_map(|text| samples::with_text(text));
        for event in samples::all().into_iter().chain(hostile) {
            let fields = EventFields::of(&event).unwrap();
            let record = event.record().unwrap();
            assert_eq!(fields.describe(&event).unwrap(), record.describe(), "{}", event.json());
            assert_eq!((fields.event_type(), fields.at().unwrap()), (record.event.event_type(), record.at));
        }
    }

    #[test]
    fn a_name_that_a_newer_coordinator_uses_for_something_else_does_no_harm() {
        let event = samples::event("quota", &serde_json::json!({ "kinds": 7, "target": "192.0.2.7" }));
        let fields = EventFields::of(&event).unwrap();
        assert_eq!(fields.inner().target, None);
        assert_eq!(fields.netguard().unwrap().get(), r#"{"kinds":7,"target":"192.0.2.7"}"#);
    }

    #[test]
    fn events_of_a_newer_coordinator_are_described_as_their_records_are() {
        for (event_type, netguard) in [
            ("quota", serde_json::json!({ "sensor": "web-1", "used": 7, "actor": "alice" })),
            ("loss", serde_json::json!({ "sensor": "web-1", "losses": "many" })),
            ("probe", serde_json::json!({ "responder": "web-1", "met": true, "why": "", "revision": "7" })),
        ] {
            let event = samples::event(event_type, &netguard);
            let fields = EventFields::of(&event).unwrap();
            assert_eq!(fields.describe(&event).unwrap(), event.record().unwrap().describe());
            assert_eq!(fields.host(), Some("web-1"), "{event_type}");
        }
    }

    #[test]
    fn another_text_is_no_event() {
        for bad in ["", "[]", "{}", r#"{"event_type":"x","timestamp":"2026-01-01T12:00:00.000000+0100"}"#] {
            assert!(EventFields::of(&samples::raw(bad)).is_err(), "{bad}");
        }
    }
}
