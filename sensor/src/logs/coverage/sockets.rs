//! Lists the sockets of TCP and SIP that listen for other hosts, and finds the owners of connections, by sock_diag
//! (linux/inet_diag.h). Every user may do that.

use rustix::{
    io::retry_on_intr,
    net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink,
        sockopt::{Timeout, set_socket_timeout},
    },
};
use std::{
    collections::BTreeSet,
    io,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

/// Most sockets that are kept.
const MAX_SOCKETS: usize = 4_096;
/// The kernel answers at once or never.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
const RECEIVE_BYTES: usize = 64 << 10;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const FLAGS_REQUEST_DUMP: u16 = 0x301;
const HEADER_BYTES: usize = 16;
/// Size of the header with `struct inet_diag_req_v2`.
const REQUEST_BYTES: u16 = 72;
const TCP: u8 = 6;
/// State mask `1 << TCP_LISTEN`.
const LISTENING: u32 = 1 << 10;
const UDP: u8 = 17;
/// State mask `1 << TCP_CLOSE`, which sockets for UDP have unless they are connected.
const UNCONNECTED: u32 = 1 << 7;
/// The only port with logins over UDP.
const SIP_PORT: u16 = 5060;
const INET: u8 = 2;
const INET6: u8 = 10;
/// Offsets in `struct inet_diag_msg`: the socket's own port and address, and the first attribute.
const PORT: usize = 4;
const ADDRESS: usize = 8;
const ATTRIBUTES: usize = 72;
/// The same for the peer's address, the user, and the inode, which is 0 once no process has the socket.
const PEER_ADDRESS: usize = 24;
const USER: usize = 64;
const INODE: usize = 68;
/// State mask for `TCP_ESTABLISHED`, `TCP_SYN_SENT` and `TCP_CLOSE_WAIT`.
const CONNECTED: u32 = 1 << 1 | 1 << 2 | 1 << 8;
/// `INET_DIAG_CGROUP_ID`, since Linux 5.8.
const ATTRIBUTE_CGROUP: u16 = 21;

/// A socket that other hosts can connect to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ListeningSocket {
    pub port: u16,
    /// The inode of the control group of the process that opened it.
    pub cgroup: Option<u64>,
}

impl ListeningSocket {
    /// Parses `struct inet_diag_msg` with any content. Returns `None` for a socket on a loopback address.
    #[must_use]
    pub fn parse(message: &[u8]) -> Option<Self> {
        let address = address_at(message, ADDRESS)?;
        let port = u16::from_be_bytes(*message.get(PORT..)?.first_chunk()?);
        (!address.is_loopback()).then(|| Self { port, cgroup: message.get(ATTRIBUTES..).and_then(cgroup) })
    }
}

fn address_at(message: &[u8], offset: usize) -> Option<IpAddr> {
    let address = message.get(offset..)?;
    match *message.first()? {
        INET => Some(IpAddr::from(*address.first_chunk::<4>()?)),
        INET6 => Some(Ipv6Addr::from(*address.first_chunk::<16>()?).to_canonical()),
        _ => None,
    }
}

fn cgroup(mut attributes: &[u8]) -> Option<u64> {
    loop {
        let length = usize::from(u16::from_ne_bytes(*attributes.first_chunk()?));
        let value = attributes.get(4..length)?;
        if u16::from_ne_bytes(*attributes.get(2..)?.first_chunk()?) == ATTRIBUTE_CGROUP {
            return Some(u64::from_ne_bytes(*value.first_chunk()?));
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

/// Returns the sockets of the network namespace in which this thread is.
///
/// Errors: the kernel does not answer.
pub(super) fn listening() -> io::Result<BTreeSet<ListeningSocket>> {
    let mut found = BTreeSet::new();
    for (protocol, states, port) in [(TCP, LISTENING, 0), (UDP, UNCONNECTED, SIP_PORT)] {
        dump(protocol, states, [port, 0], &mut |message| {
            found.extend(ListeningSocket::parse(message).filter(|_| found.len() < MAX_SOCKETS));
        })?;
    }
    Ok(found)
}

/// Whether a program listens on a TCP port, at any address.
pub(super) fn has_listener(port: u16) -> bool {
    let mut is_found = false;
    dump(TCP, LISTENING, [port, 0], &mut |_| is_found = true).is_ok() && is_found
}

/// Returns the user and the control group of the sockets that are connected to a peer, if all have the same.
pub(super) fn owner(protocol: u8, peer: IpAddr, port: u16) -> Option<(u32, Option<u64>)> {
    let mut owners = BTreeSet::new();
    dump(protocol, CONNECTED, [0, port], &mut |message| {
        let number = |offset: usize| Some(u32::from_ne_bytes(*message.get(offset..)?.first_chunk()?));
        if address_at(message, PEER_ADDRESS) == Some(peer) && number(INODE) != Some(0) {
            owners.extend(number(USER).map(|user| (user, message.get(ATTRIBUTES..).and_then(cgroup))));
        }
    })
    .ok()?;
    owners.pop_first().filter(|_| owners.is_empty())
}

/// Passes on the message about each socket in these states, with this own and remote port. 0 stands for any port.
fn dump(protocol: u8, states: u32, ports: [u16; 2], visit: &mut dyn FnMut(&[u8])) -> io::Result<()> {
    let socket = rustix::net::socket_with(
        AddressFamily::NETLINK,
        SocketType::RAW,
        SocketFlags::CLOEXEC,
        Some(netlink::SOCK_DIAG),
    )?;
    set_socket_timeout(&socket, Timeout::Recv, Some(ANSWER_TIMEOUT))?;
    let mut buffer = vec![0_u8; RECEIVE_BYTES];
    for family in [INET, INET6] {
        rustix::net::send(&socket, &request(family, protocol, states, ports), SendFlags::empty())?;
        'answer: loop {
            let (length, _) =
                retry_on_intr(|| rustix::net::recv(&socket, &mut buffer[..], RecvFlags::empty()))?;
            let mut rest = buffer.get(..length).unwrap_or_default();
            while let Some((kind, payload, next)) = split_message(rest) {
                // Anything else is the end of the answer, or the error of a kernel without this family.
                if kind != SOCK_DIAG_BY_FAMILY {
                    break 'answer;
                }
                visit(payload);
                rest = next;
            }
        }
    }
    Ok(())
}

fn request(family: u8, protocol: u8, states: u32, ports: [u16; 2]) -> Vec<u8> {
    let mut message = u32::from(REQUEST_BYTES).to_ne_bytes().to_vec();
    message.extend_from_slice(&SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    message.extend_from_slice(&FLAGS_REQUEST_DUMP.to_ne_bytes());
    message.resize(HEADER_BYTES, 0);
    message.extend_from_slice(&[family, protocol, 0, 0]);
    message.extend_from_slice(&states.to_ne_bytes());
    message.extend(ports.into_iter().flat_map(u16::to_be_bytes));
    message.resize(usize::from(REQUEST_BYTES), 0);
    message
}

/// Splits off the first message. Returns its kind, its payload, and the rest.
fn split_message(bytes: &[u8]) -> Option<(u16, &[u8], &[u8])> {
    let length = usize::try_from(u32::from_ne_bytes(*bytes.first_chunk()?)).ok()?;
    let kind = u16::from_ne_bytes(*bytes.get(4..)?.first_chunk()?);
    let payload = bytes.get(HEADER_BYTES..length)?;
    Some((kind, payload, bytes.get(length.next_multiple_of(4)..).unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn a_socket_on_loopback_is_left_out() {
        let (open, local) =
            (TcpListener::bind("0.0.0.0:0").unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
        let ports: Vec<u16> = listening().unwrap().iter().map(|socket| socket.port).collect();
        let is_listed = |listener: &TcpListener| ports.contains(&listener.local_addr().unwrap().port());
        assert!(is_listed(&open) && !is_listed(&local), "{ports:?}");
    }
}
