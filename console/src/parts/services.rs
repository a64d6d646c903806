//! How many services are protected, in the same words on all pages.

use super::{Tile, count};
use maud::{Html, html};
use netguard_core::logs::Protection;
use netguard_proto::v1::ServiceCounts;

fn share(counts: ServiceCounts) -> String {
    format!("{} of {}", count(counts.protected.into()), count(counts.total().into()))
}

/// Says why the others are not protected.
fn others(counts: ServiceCounts) -> Html {
    let all = [
        (counts.unprotected, Protection::Unprotected),
        (counts.simulated, Protection::Simulated),
        (counts.logins_not_judged, Protection::LoginsNotJudged),
        (counts.not_yet_seen, Protection::NotYetSeen),
    ];
    html! {
        @for (position, (number, state)) in all.into_iter().filter(|(number, _)| *number > 0).enumerate() {
            @if position > 0 { ", " }
            @if state.is_fault() { span.bad { (count(number.into())) " " (state.words()) } }
            @else if state == Protection::LoginsNotJudged { (count(number.into())) " with " (state.words()) }
            @else { (count(number.into())) " " (state.words()) }
        }
    }
}

pub(crate) fn services_tile(counts: ServiceCounts) -> Tile<'static> {
    Tile {
        label: "Services protected",
        value: share(counts),
        note: html! {
            @if counts.total() == 0 { "none is known" }
            @else if counts.protected == counts.total() { "every service that has logins or requests" }
            @else { (others(counts)) }
        },
        href: "/ui/hosts".to_owned(),
        trend: Vec::new(),
    }
}

/// Returns the same for a row.
pub(crate) fn services_line(counts: ServiceCounts) -> Html {
    html! {
        @if counts.total() == 0 { span.quiet { "none known" } }
        @else { (share(counts)) " protected" div.hint { (others(counts)) } }
    }
}
