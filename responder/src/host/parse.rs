//! Pure parsers for text files of the kernel and the resolver. They skip malformed lines.

use super::{
    connection::Connection,
    sessions::{session_address, utmp_logins},
};
use netguard_core::net::canonical;
use netguard_daemon::host::{Server, every_server};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// Returns the gateways of default routes in `/proc/net/route`, which have destination and mask 0. The
/// addresses there are numbers in the host's byte order.
pub(super) fn gateways_ipv4(table: &str) -> Vec<IpAddr> {
    table
        .lines()
        .skip(1)
        .filter_map(|line| {
            let fields: Vec<_> = line.split_whitespace().collect();
            let word = |at: usize| fields.get(at).and_then(|hex| u32::from_str_radix(hex, 16).ok());
            let (destination, gateway, mask) = (word(1)?, word(2)?, word(7)?);
            (destination == 0 && mask == 0 && gateway != 0)
                .then(|| IpAddr::V4(Ipv4Addr::from(gateway.to_ne_bytes())))
        })
        .collect()
}

/// Returns the gateways of default routes in `/proc/net/ipv6_route`.
pub(super) fn gateways_ipv6(table: &str) -> Vec<IpAddr> {
    table
        .lines()
        .filter_map(|line| {
            let fields: Vec<_> = line.split_whitespace().collect();
            let address = |at: usize| fields.get(at).and_then(|hex| u128::from_str_radix(hex, 16).ok());
            let (destination, length, gateway) = (address(0)?, *fields.get(1)?, address(4)?);
            (destination == 0 && length == "00" && gateway != 0)
                .then(|| canonical(IpAddr::V6(Ipv6Addr::from(gateway))))
        })
        .collect()
}

/// Returns the `nameserver` addresses in a resolv.conf, without their zone ids.
pub(super) fn nameservers(text: &str) -> Vec<IpAddr> {
    text.lines()
        .filter_map(|line| line.trim().strip_prefix("nameserver"))
        .filter_map(|rest| rest.split_whitespace().next()?.split('%').next()?.parse().ok())
        .map(canonical)
        .collect()
}

/// A row of `/proc/net/tcp` or `/proc/net/tcp6`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TcpSocket {
    pub connection: Connection,
    pub state: TcpState,
    pub local: SocketAddr,
    /// The user of the process that opened or accepted the socket.
    pub user: u32,
    pub inode: u64,
}

/// The TCP states that are used here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TcpState {
    Established,
    Listening,
}

/// Returns the established connections and listening sockets in `/proc/net/tcp` or `/proc/net/tcp6`.
pub(crate) fn tcp_sockets(table: &str) -> impl Iterator<Item = TcpSocket> {
    table.lines().skip(1).filter_map(|line| {
        let mut fields = line.split_whitespace().skip(1);
        let (local, remote, state) = (fields.next()?, fields.next()?, fields.next()?);
        let state = match state {
            "01" => TcpState::Established,
            "0A" => TcpState::Listening,
            _ => return None,
        };
        let local = SocketAddr::from(parse_endpoint(local)?);
        let (remote, remote_port) = parse_endpoint(remote)?;
        let user = fields.nth(3)?.parse().ok()?;
        Some(TcpSocket {
            connection: Connection { remote, remote_port, local_port: local.port() },
            state,
            local,
            user,
            inode: fields.nth(1).and_then(|text| text.parse().ok()).unwrap_or(0),
        })
    })
}

/// Returns the remote addresses of connected sockets in `/proc/net/udp` or `/proc/net/udp6` with this remote
/// port. Only considers sockets of daemons, since every user can connect a socket to the address of an
/// attacker.
pub(super) fn udp_servers(table: &str, port: u16) -> Vec<IpAddr> {
    const CONNECTED: &str = "01";
    /// Default value of `SYS_UID_MAX` in login.defs.
    const LAST_DAEMON: u32 = 999;
    table
        .lines()
        .skip(1)
        .filter_map(|line| {
            let fields: Vec<_> = line.split_whitespace().collect();
            let (remote, remote_port) = parse_endpoint(fields.get(2)?)?;
            let uid: u32 = fields.get(7)?.parse().ok()?;
            let counts = *fields.get(3)? == CONNECTED && remote_port == port && uid <= LAST_DAEMON;
            counts.then_some(remote)
        })
        .collect()
}

/// Runs all parsers on the contents of a file. Returns the addresses and names they find, as text.
pub(crate) fn parse_all(bytes: &[u8]) -> Vec<String> {
    let text = &String::from_utf8_lossy(bytes);
    let addresses =
        [gateways_ipv4(text), gateways_ipv6(text), nameservers(text), udp_servers(text, 123)].concat();
    let connections = tcp_sockets(text).map(|found| found.connection.remote);
    let logins = session_address(text)
        .and_then(Result::ok)
        .into_iter()
        .chain(utmp_logins(bytes).into_iter().map(|login| login.from));
    let servers = every_server(text).into_iter().map(|found| match found {
        Server::Address(address) => address.to_string(),
        Server::Name(name) => name,
    });
    addresses
        .into_iter()
        .chain(connections)
        .chain(logins)
        .map(|address| address.to_string())
        .chain(servers)
        .collect()
}

/// Parses an endpoint such as `0100007F:0016`: the address as 32-bit words in the host's byte order, and the
/// port in hexadecimal.
pub(crate) fn parse_endpoint(text: &str) -> Option<(IpAddr, u16)> {
    let (address, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    let words: Vec<[u8; 4]> = (0..address.len())
        .step_by(8)
        .map(|at| {
            address.get(at..at + 8).and_then(|hex| u32::from_str_radix(hex, 16).ok()).map(u32::to_ne_bytes)
        })
        .collect::<Option<_>>()?;
    let address = match words.as_slice() {
        [word] => IpAddr::from(*word),
        words => IpAddr::from(<[u8; 16]>::try_from(words.concat()).ok()?),
    };
    Some((canonical(address), port))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn gateways_and_resolvers_are_parsed() {
        let route = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\n\
            eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n\
            eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n\
            eth0\t0000000B\t0900000A\t0003\t0\t0\t0\t000000FF\t0\t0\t0\n\
            broken";
        assert_eq!(gateways_ipv4(route), [address("10.0.0.1")]);
        let zero = "0".repeat(32);
        let route = format!(
            "{zero} 00 {zero} 00 fe800000000000000000000000000001 00000400 00000001 00000000 00000003 eth0\n\
             20010db8000000000000000000000000 20 {zero} 00 {zero} 00000100 00000001 00000000 00000001 eth0\n"
        );
        assert_eq!(gateways_ipv6(&route), [address("fe80::1")]);
        assert_eq!(
            nameservers(
                "# nameserver 1.1.1.1\nnameserver 9.9.9.9\n nameserver fe80::1%eth0\nnameserver x\nsearch a"
            ),
            [address("9.9.9.9"), address("fe80::1")]
        );
    }

    #[test]
    fn open_connections_and_listening_ports_are_parsed_with_their_owner() {
        let row =
            |ends: &str, uid: u32| format!(" 0: {ends} 00000000:00000000 00:00000000 00000000 {uid} 0 1 2\n");
        let table = [
            "  sl  local_address rem_address   st tx_queue\n".to_owned(),
            row("0100000A:0016 0700000A:D431 01", 0),
            row("0100000A:0050 0800000A:D431 01", 33),
            row("0100000A:0016 0800000A:D431 06", 0),
            row("00000000:0016 00000000:0000 0A", 0),
            " 2: zz 0800000A:D431 01\n 3: 0100000A:0016 0800000A:D431 01\n".to_owned(),
        ]
        .concat();
        let connection = |remote: &str, remote_port, local_port| Connection {
            remote: address(remote),
            remote_port,
            local_port,
        };
        let socket = |connection, state, of_root| (connection, state, of_root);
        let found: Vec<_> = tcp_sockets(&table).map(|it| (it.connection, it.state, it.user == 0)).collect();
        let expected = [
            socket(connection("10.0.0.7", 54321, 22), TcpState::Established, true),
            socket(connection("10.0.0.8", 54321, 80), TcpState::Established, false),
            socket(connection("0.0.0.0", 0, 22), TcpState::Listening, true),
        ];
        assert_eq!(found, expected);
        let six = [
            "  sl  local_address                         remote_address                        st\n"
                .to_owned(),
            row("B80D0120000000000000000001000000:0016 B80D0120000000000000000002000000:1000 01", 0),
            row("0000000000000000FFFF00000100000A:0016 0000000000000000FFFF00000900000A:1001 01", 0),
        ]
        .concat();
        let found: Vec<_> = tcp_sockets(&six).map(|socket| socket.connection).collect();
        assert_eq!(found, [connection("2001:db8::2", 4096, 22), connection("10.0.0.9", 4097, 22)]);
    }

    #[test]
    fn only_connected_sockets_of_daemons_name_servers() {
        let line = |remote: &str, state: &str, uid: u32| {
            format!(
                " 1: 0100000A:9C40 {remote} {state} 00000000:00000000 00:00000000 00000000 {uid} 0 1 2 0 0\n"
            )
        };
        let table = [
            "  sl  local_address rem_address   st tx_queue\n".to_owned(),
            line("0700000A:007B", "01", 101),
            line("0800000A:007B", "07", 101),
            line("0900000A:007B", "01", 1000),
            line("0A00000A:0043", "01", 0),
            " 2: 0100000A:9C40 0B00000A:007B 01".to_owned(),
        ]
        .concat();
        assert_eq!(udp_servers(&table, 123), [address("10.0.0.7")]);
        assert_eq!(udp_servers(&table, 67), [address("10.0.0.10")]);
    }

    proptest! {
        #[test]
        fn arbitrary_files_cause_no_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
            let text = String::from_utf8_lossy(&bytes);
            let with_header = format!("header\n{text}");
            let _ = (gateways_ipv4(&with_header), gateways_ipv6(&text), nameservers(&text));
            let _ = (tcp_sockets(&with_header).count(), parse_endpoint(&text), udp_servers(&with_header, 123));
        }
    }
}
