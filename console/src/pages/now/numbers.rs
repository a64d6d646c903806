//! The tiles of the first page.

use crate::parts::{DECISIONS, Gap, Shown, Tile, count, counted, find_gaps, short_count, tiles};
use maud::{Markup, html};
use netguard_proto::{
    json::{Blocklist, Status},
    v1::Agent,
};
use std::collections::BTreeSet;

pub(super) fn numbers(shown: Shown<'_>, status: &Status, in_force: &Blocklist, agents: &[Agent]) -> Markup {
    let [attackers, decisions, packets] = shown.tiles();
    let all = [attackers, decisions, packets, stopped_now(status, in_force), hosts(agents)];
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

fn hosts(agents: &[Agent]) -> Tile<'static> {
    let all: BTreeSet<_> = agents.iter().filter(|agent| !agent.revoked).map(|agent| &agent.id).collect();
    let gaps = find_gaps(agents).into_iter().filter(|(_, gap)| *gap != Gap::Impaired);
    let missing: BTreeSet<_> = gaps.map(|(agent, _)| &agent.id).collect();
    Tile {
        label: "Hosts reporting",
        value: format!("{} of {}", count((all.len() - missing.len()) as u64), count(all.len() as u64)),
        note: html! {
            @if all.is_empty() { "none has joined" } @else if missing.is_empty() { "none is missing" }
            @else { (counted(missing.len(), "host")) " to check" }
        },
        href: "/ui/hosts".to_owned(),
        trend: Vec::new(),
    }
}
