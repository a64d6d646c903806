//! The pages on which a person can do what a command in a sentence of the cluster does.

use super::Place;

/// The beginnings of commands after `netguard`. The first one that fits counts.
const PLACES: [(&str, Place); 17] = [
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
    ("rollouts", Place::Hosts),
    ("suspects", Place::Suspects),
    ("honeytoken", Place::Decoys),
    ("models", Place::Models),
    ("people", Place::People),
    ("audit", Place::Audit),
];

/// Returns the page with the buttons for a command.
pub(super) fn place_of(command: &str) -> Option<Place> {
    let command = command.trim_start_matches("sudo ");
    let rest = command.strip_prefix("netguard ").or_else(|| command.strip_prefix("netguard-admin "))?;
    PLACES.into_iter().find(|(beginning, _)| rest.starts_with(beginning)).map(|(_, place)| place)
}
