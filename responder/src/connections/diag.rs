//! Reads the established TCP connections and their byte counts over the kernel's sock_diag interface
//! (linux/sock_diag.h, linux/inet_diag.h, `struct tcp_info` in linux/tcp.h).

use crate::{
    decoys::DecoySockets,
    host::{
        connection::Connection,
        parse::{TcpSocket, TcpState},
    },
};
use netguard_core::{known_peers::ConnectionSample, net::canonical};
use netguard_netlink::{
    FLAG_DUMP, SOCK_DIAG, Socket,
    message::{attribute, split_message},
};
use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

/// The kernel walks its whole table for each request. Unlike `SOCK_DIAG_BY_FAMILY`, this one covers both IP versions.
const TCPDIAG_GETSOCK: u16 = 18;
/// Requests the extension `INET_DIAG_INFO` (2).
const REQUEST_INFO: u8 = 1 << 1;
/// State mask `1 << TCP_ESTABLISHED`.
const ESTABLISHED: u32 = 1 << 1;
/// State mask `1 << TCP_LISTEN`.
const LISTENING: u32 = 1 << 10;
const INET: u8 = 2;
const INET6: u8 = 10;
const ATTRIBUTE_INFO: u16 = 2;
/// Offsets in `struct inet_diag_msg`: both ports, both addresses, the socket's cookie, user and inode, and the first
/// attribute.
const SOURCE_PORT: usize = 4;
const DESTINATION_PORT: usize = 6;
const SOURCE: usize = 4 + 4;
const DESTINATION: usize = 4 + 4 + 16;
const COOKIE: usize = 4 + 4 + 32 + 4;
const USER: usize = 64;
const INODE: usize = 68;
const ATTRIBUTES: usize = 72;
/// Offsets in `struct tcp_info` (since Linux 4.2).
const BYTES_ACKED: usize = 120;
const BYTES_RECEIVED: usize = 128;

/// Access to the sockets of the network namespace of the thread that opened it.
#[derive(Debug)]
pub(super) struct SocketDiagnosis {
    socket: Socket,
    decoys: DecoySockets,
}

impl SocketDiagnosis {
    pub(super) fn open(decoys: DecoySockets) -> io::Result<Self> {
        Ok(Self { socket: Socket::open(SOCK_DIAG)?, decoys })
    }

    /// Returns at most `limit` connections with other hosts, except those of decoys.
    pub(super) fn established(&mut self, limit: usize) -> io::Result<Vec<ConnectionSample>> {
        let mut found = Vec::new();
        self.dump(ESTABLISHED, |message| {
            if found.len() < limit {
                found.extend(parse_connection(message).filter(|seen| !seen.peer.is_loopback()));
            }
        })?;
        Ok(found)
    }

    fn dump(&mut self, states: u32, mut each: impl FnMut(&[u8])) -> io::Result<()> {
        // `struct inet_diag_req`.
        let request = [&[0, 0, 0, REQUEST_INFO][..], &[0; 48], &states.to_ne_bytes(), &[0; 4]].concat();
        let each = &mut |message: &[u8]| {
            if !local_end(message).is_some_and(|(local, user)| self.decoys.contains(local, user)) {
                each(message)
            }
        };
        self.socket.exchange(TCPDIAG_GETSOCK, FLAG_DUMP, &request, each).map(drop)
    }
}

/// Returns the established and listening sockets in the network namespace of this thread.
pub(crate) fn open_sockets() -> io::Result<Vec<TcpSocket>> {
    let mut found = Vec::new();
    SocketDiagnosis::open(DecoySockets::default())?
        .dump(ESTABLISHED | LISTENING, |message| found.extend(parse_socket(message)))?;
    Ok(found)
}

fn parse_socket(message: &[u8]) -> Option<TcpSocket> {
    let state = match 1_u32.checked_shl((*message.get(1)?).into())? {
        ESTABLISHED => TcpState::Established,
        LISTENING => TcpState::Listening,
        _ => return None,
    };
    let ((local, user), remote) = (local_end(message)?, address_at(message, DESTINATION)?);
    let remote_port = u16::from_be_bytes(*message.get(DESTINATION_PORT..)?.first_chunk()?);
    Some(TcpSocket {
        connection: Connection { remote, remote_port, local_port: local.port() },
        state,
        local,
        user,
        inode: u32::from_ne_bytes(*message.get(INODE..)?.first_chunk()?).into(),
    })
}

/// Parses the connections in an answer with any content.
pub(crate) fn parse_connections(mut answer: &[u8]) -> Vec<ConnectionSample> {
    let mut found = Vec::new();
    while let Some((_, payload, next)) = split_message(answer) {
        found.extend(parse_connection(payload));
        answer = next;
    }
    found
}

fn address_at(message: &[u8], offset: usize) -> Option<IpAddr> {
    Some(match *message.first()? {
        INET => IpAddr::V4(Ipv4Addr::from(*message.get(offset..)?.first_chunk::<4>()?)),
        INET6 => canonical(IpAddr::V6(Ipv6Addr::from(*message.get(offset..)?.first_chunk::<16>()?))),
        _ => return None,
    })
}

/// Parses the local endpoint of a connection, and the user of its socket.
fn local_end(message: &[u8]) -> Option<(SocketAddr, u32)> {
    let port = u16::from_be_bytes(*message.get(SOURCE_PORT..)?.first_chunk()?);
    let user = u32::from_ne_bytes(*message.get(USER..)?.first_chunk()?);
    Some((SocketAddr::new(address_at(message, SOURCE)?, port), user))
}

/// Parses a connection with byte counts.
fn parse_connection(message: &[u8]) -> Option<ConnectionSample> {
    let peer = address_at(message, DESTINATION)?;
    let cookie = u64::from_ne_bytes(*message.get(COOKIE..)?.first_chunk()?);
    let info = attribute(message.get(ATTRIBUTES..)?, ATTRIBUTE_INFO)?;
    let count = |at: usize| Some(u64::from_ne_bytes(*info.get(at..)?.first_chunk()?));
    Some(ConnectionSample { cookie, peer, sent: count(BYTES_ACKED)?, received: count(BYTES_RECEIVED)? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::{
        io::{Read as _, Write as _},
        net::{TcpListener, TcpStream},
        time::Duration,
    };

    /// Reads both ends of a connection over loopback.
    #[test]
    fn byte_counts_of_both_directions_are_read() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        client.write_all(&[1; 300]).unwrap();
        server.read_exact(&mut [0; 300]).unwrap();
        server.write_all(&[2; 700]).unwrap();
        client.read_exact(&mut [0; 700]).unwrap();
        let mut diag = SocketDiagnosis::open(DecoySockets::default()).unwrap();
        let deadline = std::time::Instant::now() + Duration::from_secs(10);
        loop {
            let mut found = Vec::new();
            diag.dump(ESTABLISHED, |message| found.extend(parse_connection(message))).unwrap();
            // The kernel also counts the SYN as one acknowledged byte.
            let ends = |(sent, received): (u64, u64)| {
                found.iter().any(|seen| {
                    seen.peer.is_loopback() && seen.sent.abs_diff(sent) <= 1 && seen.received == received
                })
            };
            if ends((300, 700)) && ends((700, 300)) {
                break;
            }
            assert!(std::time::Instant::now() < deadline, "{found:?}");
        }
        assert!(diag.established(10).unwrap().iter().all(|seen| !seen.peer.is_loopback()));
    }

    #[test]
    fn connections_to_decoys_are_not_sampled_and_make_no_known_peers() {
        let listener = TcpListener::bind("127.0.0.2:0").unwrap();
        let local = listener.local_addr().unwrap();
        let _ends = (TcpStream::connect(local).unwrap(), listener.accept().unwrap());
        let root = tempfile::tempdir().unwrap();
        let is_sampled = |address: [u8; 4]| {
            let files = netguard_daemon::host::Files::with_root(root.path());
            let decoys = DecoySockets::new(&[SocketAddr::from((address, local.port())).into()], &files);
            let mut found = Vec::new();
            SocketDiagnosis::open(decoys)
                .unwrap()
                .dump(ESTABLISHED, |it| found.extend(local_end(it)))
                .unwrap();
            found.contains(&(local, rustix::process::geteuid().as_raw()))
        };
        assert_eq!([[127, 0, 0, 3], [127, 0, 0, 2], [0; 4]].map(is_sampled), [true, false, false]);
    }

    #[test]
    fn sockets_of_both_ip_versions_are_the_same_as_in_proc() {
        let listener = TcpListener::bind("[::]:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let _ends = ["127.0.0.1", "::1"]
            .map(|host| (TcpStream::connect((host, port)).unwrap(), listener.accept().unwrap()));

        let mut found = open_sockets().unwrap();
        found.retain(|socket| [socket.local.port(), socket.connection.remote_port].contains(&port));

        let files = netguard_daemon::host::Files::with_root("/");
        let tables = ["tcp", "tcp6"].map(|name| files.network_table(name)).concat();
        let rows: Vec<_> = crate::host::parse::tcp_sockets(&tables).collect();
        assert_eq!(found.iter().filter(|socket| rows.contains(socket)).count(), 5, "{found:?}");
    }

    proptest! {
        #[test]
        fn arbitrary_messages_cause_no_panic(bytes in prop::collection::vec(any::<u8>(), 0..400), family in prop_oneof![Just(2_u8), Just(10)]) {
            let _ = (split_message(&bytes), parse_socket(&bytes));
            let _ = parse_connection(&[&[family], bytes.as_slice()].concat());
        }
    }
}
