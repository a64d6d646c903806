//! Finds the service that a line is about, since lines do not name it.

use super::{attribution::Attribution, finding::Finding};
use crate::logs::{Author, Connection, Witness};
use netguard_core::{logs::AccountService, time::Timestamp};
use netguard_evidence::WatchedInterfaces;
use std::{net::IpAddr, sync::Arc, time::Duration};
use tokio::sync::watch;

/// The port that is assumed if no packet showed a connection.
const SSH_PORT: u16 = 22;
const HTTPS_PORT: u16 = 443;
/// How long a connection to the web server of a log is preferred to later ones. Clients send many requests on one.
const PREFERRED_FOR: Duration = Duration::from_secs(120);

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
        let connection = attribution.connection.or_else(|| self.likeliest(finding, now));
        let port =
            connection.map_or(if is_web { HTTPS_PORT } else { SSH_PORT }, |connection| connection.port);
        let address = match &finding.author {
            Author::OtherHost { address, .. } => Some(*address),
            _ => connection.and_then(|connection| connection.address).or_else(|| self.own_address(source)),
        };
        address.map(|address| (address, port))
    }

    /// Whether a request would be counted at a port that may be another program's, because the packets of its own
    /// connection have not been processed yet.
    pub(super) fn may_be_mistaken(
        &self,
        finding: &Finding,
        attribution: Attribution,
        now: Timestamp,
    ) -> bool {
        let is_other = |found: Connection| {
            !self.witness.services.listens_at(finding.log.id(), found.port).unwrap_or(found.is_web())
        };
        finding.is_web
            && attribution.connection.is_none()
            && self.likeliest(finding, now).is_some_and(is_other)
    }

    /// Returns the latest connection of the source that fits the line. A block closes its port.
    fn likeliest(&self, finding: &Finding, now: Timestamp) -> Option<Connection> {
        let connections = self.witness.connections(finding.source(), now);
        if !finding.is_web {
            return connections.filter(|found| !found.is_web()).min_by_key(|found| found.age);
        }
        // Servers also listen on unusual ports, and a proxy in front of them usually does not.
        let is_preferred = |found: &Connection| {
            let is_own = self.witness.services.listens_at(finding.log.id(), found.port);
            found.age <= PREFERRED_FOR && is_own.is_some_and(|is_own| is_own || found.is_web())
        };
        connections
            .filter(|found| AccountService::at_port(found.port).is_none() && !found.is_ssh)
            .min_by_key(|found| (!is_preferred(found), found.age, !found.is_web()))
    }

    /// Returns an address of this host, if possible of the same family as `source`.
    pub(super) fn own_address(&self, source: IpAddr) -> Option<IpAddr> {
        let watched = self.watched.borrow();
        let mut addresses = watched.monitored.addresses.iter().filter(|address| !address.is_loopback());
        let first = addresses.clone().next().copied();
        addresses.find(|address| address.is_ipv4() == source.is_ipv4()).copied().or(first)
    }
}
