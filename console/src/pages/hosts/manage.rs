//! The labels of a host, and the buttons that change it as a whole.

use crate::{
    change::{Act, Change},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::{json::Status, v1::Agent};
use std::collections::BTreeMap;

pub(super) fn labels(agents: &[&Agent]) -> Html {
    let labels: BTreeMap<_, _> = agents.iter().flat_map(|agent| &agent.labels).collect();
    html! { @for (key, value) in labels { code { (text(key)) "=" (text(value)) } " " } }
}

/// Returns the buttons for a host whose machine is gone, or is to go.
pub(super) fn endings(name: &str) -> Html {
    html! {
        p.actions {
            a.button href=(Change::new(Act::ReplaceHost, name).preview_link()) { "Replace its machine …" }
            a.button href=(Change::new(Act::RemoveHost, name).preview_link()) { "Remove …" }
        }
    }
}

pub(super) fn card(visitor: &Visitor, name: &str, agents: &[&Agent], status: &Status) -> Html {
    let has_only_coordinator = matches!(status.coordinators.as_slice(), [only] if only.host == name);
    let is_single = has_only_coordinator && super::add::is_alone(status);
    let acts = [
        (Act::LabelHost, "Label …", true),
        (Act::RenameHost, "Rename …", !is_single),
        (Act::ReplaceHost, "Replace its machine …", !is_single),
        (Act::RemoveHost, "Remove …", !has_only_coordinator),
    ];
    html! {
        h2 { "Labels and membership" }
        @if agents.iter().all(|agent| agent.labels.is_empty()) { p.quiet { "It has no labels." } } @else { p { (labels(agents)) } }
        @if visitor.is_owner() {
            p.actions { @for (act, label, is_possible) in acts { @if is_possible { a.button href=(Change::new(act, name).preview_link()) { (label) } } } }
            @if is_single {
                p.hint { "To rename it, set " code { "host_name" } " in " code { "/etc/netguard/netguard.yaml" } ", and run " code { "sudo systemctl restart netguard" } "." }
            }
        }
    }
}
