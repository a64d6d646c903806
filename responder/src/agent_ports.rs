//! The ports at which a coordinator on this host listens for agents.
//!
//! They stay open to blocked and throttled sources, since a member that cannot reach its coordinators would lose its
//! protection. Only clients with a certificate or a token get further there.

use crate::decoys::DecoyEndpoint;
use netguard_core::decision::Ports;
use std::net::{IpAddr, ToSocketAddrs as _};

/// Returns the ports of those `coordinators` whose addresses this host has.
pub(crate) fn of_this_host(coordinators: &[String]) -> impl Iterator<Item = DecoyEndpoint> {
    let own: Vec<IpAddr> =
        pnet_datalink::interfaces().iter().flat_map(|it| &it.ips).map(|it| it.ip()).collect();
    let listeners = coordinators.iter().flat_map(|name| name.to_socket_addrs().unwrap_or_default());
    listeners
        .filter(move |listener| listener.ip().is_loopback() || own.contains(&listener.ip()))
        // At a port such as 443, a proxy may serve websites too.
        .filter(|listener| matches!(Ports::around(listener.port()), Ports::One(1..)))
        .map(|listener| DecoyEndpoint { address: None, port: listener.port() })
}

#[cfg(test)]
mod tests {
    #[test]
    fn neither_other_hosts_nor_web_ports_open_a_port() {
        let coordinators = ["127.0.0.1:7443", "127.0.0.1:443", "203.0.113.9:7444"].map(str::to_owned);
        assert_eq!(super::of_this_host(&coordinators).map(|it| it.port).collect::<Vec<_>>(), [7443]);
    }
}
