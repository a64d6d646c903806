//! Requests to the kernel over rtnetlink(7).

use netguard_netlink::{
    ROUTE, Socket,
    message::{Attributes, NESTED, attribute, encode, u32_at},
};
use std::io;

// From linux/rtnetlink.h and linux/netlink.h.
const NEW_LINK_PROPERTY: u16 = 108;
const DELETE_LINK_PROPERTY: u16 = 109;

/// Sends a request, and returns the bodies of the answers.
pub(crate) fn request(kind: u16, flags: i32, body: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let (flags, mut answers) = (u16::try_from(flags).map_err(io::Error::other)?, Vec::new());
    Socket::open(ROUTE)?.exchange(kind, flags, body, &mut |answer| answers.push(answer.to_vec()))?;
    Ok(answers)
}

/// Returns the indexes of all network interfaces.
pub(crate) fn interfaces() -> io::Result<Vec<u32>> {
    let links = request(libc::RTM_GETLINK, libc::NLM_F_DUMP, &[0; 16])?;
    Ok(links.iter().filter_map(|link| u32_at(link, 4)).collect())
}

/// Returns the `ifinfomsg` that selects an interface.
fn link(interface: u32) -> Vec<u8> {
    [0, interface, 0, 0].map(u32::to_ne_bytes).concat()
}

/// Returns what `ip link` shows as `altname`.
pub(crate) fn alternative_names(interface: u32) -> io::Result<Vec<String>> {
    let header = link(interface);
    let answers = request(libc::RTM_GETLINK, 0, &header)?;
    let lists = answers.iter().filter_map(|it| attribute(it.get(header.len()..)?, libc::IFLA_PROP_LIST));
    let names = lists.flat_map(Attributes).filter(|(kind, _)| *kind == libc::IFLA_ALT_IFNAME);
    Ok(names.map(|(_, name)| String::from_utf8_lossy(name).trim_end_matches('\0').to_owned()).collect())
}

/// Adds or removes an alternative name, unless another process has just done that.
pub(crate) fn set_alternative_name(interface: u32, name: &str, is_wanted: bool) -> io::Result<()> {
    let name = encode(libc::IFLA_ALT_IFNAME, format!("{name}\0").as_bytes());
    let body = [link(interface), encode(libc::IFLA_PROP_LIST | NESTED, &name)].concat();
    match request(if is_wanted { NEW_LINK_PROPERTY } else { DELETE_LINK_PROPERTY }, 0, &body) {
        Err(error) if matches!(error.raw_os_error(), Some(libc::EEXIST | libc::ENOENT)) => Ok(()),
        result => result.map(drop),
    }
}
