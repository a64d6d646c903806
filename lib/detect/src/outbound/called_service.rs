//! Identifies a host together with a service that it calls.

use crate::packet::FiveTuple;
pub(crate) use netguard_core::net::is_public;
use netguard_core::net::{Prefix, Protocol};
use std::net::IpAddr;

/// Ports (IANA registry) of services whose ordinary clients call at regular intervals, many of them with
/// jitter.
#[rustfmt::skip]
const POLLED_PORTS: [u16; 43] = [
    // Names, leases, time, discovery.
    67, 68, 123, 137, 138, 546, 547, 853, 1900, 5353, 5355,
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

/// What a port says about the calls to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PortUse {
    Web,
    /// A well-known service, whose clients call by a timer or stay connected.
    Service,
    Unknown,
}

/// A host and a service that it calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct CalledService {
    pub(super) host: IpAddr,
    pub(super) peer: IpAddr,
    pub(super) protocol: Protocol,
    pub(super) port: u16,
}

impl CalledService {
    pub(super) const fn of(flow: &FiveTuple) -> Self {
        Self {
            host: flow.source,
            peer: flow.destination,
            protocol: flow.protocol,
            port: flow.destination_port,
        }
    }

    pub(super) fn port_use(&self) -> PortUse {
        match self.port {
80 | 443 | 8000 | 8080 | 8443 => PortUse::Web,
// Names, shells, backups and proxies.
22 | 43 | 53 | 113 | 873 | 2049 | 2222 | 3128 | 3142 | 3389 | 8007
// VPNs and overlays.
| 500 | 1194 | 4500 | 4789 | 6081 | 7844 | 8472 | 9993 | 19_302 | 41_641 | 51_820
// Databases and queues.
| 1433 | 3306 | 4222 | 5432 | 5671 | 5672 | 6379 | 11_211 | 27_017
// Clusters and their management.
| 2377..=2380 | 4505 | 4506 | 6443 | 7443 | 7444 | 7946 | 8140 | 8200 | 8300..=8302 | 8500 | 10_250
// Logs, metrics and traces.
| 1514 | 2003 | 2055 | 3100 | 4317 | 4318 | 4739 | 4949 | 5044 | 5665 | 6343 | 6556 | 6831 | 8086 | 8125
| 9090..=9499 | 12_201 | 24_224 | 25_826 => PortUse::Service,
port if POLLED_PORTS.contains(&port) => PortUse::Service,
_ => PortUse::Unknown,
}
    }

    /// Returns `None` for services where regular calls are ordinary.
    pub(super) fn from_flow(flow: &FiveTuple) -> Option<Self> {
        let has_ports = matches!(flow.protocol, Protocol::TCP | Protocol::UDP);
        let is_ordinary = POLLED_PORTS.contains(&flow.destination_port);
        (has_ports && !is_ordinary && !flow.destination.is_multicast()).then(|| Self::of(flow))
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
