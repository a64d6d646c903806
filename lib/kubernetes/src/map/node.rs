//! A node, and the addresses with which it sends.

use super::entry::{Entry, addresses, annotation};
use crate::agent_name;
use k8s_openapi::api::core::v1 as api;
use netguard_core::net::{Prefix, address_from_number, address_to_number};
use std::net::IpAddr;

/// A node names its addresses itself, and these are spared. On AWS it lists those of its pods too, up to 50 for an interface.
const MAX_ADDRESSES: usize = 256;
/// The annotations in which Calico and Cilium name a node's end of their tunnels.
const TUNNEL_ANNOTATIONS: [&str; 7] = [
    "projectcalico.org/IPv4IPIPTunnelAddr",
    "projectcalico.org/IPv4VXLANTunnelAddr",
    "projectcalico.org/IPv6VXLANTunnelAddr",
    "projectcalico.org/IPv4WireguardInterfaceAddr",
    "projectcalico.org/IPv6WireguardInterfaceAddr",
    "network.cilium.io/ipv4-cilium-host",
    "network.cilium.io/ipv6-cilium-host",
];

/// A node of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Node {
    /// The name of its agents, which differs from a long name in Kubernetes.
    pub name: String,
    /// Its internal and external addresses, and those of its tunnels that it announces.
    pub addresses: Vec<IpAddr>,
    /// The networks that Kubernetes has assigned to its pods. Some network plugins use others.
    pub pod_networks: Vec<Prefix>,
}

impl Node {
    /// Returns its addresses, and the first two of each pod network, which flannel gives to the tunnel and the bridge.
    pub(super) fn sends_from(&self) -> impl Iterator<Item = IpAddr> {
        let first = self.pod_networks.iter().map(|network| address_to_number(network.address()));
        let of_overlay = first.flat_map(|first| [first, first | 1]).map(address_from_number);
        self.addresses.iter().copied().chain(of_overlay)
    }
}

impl Entry for Node {
    type Object = api::Node;

    fn of(node: api::Node) -> Option<Self> {
        let listed = node.status.iter().flat_map(|status| status.addresses.iter().flatten());
        let listed = listed.filter(|it| it.type_.ends_with("IP")).map(|it| it.address.as_str());
        let of_tunnels = TUNNEL_ANNOTATIONS.iter().filter_map(|key| annotation(&node.metadata, key));
        let addresses = addresses(of_tunnels.chain(listed).take(MAX_ADDRESSES));
        let networks = node.spec.and_then(|spec| spec.pod_cidrs).unwrap_or_default();
        let pod_networks = networks.iter().filter_map(|network| network.parse().ok()).collect();
        Some(Self { name: agent_name(&node.metadata.name?), addresses, pod_networks })
    }
}
