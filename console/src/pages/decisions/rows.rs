//! Attackers as the rows of the page, and decisions as those of its file.

use crate::{
    change::{Act, Change},
    parts::{
        Column, Enforcement, Moment, Row, Tone, View, actor, attack, attack_title, attacked_hosts, badge,
        checkbox, count, counted, decision_end, explain_link, has_ended, location, state, state_badge, table,
    },
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::net::Prefix;
use netguard_proto::json::{Blocklist, Decision, ImportedList};

const COLUMNS: [Column; 9] = [
    Column::SELECT,
    Column::new("Since", "-time", ""),
    Column::new("Source", "source", ""),
    Column::new("State", "", ""),
    Column::new("Attack", "kind", "grows"),
    Column::new("Host", "", "wide"),
    Column::new("Ends", "ends", "wide"),
    Column::new("Packets", "-packets", "number wide"),
    Column::new("Change", "", ""),
];

/// Returns the table. Imported lists come first, since they have no place in its order.
pub(super) fn list(
    visitor: &Visitor,
    caption: &Html,
    found: &Blocklist,
    enforcement: &Enforcement,
    view: &View,
) -> Html {
    let rows = html! {
        @for list in &found.lists { (imported(list, view, visitor.now)) }
        @for decision in &found.decisions { (row(visitor, decision, enforcement)) }
    };
    table(caption, &COLUMNS, Some(view), &rows)
}

fn row(visitor: &Visitor, decision: &Decision, enforcement: &Enforcement) -> Html {
    let now = visitor.now;
    let (holds, hosts) = enforcement.at(decision.revision);
    let has_ended = has_ended(decision, now);
    html! {
        tr {
            (checkbox(decision, &decision.target))
            td { (now.minute(decision.created_at_us)) }
            th scope="row" {
                // The cluster forgets the ids of decisions that ended long ago.
                a href=(explain_link(if has_ended { subject(decision) } else { decision.id.as_str() })) { (text(&decision.target_text())) }
                " " (location(decision.location.as_ref()))
            }
            td {
                (state_badge(decision, now))
                @if holds < hosts && !has_ended && !decision.simulated && decision.held_by_rollout == 0 {
                    " " small.warning { "on " (holds) " of " (counted(hosts, "host")) }
                }
            }
            td.grows { (attack(decision)) }
            td.wide.short { (attacked_hosts(decision)) }
            td.wide { (decision_end(decision, now)) }
            td.number.wide { (count(decision.packets)) }
            td.short.later {
                @if visitor.may_operate() && !has_ended && !decision.simulated {
                    a href=(Change::new(Act::Unblock, Decision::subject(&decision.key(), Act::Unblock.name())).preview_link()) {
                        "Unblock" span.hidden { " " (text(&decision.target)) } " …"
                    }
                }
            }
        }
    }
}

fn imported(list: &ImportedList, view: &View, now: Moment) -> Html {
    // Only entries that are in force have the name of their list.
    let is_in_force = ["range", "from"].iter().all(|name| view.get(name).is_empty());
    let entries = view
        .with(&[("origin", "import"), ("q", if is_in_force { list.name.as_str() } else { view.get("q") })]);
    html! {
        tr {
            td.select {}
            td { (now.minute(list.at_us)) }
            th scope="row" { a href=(entries) { (counted(list.decisions, "entry")) } }
            td { (badge(Tone::Info, "imported")) }
            td.grows { "List " (text(&list.name)) @if !list.actor.is_empty() { span.quiet { " by " (actor(&list.actor)) } } }
            td.wide {}
            td.wide {}
            td.wide {}
            td {}
        }
    }
}

/// Returns the source or service of a decision, without the words about the packets of a flood.
fn subject(decision: &Decision) -> &str {
    decision.target.split(' ').next().unwrap_or_default()
}

impl Row for Decision {
    const LIST: &'static str = "decisions";
    const COLUMNS: &'static [&'static str] = &[
        "start", "source", "country", "asn", "as_name", "state", "verb", "attack", "kinds", "service",
        "reason", "hosts", "origin", "ends", "lifted", "packets", "bytes", "id",
    ];

    fn key(&self) -> String {
        format!("{} {}", self.id, subject(self))
    }

    fn cells(&self) -> Vec<String> {
        let location = self.location.clone().unwrap_or_default();
        vec![
            self.created_at.clone().unwrap_or_default(),
            self.target.clone(),
            location.country.unwrap_or_default(),
            location.asn.map(|asn| asn.to_string()).unwrap_or_default(),
            location.as_name.unwrap_or_default(),
            state(self).to_owned(),
            self.verb.to_owned(),
            attack_title(self),
            self.kinds.join(" "),
            self.service.clone().unwrap_or_default(),
            self.reason.clone(),
            self.sensors.join(" "),
            self.origin.to_owned(),
            self.expires_at.clone().unwrap_or_default(),
            self.lifted_at.clone().unwrap_or_default(),
            self.packets.to_string(),
            self.bytes.to_string(),
            self.id.clone(),
        ]
    }

    fn subject<'a>(key: &'a str, act: &str) -> &'a str {
        // A source is free only without all of its decisions. A shield is lifted by its id.
        let is_shield = |target: &str| act == Act::Unblock.name() && target.parse::<Prefix>().is_err();
        key.split_once(' ').map_or(key, |(id, target)| if is_shield(target) { id } else { target })
    }
}
