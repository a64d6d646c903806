//! Finds the service that a line is about, since lines do not name it.

use super::attribution::Attribution;
use crate::logs::{
    Connection,
    engine::{finding::Finding, host::Host},
};
use netguard_core::{logs::AccountService, net::Protocol, subject::Service, time::Timestamp};
use std::time::Duration;

/// The port that is assumed if no packet showed a connection.
const SSH_PORT: u16 = 22;
const HTTPS_PORT: u16 = 443;
/// How long a connection to the web server of a log is preferred to later ones. Clients send many requests on one.
const PREFERRED_FOR: Duration = Duration::from_secs(120);

/// Returns the service to which the source connected. If packets did not show that, returns an address of the host that
/// wrote the line. `None` if this host has no address.
pub(super) fn attacked(
    host: &Host,
    finding: &Finding,
    attribution: Attribution,
    now: Timestamp,
) -> Option<Service> {
    let connection = attribution.connection.or_else(|| likeliest(host, finding, now));
    let usual = finding.application.and_then(|application| application.ports.first().copied());
    let assumed = if finding.is_web { HTTPS_PORT } else { usual.unwrap_or(SSH_PORT) };
    let address = finding.author.other_host().or(connection.and_then(|connection| connection.address));
    Some(Service {
        address: address.or_else(|| host.own_address(finding.source()))?,
        protocol: if attribution.is_udp { Protocol::UDP } else { Protocol::TCP },
        port: connection.map_or(assumed, |connection| connection.port),
    })
}

/// Whether a request would be counted at a port that may be another program's, because the packets of its own
/// connection have not been processed yet.
pub(super) fn may_be_mistaken(
    host: &Host,
    finding: &Finding,
    attribution: Attribution,
    now: Timestamp,
) -> bool {
    let is_other = |found: Connection| {
        !host.witness.services.listens_at(finding.log.id(), found.port).unwrap_or(found.is_web())
    };
    finding.is_web && attribution.connection.is_none() && likeliest(host, finding, now).is_some_and(is_other)
}

/// Returns the latest connection of the source that fits the line. A block closes its port.
fn likeliest(host: &Host, finding: &Finding, now: Timestamp) -> Option<Connection> {
    let connections = host.witness.connections(finding.source(), now);
    if !finding.is_web {
        return connections.filter(|found| !found.is_web()).min_by_key(|found| found.age);
    }
    host.witness.services.with_web_ports(finding.log.id(), |own_ports| {
        // Servers also listen on unusual ports, and a proxy in front of them usually does not.
        let is_preferred = |found: &Connection| {
            found.age <= PREFERRED_FOR
                && own_ports.is_some_and(|own| own.contains(&found.port) || found.is_web())
        };
        let rank = |found: &Connection| (!is_preferred(found), found.age, !found.is_web());
        let mut best = None;
        for found in connections {
            // A busy source has many connections, and most are ruled out by their age alone.
            let is_too_old = matches!(best, Some(((false, age, _), _)) if age < found.age);
            if is_too_old || found.is_ssh || AccountService::at_port(found.port).is_some() {
                continue;
            }
            if best.is_none_or(|(known, _)| rank(&found) < known) {
                best = Some((rank(&found), found));
            }
        }
        best.map(|(_, found)| found)
    })
}
