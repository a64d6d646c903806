//! Where a person carries out the remedy in a sentence of the cluster: the page for a command, and the file for a setting.

use super::Place;
use maud::{Html, html};

/// The beginnings of commands after `netguard`. The first one that fits counts.
const PLACES: &[(&str, Place)] = &[
    ("policy set access.", Place::Access),
    ("policy set sites.", Place::Access),
    ("access", Place::Access),
    ("policy", Place::Policy),
    ("enforce", Place::Policy),
    ("allowlist", Place::Allowlist),
    ("block", Place::Decisions),
    ("unblock", Place::Decisions),
    ("alerts", Place::Alerts),
    ("feeds", Place::Intel),
    ("hosts", Place::Hosts),
    ("sensors", Place::Hosts),
    ("responders", Place::Hosts),
    ("services", Place::Hosts),
    ("capture", Place::Hosts),
    ("token", Place::Hosts),
    ("rollouts", Place::Hosts),
    ("suspects", Place::Suspects),
    ("honeytoken", Place::Decoys),
    ("decoys", Place::Decoys),
    ("models", Place::Models),
    ("people", Place::People),
    ("api-tokens", Place::Account),
    ("events", Place::Events),
    ("audit", Place::Audit),
];

/// Returns the page with the buttons for a command.
pub(super) fn place_of(command: &str) -> Option<Place> {
    let command = command.trim_start_matches("sudo ");
    let rest = command.strip_prefix("netguard ").or_else(|| command.strip_prefix("netguard-admin "))?;
    PLACES.iter().find(|(beginning, _)| rest.starts_with(beginning)).map(|(_, place)| *place)
}

/// Names the file of the settings that remedies mention, and the restart that applies them.
pub(crate) fn where_settings_are() -> Html {
    html! {
        details.hint {
            summary { "Where to change a setting" }
            p {
                "Edit " code { "/etc/netguard/netguard.yaml" } " on the host, and run " code { "sudo systemctl restart netguard" } ". "
                "A role that runs alone has a file and a service of its own, such as " code { "sensor.yaml" } " and " code { "netguard-sensor" } ". "
                "On Kubernetes, change the values of the Helm chart. Settings of the "
                a href=(Place::Policy.address()) { "policy" } " need no restart."
            }
        }
    }
}
