//! Alerts in short words.

use netguard_core::{
    alert::{Headline, Problem},
    kind::Kind,
};
use netguard_proto::json::Alert;

/// Returns the title of an alert: "Port scan on web-1, 4 sources", or the meaning of a problem. It can contain a stranger's text.
pub(crate) fn alert_title(alert: &Alert) -> String {
    let group = alert.group.as_ref().map(|group| format!("hosts {group}-…"));
    let headline = Headline {
        kind: &alert.kind,
        summary: &alert.summary,
        place: alert.host.as_ref().or(group.as_ref()).map_or("", String::as_str),
        sources: alert.sources,
        named_sources: &alert.named_sources,
    };
    // Pages name the host of a problem beside its title.
    if Problem::of_kind(&alert.kind).is_some() { headline.event() } else { headline.sentence() }
}

/// Returns whether an alert has the id of a honeytoken in the place of a host.
pub(crate) fn is_of_honeytoken(alert: &Alert) -> bool {
    alert.kind == Kind::Honeytoken.name()
}
