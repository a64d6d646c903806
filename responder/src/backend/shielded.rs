//! Finds the shielded services among elements and actions, for all firewalls.

use netguard_core::{
    decision::Target,
    plan::{Action, Element},
    subject::Service,
};
use std::collections::BTreeSet;

/// Returns the services that these elements shield.
pub(super) fn shielded_services<'a>(elements: impl Iterator<Item = &'a Element>) -> BTreeSet<Service> {
    elements.filter_map(shielded_service).collect()
}

/// Returns the shielded services after `actions`.
pub(super) fn shielded_after(mut shielded: BTreeSet<Service>, actions: &[Action]) -> BTreeSet<Service> {
    for action in actions {
        match action {
            Action::Add { element, .. } => shielded.extend(shielded_service(element)),
            Action::Remove { element } => {
                if let Some(service) = shielded_service(element) {
                    shielded.remove(&service);
                }
            }
            Action::Extend { .. } | Action::SetThrottle { .. } => {}
        }
    }
    shielded
}

/// Returns the elements that the firewall holds after `actions` because of them.
pub(super) fn written_elements(actions: &[Action]) -> impl Iterator<Item = &Element> {
    actions.iter().filter_map(|action| match action {
        Action::Add { element, .. } | Action::Extend { element, .. } => Some(element),
        Action::SetThrottle { .. } | Action::Remove { .. } => None,
    })
}

fn shielded_service(element: &Element) -> Option<Service> {
    match element.target {
        Target::Service(service) => Some(service),
        Target::Source(_) | Target::SourceAt(..) | Target::Flood(_) => None,
    }
}
