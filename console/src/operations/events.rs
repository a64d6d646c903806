//! Events that have happened, and the request for those that happen from now on.

use super::{
    Context, Failure, Input,
    input::{Limit, Page, non_empty},
    report::limits,
};
use netguard_core::event::Event as KnownEvent;
use netguard_proto::{
    json::{Event, format_iso},
    v1::{ListEventsRequest, WatchRequest},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct EventList {
    /// Event types, separated by commas, such as `decision,unblock`.
    types: String,
    /// Only events of this period before now. 0: all that are stored.
    since_seconds: u64,
    /// Only in a list: the beginning: a duration before now such as `7d`, a date, or a time of ISO 8601.
    since: String,
    /// Only in a list: the end, written like `since`.
    until: String,
    /// Only in a list: a text that occurs in a value of the event. An address or prefix finds those that overlap it.
    search: String,
    /// Only in a list.
    limit: Limit,
    /// Only in a list: `next` of the previous page.
    next: String,
    /// Only in a stream: continue after the event with this `cursor`.
    after: String,
}

/// Events, newest first.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Events {
    events: Vec<Event>,
    /// Up to which time events were searched. A page can have few events, or none, and still have a next one.
    searched_to: Option<String>,
}

pub(super) async fn list(context: Context, query: EventList) -> Result<Page<Events>, Failure> {
    if !query.after.is_empty() {
        return Err(Failure::at("after", "it is for a stream: send `Accept: text/event-stream`"));
    }
    let (since, until) = limits(&context, &query.since, &query.until)?;
    let since_seconds = match (since, query.since_seconds) {
        (0, seconds) => seconds,
        (since, 0) => context.now().0.saturating_sub(since).div_ceil(1_000_000).max(1),
        _ => return Err(Failure::at("since", "give either this or `since_seconds`")),
    };
    let request = ListEventsRequest {
        types: split(&query.types)?,
        search: query.search,
        since_seconds,
        until,
        limit: query.limit.0,
        page: query.next,
        ..ListEventsRequest::default()
    };
    let found = context.cluster().list_events(request).await?.into_inner();
    let events = found.events.iter().map(Event::from).collect();
    let list = Events { events, searched_to: format_iso(found.searched_to) };
    Ok(Page { list, next: non_empty(found.next_page) })
}

/// Errors: a name is no type of event, so that the answer would be empty for ever.
fn split(types: &str) -> Result<Vec<String>, Failure> {
    let known: Vec<&str> = KnownEvent::TYPES.iter().map(|(name, _)| *name).collect();
    let names = types.split(',').map(str::trim).filter(|name| !name.is_empty());
    if let Some(unknown) = names.clone().find(|name| !known.contains(name)) {
        let why = format!("`{}` is no type of event: use {}", unknown.escape_debug(), known.join(", "));
        return Err(Failure::at("types", why));
    }
    Ok(names.map(str::to_owned).collect())
}

/// Reads which events a stream has. `last` is the cursor of the last event that the client received, or empty.
pub(crate) fn watch_request(input: Input, last: &str) -> Result<WatchRequest, Failure> {
    let query: EventList = input.parse()?;
    for (place, value) in
        [("search", &query.search), ("next", &query.next), ("since", &query.since), ("until", &query.until)]
    {
        if !value.is_empty() {
            return Err(Failure::at(place, "it is for a list: send `Accept: application/json`"));
        }
    }
    let after = if last.is_empty() { query.after } else { last.to_owned() };
    Ok(WatchRequest {
        after,
        types: split(&query.types)?,
        since_seconds: query.since_seconds,
        until_now: false,
    })
}
