//! Requests to the kernel over rtnetlink(7).

use rustix::{
    io::retry_on_intr,
    net::{self, AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType},
};
use std::io;

// From linux/rtnetlink.h and linux/netlink.h.
const NEW_LINK_PROPERTY: u16 = 108;
const DELETE_LINK_PROPERTY: u16 = 109;
const NESTED: u16 = 1 << 15;
const HEADER_BYTES: usize = 16;
/// The kernel sends dumps in datagrams of at most 32 KiB, unless one message is larger.
const BUFFER_BYTES: usize = 1 << 16;

/// Sends a request, and returns the bodies of the answers.
pub(crate) fn request(kind: u16, flags: i32, body: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let socket = net::socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, None)?;
    let length = u32::try_from(HEADER_BYTES + body.len()).map_err(io::Error::other)?;
    let flags = u16::try_from(flags | libc::NLM_F_REQUEST | libc::NLM_F_ACK).map_err(io::Error::other)?;
    let message = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8], body];
    net::send(&socket, &message.concat(), SendFlags::empty())?;

    let mut answers = Vec::new();
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let (received, _) = retry_on_intr(|| net::recv(&socket, &mut buffer[..], RecvFlags::empty()))?;
        let mut rest = &buffer[..received];
        while let (Some(length), Some(kind)) = (u32_at(rest, 0), u16_at(rest, 4)) {
            let body = rest.get(HEADER_BYTES..length as usize).ok_or(io::ErrorKind::InvalidData)?;
            if matches!(kind.into(), libc::NLMSG_ERROR | libc::NLMSG_DONE) {
                return match u32_at(body, 0).unwrap_or_default() {
                    0 => Ok(answers),
                    code => Err(io::Error::from_raw_os_error(code.wrapping_neg().cast_signed())),
                };
            }
            answers.push(body.to_vec());
            rest = rest.get((length as usize).next_multiple_of(4)..).unwrap_or_default();
        }
    }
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
    let lists = answers.iter().filter_map(|it| find(it.get(header.len()..)?, libc::IFLA_PROP_LIST));
    let names = lists.flat_map(|list| find_all(list, libc::IFLA_ALT_IFNAME));
    Ok(names.map(|name| String::from_utf8_lossy(name).trim_end_matches('\0').to_owned()).collect())
}

/// Adds or removes an alternative name, unless another process has just done that.
pub(crate) fn set_alternative_name(interface: u32, name: &str, is_wanted: bool) -> io::Result<()> {
    let name = attribute(libc::IFLA_ALT_IFNAME, format!("{name}\0").as_bytes());
    let body = [link(interface), attribute(libc::IFLA_PROP_LIST | NESTED, &name)].concat();
    match request(if is_wanted { NEW_LINK_PROPERTY } else { DELETE_LINK_PROPERTY }, 0, &body) {
        Err(error) if matches!(error.raw_os_error(), Some(libc::EEXIST | libc::ENOENT)) => Ok(()),
        result => result.map(drop),
    }
}

/// Encodes an attribute with a short value.
pub(crate) fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(4 + value.len()).unwrap_or(u16::MAX);
    let mut bytes = [&length.to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// Returns the value of the first attribute of a kind.
pub(crate) fn find(attributes: &[u8], kind: u16) -> Option<&[u8]> {
    find_all(attributes, kind).next()
}

fn find_all(mut attributes: &[u8], kind: u16) -> impl Iterator<Item = &[u8]> {
    let all = std::iter::from_fn(move || {
        let length = usize::from(u16_at(attributes, 0)?);
        let next = (u16_at(attributes, 2)?, attributes.get(4..length)?);
        attributes = attributes.get(length.next_multiple_of(4)..).unwrap_or_default();
        Some(next)
    });
    all.filter(move |(found, _)| i32::from(*found) & libc::NLA_TYPE_MASK == i32::from(kind))
        .map(|(_, value)| value)
}

pub(crate) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn u16_at(bytes: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?))
}
