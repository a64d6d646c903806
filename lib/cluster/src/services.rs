//! The Kubernetes Services whose names the fleet's certificates contain.

use crate::node::HostPort;
use netguard_core::identity::Role;

/// The Services at which programs of others reach the fleet. Outside of Kubernetes there are none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Services {
    /// The address at which hosts outside the Kubernetes cluster reach the coordinators.
    pub external: Option<HostPort>,
    /// The address at which ingress controllers query the responders.
    pub forward_auth: Option<HostPort>,
    /// The ConfigMap with the certificates that verify both.
    pub ca_config_map: Option<String>,
}

impl Services {
    /// Returns the name or address of the Service for which the programs of this role answer.
    #[must_use]
    pub fn name_of(&self, role: Role) -> Option<&str> {
        let service = match role {
            Role::Coordinator => &self.external,
            Role::Responder => &self.forward_auth,
            _ => &None,
        };
        service.as_ref().map(HostPort::host)
    }
}
