//! `/ui/audit`: who did what. The cluster searches, and by default only for what people did.

use crate::{
    parts::{
        Batch, Column, Field, Listing, Moment, Place, Range, Row, Tone, View, activity, badge, checkbox,
        count, export_link, filters, head, list_page, page_links, prose, range_links, selectable, table,
    },
    problem::Problem,
    session::Visitor,
};
use axum::response::Response;
use maud::{Html, html};
use netguard_proto::{
    json::{AuditEntry, audit_rows},
    v1::{AuditFilter, ListAuditRequest},
};

/// Entries on a page, and in a batch of a file.
const PAGE: u32 = 100;
const BATCH: u32 = 1_000;
const FILTERS: [Field<'static>; 4] = [
    Field::Text("q", "Address or word"),
    Field::Text("actor", "Who"),
    Field::Text("action", "Action, such as block"),
    Field::Choice("by", "Done by", &[("", "users"), ("all", "users and programs")]),
];
const COLUMNS: [Column; 3] =
    [Column::SELECT, Column::new("When", "-time", ""), Column::new("Who did what", "", "grows")];

pub(super) async fn show(visitor: Visitor, listing: Listing) -> Result<Response, Problem> {
    let view = match listing.view.get("before") {
        "" => listing.view.clone(),
        before => listing.view.changed(&[("before", ""), ("by", "all"), ("page", before)]),
    };
    let (visitor, view) = (&visitor, &view);
    let range = Range::of(view, visitor.now)?;
    let range = range.as_ref();
    let batch = move |page: String| async move {
        read(visitor, view, range, &page, BATCH).await.map(|(batch, _)| batch)
    };
    if let Some(answer) = listing.answer(batch).await? {
        return Ok(answer);
    }
    let controls = html! { (range_links(view, range, Some("All"))) (export_link(view)) };
    let top = html! { (head(&html! { "Audit" }, &controls)) (filters(view, &FILTERS)) };
    let found = read(visitor, view, range, view.get("page"), PAGE).await;
    let list = found.map(|(batch, matches)| list(visitor, view, range, &batch, matches));
    // Only the first page changes.
    let topics = if view.get("page").is_empty() { "audit" } else { "" };
    list_page(visitor, (Place::Audit, "Audit"), topics, &top, list)
}

/// Returns the entries behind the one with the number `page`, and how many match from there on.
async fn read(
    visitor: &Visitor,
    view: &View,
    range: Option<&Range>,
    page: &str,
    limit: u32,
) -> Result<(Batch<AuditEntry>, u64), Problem> {
    let (since, until) = range.map_or((0, 0), |range| range.limits(visitor.now));
    let [actor, action, search] = ["actor", "action", "q"].map(|name| view.get(name).to_owned());
    let only = Some(AuditFilter { by_people: view.get("by") != "all", actor, action, search, since, until });
    let number: u64 = page.parse().unwrap_or_default();
    let (after, before) = if view.order().1 { (number, None) } else { (0, Some(number)) };
    let (rows, matches) = visitor.audit(ListAuditRequest { after, limit, before, only }).await?;
    let has_more = matches > rows.len() as u64;
    let next = rows.last().filter(|_| has_more).map(Row::key).unwrap_or_default();
    Ok((Batch { rows, next, is_cut: false }, matches))
}

fn list(
    visitor: &Visitor,
    view: &View,
    range: Option<&Range>,
    batch: &Batch<AuditEntry>,
    total: u64,
) -> Html {
    let (listed, is_by_people) = (batch.rows.len() as u64, view.get("by") != "all");
    let which = html! {
        @if is_by_people { " by users" }
        @if let Some(range) = range { " " (range.words(visitor.now)) }
    };
    let caption = html! {
        @if total > listed { (count(listed)) " of " }
        (count(total)) @if !view.get("page").is_empty() { " further" } @if total == 1 { " entry" } @else { " entries" }
        (which) @if view.order().1 { ", oldest first" } @else { ", newest first" }
    };
    let mut entries = audit_rows(batch.rows.clone());
    if !view.order().1 {
        entries.reverse();
    }
    let rows = html! { @for entry in &entries { (row(entry, visitor.now)) } };
    html! {
        section #audit data-part {
            h2.hidden { "Who did what" }
            @if batch.rows.is_empty() {
                p.empty {
                    "No entry" (which) " matches. "
                    @if is_by_people { a href=(view.with(&[("by", "all")])) { "Also show what programs did" } }
                }
            } @else {
                (selectable(visitor, view, &[], &table(&caption, &COLUMNS, Some(view), &rows)))
            }
            (page_links(view, &batch.next))
        }
    }
}

fn row(entry: &AuditEntry, now: Moment) -> Html {
    html! {
        tr {
            (checkbox(entry, &format!("entry {}", entry.number)))
            td { (now.clock(entry.at_us)) }
            td.grows.activity {
                (activity(&entry.words()))
                @if let Some(why) = entry.outcome.strip_prefix("refused: ") { " " (badge(Tone::Bad, "refused")) small { (prose(why)) } }
                @else if entry.outcome == "unchanged" { " " (badge(Tone::Neutral, "unchanged")) }
                // Only an import has counts in its outcome that its sentence lacks.
                @else if entry.action == "import" { small { (prose(&entry.outcome)) } }
            }
        }
    }
}

impl Row for AuditEntry {
    const LIST: &'static str = "audit";
    const COLUMNS: &'static [&'static str] =
        &["number", "time", "actor", "action", "subject", "outcome", "target", "reason", "sentence"];

    fn key(&self) -> String {
        self.number.to_string()
    }

    fn cells(&self) -> Vec<String> {
        let Self { at, actor, action, subject, outcome, target, reason, sentence, .. } = self.clone();
        vec![self.key(), at.unwrap_or_default(), actor, action, subject, outcome, target, reason, sentence]
    }
}

#[cfg(test)]
mod tests;
