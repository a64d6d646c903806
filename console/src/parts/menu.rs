//! The menu at the side of each page, and the tabs of its entries.

use crate::session::Visitor;
use maud::{Html, html};

/// The tab to which a page belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Now,
    Decisions,
    Rankings,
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

/// A page with its address and its name.
type Tab = (Place, &'static str, &'static str);

/// An entry of the menu. It leads to its first tab.
struct Entry {
    name: &'static str,
    /// Lines in a square of 16 units.
    icon: &'static str,
    tabs: &'static [Tab],
}

const MENU: [Entry; 7] = [
    Entry {
        name: "Overview",
        icon: "M2 2h5v7H2zM9 2h5v3H9zM9 7h5v7H9zM2 11h5v3H2z",
        tabs: &[(Place::Now, "/ui/", "Overview")],
    },
    Entry {
        name: "Attackers",
        icon: "M8 2a6 6 0 1 0 .01 0M4 4l8 8",
        tabs: &[
            (Place::Decisions, "/ui/decisions", "Attackers"),
            (Place::Rankings, "/ui/top", "Rankings"),
            (Place::Decoys, "/ui/decoys", "Decoys"),
        ],
    },
    Entry {
        name: "Alerts",
        icon: "M3 12l1-2V6a4 4 0 0 1 8 0v4l1 2zM7 14h2",
        tabs: &[(Place::Alerts, "/ui/alerts", "Alerts")],
    },
    Entry {
        name: "Hosts",
        icon: "M2 2h12v5H2zM2 9h12v5H2zM4 4.5h1M4 11.5h1",
        tabs: &[
            (Place::Hosts, "/ui/hosts", "Hosts"),
            (Place::Suspects, "/ui/suspects", "Suspects"),
            (Place::Traffic, "/ui/traffic", "Traffic"),
        ],
    },
    Entry {
        name: "Rules",
        icon: "M2 5h12M2 11h12M6 3v4M11 9v4",
        tabs: &[
            (Place::Policy, "/ui/policy", "Policy"),
            (Place::Allowlist, "/ui/allowlist", "Allowlist"),
            (Place::Access, "/ui/access", "Access"),
            (Place::Intel, "/ui/intel", "Feeds"),
            (Place::Models, "/ui/models", "Models"),
        ],
    },
    Entry {
        name: "Activity",
        icon: "M8 2a6 6 0 1 0 .01 0M8 5v3l2 2",
        tabs: &[
            (Place::Events, "/ui/history", "Events"),
            (Place::Audit, "/ui/audit", "Audit"),
            (Place::Quality, "/ui/quality", "Quality"),
            (Place::Ask, "/ui/ask", "Ask"),
        ],
    },
    Entry {
        name: "Settings",
        icon: "M8 5.5a2.5 2.5 0 1 0 .01 0M8 1.5l5.5 3.25v6.5L8 14.5l-5.5-3.25v-6.5z",
        tabs: &[(Place::People, "/ui/people", "Users"), (Place::Account, "/ui/account", "Account")],
    },
];

impl Place {
    fn tabs() -> impl Iterator<Item = &'static Tab> {
        MENU.iter().flat_map(|entry| entry.tabs)
    }

    /// Returns the tab with this address.
    pub(crate) fn at(path: &str) -> Self {
        Self::tabs().find(|(_, address, _)| *address == path).map_or(Self::Other, |(place, ..)| *place)
    }

    pub(crate) fn address(self) -> &'static str {
        Self::tabs().find(|(place, ..)| *place == self).map_or("/ui/", |(_, address, _)| address)
    }

    pub(super) fn name(self) -> &'static str {
        Self::tabs().find(|(place, ..)| *place == self).map_or("Overview", |(.., name)| name)
    }
}

impl Entry {
    fn has(&self, place: Place) -> bool {
        self.tabs.iter().any(|(own, ..)| *own == place)
    }
}

/// Returns the menu. The script adds the counts after the first paint.
pub(super) fn menu(place: Place) -> Html {
    html! {
        nav aria-label="Pages" {
            @for entry in &MENU {
                a href=[entry.tabs.first().map(|(_, address, _)| address)] aria-current=[entry.has(place).then_some("true")] {
                    svg viewBox="0 0 16 16" aria-hidden="true" { path d=(entry.icon) {} } (entry.name)
                }
            }
        }
    }
}

/// Returns the tabs of the entry to which a page belongs, if it has several.
pub(super) fn tabs(visitor: &Visitor, place: Place) -> Html {
    let is_offered = |(own, ..): &&Tab| *own != Place::Ask || visitor.console.config.assistant.is_some();
    html! {
        @for entry in MENU.iter().filter(|entry| entry.has(place) && entry.tabs.len() > 1) {
            nav.tabs aria-label=(entry.name) {
                @for (own, address, name) in entry.tabs.iter().filter(is_offered) {
                    a href=(address) aria-current=[(*own == place).then_some("page")] { (name) }
                }
            }
        }
    }
}
