//! The frame of the pages for a person who is signed in: menu, search, and what keeps the page from being current.

use super::{
    Moment,
    menu::{Place, menu, tabs},
    shell,
};
use crate::{
    cluster::Outage,
    session::Visitor,
    untrusted::{sentence, text},
};
use maud::{Html, html};

const SEARCH: &str = "Address, host or word";

/// Returns a whole page. `topics` are the changes after which the script reads it again, such as `decisions alerts`.
pub(crate) fn page(visitor: &Visitor, place: Place, title: &str, topics: &str, main: &Html) -> Html {
    let body = html! {
        a.skip href="#main" { "Skip to the content" }
        header {
            a.brand href="/ui/" { span aria-hidden="true" { (Html::from_already_escaped_const(include_str!("../assets/icon.svg"))) } "NetGuard" }
            (menu(place))
            a.account href="/ui/account" { (text(&visitor.name)) }
        }
        div.content {
            form.search role="search" action="/ui/search" {
                label.hidden for="what" { (SEARCH) }
                input #what type="search" name="what" placeholder=(SEARCH) maxlength="200" required;
                button { "Search" }
            }
            (tabs(visitor, place))
            main #main tabindex="-1" data-topics=(topics) data-now=(visitor.now.0 / 1_000) { (outage(visitor)) (main) }
            footer {
                p #live { "As of " (visitor.now.clock(visitor.now.0)) }
                p { "Times are in " span #zone { "UTC" } "." }
                button #changes type="button" hidden {}
            }
        }
    };
    shell(title, &body)
}

/// Returns the heading of a page with the controls beside it, such as its periods.
pub(crate) fn head(title: &Html, controls: &Html) -> Html {
    html! { div.head { h1 { (title) } div.controls { (controls) } } }
}

/// Returns a sentence of the cluster, in which commands and settings are between backticks. A command leads to the page with its buttons.
pub(crate) fn prose(words: &str) -> Html {
    html! {
        @for (number, piece) in words.split('`').enumerate() {
            @if number % 2 == 1 {
                code { (sentence(piece)) }
                @if let Some(place) = super::remedies::place_of(piece) { " (or here, under " a href=(place.address()) { (place.name()) } ")" }
            } @else if !piece.is_empty() { (sentence(piece)) }
        }
    }
}

/// Says since when no leader has confirmed what pages show.
fn outage(visitor: &Visitor) -> Html {
    let Some(outage) = visitor.console.cluster.outage() else { return Html::default() };
    let (Outage::NoLeader { since } | Outage::Unreachable { since }) = outage;
    html! {
        p.outage role="alert" {
            strong { "No leader since " (visitor.now.clock(Moment::from(since).0)) "." }
            " This page may be out of date, and nothing can be changed. Hosts go on enforcing what they have, until it expires. "
            "Start the coordinators that are down: a majority has to run."
        }
    }
}
