//! The coordinators, and how a host joins them.

use crate::{
    parts::{Column, Tone, badge, counted, table},
    untrusted::text,
};
use maud::{Markup, html};
use netguard_core::escape;
use netguard_proto::json::Status;

pub(super) fn coordinators(status: &Status) -> Markup {
    const COLUMNS: [Column; 4] = [
        Column::new("Number", "", ""),
        Column::new("State", "", ""),
        Column::new("Address", "", ""),
        Column::new("Membership", "", "wide"),
    ];
    let rows = html! {
        @for coordinator in &status.coordinators {
            tr {
                th scope="row" { (coordinator.id) }
                td {
                    @if !coordinator.live { (badge(Tone::Bad, "down")) }
                    @else if coordinator.leader { (badge(Tone::Good, "leader")) }
                    @else { (badge(Tone::Good, "running")) }
                }
                td { (text(&coordinator.agent_address)) }
                td.wide { (text(&coordinator.membership)) }
            }
        }
    };
    let live = status.coordinators.iter().filter(|coordinator| coordinator.live).count();
    let caption = html! { "Running: " (live) " of " (counted(status.coordinators.len(), "coordinator")) "." };
    html! { section #coordinators data-part { h2 { "Coordinators" } (table(&caption, &COLUMNS, None, &rows)) } }
}

pub(super) fn add_host(status: &Status, is_open: bool) -> Markup {
    let live = status.coordinators.iter().find(|coordinator| coordinator.live);
    let server = live.map_or("COORDINATOR:7443", |coordinator| coordinator.agent_address.as_str());
    let server = escape::one_line(server).to_string();
    html! {
        section {
            h2 { "Add a host" }
            details open[is_open] {
                summary { "The commands" }
                p { "Create a token for each of its two programs. The host has to reach a coordinator: " code { "netguard run" } " alone protects one host." }
                pre.commands {
                    @for role in ["sensor", "responder"] { "netguard-admin token create --role " (role) " --name NAME\n" }
                }
                p {
                    "On the host, install the package, put " code { "coordinators: [\"" (server) "\"]" } " into "
                    code { "/etc/netguard/sensor.yaml" } " and " code { "responder.yaml" } ", and run as root:"
                }
                pre.commands {
                    @for role in ["sensor", "responder"] { "netguard-" (role) " enroll --server " (server) " --token TOKEN\n" }
                    "systemctl enable --now netguard-sensor netguard-responder"
                }
                p {
                    "A decoy joins in the same way, with " code { "--role decoy" } ", " code { "decoy.yaml" } " and "
                    code { "netguard-decoy enroll" } "."
                }
            }
        }
    }
}
