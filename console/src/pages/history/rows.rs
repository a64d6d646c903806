//! Events as the rows of the page and of its file.

use crate::{
    parts::{Moment, Row, Tone, badge, checkbox, count, explain_link, host_link},
    untrusted::{sentence, text},
};
use maud::{Markup, html};
use netguard_core::{
    event::{Event, EventContext, EventRecord, EventSubject, EventTarget, LostEvent},
    identity::with_short_names,
    time::Timestamp,
};
use netguard_proto::{json::format_iso, v1};

/// Most lines of an event's JSON that the page shows.
const MAX_LINES: usize = 120;

/// An event of the history.
pub(super) struct Past {
    /// Empty in some `lost` events.
    id: String,
    json: String,
    pub(super) record: EventRecord,
}

impl From<v1::Event> for Past {
    fn from(wire: v1::Event) -> Self {
        let record = EventRecord::try_from(&wire).unwrap_or_else(|_| {
            let lost = LostEvent { what: "an event that cannot be read".to_owned(), count: Some(1) };
            EventRecord::new(Timestamp::default(), EventContext::default(), Event::Lost(lost))
        });
        Self { id: wire.id, json: wire.json, record }
    }
}

impl Past {
    /// Returns whether it stands for events that are missing.
    pub(super) fn is_gap(&self) -> bool {
        matches!(self.record.event, Event::Lost(_))
    }

    pub(super) fn row(&self, now: Moment) -> Markup {
        let record = &self.record;
        let (severity, event_type) = (record.severity().name(), record.event.event_type());
        html! {
            tr.gap[self.is_gap()] {
                (checkbox(self, &format!("event {event_type} {}", self.id)))
                td { (now.clock(record.at.as_micros())) }
                td { (badge(Tone::of_severity(severity), severity)) }
                td.short { (text(event_type)) }
                th scope="row" { (about(&record.subject())) }
                td.grows {
                    details {
                        summary { @if self.is_gap() { strong { "Gap: " } } (sentence(&with_short_names(&record.describe()))) }
                        pre { (self.pretty()) }
                    }
                }
            }
        }
    }

    fn pretty(&self) -> Markup {
        let value = serde_json::from_str::<serde_json::Value>(&self.json);
        let json = value.map_or_else(|_| self.json.clone(), |value| format!("{value:#}"));
        let rest = json.lines().count().saturating_sub(MAX_LINES);
        html! {
            @for line in json.lines().take(MAX_LINES) { (sentence(line)) "\n" }
            @if rest > 0 { "… and " (count(rest as u64)) " more lines, which the export has" }
        }
    }
}

/// Returns what an event is about, with a link if that has a page.
fn about(subject: &EventSubject) -> Markup {
    let explained = |name: String| html! { a href=(explain_link(&name)) { (text(&name)) } };
    match subject {
        EventSubject::Host(name) => html! { a href=(host_link(name)) { (text(name)) } },
        EventSubject::Target(EventTarget::Source(source)) => explained(source.to_string()),
        EventSubject::Target(EventTarget::Service(service) | EventTarget::Flood { service, .. }) => {
            explained(service.to_string())
        }
        EventSubject::Target(EventTarget::Other(_)) | EventSubject::Cluster => text(&subject.to_string()),
    }
}

impl Row for Past {
    const LIST: &'static str = "events";
    const COLUMNS: &'static [&'static str] =
        &["time", "severity", "type", "about", "description", "id", "json"];

    fn key(&self) -> String {
        if self.id.is_empty() { self.record.at.as_micros().to_string() } else { self.id.clone() }
    }

    fn cells(&self) -> Vec<String> {
        let record = &self.record;
        vec![
            format_iso(record.at.as_micros()).unwrap_or_default(),
            record.severity().name().to_owned(),
            record.event.event_type().to_owned(),
            record.subject().to_string(),
            record.describe(),
            self.id.clone(),
            self.json.clone(),
        ]
    }
}
