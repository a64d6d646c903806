//! `/ui/suspects`: our own hosts that show signs of a compromise.

use crate::{
    change::{Act, Change},
    parts::{Column, Place, View, head, notices, page, table},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::v1::{ExpectedPeer, ListSuspectsRequest, Suspect};

/// The height of a picture, and the distance between its bars, in pixels.
const HEIGHT: u64 = 20;
const STEP: usize = 5;

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Html, Problem> {
    let request = ListSuspectsRequest { host: view.get("host").to_owned() };
    let found = visitor.cluster().list_suspects(request).await?.into_inner();
    let main = html! {
        (head(&html! { "Suspects" }, &Html::default()))
        div #suspects data-part {
            (notices(&found.notes))
            p.hint { "Your own hosts did this in the last week. Most of it is ordinary: mark what you know as expected. The points only order the list." }
            @if found.suspects.is_empty() { section { p.empty { "There are no indicators of compromise, and no activity to review." } } }
            @for suspect in &found.suspects { (signs(&visitor, suspect)) }
            @if found.total > found.suspects.len() as u64 { p.hint { "These are the first of " (found.total) " hosts." } }
            @if !found.expected.is_empty() { (expected(&visitor, &found.expected)) }
        }
    };
    Ok(page(&visitor, Place::Suspects, "Suspects", "alerts", &main))
}

fn signs(visitor: &Visitor, suspect: &Suspect) -> Html {
    const COLUMNS: [Column; 6] = [
        Column::new("Indicator", "", "grows"),
        Column::new("Points", "", "number"),
        Column::new("Calls by hour", "", ""),
        Column::new("Pauses", "", ""),
        Column::new("Reported", "", ""),
        Column::new("Action", "", ""),
    ];
    let rows = html! {
        @for sign in &suspect.signs {
            tr {
                td.grows { @if sign.alerts { strong.bad { "Alert: " } } (text(&sign.text)) br; small.quiet { (text(&sign.details(visitor.now.0))) } }
                td.number data-label="points" { (sign.points) }
                td { (bars("Calls in each of the last 24 hours", &sign.hours)) }
                td { (bars("Length of the last pauses between calls", &sign.pauses_ms)) }
                td { (visitor.now.since(sign.last_at_us)) }
                td { (button(visitor, Act::Expect, &suspect.host, &sign.expect)) }
            }
        }
    };
    html! {
        section {
            h2 { (text(&suspect.host)) @if suspect.may_be_compromised { " " strong.bad { "may be compromised" } } @else { " has activity to review" } }
            (table(&html! { (text(&suspect.host)) " has " (suspect.points) " points." }, &COLUMNS, None, &rows))
            @if visitor.may_operate() && suspect.signs.iter().any(|sign| sign.first_day && !sign.alerts) {
                @let change = Change::new(Act::Expect, "first-day").with("host", &suspect.host);
                p { a.button href=(change.preview_link()) { "Confirm its first day …" } }
            }
        }
    }
}

fn bars(label: &str, values: &[u32]) -> Html {
    let Some(most) = values.iter().copied().max().filter(|most| *most > 0) else { return Html::default() };
    html! {
        svg role="img" aria-label=(label) width=(values.len() * STEP) height=(HEIGHT) fill="currentColor" {
            @for (place, value) in values.iter().enumerate() {
                @let height = 1 + (u64::from(*value) * (HEIGHT - 1)).div_ceil(most.into());
                rect x=(place * STEP) y=(HEIGHT - height) width=(STEP - 1) height=(height) {}
            }
        }
    }
}

fn expected(visitor: &Visitor, peers: &[ExpectedPeer]) -> Html {
    const COLUMNS: [Column; 4] = [
        Column::new("Peer", "", ""),
        Column::new("Host", "", ""),
        Column::new("Reason", "", "grows"),
        Column::new("Action", "", ""),
    ];
    let rows = html! {
        @for it in peers {
            tr {
                th scope="row" { (text(&it.peer)) }
                td { @if it.host.is_empty() { "all" } @else { (text(&it.host)) } }
                td.grows { (text(&it.reason)) }
                td { (button(visitor, Act::Unexpect, &it.host, &it.peer)) }
            }
        }
    };
    html! { section { h2 { "Expected" } (table(&html! { "The indicators of these peers do not count." }, &COLUMNS, None, &rows)) } }
}

fn button(visitor: &Visitor, act: Act, host: &str, peer: &str) -> Html {
    let change = Change::new(act, peer).with("host", host);
    html! {
        @if visitor.may_operate() {
            a.button href=(change.preview_link()) { @if act == Act::Expect { "Expected …" } @else { "Remove …" } }
        }
    }
}
