//! Finds the interfaces to watch on a host whose operator has named none.

use pnet_datalink::NetworkInterface;
use std::net::IpAddr;

/// The beginnings of the names that Docker, Podman, LXC, libvirt and the networks of Kubernetes give to interfaces inside
/// a host. Packets from outside have passed another interface before, and would be counted twice.
const INTERNAL: [&str; 14] = [
    "br-",
    "cali",
    "cilium_",
    "cni",
    "docker",
    "flannel",
    "incusbr",
    "kube-",
    "lxc",
    "lxdbr",
    "nodelocaldns",
    "podman",
    "veth",
    "virbr",
];

/// Returns the names of the interfaces that are up and have an address at which others reach this host. These are the
/// bridge or bond, not its ports. Internal interfaces count only if there are no others.
#[must_use]
pub fn default_selection() -> Vec<String> {
    reachable(&pnet_datalink::interfaces())
}

pub(crate) fn reachable(interfaces: &[NetworkInterface]) -> Vec<String> {
    let is_link_local = |address| match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    let (internal, external): (Vec<String>, Vec<String>) = interfaces
        .iter()
        .filter(|interface| interface.is_up() && !interface.is_loopback())
        .filter(|interface| interface.ips.iter().any(|network| !is_link_local(network.ip())))
        // An address with a label, such as `eth0:1`, is listed like an interface.
        .filter(|interface| !interface.name.contains(':'))
        .map(|interface| interface.name.clone())
        .partition(|name| INTERNAL.iter().any(|prefix| name.starts_with(prefix)));
    if external.is_empty() { internal } else { external }
}

#[cfg(test)]
mod tests {
    use super::*;
    use libc::{IFF_LOOPBACK, IFF_UP};

    fn interface(name: &str, flags: i32, address: &str) -> NetworkInterface {
        let (name, ips) = (name.to_owned(), vec![address.parse().unwrap()]);
        NetworkInterface {
            name,
            description: String::new(),
            index: 1,
            mac: None,
            ips,
            flags: flags.unsigned_abs(),
        }
    }

    #[test]
    fn interfaces_at_which_others_reach_the_host_are_selected() {
        let host = [
            interface("lo", IFF_UP | IFF_LOOPBACK, "127.0.0.1/8"),
            interface("eno1", IFF_UP, "fe80::1/64"),
            interface("eno2", 0, "192.0.2.9/24"),
            interface("bond0", IFF_UP, "192.0.2.1/24"),
            interface("bond0:1", IFF_UP, "192.0.2.2/24"),
            interface("wlp2s0", IFF_UP, "2001:db8::1/64"),
            interface("docker0", IFF_UP, "172.17.0.1/16"),
        ];
        assert_eq!(reachable(&host), ["bond0", "wlp2s0"]);
        assert_eq!(reachable(&host[..3]), [""; 0]);
        assert_eq!(reachable(&[interface("veth1", IFF_UP, "10.0.0.2/24")]), ["veth1"]);
    }
}
