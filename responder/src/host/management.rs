//! Selects the open connections that manage this host, and that no decision may cut.
//!
//! These are SSH sessions (which `sshd` reports after authentication), connections to coordinators, and
//! configured ones. An open connection to the SSH port is not enough: a client that guesses passwords has one
//! too, and a block has to end it.

use super::connection::Connection;
use netguard_core::net::Prefix;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::Error as _};
use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
};

/// Configured connections that manage this host, in addition to SSH sessions and connections to coordinators.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Management {
    /// The networks from which these connections come.
    #[serde(deserialize_with = "prefixes")]
    pub networks: Vec<Prefix>,
    /// The local TCP ports of these connections; all ports if the list is empty.
    pub ports: BTreeSet<u16>,
}

impl Management {
    fn covers(&self, connection: &Connection) -> bool {
        (self.ports.is_empty() || self.ports.contains(&connection.local_port))
            && self.networks.iter().any(|network| network.contains(connection.remote))
    }
}

/// Returns the remote endpoints of those `open` connections that manage this host: at most `limit`, SSH
/// sessions first.
pub(super) fn management_peers(
    open: &BTreeSet<Connection>,
    sessions: &BTreeSet<Connection>,
    coordinators: &BTreeSet<IpAddr>,
    coordinator_ports: &BTreeSet<u16>,
    management: &Management,
    limit: usize,
) -> BTreeSet<SocketAddr> {
    let others = open.iter().filter(|connection| {
        let to_coordinator =
            coordinators.contains(&connection.remote) && coordinator_ports.contains(&connection.remote_port);
        to_coordinator || management.covers(connection)
    });
    sessions
        .iter()
        .chain(others)
        .map(|connection| SocketAddr::new(connection.remote, connection.remote_port))
        .filter(|end| !end.ip().is_loopback())
        .take(limit)
        .collect()
}

fn prefixes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Prefix>, D::Error> {
    Vec::<String>::deserialize(deserializer)?
        .into_iter()
        .map(|text| {
            text.parse().map_err(|error| D::Error::custom(format!("management: `{text}` is {error}")))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connection(remote: &str, local_port: u16) -> Connection {
        let remote: SocketAddr = remote.parse().unwrap();
        Connection { remote: remote.ip(), remote_port: remote.port(), local_port }
    }

    #[test]
    fn a_connection_without_a_login_is_not_kept_open() {
        let session = connection("10.0.0.7:54321", 22);
        let guessing = connection("10.0.0.8:40000", 22);
        let coordinator = connection("10.0.0.9:7443", 41000);
        let web_of_coordinator = connection("10.0.0.9:443", 41001);
        let console = connection("10.9.0.1:50000", 9090);
        let elsewhere = connection("10.9.0.1:50001", 80);
        let open = BTreeSet::from([session, guessing, coordinator, web_of_coordinator, console, elsewhere]);
        let management =
            Management { networks: vec!["10.9.0.0/24".parse().unwrap()], ports: BTreeSet::from([9090]) };
        let keep = |limit| {
            management_peers(
                &open,
                &BTreeSet::from([session]),
                &BTreeSet::from(["10.0.0.9".parse().unwrap()]),
                &BTreeSet::from([7443]),
                &management,
                limit,
            )
        };
        let ends = ["10.0.0.7:54321", "10.0.0.9:7443", "10.9.0.1:50000"];
        assert_eq!(keep(9), ends.map(|end| end.parse().unwrap()).into());
        assert_eq!(keep(1), BTreeSet::from(["10.0.0.7:54321".parse().unwrap()]));
    }
}
