//! `/ui/intel?feed=`: one feed with its settings, its entries, and those that were refused.

use super::feeds::{fetched, next_try, state};
use crate::{
    change::{Act, Change},
    parts::{
        Column, Field, Moment, Place, View, count, counted, filters, head, listings, next_page, page, prose,
        table,
    },
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::{
    json::{Feed, FeedSummary},
    v1::ListIndicatorsRequest,
};

/// Entries on a page.
const PAGE: u32 = 25;

pub(super) async fn show(visitor: &Visitor, view: &View, feed: &Feed, sensors: u32) -> Result<Html, Problem> {
    let (offset, what) = (view.get("page").parse::<u64>().unwrap_or(0), view.get("q").to_owned());
    let request = ListIndicatorsRequest {
        feed: feed.name.clone(),
        what,
        limit: PAGE,
        offset,
        entry_type: String::new(),
    };
    let entries = visitor.indicators(request).await?;
    let next = Some(offset.saturating_add(PAGE.into()))
        .filter(|end| *end < entries.total)
        .map(|end| end.to_string());
    let is_enabled = feed.state != "disabled";
    let acts = [
        (Act::AcceptFeed, "Accept …", feed.needs_acceptance),
        (Act::RefreshFeed, "Fetch now …", feed.next_try_us > 0),
        (Act::EnableFeed, "Enable …", !is_enabled),
        (Act::DisableFeed, "Disable …", is_enabled),
        (Act::SetFeed, "Change …", true),
        (Act::RemoveFeed, "Remove …", true),
    ];
    let controls = html! {
        @for (act, words, applies) in acts {
            @if applies && visitor.is_owner() { a.button href=(Change::new(act, &feed.name).preview_link()) { (words) } }
        }
    };
    let main = html! {
        (head(&html! { (text(&feed.name)) " " span #state data-part { (state(feed)) } }, &controls))
        section {
            div #feed data-part { (facts(feed, sensors, visitor.now)) }
        }
        (refused(feed.held.as_ref().unwrap_or(&feed.summary)))
        section {
            h2 { "Entries in use" }
            (filters(view, &[Field::Text("q", "Address, name or URL")]))
            @if entries.indicators.is_empty() { p.empty { "None." } } @else {
                (listings(&html! { (entries.indicators.len()) " of " (count(entries.total)) }, &entries.indicators, visitor.now))
            }
            p { (next_page(view, &next.unwrap_or_default())) }
        }
    };
    Ok(page(visitor, Place::Intel, &feed.name, "content", &main))
}

fn facts(feed: &Feed, sensors: u32, now: Moment) -> Html {
    html! {
        @if let Some(problem) = &feed.problem { p.problem.capital { (prose(problem)) } }
        dl {
            dt { "Entries" } dd { (feed.summary.in_words()) }
            @if let Some(able) = feed.able_to_alert { dt { "Can alert" } dd { (count(able)) } }
            @for (title, words) in feed.summary.reading.in_words() { dt.capital { (title) } dd { (text(&words)) } }
            @if !feed.except.is_empty() { dt { "Except" } dd { @for entry in &feed.except { code { (text(entry)) } " " } } }
            @if let Some(held) = &feed.held { dt { "Held" } dd { (held.in_words()) } }
            @if feed.summary.unmatched > 0 {
                dt { "Unmatched" } dd { (count(feed.summary.unmatched)) " that no sensor can see, such as digests of files" }
            }
            dt { "From" } dd { @if feed.sources.is_empty() { "an uploaded file" } @for url in &feed.sources { code { (text(url)) } " " } }
            dt { "Fetched" } dd { (fetched(feed, now)) }
            @if feed.next_try_us > 0 { dt { "Next try" } dd { (next_try(feed, now)) } }
            @if feed.version > 0 {
                dt { "Format" } dd { (text(&feed.summary.format)) }
                dt { "Version" } dd { (feed.version) ", on " (feed.sensors) " of " (counted(sensors, "sensor")) }
            }
            dt { "Action" } dd { (text(&feed.action_in_words())) }
            @if let Some(credit) = &feed.credit { dt { "Terms" } dd { (text(credit)) } }
        }
    }
}

fn refused(summary: &FeedSummary) -> Html {
    const COLUMNS: [Column; 3] =
        [Column::new("Line", "", "number"), Column::new("Entry", "", ""), Column::new("Why", "", "grows")];
    let rows = html! {
        @for entry in &summary.refused_entries {
            tr { td.number { (entry.line) } td { code { (text(&entry.text)) } } td.grows { (prose(&entry.why)) } }
        }
    };
    let caption = html! { (summary.refused_entries.len()) " of " (count(summary.refused)) ". By reason: " (text(&summary.refusals())) "." };
    html! { section #refused data-part { @if summary.refused > 0 { h2 { "Refused entries" } (table(&caption, &COLUMNS, None, &rows)) } } }
}
