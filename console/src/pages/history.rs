//! `/ui/history`: the events that have happened, in words. The cluster searches backwards, a limited number at a time.

mod rows;

use crate::{
    parts::{
        Batch, Column, Field, Listing, Place, Range, View, choices, counted, export_link, filters, head,
        list_page, page_links, range_links, selectable, table,
    },
    problem::Problem,
    session::Visitor,
};
use axum::response::Response;
use maud::{Html, html};
use netguard_core::event::{Event, Severity};
use netguard_proto::{
    json::Sentence,
    v1::{self, ListEventsRequest},
};
use rows::Past;

/// Events on a page, and in a batch of a file.
const PAGE: u32 = 50;
const BATCH: u32 = 1_000;
/// The number of events from which an action is read in larger steps.
const LARGE_ACTION: u64 = 10;
/// Most searches for one page. Each reads at least 50,000 ordinary events in some tenths of a second.
const MAX_SEARCHES: usize = 8;
/// By how much the console may know the cluster's clock wrongly.
const CLOCK_ERROR_SECONDS: u64 = 2;
/// The value of `type` for all events.
const EVERYTHING: &str = "all";
/// The types that repeat what another event says, or record routine work. The page leaves them out unless a person filters.
const BOOKKEEPING: [&str; 12] = [
    "warning",
    "enforced",
    "stopped",
    "expire",
    "probe",
    "audit_head",
    "agent",
    "token",
    "log_source",
    "content",
    "feed",
    "loss",
];
const COLUMNS: [Column; 6] = [
    Column::SELECT,
    Column::new("Time", "-time", ""),
    Column::new("Severity", "-severity", ""),
    Column::new("Type", "type", ""),
    Column::new("About", "about", ""),
    Column::new("What happened", "", "grows"),
];

pub(super) async fn show(visitor: Visitor, listing: Listing) -> Result<Response, Problem> {
    let (visitor, view) = (&visitor, &listing.view);
    let range = Range::of(view, visitor.now)?;
    let range = range.as_ref();
    let batch = move |page: String| async move {
        search(visitor, view, range, page, BATCH).await.map(|(batch, _)| batch)
    };
    if let Some(answer) = listing.answer(batch).await? {
        return Ok(answer);
    }
    let types = choices(
        "attacks and changes",
        [(EVERYTHING, "everything")].into_iter().chain(Event::TYPES.iter().map(|(name, _)| (*name, *name))),
        view.get("type"),
    );
    let severities = choices(
        "any",
        Severity::ALL.map(|severity| (severity.name(), severity.name())),
        view.get("severity"),
    );
    let fields = [
        Field::Text("q", "Address, host or word"),
        Field::Choice("type", "Type", &types),
        Field::Choice("severity", "At least", &severities),
    ];
    let controls = html! { (range_links(view, range, Some("All"))) (export_link(view)) };
    let top = html! { (head(&html! { "Events" }, &controls)) (filters(view, &fields)) };
    // A search for rare events is too slow to be repeated after every change.
    let is_live = view.parameters().all(|(name, _)| ["range", "sort"].contains(&name));
    let topics = if is_live { "decisions alerts hosts rollouts policy audit decoys" } else { "" };
    let list = list(visitor, view, range).await;
    list_page(visitor, (Place::Events, "Events"), topics, &top, list)
}

/// Returns whether the page has one row for each action and no bookkeeping, since the person does not filter.
fn is_brief(view: &View) -> bool {
    ["type", "q", "severity"].iter().all(|name| view.get(name).is_empty())
}

/// Returns the events before the place `page` that one search finds, and up to which time it went.
async fn search(
    visitor: &Visitor,
    view: &View,
    range: Option<&Range>,
    page: String,
    limit: u32,
) -> Result<(Batch<Past>, u64), Problem> {
    let (since, until) = range.map_or((0, 0), |range| range.limits(visitor.now));
    let lowest = view.get("severity").parse::<Severity>().ok();
    let is_brief = is_brief(view);
    let types: Vec<&str> = match view.get("type") {
        _ if is_brief => {
            Event::TYPES.iter().map(|(name, _)| *name).filter(|name| !BOOKKEEPING.contains(name)).collect()
        }
        EVERYTHING => Vec::new(),
        names => names.split(',').filter(|name| !name.is_empty()).collect(),
    };
    let request = ListEventsRequest {
        types: types.into_iter().map(str::to_owned).collect(),
        search: view.get("q").to_owned(),
        since_seconds: range.map_or(0, |range| range.seconds_until(visitor.now) + CLOCK_ERROR_SECONDS),
        limit,
        page,
        until,
        severity: lowest.map(v1::Severity::from).unwrap_or_default().into(),
    };
    let found = visitor.cluster().list_events(request).await?.into_inner();
    // The request has the beginning only in seconds.
    let matches = |event: &Past| {
        let at = event.record.at.as_micros();
        let is_extended = matches!(&event.record.event, Event::Decision(it) if it.extended == Some(true));
        let is_repeated = is_brief && is_extended && Sentence::of_event(&event.record).is_none();
        event.is_gap() || (!is_repeated && at >= since)
    };
    let rows = found.events.into_iter().map(Past::from).filter(matches).collect();
    Ok((Batch { rows, next: found.next_page, is_cut: false }, found.searched_to))
}

/// Returns how many events from the place `page` on belong to the last row, if that is a large action such as an import.
async fn rest_of_action(
    visitor: &Visitor,
    view: &View,
    range: Option<&Range>,
    page: &str,
    last: Option<&Past>,
) -> Result<u32, Problem> {
    let Some(last) = last.filter(|last| last.earlier >= LARGE_ACTION) else { return Ok(0) };
    let (batch, _) = search(visitor, view, range, page.to_owned(), BATCH - PAGE).await?;
    Ok(u32::try_from(batch.rows.iter().take_while(|event| last.is_like(event)).count()).unwrap_or(0))
}

async fn list(visitor: &Visitor, view: &View, range: Option<&Range>) -> Result<Html, Problem> {
    let (mut events, mut next, mut searched_to) = (Vec::<Past>::new(), view.get("page").to_owned(), 0);
    for _ in 0..MAX_SEARCHES {
        let missing = PAGE.saturating_sub(u32::try_from(events.len()).unwrap_or(PAGE));
        let limit = missing + rest_of_action(visitor, view, range, &next, events.last()).await?;
        let (batch, reached) = search(visitor, view, range, next, limit).await?;
        for event in batch.rows {
            if is_brief(view) { event.fold_into(&mut events) } else { events.push(event) }
        }
        (next, searched_to) = (batch.next, reached);
        if next.is_empty() || events.len() >= PAGE as usize {
            break;
        }
    }
    let (now, is_sorted) = (visitor.now, sort(&mut events, view));
    let when = html! { @if let Some(range) = range { " " (range.words(now)) } };
    let caption = html! {
        (counted(events.iter().map(|row| row.earlier + 1).sum::<u64>(), "event")) (when)
        @if !is_sorted { ", newest first" } @else if !next.is_empty() || !view.get("page").is_empty() { ", sorted within this page" }
    };
    let cells = html! { @for event in &events { (event.row(now)) } };
    Ok(html! {
        section #events data-part {
            h2.hidden { "List" }
            @if events.is_empty() {
                p.empty { "No event" (when) " matches" @if !next.is_empty() { " so far" } "." }
            } @else {
                (selectable(visitor, view, &[], &table(&caption, &COLUMNS, Some(view), &cells)))
            }
            p.hint {
                @if !next.is_empty() { "Searched back to " (now.clock(searched_to)) ". The next page searches on from there." }
                @else if searched_to > range.map_or(0, |range| range.limits(now).0) {
                    "Searched back to " (now.clock(searched_to)) ", where the history begins."
                }
                @else if range.is_some() { "The whole period was searched." }
            }
            (page_links(view, &next))
        }
    })
}

/// Sorts the events of a page, and returns whether another order than that of the cluster was chosen.
fn sort(events: &mut [Past], view: &View) -> bool {
    let (column, is_ascending) = view.order();
    if matches!((column, is_ascending), ("" | "time", false)) {
        return false;
    }
    events.sort_by(|Past { record: a, .. }, Past { record: b, .. }| {
        let order = match column {
            "severity" => a.severity().cmp(&b.severity()),
            "type" => a.event.event_type().cmp(b.event.event_type()),
            "about" => a.subject().cmp(&b.subject()),
            _ => a.at.cmp(&b.at),
        };
        if is_ascending { order } else { order.reverse() }
    });
    true
}

#[cfg(test)]
mod tests;
