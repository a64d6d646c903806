//! Identifies a host together with a service that it calls.

use crate::packet::FiveTuple;
pub(crate) use netguard_core::net::is_public;
use netguard_core::net::{Prefix, Protocol};
use std::net::IpAddr;

/// Ports (IANA registry) of services whose ordinary clients call at regular intervals, many of them with
/// jitter.
#[rustfmt::skip]
const POLLED_PORTS: [u16; 44] = [
    // Names, leases, time, discovery.
    53, 67, 68, 123, 137, 138, 546, 547, 853, 1900, 5353, 5355,
    // Scheduled transfers: FTP.
    21, 990,
    // Mail: programs check for new messages every few minutes.
    25, 110, 143, 465, 587, 993, 995,
    // Logins, directories and shares, whose sessions are renewed.
    88, 139, 389, 445, 464, 636, 1812, 1813,
    // Monitoring and logs: SNMP, syslog, NRPE, Zabbix.
    161, 162, 514, 5666, 6514, 10_050, 10_051,
    // Voice calls, messages and push: STUN, SIP, XMPP, push services of Google and Apple, MQTT.
    3478, 5060, 5061, 5222, 5223, 5228, 1883, 8883,
];

/// A host and a service that it calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct CalledService {
    pub(super) host: IpAddr,
    pub(super) peer: IpAddr,
    pub(super) protocol: Protocol,
    pub(super) port: u16,
}

impl CalledService {
    /// Returns `None` for services where regular calls are ordinary.
    pub(super) fn from_flow(flow: &FiveTuple) -> Option<Self> {
        let has_ports = matches!(flow.protocol, Protocol::TCP | Protocol::UDP);
        let is_ordinary = POLLED_PORTS.contains(&flow.destination_port);
        let FiveTuple { source: host, destination: peer, protocol, destination_port: port, .. } = *flow;
        (has_ports && !is_ordinary && !peer.is_multicast()).then_some(Self { host, peer, protocol, port })
    }

    /// Returns whether the peer is on the Internet outside the host's own site, which is its /24, or its /48
    /// in IPv6 (RFC 6177).
    pub(super) fn is_external(&self) -> bool {
        let site = Prefix::containing(self.host, if self.host.is_ipv4() { 24 } else { 48 });
        is_public(self.peer) && !site.contains(self.peer)
    }

    /// Returns whether `other` is the same host calling the same port at another address.
    pub(super) fn is_same_service_elsewhere(&self, other: &Self) -> bool {
        self.host == other.host
            && self.port == other.port
            && self.protocol == other.protocol
            && self.peer != other.peer
    }

    /// Returns whether `other` is the same host using the same protocol with another service.
    pub(super) fn is_same_host_elsewhere(&self, other: &Self) -> bool {
        self.host == other.host && self.protocol == other.protocol && self != other
    }
}
