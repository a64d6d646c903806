//! The decisions that a person should check first, above all before a trial ends.

use crate::{
    change::{Act, Change},
    parts::{Column, Shown, count, explain_link, location, table},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::net::service_title;

const COLUMNS: [Column; 4] = [
    Column::new("Address", "", ""),
    Column::new("Service", "", "grows"),
    Column::new("Decisions", "", "number"),
    Column::new("Your verdict", "", ""),
];

/// Lists the addresses that had successes. During a trial, it also says that there are none.
pub(super) fn likely_mistakes(visitor: &Visitor, shown: Shown<'_>, is_trial: bool) -> Html {
    let Shown { report, range, now, .. } = shown;
    let rows = html! {
        @for row in &report.likely_mistakes {
            tr {
                th scope="row" { a href=(explain_link(&row.key)) { (text(&row.key)) } " " (location(row.location.as_ref())) }
                td.grows { (text(service_title(row.service.as_deref().unwrap_or_default()))) }
                td.number data-label="decisions" { a href=(shown.list(&[("source", &row.key)])) { (count(row.tally.decisions)) } }
                td.short {
                    @if visitor.may_operate() {
                        a.button href=(Change::new(Act::Allow, &row.key).preview_link()) { "Never block" span.hidden { " " (text(&row.key)) } " …" } " "
                        a.button href=(Change::new(Act::Block, &row.key).preview_link()) { "Block" span.hidden { " " (text(&row.key)) } " …" }
                    }
                }
            }
        }
    };
    let caption = html! {
        "These addresses had also logged in or used a website, so they may be your users or customers."
        @if let Some(all) = report.cut.get("likely_mistakes") { " These are the first " (report.likely_mistakes.len()) " of " (count(*all)) "." }
    };
    html! {
        section #review data-part {
            @if !report.likely_mistakes.is_empty() {
                h2 { "Likely false positives" }
                (table(&caption, &COLUMNS, None, &rows))
            } @else if is_trial && report.total.attackers > 0 {
                h2 { "Likely false positives" }
                p { "None is left to review " (range.words(now)) ": no other attacker had logged in or used a website before." }
            }
        }
    }
}
