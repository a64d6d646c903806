//! Events as the rows of the page and of its file.

use crate::{
    parts::{Moment, Range, Row, Tone, badge, checkbox, count, explain_link, host_link},
    untrusted::{sentence, text},
};
use maud::{Html, html};
use netguard_core::{
    event::{Event, EventContext, EventRecord, EventSubject, EventTarget, LostEvent},
    identity::with_short_names,
    time::Timestamp,
};
use netguard_proto::{
    json::{Sentence, format_iso},
    v1,
};

/// Most lines of an event's JSON that the page shows.
const MAX_LINES: usize = 120;
/// The longest pause between two events of one action, in microseconds.
const MAX_PAUSE: u64 = 5_000_000;

/// An event of the history.
pub(super) struct Past {
    /// Empty in some `lost` events.
    id: String,
    json: String,
    pub(super) record: EventRecord,
    /// The number of earlier events of the same action that its row stands for, and the time of the first one.
    pub(super) earlier: u64,
    began_at: u64,
}

impl From<v1::Event> for Past {
    fn from(wire: v1::Event) -> Self {
        let record = EventRecord::try_from(&wire).unwrap_or_else(|_| {
            let lost = LostEvent { what: "an event that cannot be read".to_owned(), count: Some(1) };
            EventRecord::new(Timestamp::default(), EventContext::default(), Event::Lost(lost))
        });
        Self { id: wire.id, json: wire.json, earlier: 0, began_at: record.at.as_micros(), record }
    }
}

impl Past {
    /// Returns whether it stands for events that are missing.
    pub(super) fn is_gap(&self) -> bool {
        matches!(self.record.event, Event::Lost(_))
    }

    /// Returns what the events of one action have in common, if an action can have several: their types, and their cause.
    fn action(&self) -> Option<(&'static str, String)> {
        const IMPORT: &str = "import,decision";
        match &self.record.event {
            Event::NotEffective(event) => Some(("not_effective", event.responder.clone())),
            Event::Unblock(event) => Some(("unblock", event.lifted_because.clone()?)),
            Event::Import(_) => Some((IMPORT, String::new())),
            Event::Decision(event) => Some(match event.decision.origin.as_deref() {
                Some("import" | "feed") => (IMPORT, String::new()),
                _ => ("decision", self.record.subject().to_string()),
            }),
            _ => None,
        }
    }

    /// Returns whether another event may belong to the same action.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        let person = |event: &Self| Sentence::of_event(&event.record).map(|words| words.person);
        self.action().is_some_and(|action| Some(action) == other.action()) && person(self) == person(other)
    }

    /// Adds an earlier event to these rows: to that of its action, or as a new one.
    pub(super) fn fold_into(self, rows: &mut Vec<Self>) {
        let is_summary = |event: &Self| matches!(event.record.event, Event::Import(_));
        // Each list has a row of its own, whose summary precedes its decisions.
        let is_same_action = |row: &&mut Self| {
            row.began_at.saturating_sub(self.began_at) <= MAX_PAUSE && row.is_like(&self) && !is_summary(row)
        };
        let Some(row) = rows.iter_mut().rfind(is_same_action) else { return rows.push(self) };
        (row.earlier, row.began_at) = (row.earlier + 1, row.began_at.min(self.began_at));
        if is_summary(&self) {
            let ended_at = row.record.at;
            (row.id, row.json, row.record) = (self.id, self.json, self.record);
            row.record.at = ended_at;
        }
    }

    /// Returns the address of the list that has a row for each event of this action.
    fn each_event(&self) -> String {
        // Addresses have whole seconds.
        let (since, until) = (self.began_at, self.record.at.as_micros().saturating_add(1_000_000));
        let types = self.action().map_or(super::EVERYTHING, |(types, _)| types);
        Range::Between { since, until }.link("/ui/history", &[("type", types)])
    }

    pub(super) fn row(&self, now: Moment) -> Html {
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
                        summary { @if self.is_gap() { strong { "Gap: " } } (sentence(&with_short_names(&self.description()))) }
                        pre { (self.pretty()) }
                    }
                    @if self.earlier > 0 { small { a href=(self.each_event()) { "and " (count(self.earlier)) " more of this action" } } }
                }
            }
        }
    }

    /// Returns what happened, and for a change who made it.
    fn description(&self) -> String {
        Sentence::of_event(&self.record).map_or_else(|| self.record.describe(), |words| words.to_string())
    }

    fn pretty(&self) -> Html {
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
fn about(subject: &EventSubject) -> Html {
    let explained = |name: String| html! { a href=(explain_link(&name)) { (text(&name)) } };
    match subject {
        EventSubject::Host(name) => html! { a href=(host_link(name)) { (text(name)) } },
        EventSubject::Target(EventTarget::Source(source)) => explained(source.to_string()),
        EventSubject::Target(EventTarget::Service(service) | EventTarget::Flood { service, .. }) => {
            explained(service.to_string())
        }
        EventSubject::Target(EventTarget::Other(_)) => text(&subject.to_string()),
        EventSubject::Cluster => text("fleet"),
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
            self.description(),
            self.id.clone(),
            self.json.clone(),
        ]
    }
}
