//! `/ui/decisions`: the attackers of now or of a period, each with its strongest decision. The cluster searches, sorts and counts.

mod rows;

use crate::{
    change::{Act, Change},
    parts::{
        Batch, DECISIONS, Enforcement, Field, Listing, Place, Range, Shown, View, attackers_and_floods,
        choices, count, counted, export_link, filters, head, list_page, location_credit, page_links,
        range_links, selectable, selection,
    },
    problem::Problem,
    queries::{first_hosts, newest_attackers},
    session::Visitor,
    untrusted::sentence,
};
use axum::response::Response;
use maud::{Html, html};
use netguard_core::kind::Category;
use netguard_proto::{
    json::Blocklist,
    v1::{DecisionOrder, GetReportRequest, ListDecisionsRequest, Origin, Period, Selection, Verb},
};

/// Decisions on a page, and in a batch of a file.
const PAGE: u32 = 50;
const BATCH: u32 = 2_000;
/// The parameters that [`selection`] reads.
const SELECTING: [&str; 8] = ["source", "kind", "category", "country", "asn", "host", "service", "simulated"];
const CHANGES: [(&str, &str); 3] =
    [(Act::Unblock.name(), "Unblock"), (Act::Allow.name(), "Never block"), (Act::Block.name(), "Block")];

pub(super) async fn show(visitor: Visitor, listing: Listing) -> Result<Response, Problem> {
    let (visitor, view) = (&visitor, &listing.view);
    let range = Range::of(view, visitor.now)?;
    let range = range.as_ref();
    let batch = move |page: String| async move {
        // A file has each decision, and of those in force each entry of an import.
        let request = ListDecisionsRequest {
            page,
            limit: BATCH,
            group_lists: false,
            by_source: false,
            with_total: false,
            ..request(view, range)
        };
        let (found, next) = read(visitor, request).await?;
        Ok::<_, Problem>(Batch { rows: found.decisions, next, is_cut: false })
    };
    if let Some(answer) = listing.answer(batch).await? {
        return Ok(answer);
    }
    let controls = html! {
        (range_links(view, range, Some("Now")))
        (export_link(view))
        @if visitor.may_operate() { a.button.primary href=(Change::new(Act::Block, "").preview_link()) { "Block …" } }
    };
    let top = html! { (head(&html! { "Attackers" }, &controls)) (form(view)) };
    let list = list(visitor, view, range).await;
    list_page(visitor, (Place::Decisions, "Attackers"), "decisions rollouts hosts", &top, list)
}

/// Returns what the cluster has to list.
fn request(view: &View, range: Option<&Range>) -> ListDecisionsRequest {
    let verb = Verb::from_str_name(&format!("VERB_{}", view.get("verb").to_ascii_uppercase()));
    let origin = Origin::from_str_name(&format!("ORIGIN_{}", view.get("origin").to_ascii_uppercase()));
    let (order, ascending, _) = order(view);
    ListDecisionsRequest {
        search: view.get("q").to_owned(),
        verb: verb.unwrap_or_default().into(),
        origin: origin.unwrap_or_default().into(),
        period: range.map(Range::period),
        only: Some(selection(view)).filter(|only| *only != Selection::default()),
        order: order.into(),
        ascending,
        // A search for an address also has to find it in a list.
        group_lists: ["q", "source", "origin"].iter().all(|name| view.get(name).is_empty()),
        page: view.get("page").to_owned(),
        ..newest_attackers(PAGE)
    }
}

/// Returns the order, whether it is ascending, and its words.
fn order(view: &View) -> (DecisionOrder, bool, &'static str) {
    match view.order() {
        ("source", ascending) => (DecisionOrder::Target, ascending, "by source"),
        ("kind", ascending) => (DecisionOrder::Kind, ascending, "by type of attack"),
        ("ends", ascending) => (DecisionOrder::End, ascending, "by their end"),
        ("packets", ascending) => (DecisionOrder::Packets, ascending, "by packets stopped"),
        ("time", true) => (DecisionOrder::Unspecified, true, "oldest first"),
        _ => (DecisionOrder::Unspecified, false, "newest first"),
    }
}

/// Returns a page of decisions, and where the next one begins.
async fn read(visitor: &Visitor, request: ListDecisionsRequest) -> Result<(Blocklist, String), Problem> {
    let found = visitor.cluster().list_decisions(request).await?.into_inner();
    let next = found.next_page.clone();
    Ok((found.into(), next))
}

async fn list(visitor: &Visitor, view: &View, range: Option<&Range>) -> Result<Html, Problem> {
    let now = visitor.now;
    // A report knows none of these filters. Without a chart, it only has to name the database of locations.
    let charted = range.filter(|_| ["q", "verb", "origin"].iter().all(|name| view.get(name).is_empty()));
    let counts = GetReportRequest {
        period: Some(charted.map_or(Period { seconds: 1, ..Period::default() }, Range::period)),
        only: charted.map(|_| selection(view)),
        step_seconds: charted.map_or(0, Range::step_seconds),
        top: 1,
        with_previous: false,
        ..GetReportRequest::default()
    };
    let (found, hosts, report) = tokio::join!(
        read(visitor, request(view, range)),
        visitor.hosts(first_hosts(0)),
        visitor.report(counts)
    );
    let ((found, next), enforcement, report) = (found?, Enforcement(hosts?.1), report.ok());
    let only: Vec<_> = view.parameters().filter(|(name, _)| SELECTING.contains(name)).collect();
    let chart = report
        .as_ref()
        .zip(charted)
        .map(|(report, range)| Shown { report, range, only: &only, now }.chart("Attackers over time"));
    let when = range.map_or_else(|| html! { "now" }, |range| range.words(now));
    let listed = found.decisions.len() as u64;
    let total = found.total.unwrap_or(listed);
    let imported: u64 = found.lists.iter().map(|list| list.decisions).sum();
    let caption = html! {
        @if total > listed { (count(listed)) " of " }
        (attackers_and_floods(&found)) " " (when) ", " (order(view).2)
        @if imported > 0 { ", and " (count(imported)) " from " (counted(found.lists.len(), "imported list")) }
    };
    let is_filtered = view.parameters().any(|(name, _)| !["range", "from", "to", "sort"].contains(&name));
    Ok(html! {
        @if let Some(chart) = &chart { (chart) }
        section #decisions data-part {
            h2.hidden { "List" }
            @if found.decisions.is_empty() && found.lists.is_empty() {
                p.empty {
                    "No attacker " (when) @if is_filtered { " matches" } ". "
                    @match range {
                        None => { a href=(view.with(&[("range", "7d")])) { "Show those of the last 7 days" } }
                        Some(range) => { @if is_filtered { a href=(range.link(DECISIONS, &[])) { "Remove the filters" } } }
                    }
                }
            } @else {
                (selectable(visitor, view, &CHANGES, &rows::list(visitor, &caption, &found, &enforcement, view)))
            }
            // A chart has the same notes.
            @if chart.is_none() { @for note in &found.notes { p.hint { "Note: " (sentence(note.trim_end_matches('.'))) "." } } }
            (page_links(view, &next))
        }
        @if let Some(report) = &report { (location_credit(&report.locations)) }
    })
}

fn form(view: &View) -> Html {
    let categories = choices(
        "any",
        Category::ALL.map(|category| (category.name(), category.title())),
        view.get("category"),
    );
    let verbs = choices(
        "any",
        [("block", "blocked"), ("throttle", "throttled"), ("shield", "shielded")],
        view.get("verb"),
    );
    let modes = choices("any", [("false", "enforced"), ("true", "simulated")], view.get("simulated"));
    let origins = [("detector", "detection"), ("admin", "a person"), ("import", "an import")];
    let origins = choices("anybody", origins, view.get("origin"));
    let fields = [
        Field::Text("q", "Address, host or word"),
        Field::Choice("category", "Attack", &categories),
        Field::Choice("verb", "State", &verbs),
        Field::Choice("simulated", "Mode", &modes),
        Field::Choice("origin", "Decided by", &origins),
        Field::Linked("source", "Source"),
        Field::Linked("kind", "Detection"),
        Field::Linked("country", "Country"),
        Field::Linked("asn", "AS"),
        Field::Linked("host", "Host"),
        Field::Linked("service", "Service"),
    ];
    filters(view, &fields)
}

#[cfg(test)]
mod tests;
