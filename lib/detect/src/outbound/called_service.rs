//! Identifies a host together with a service that it calls.

use crate::packet::FiveTuple;
pub(crate) use netguard_core::net::is_public;
use netguard_core::net::{Prefix, Protocol};
use std::net::IpAddr;

/// Every host polls time servers, whose addresses change.
const NTP: (Protocol, u16) = (Protocol::UDP, 123);

/// What a port says about the calls to it. It only changes their place in the list.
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

    pub(super) const fn port_use(&self) -> PortUse {
        match self.port {
            80 | 443 | 8000 | 8080 | 8443 => PortUse::Web,
            // Names, shells, backups and proxies.
            21 | 22 | 43 | 53 | 113 | 853 | 873 | 2049 | 2222 | 3128 | 3142 | 3389 | 8007
            // Mail, directories, calls and messages.
            | 25 | 143 | 389 | 445 | 465 | 587 | 636 | 993 | 995 | 1883 | 3478 | 5060 | 5061 | 5222..=5228 | 8883
            // VPNs and overlays.
            | 500 | 1194 | 4500 | 4789 | 6081 | 7844 | 8472 | 9993 | 19_302 | 41_641 | 51_820
            // Databases and queues.
            | 1433 | 3306 | 4222 | 5432 | 5671 | 5672 | 6379 | 11_211 | 27_017
            // Clusters and their management.
            | 2377..=2380 | 4505 | 4506 | 6443 | 7443 | 7444 | 7946 | 8140 | 8200 | 8300..=8302 | 8500 | 10_250
            // Logs, metrics and traces.
            | 161 | 514 | 1514 | 2003 | 2055 | 3100 | 4317 | 4318 | 4739 | 4949 | 5044 | 5665 | 5666 | 6343 | 6514
            | 6556 | 6831 | 8086 | 8125 | 9090..=9499 | 10_050 | 10_051 | 12_201 | 24_224 | 25_826 => PortUse::Service,
            _ => PortUse::Unknown,
        }
    }

    /// Returns `None` for a flow that is no call to one peer, or that requests the time.
    pub(super) fn from_flow(flow: &FiveTuple) -> Option<Self> {
        let has_ports = matches!(flow.protocol, Protocol::TCP | Protocol::UDP);
        let is_ordinary = (flow.protocol, flow.destination_port) == NTP;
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
}
