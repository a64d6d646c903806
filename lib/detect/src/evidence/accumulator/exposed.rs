//! Counts traffic to the addresses of Kubernetes Services like traffic to this host.
//!
//! Invariant: such an address counts only as a destination. Everybody who may create a Service can name any address, so it
//! stays an outside address as a source and as a peer of our hosts.

use super::Accumulator;
use crate::packet::FiveTuple;
use netguard_core::exposed::ExposedServices;

impl Accumulator {
    pub fn set_exposed(&mut self, services: ExposedServices) {
        self.count_services();
        self.exposed = services;
        self.mark_monitored_services();
    }

    #[must_use]
    pub fn exposed(&self) -> &ExposedServices {
        &self.exposed
    }

    /// Whether a flow goes to this host, or from another one to a Service.
    #[must_use]
    pub fn serves(&self, flow: &FiveTuple) -> bool {
        self.monitored.is_monitored(flow.destination)
            || self.exposed.has_address(flow.destination) && self.monitored.is_source(flow.source)
    }

    /// Whether an address, as a number, is monitored or belongs to a Service.
    #[inline]
    pub(super) fn serves_number(&self, address: u128) -> bool {
        self.monitored.roles(address).1 || self.exposed.has_number(address)
    }

    /// Whether a packet adds to the load of its destination. What this host and its Services send does not, since a
    /// Service may name one of their clients.
    #[inline]
    pub(super) fn receives(&self, from: u128, to: u128) -> bool {
        self.monitored.roles(to).1 || self.exposed.has_number(to) && !self.serves_number(from)
    }
}
