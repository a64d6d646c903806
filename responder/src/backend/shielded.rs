//! Finds the shielded services among elements and actions, and what they need of this host, for all firewalls.

use super::{ipvs, kernel};
use netguard_core::{
    decision::Target,
    net::Protocol,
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

/// Whether one of the services is a TCP service behind this host, for which `synproxy` may have to answer.
pub(super) fn has_forwarded_tcp_service(shielded: &BTreeSet<Service>) -> bool {
    shielded.iter().any(|service| {
        service.protocol == Protocol::TCP
            && kernel::is_forwarding(service.address)
            && !kernel::is_local(service.address)
    })
}

/// Switches on what the shield of a service needs besides rules. Returns why it does not work on this host, if so.
pub(super) fn ineffective_shield_reason(service: Service) -> Option<String> {
    if service.protocol != Protocol::TCP {
        // Other protocols are shielded by the rules alone.
        return None;
    }
    // SYN cookies are needed in any case: an address can be ours without being on an interface, and its packets
    // reach our TCP stack too.
    let cookies = kernel::ensure_syn_cookies();
    if ipvs::balances(service) {
        return Some(
            "IPVS passes the SYNs of this service on without SYN cookies: run kube-proxy in the mode iptables or nftables"
                .to_owned(),
        );
    }
    cookies.err().filter(|_| kernel::is_local(service.address))
}

fn shielded_service(element: &Element) -> Option<Service> {
    match element.target {
        Target::Service(service) => Some(service),
        Target::Source(_) | Target::SourceAt(..) | Target::Flood(_) => None,
    }
}
