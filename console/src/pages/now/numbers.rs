//! The tiles of the first page.

use crate::parts::{DECISIONS, Shown, Tile, count, counted, short_count, tiles};
use maud::{Markup, html};
use netguard_proto::{
    json::{Blocklist, Status},
    v1::HostPage,
};

pub(super) fn numbers(shown: Shown<'_>, status: &Status, in_force: &Blocklist, fleet: &HostPage) -> Markup {
    let [attackers, decisions, packets] = shown.tiles();
    let all = [attackers, decisions, packets, stopped_now(status, in_force), hosts(fleet)];
    html! { div #numbers data-part { (tiles(&all)) } }
}

fn stopped_now(status: &Status, in_force: &Blocklist) -> Tile<'static> {
    let imported: u64 = in_force.lists.iter().map(|list| list.decisions).sum();
    let lists =
        (imported > 0).then(|| format!("{} from {}", count(imported), counted(in_force.lists.len(), "list")));
    let simulated = (status.simulated > 0).then(|| format!("{} simulated", count(status.simulated)));
    let others: Vec<_> = lists.into_iter().chain(simulated).collect();
    Tile {
        label: "Stopped now",
        value: short_count(status.decisions.saturating_sub(imported)),
        note: html! { @if others.is_empty() { "blocks, throttles and shields" } @else { "and " (others.join(", ")) } },
        href: DECISIONS.to_owned(),
        trend: Vec::new(),
    }
}

fn hosts(&HostPage { hosts: all, missing, .. }: &HostPage) -> Tile<'static> {
    Tile {
        label: "Hosts reporting",
        value: format!("{} of {}", count(all.saturating_sub(missing).into()), count(all.into())),
        note: html! {
            @if all == 0 { "none has joined" } @else if missing == 0 { "none is missing" }
            @else { (counted(missing, "host")) " to check" }
        },
        href: "/ui/hosts".to_owned(),
        trend: Vec::new(),
    }
}
