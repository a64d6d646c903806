//! Lists the sockets of TCP and UDP that listen for other hosts, and finds the owners of connections, by sock_diag
//! (linux/inet_diag.h). Every user may do that.

use netguard_netlink::{FLAG_DUMP, SOCK_DIAG, Socket, message::attribute};
use std::{
    collections::BTreeSet,
    io,
    net::{IpAddr, Ipv6Addr},
};

/// Most sockets that are kept.
const MAX_SOCKETS: usize = 4_096;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const TCP: u8 = 6;
/// State mask `1 << TCP_LISTEN`.
const LISTENING: u32 = 1 << 10;
const UDP: u8 = 17;
/// State mask `1 << TCP_CLOSE`, which sockets for UDP have unless they are connected.
const UNCONNECTED: u32 = 1 << 7;
/// Linux gives these ports to the sockets of clients. WireGuard's usual port is among them.
const CLIENT_PORTS: std::ops::Range<u16> = 32_768..61_000;
const WIREGUARD_PORT: u16 = 51_820;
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
    pub is_udp: bool,
    /// The inode of the control group of the process that opened it.
    pub cgroup: Option<u64>,
}

impl ListeningSocket {
    /// Parses `struct inet_diag_msg` with any content. Returns `None` for a socket on a loopback address.
    #[must_use]
    pub fn parse(message: &[u8]) -> Option<Self> {
        let address = address_at(message, ADDRESS)?;
        let port = u16::from_be_bytes(*message.get(PORT..)?.first_chunk()?);
        (!address.is_loopback()).then(|| Self {
            port,
            is_udp: false,
            cgroup: message.get(ATTRIBUTES..).and_then(cgroup),
        })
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

fn cgroup(attributes: &[u8]) -> Option<u64> {
    Some(u64::from_ne_bytes(*attribute(attributes, ATTRIBUTE_CGROUP)?.first_chunk()?))
}

/// Returns the sockets of the network namespace in which this thread is.
///
/// Errors: the kernel does not answer.
pub(super) fn listening() -> io::Result<BTreeSet<ListeningSocket>> {
    let mut found = BTreeSet::new();
    for (protocol, states) in [(TCP, LISTENING), (UDP, UNCONNECTED)] {
        dump(protocol, states, [0, 0], &mut |message| {
            let Some(socket) = ListeningSocket::parse(message) else { return };
            let is_udp = protocol == UDP;
            let is_client = is_udp && CLIENT_PORTS.contains(&socket.port) && socket.port != WIREGUARD_PORT;
            if !is_client && found.len() < MAX_SOCKETS {
                found.insert(ListeningSocket { is_udp, ..socket });
            }
        })?;
    }
    Ok(found)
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
    let (mut socket, ports) = (Socket::open(SOCK_DIAG)?, ports.map(u16::to_be_bytes));
    for family in [INET, INET6] {
        // `struct inet_diag_req_v2`.
        let request =
            [&[family, protocol, 0, 0], &states.to_ne_bytes(), ports.as_flattened(), &[0; 44]].concat();
        match socket.exchange(SOCK_DIAG_BY_FAMILY, FLAG_DUMP, &request, visit) {
            // A kernel may lack this family or protocol.
            Err(error) if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidInput) => {
                return Err(error);
            }
            _ => {}
        }
    }
    Ok(())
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
