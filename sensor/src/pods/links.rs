//! Finds out which interfaces of a node lead to pods.

use crate::interfaces::default_selection;
use netguard_netlink::{
    FLAG_DUMP, ROUTE, Socket,
    message::{attribute, text, u32_at},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// `struct ifinfomsg`, and the place of the interface's index in it.
const HEADER: [u8; 16] = [0; 16];
const INDEX_AT: usize = 4;

/// The interfaces of a node, by their indexes.
#[derive(Debug, Default)]
pub(super) struct Links {
    /// With their names.
    pub(super) of_pods: BTreeMap<u32, String>,
    pub(super) others: BTreeSet<u32>,
}

impl Links {
    /// Reads the interfaces. That of a pod has its other end in another network namespace, and no address at which the node
    /// is reached.
    pub(super) fn read() -> io::Result<Self> {
        let (mut links, outer) = (Self::default(), default_selection());
        Socket::open(ROUTE)?.exchange(libc::RTM_GETLINK, FLAG_DUMP, &HEADER, &mut |link| {
            let index = u32_at(link, INDEX_AT);
            let (Some(index), Some(attributes)) = (index, link.get(HEADER.len()..)) else { return };
            let name = text(attributes, libc::IFLA_IFNAME).unwrap_or_default().to_owned();
            if attribute(attributes, libc::IFLA_LINK_NETNSID).is_some() && !outer.contains(&name) {
                links.of_pods.insert(index, name);
            } else {
                links.others.insert(index);
            }
        })?;
        Ok(links)
    }
}
