//! The menu at the side of each page.

use crate::session::Visitor;
use maud::{Markup, html};

/// The entry of the menu to which a page belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Now,
    Decisions,
    Alerts,
    Hosts,
    Events,
    Traffic,
    Suspects,
    Access,
    Intel,
    Decoys,
    Models,
    Quality,
    Policy,
    Allowlist,
    Audit,
    People,
    Ask,
    Account,
    /// A page about one thing, which is reached from others.
    Other,
}

/// A page with its address, its name, and the lines of its icon in a square of 16 units.
type Entry = (Place, &'static str, &'static str, &'static str);

/// The entries under their headings.
const MENU: [(&str, &[Entry]); 3] = [
    (
        "",
        &[
            (Place::Now, "/ui/", "Overview", "M2 2h5v7H2zM9 2h5v3H9zM9 7h5v7H9zM2 11h5v3H2z"),
            (Place::Decisions, "/ui/decisions", "Decisions", "M8 2a6 6 0 1 0 .01 0M4 4l8 8"),
            (Place::Alerts, "/ui/alerts", "Alerts", "M3 12l1-2V6a4 4 0 0 1 8 0v4l1 2zM7 14h2"),
            (Place::Hosts, "/ui/hosts", "Hosts", "M2 2h12v5H2zM2 9h12v5H2zM4 4.5h1M4 11.5h1"),
        ],
    ),
    (
        "Investigate",
        &[
            (Place::Events, "/ui/history", "Events", "M8 2a6 6 0 1 0 .01 0M8 5v3l2 2"),
            (Place::Traffic, "/ui/traffic", "Traffic", "M2 5h11l-3-3M14 11H3l3 3"),
            (Place::Suspects, "/ui/suspects", "Suspects", "M7 2a5 5 0 1 0 .01 0M11 11l3 3"),
            (Place::Intel, "/ui/intel", "Intelligence", "M3 3a10 10 0 0 1 10 10M3 8a5 5 0 0 1 5 5M3 13h.1"),
            (Place::Decoys, "/ui/decoys", "Decoys", "M8 2l5 3v6l-5 3-5-3V5z"),
            (Place::Models, "/ui/models", "Models", "M1 9h3l2-6 3 10 2-4h4"),
            (Place::Quality, "/ui/quality", "Quality", "M3 14V9M8 14V2M13 14V6"),
            (Place::Ask, "/ui/ask", "Ask", "M2 3h12v8H7l-3 3v-3H2z"),
        ],
    ),
    (
        "Manage",
        &[
            (Place::Policy, "/ui/policy", "Policy", "M2 5h12M2 11h12M6 3v4M11 9v4"),
            (Place::Access, "/ui/access", "Access", "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2"),
            (Place::Allowlist, "/ui/allowlist", "Never blocked", "M2 9l4 4 8-9"),
            (Place::Audit, "/ui/audit", "Audit", "M3 2h10v12H3zM6 6h4M6 10h4"),
            (Place::People, "/ui/people", "People", "M8 2a3 3 0 1 0 .01 0M2 14a6 4 0 0 1 12 0"),
        ],
    ),
];

/// Returns the menu. The script adds the counts after the first paint.
pub(super) fn menu(visitor: &Visitor, place: Place) -> Markup {
    let is_offered =
        |(entry, ..): &&Entry| *entry != Place::Ask || visitor.console.config.assistant.is_some();
    html! {
        nav aria-label="Pages" {
            @for (heading, entries) in MENU {
                @if !heading.is_empty() { span { (heading) } }
                @for (entry, address, name, icon) in entries.iter().filter(is_offered) {
                    a href=(address) aria-current=[(*entry == place).then_some("page")] {
                        svg viewBox="0 0 16 16" aria-hidden="true" { path d=(icon) {} } (name)
                    }
                }
            }
        }
    }
}
