//! Finds the interfaces at which packets of other hosts arrive.

use super::Link;

/// Beginnings of the names that network plugins give to the host's end of a container's link. It receives only what
/// the container sends. The last ones link a plugin with the host.
const CONTAINER_LINKS: [&str; 9] =
    ["veth", "cali", "lxc", "eni", "azv", "gke", "cilium_", "bpfin.cali", "bpfout.cali"];

/// Whether an interface may receive packets of other hosts.
pub(super) fn receives_from_outside(link: &Link) -> bool {
    let is_pair = matches!(link.kind.as_str(), "veth" | "netkit");
    let is_of_container = is_pair && CONTAINER_LINKS.iter().any(|start| link.name.starts_with(start));
    link.name != "lo" && !is_of_container
}
