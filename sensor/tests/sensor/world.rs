//! Two hosts in network namespaces, for tests with real packets.
#![allow(dead_code, reason = "not every test needs all")]

use netguard_testkit::{
    network::{LinkEnd, Network, inside},
    requirements::has_root,
};
use std::net::TcpStream;

pub(crate) const OUTSIDE: &str = "10.77.0.1";
pub(crate) const HOST: &str = "10.77.0.2";

/// Two hosts with a link between them.
pub(crate) struct World {
    pub(crate) outside: String,
    pub(crate) host: String,
    /// A third namespace, to which an interface can be moved.
    pub(crate) elsewhere: String,
    pub(crate) network: Network,
}

impl World {
    /// Returns `None` if namespaces cannot be created, which is a failure in CI.
    pub(crate) fn make(name: &str) -> Option<Self> {
        if !has_root() {
            return None;
        }
        let mut network = Network::default();
        let [outside, host, elsewhere] =
            ["outside", "host", "elsewhere"].map(|role| network.add_host(&format!("{name}-{role}")));
        network.connect([
            LinkEnd { namespace: &outside, interface: "eth0", addresses: &["10.77.0.1/24"] },
            LinkEnd { namespace: &host, interface: "eth0", addresses: &["10.77.0.2/24"] },
        ]);
        // The outside host then knows the MAC address. Until it does, it keeps only some hundred packets.
        inside(&outside, || drop(TcpStream::connect((HOST, 9))));
        Some(Self { outside, host, elsewhere, network })
    }
}
