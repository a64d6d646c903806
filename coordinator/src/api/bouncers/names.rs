//! The names that CrowdSec's local API has for the properties of a decision.

use netguard_core::{
    decision::{Decision, Origin, Verb},
    net::Prefix,
};

pub(super) const fn remediation(verb: Verb) -> &'static str {
    match verb {
        Verb::Block => "ban",
        Verb::Throttle => "throttle",
        Verb::Shield => "shield",
    }
}

pub(super) fn scope(source: &Prefix) -> &'static str {
    if source.is_host() { "Ip" } else { "Range" }
}

/// Returns CrowdSec's name of an origin, which the settings and dashboards of bouncers use.
pub(super) const fn origin(origin: Origin) -> &'static str {
    match origin {
        Origin::Detector | Origin::Decoy => "crowdsec",
        Origin::Admin => "cscli",
        Origin::Feed => "lists",
        Origin::Import => "cscli-import",
    }
}

/// The scenario of all decisions from feeds. Bouncers keep a set for each scenario of lists, and must find an ended
/// source in the set that they added it to.
pub(super) const FEED_SCENARIO: &str = "netguard/feed";

/// Returns a scenario such as `netguard/port_scan`, or the origin and the reason if the decision has no kind.
pub(super) fn scenario(decision: &Decision) -> String {
    if decision.origin == Origin::Feed {
        return FEED_SCENARIO.to_owned();
    }
    if decision.kinds.is_empty() {
        let reason = if decision.reason.is_empty() { "" } else { ": " };
        return format!("netguard/{}{reason}{}", decision.origin.name(), decision.reason);
    }
    let kinds: Vec<&str> = decision.kinds.iter().map(|kind| kind.name()).collect();
    format!("netguard/{}", kinds.join("+"))
}
