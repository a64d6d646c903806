//! The list of feeds, and the ways to add one.

use crate::{
    change::{Act, Change},
    parts::{Column, Moment, Tone, badge, count, feed_link, prose, table},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_intel::CATALOGUE;
use netguard_proto::json::{Feed, Feeds};

pub(super) fn state(feed: &Feed) -> Html {
    let tone = match feed.state.as_str() {
        "ok" => Tone::Good,
        "failing" => Tone::Bad,
        "disabled" => Tone::Neutral,
        _ => Tone::Warning,
    };
    badge(tone, &feed.state)
}

pub(super) fn fetched(feed: &Feed, now: Moment) -> Html {
    html! { @if feed.fetched_at_us == 0 { "not yet" } @else { (now.since(feed.fetched_at_us)) } }
}

pub(super) fn next_try(feed: &Feed, now: Moment) -> Html {
    // The coordinator answers with its own time for a fetch that is under way.
    let is_due = feed.next_try_us <= now.0.saturating_add(1_000_000);
    html! { @if feed.next_try_us == 0 { "–" } @else if is_due { "now" } @else { (now.until(feed.next_try_us)) } }
}

pub(super) fn list(list: &Feeds, now: Moment) -> Html {
    const COLUMNS: [Column; 7] = [
        Column::new("Feed", "", ""),
        Column::new("State", "", "grows"),
        Column::new("Entries", "", "number"),
        Column::new("Refused", "", "number wide"),
        Column::new("Action", "", ""),
        Column::new("Fetched", "", "wide"),
        Column::new("Next try", "", "wide"),
    ];
    let rows = html! {
        @for feed in &list.feeds {
            tr {
                th scope="row" { a href=(feed_link(&feed.name)) { (text(&feed.name)) } }
                td.grows { (state(feed)) @if let Some(problem) = &feed.problem { " " small { (prose(problem)) } } }
                td.number data-label="entries" { (count(feed.summary.entries)) }
                td.number.wide { (count(feed.summary.refused)) }
                td { (text(&feed.action)) }
                td.wide { (fetched(feed, now)) }
                td.wide { (next_try(feed, now)) }
            }
        }
    };
    html! {
        section #feeds data-part {
            h2 { "Feeds" }
            @if list.feeds.is_empty() {
                p.empty { "Add a feed below to get an alert when one of your hosts contacts something known to be bad." }
            } @else { (table(&html! { "Lists of addresses and names that others know to be bad." }, &COLUMNS, None, &rows)) }
        }
    }
}

pub(super) fn catalogue(visitor: &Visitor, list: &Feeds) -> Html {
    const COLUMNS: [Column; 4] = [
        Column::new("Feed", "", ""),
        Column::new("Lists", "", "grows"),
        Column::new("Confidence", "", "number wide"),
        Column::new("Use", "", ""),
    ];
    let rows = html! {
        @for known in CATALOGUE {
            tr {
                th scope="row" { (known.name) }
                td.grows { (known.lists) " " small { (known.credit) } }
                td.number.wide { (known.confidence) }
                td {
                    @if list.feeds.iter().any(|feed| feed.name == known.name) { "added" } @else if visitor.is_owner() {
                        a.button href=(Change::new(Act::AddFeed, known.name).preview_link()) { "Add" span.hidden { " " (known.name) } " …" }
                    } @else { "not added" }
                }
            }
        }
    };
    html! {
        section #catalogue {
            h2 { "Add a feed" }
            (table(&html! { "Nothing is fetched until an owner adds it. Check each publisher's terms." }, &COLUMNS, None, &rows))
            @if visitor.is_owner() {
                p { a.button href=(Change::new(Act::AddFeed, "").preview_link()) { "Add another URL, or a list of your own …" } }
            }
        }
    }
}
