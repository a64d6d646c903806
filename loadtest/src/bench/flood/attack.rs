//! Real attackers within the flood. They complete handshakes, so that their addresses are proven.

use crate::{
    bench::engine::mix::SERVERS,
    traffic::{
        Traffic,
        connection::{Connection, Side},
        fleet::Host,
        frame::{ACK, Endpoint, FIN, PSH, RST, SYN},
    },
};
use Side::{Client, Server};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

/// The method of an attacker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attack {
    /// Connects to several ports of several hosts and sends no data. Two of the ports are closed.
    Scan,
    /// Guesses passwords of a MySQL server, with a new connection for each.
    MySql,
    /// Guesses passwords of an FTP server, with a new connection for each.
    Ftp,
}

impl Attack {
    pub(super) const ALL: [Self; 3] = [Self::Scan, Self::MySql, Self::Ftp];
}

/// Number of connections of each attacker.
const CONNECTIONS_PER_ATTACKER: u16 = 16;
/// Time between two packets of a connection, and between the starts of two connections.
const PACKET_INTERVAL: Duration = Duration::from_millis(12);
const CONNECTION_INTERVAL: Duration = Duration::from_millis(90);
/// Maximum time from an attacker's first packet to its last.
pub(super) const MAX_DURATION: Duration =
    Duration::from_millis(90 * CONNECTIONS_PER_ATTACKER as u64 + 12 * 16);
/// Ports that the scanner tries. The other traffic does not use them.
const SCANNED_PORTS: [u16; 8] = [21, 22, 23, 110, 143, 3_306, 5_432, 8_080];
const CLOSED_PORTS: [u16; 2] = [23, 110];

/// Lengths of the first message of MySQL 8, of a login, and of the refusal (error 1045).
const MYSQL_GREETING: usize = 95;
const MYSQL_LOGIN: usize = 190;
const MYSQL_REFUSAL: usize = 78;

/// Returns the address of an attacker. Each is in a different /24 network.
pub(super) fn address(number: u16) -> IpAddr {
    let [high, low] = number.to_be_bytes();
    IpAddr::V4(Ipv4Addr::new(185, 100 + high, low, 66))
}

/// Sends all packets of one attacker, the first one now.
pub(super) fn run(traffic: &mut Traffic, attack: Attack, attacker: IpAddr) {
    let first_host = traffic.dice.below(usize::from(SERVERS.size));
    for number in 0..CONNECTIONS_PER_ATTACKER {
        let (further_hosts, port) = match attack {
            Attack::Scan => (
                usize::from(number),
                SCANNED_PORTS.get(usize::from(number) % SCANNED_PORTS.len()).copied().unwrap_or(22),
            ),
            Attack::MySql => (0, 3_306),
            Attack::Ftp => (0, 21),
        };
        let host = Host(u8::try_from((first_host + further_hosts) % usize::from(SERVERS.size)).unwrap_or(0));
        let client = Endpoint { address: attacker, port: 40_000 + number };
        let mut connection =
            Connection::prepare(traffic, client, Endpoint { address: host.address(false), port });
        connection.at = traffic.now().saturating_add(CONNECTION_INTERVAL * u32::from(number));
        for (side, flags, payload) in messages(attack, port) {
            connection.send_segment(traffic, side, flags, &payload);
            connection.at = connection.at.saturating_add(PACKET_INTERVAL);
        }
    }
}

/// The sender of a message, its TCP flags, and its payload.
type Message = (Side, u8, Vec<u8>);

/// Returns the messages of one connection.
fn messages(attack: Attack, port: u16) -> Vec<Message> {
    let text = |side, text: &str| (side, PSH | ACK, text.as_bytes().to_vec());
    let spaces = |side, length| (side, PSH | ACK, vec![b' '; length]);
    let without_payload = |side, flags| (side, flags, Vec::new());
    let handshake =
        [without_payload(Client, SYN), without_payload(Server, SYN | ACK), without_payload(Client, ACK)];
    let end_by = |side: Side| {
        vec![
            without_payload(side, FIN | ACK),
            without_payload(side.other(), FIN | ACK),
            without_payload(side, ACK),
        ]
    };
    let (middle, end) = match attack {
        Attack::Scan if CLOSED_PORTS.contains(&port) => {
            return vec![without_payload(Client, SYN), without_payload(Server, RST | ACK)];
        }
        Attack::Scan => (Vec::new(), end_by(Client)),
        Attack::MySql => (
            vec![spaces(Server, MYSQL_GREETING), spaces(Client, MYSQL_LOGIN), spaces(Server, MYSQL_REFUSAL)],
            end_by(Server),
        ),
        Attack::Ftp => (
            vec![
                text(Server, "220 (vsFTPd 3.0.5)\r\n"),
                text(Client, "USER admin\r\n"),
                text(Server, "331 Please specify the password.\r\n"),
                text(Client, "PASS 123456\r\n"),
                text(Server, "530 Login incorrect.\r\n"),
            ],
            end_by(Client),
        ),
    };
    handshake.into_iter().chain(middle).chain(end).collect()
}
