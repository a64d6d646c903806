//! Finds out which container a client has connected to.
//!
//! A client's SYN arrives at a watched interface, and the container's SYN-ACK at the container's own. The SYN-ACK has the
//! container's address, and repeats the port and the sequence number of the client, which no other container knows.
//! That holds however the host forwards the connection, and needs no access to its connection tracking.
//!
//! A client over QUIC belongs to the container that publishes the UDP port.

use super::{KnownProxies, table::Table};
use crate::{
    capture::{PacketSockets, SynSocket},
    logs::containers::{Container, is_same_network},
};
use foldhash::quality::RandomState;
use netguard_core::{
    exposed::ExposedServices,
    net::{Protocol, canonical, test_clients},
    time::Timestamp,
};
use netguard_detect::packet::{FiveTuple, Header, TcpFlags, Transport};
use std::{
    hash::{BuildHasher as _, Hash},
    io,
    net::IpAddr,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

/// Number of SYNs that are remembered, 16 bytes each. A container answers within microseconds.
const SYNS: usize = 1 << 12;
/// Number of pairs of container and client that are remembered, 16 bytes each.
const CLIENTS: usize = 1 << 16;
/// Number of addresses with a connection from before the capture that are remembered, 16 bytes each.
const EARLIER_PEERS: usize = 1 << 14;
/// How long a client is remembered.
const RETENTION: Duration = Duration::from_secs(86_400);
/// Most packets that are read at a time, more than the socket holds.
const MAX_PACKETS: usize = 4_096;

/// The other end of a container's connection.
#[derive(Debug, Clone, Copy, Hash)]
pub(in crate::logs) enum Peer {
    Client(IpAddr),
    AnyListedProxy,
    /// Any client that is not in the container's own network.
    AnyOutsider,
}

/// The clients of all containers. It takes no memory and no socket before [`Self::open`].
#[derive(Debug)]
pub(in crate::logs) struct ContainerClients {
    sockets: PacketSockets,
    proxies: Arc<KnownProxies>,
    hasher: RandomState,
    open: OnceLock<Open>,
    /// The indexes of the watched interfaces. The lock also keeps a SYN ahead of its answer.
    watched: Mutex<Vec<u32>>,
    exposed: Mutex<ExposedServices>,
}

/// The words of `syns` and `clients` are a time in milliseconds, followed by 16 bits for the port that the client connected to.
#[derive(Debug)]
struct Open {
    socket: SynSocket,
    syns: Table,
    clients: Table,
    /// The second of the last data on a connection whose handshake was not seen, by the address of each end.
    earlier_peers: Table,
    since: Timestamp,
}

impl ContainerClients {
    pub(super) fn new(sockets: PacketSockets, proxies: Arc<KnownProxies>) -> Self {
        Self {
            sockets,
            proxies,
            hasher: RandomState::default(),
            open: OnceLock::new(),
            watched: Mutex::default(),
            exposed: Mutex::default(),
        }
    }

    /// Begins to capture unless that was done, and returns the socket to wait for.
    ///
    /// Errors: those of [`SynSocket::open`].
    pub(in crate::logs) fn open(&self, since: Timestamp) -> io::Result<&SynSocket> {
        if let Some(open) = self.open.get() {
            return Ok(&open.socket);
        }
        let socket = SynSocket::open(&self.sockets)?;
        let open = Open {
            socket,
            syns: Table::new(SYNS),
            clients: Table::new(CLIENTS),
            earlier_peers: Table::new(EARLIER_PEERS),
            since,
        };
        Ok(&self.open.get_or_init(|| open).socket)
    }

    /// Whether connections were captured at this time.
    pub(in crate::logs) fn was_open(&self, at: Timestamp) -> bool {
        self.open.get().is_some_and(|open| open.since <= at)
    }

    pub(super) fn is_open(&self) -> bool {
        self.open.get().is_some()
    }

    /// Records an end of a connection whose handshake was not seen. That is no proof of its address.
    pub(super) fn add_earlier_peer(&self, address: IpAddr, at: Timestamp) {
        if let Some(open) = self.open.get() {
            open.earlier_peers.insert(self.key(canonical(address)), at.as_secs());
        }
    }

    pub(super) fn is_earlier_peer(&self, address: IpAddr, now: Timestamp) -> bool {
        let last = self.open.get().and_then(|open| open.earlier_peers.get(self.key(canonical(address))));
        last.is_some_and(|second| now.since(Timestamp::from_secs(second)) < RETENTION)
    }

    pub(in crate::logs) fn set_watched(&self, names: &[String]) {
        let watched = pnet_datalink::interfaces().into_iter().filter(|found| names.contains(&found.name));
        *self.watched.lock().unwrap_or_else(PoisonError::into_inner) =
            watched.map(|found| found.index).collect();
    }

    pub(super) fn set_exposed(&self, services: ExposedServices) {
        *self.exposed.lock().unwrap_or_else(PoisonError::into_inner) = services;
    }

    /// Reads the waiting packets. Afterwards the connection of each line that was written so far is known.
    pub(in crate::logs) fn update(&self, now: Timestamp) {
        let Some(open) = self.open.get() else { return };
        let watched = self.watched.lock().unwrap_or_else(PoisonError::into_inner);
        open.socket.receive(MAX_PACKETS, |interface, header| {
            self.add(open, header, watched.contains(&interface), now)
        });
    }

    fn add(&self, open: &Open, header: &Header, is_watched: bool, now: Timestamp) {
        let Transport::Tcp(tcp) = header.transport else { return };
        if !tcp.flags.has(TcpFlags::SYN) {
            return;
        }
        if !tcp.flags.has(TcpFlags::ACK) {
            if is_watched || test_clients::contains(header.source) {
                let exposed = self.exposed.lock().unwrap_or_else(PoisonError::into_inner);
                let port = exposed.counted_port(header.destination, tcp.destination_port);
                let word = (now.as_micros() / 1_000) << 16 | u64::from(port);
                // With TCP Fast Open, the answer may acknowledge the payload too.
                for length in [0, tcp.payload_length] {
                    let expected = tcp.sequence.wrapping_add(1).wrapping_add(length);
                    open.syns.insert(self.key((header.source, tcp.source_port, expected)), word);
                }
            }
            return;
        }
        let (container, client) = (header.source, header.destination);
        let Some(word) = open.syns.get(self.key((client, tcp.destination_port, tcp.acknowledgement))) else {
            return;
        };
        let add = |peer: Peer| open.clients.insert(self.key((container, peer)), word);
        add(Peer::Client(client));
        if self.proxies.is_listed(client) {
            add(Peer::AnyListedProxy);
        }
        if !is_same_network(container, client) {
            add(Peer::AnyOutsider);
        }
    }

    /// Records the proven source of a flow to a UDP port of this host.
    pub(super) fn add_quic_client(&self, flow: &FiveTuple, at: Timestamp) {
        let Some(open) = self.open.get() else { return };
        let port = flow.destination_port;
        let word = (at.as_micros() / 1_000) << 16 | u64::from(port);
        let add = |peer: Peer| open.clients.insert(self.key((Protocol::UDP, port, peer)), word);
        add(Peer::Client(flow.source));
        add(Peer::AnyOutsider);
        if self.proxies.is_listed(flow.source) {
            add(Peer::AnyListedProxy);
        }
    }

    /// Returns the port of this host through which a peer last connected to a container.
    pub(in crate::logs) fn port_of(&self, container: &Container, peer: Peer, now: Timestamp) -> Option<u16> {
        let clients = &self.open.get()?.clients;
        let peer = if let Peer::Client(address) = peer { Peer::Client(canonical(address)) } else { peer };
        let over_tcp = container.addresses.iter().map(|own| self.key((*own, peer)));
        let udp_ports = container.ports.iter().filter(|port| port.is_udp);
        let over_quic = udp_ports.map(|port| self.key((Protocol::UDP, port.number, peer)));
        let word = over_tcp.chain(over_quic).filter_map(|key| clients.get(key)).max()?;
        let at = Timestamp::from_micros((word >> 16).saturating_mul(1_000));
        // Before its start, another container may have had the address.
        u16::try_from(word & 0xffff).ok().filter(|_| at >= container.started && now.since(at) < RETENTION)
    }

    /// Whether the lines of a container may lead to a block at this result of [`Self::port_of`].
    pub(in crate::logs) fn may_close(&self, container: &Container, port: u16) -> bool {
        if !container.is_of_tenant() {
            return true;
        }
        let exposed = self.exposed.lock().unwrap_or_else(PoisonError::into_inner);
        container.namespace().is_some_and(|namespace| exposed.closes_only(namespace, port))
    }

    fn key(&self, value: impl Hash) -> u64 {
        self.hasher.hash_one(value).max(1)
    }
}
