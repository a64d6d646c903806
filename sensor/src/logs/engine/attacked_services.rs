//! Finds the service that a line is about, since lines do not name it.

use super::{attribution::Attribution, finding::Finding};
use crate::logs::{Author, Connection, Witness};
use netguard_core::{logs::AccountService, time::Timestamp};
use netguard_evidence::WatchedInterfaces;
use std::{net::IpAddr, sync::Arc};
use tokio::sync::watch;

/// The port that is assumed if no packet showed a connection.
const SSH_PORT: u16 = 22;
const HTTPS_PORT: u16 = 443;

/// The services of this host, as far as packets show connections to them.
#[derive(Debug)]
pub(super) struct AttackedServices {
    witness: Arc<Witness>,
    watched: watch::Receiver<WatchedInterfaces>,
}

impl AttackedServices {
    pub(super) fn new(witness: Arc<Witness>, watched: watch::Receiver<WatchedInterfaces>) -> Self {
        Self { witness, watched }
    }

    /// Returns the address and port to which the source connected. If packets did not show that, returns an address
    /// of the host that wrote the line. `None` if this host has no address.
    pub(super) fn attacked(
        &self,
        finding: &Finding,
        attribution: Attribution,
        now: Timestamp,
    ) -> Option<(IpAddr, u16)> {
        let (source, is_web) = (finding.source(), finding.is_web);
        let latest = || {
            let connections = self.witness.connections(source, now);
            // A block closes this port, and servers also listen on unusual ones.
            let fits = |found: &Connection| AccountService::at_port(found.port).is_none() && !found.is_ssh;
            let connections = connections.filter(|found| if is_web { fits(found) } else { !found.is_web() });
            connections.min_by_key(|connection| (connection.age, !connection.is_web()))
        };
        let connection = attribution.connection.or_else(latest);
        let port =
            connection.map_or(if is_web { HTTPS_PORT } else { SSH_PORT }, |connection| connection.port);
        let address = match &finding.author {
            Author::OtherHost { address, .. } => Some(*address),
            _ => connection.and_then(|connection| connection.address).or_else(|| self.own_address(source)),
        };
        address.map(|address| (address, port))
    }

    /// Returns an address of this host, if possible of the same family as `source`.
    pub(super) fn own_address(&self, source: IpAddr) -> Option<IpAddr> {
        let watched = self.watched.borrow();
        let mut addresses = watched.monitored.addresses.iter().filter(|address| !address.is_loopback());
        let first = addresses.clone().next().copied();
        addresses.find(|address| address.is_ipv4() == source.is_ipv4()).copied().or(first)
    }
}
