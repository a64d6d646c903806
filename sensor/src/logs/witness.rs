//! The connections that packets showed, by which lines of logs are checked.
//!
//! Capture threads write each completed handshake of TCP or QUIC to this host, and the log engine reads them. The tables consist
//! of atomic words, so no thread waits for another. If two threads write to the same place at once, a connection
//! may be missing, and lines about it count as unproven.
//!
//! Invariants: the memory is fixed; a source can only displace its own connections and those of the few sources
//! that share its places.

mod container_clients;
mod echoes;
mod exchanges;
mod guesses;
mod open_connections;
mod quic_clients;
mod service_clients;
mod ssh_ports;
mod table;
mod talkers;
#[cfg(test)]
mod tests;
mod tokens;

pub(super) use container_clients::Peer;
pub(crate) use guesses::GuessObserver;
pub(super) use service_clients::{Activity, Naming, Served};
pub(crate) use tokens::Handshake;

use super::KnownProxies;
use crate::{capture::PacketSockets, standing::BlockedSources};
use container_clients::ContainerClients;
use echoes::Echoes;
use exchanges::Exchanges;
use foldhash::quality::RandomState;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    exposed::ExposedServices,
    net::{Protocol, canonical},
    subject::Subject,
    time::Timestamp,
};
use netguard_detect::{
    evidence::LoggedLogins,
    logins::{Observer, SharedLogins},
    packet::FiveTuple,
};
use quic_clients::QuicClients;
use service_clients::ServiceClients;
use std::{
    hash::BuildHasher as _,
    net::IpAddr,
    sync::{Arc, OnceLock},
    time::Duration,
};
use table::{Place, Table};

/// Number of connections that are remembered, 16 bytes each. At a hundred connections a second they cover five
/// minutes. OpenSSH ends a login after two.
const CONNECTIONS: usize = 1 << 15;
/// Number of sources that are remembered, 16 bytes each.
const SOURCES: usize = 1 << 15;
/// Number of attacks that are remembered until both the packets and the access log have shown them.
const ATTACKS: usize = 1 << 10;
/// Longest delay between a response and its line in the access log, with nginx's `buffer` and `flush`.
const ATTACK_RETENTION: Duration = Duration::from_secs(60);
/// How long it is remembered that a source connected.
const SOURCE_RETENTION: Duration = Duration::from_secs(86_400);
/// Number of groups among which the connections of a source are distributed by their ports.
const GROUPS_OF_SOURCE: u16 = 16;
/// Most addresses of this host that are distinguished.
const MAX_ADDRESSES: usize = 7;
/// Ports whose connections are displaced first. Access logs do not contain the client's port.
const WEB_PORTS: [u16; 4] = [80, 443, 8080, 8443];
/// Usual ports of websites with TLS, whose requests packets do not show.
pub(super) const TLS_PORTS: [u16; 2] = [443, 8443];
/// Seconds between two connections of a source to one service, within which a log that shows the one also shows the
/// other.
const LOGGED_WITHIN: u32 = 60;
/// Most repeated credentials of a source that wait for their lines.
const MAX_REPETITIONS: u64 = 0xff;

/// The connections to this host, shared by capture threads and the log engine.
#[derive(Debug)]
pub struct Witness {
    connections: Table,
    sources: Table,
    /// Attacking requests that packets or a log have shown, by source and page.
    attacks: Table,
    /// Other ports at which a server has sent the banner of SSH, with the second in which it last did.
    ssh_ports: Table,
    echoes: Echoes,
    exchanges: Exchanges,
    quic: QuicClients,
    pub(crate) guesses: guesses::Guesses,
    pub(crate) talkers: talkers::Talkers,
    /// The addresses of this host, in the order in which they were first seen.
    addresses: [OnceLock<IpAddr>; MAX_ADDRESSES],
    /// When the sensor began to see packets.
    pub(super) started_at: OnceLock<Timestamp>,
    /// Keyed, so that an attacker cannot choose sources that share places.
    hasher: RandomState,
    proxies: Arc<KnownProxies>,
    pub(crate) services: ServiceClients,
    pub(super) containers: ContainerClients,
    /// Unlike the tables, these have locks.
    pub(crate) logins: SharedLogins,
    pub(crate) blocked: BlockedSources,
}

/// A connection that packets showed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connection {
    /// The address and port of this host to which the source connected. `None` if this host has too many addresses.
    pub address: Option<IpAddr>,
    pub port: u16,
    pub age: Duration,
    /// Whether a log shows that a login was accepted.
    pub is_accepted: bool,
    /// See [`Witness::is_ssh_port`].
    pub is_ssh: bool,
}

impl Connection {
    /// Whether the connection goes to a usual port of web servers. Every customer has such connections.
    #[must_use]
    pub fn is_web(&self) -> bool {
        WEB_PORTS.contains(&self.port)
    }
}

/// A connection as it is stored in a word of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Entry {
    source_port: u16,
    port: u16,
    /// The time in seconds. It wraps around after half a year.
    at: u32,
    address: u8,
    /// Number of refused logins that were counted, at most [`Witness::MAX_COUNTED`].
    counted: u8,
    /// Whether a login was accepted.
    is_accepted: bool,
    /// Whether a log shows that it ended without any password.
    has_only_keys: bool,
}

/// Bits of [`Entry::at`].
const TIME_MASK: u32 = (1 << 24) - 1;

impl Entry {
    const fn pack(self) -> u64 {
        self.source_port as u64
            | (self.port as u64) << 16
            | (self.at as u64 & TIME_MASK as u64) << 32
            | (self.address as u64 & 7) << 56
            | (self.counted as u64 & 7) << 59
            | (self.is_accepted as u64) << 62
            | (self.has_only_keys as u64) << 63
    }

    #[expect(clippy::cast_possible_truncation, reason = "each cast takes one field of a packed number")]
    const fn unpack(word: u64) -> Self {
        Self {
            source_port: word as u16,
            port: (word >> 16) as u16,
            at: (word >> 32) as u32 & TIME_MASK,
            address: (word >> 56) as u8 & 7,
            counted: (word >> 59) as u8 & 7,
            is_accepted: word >> 62 & 1 != 0,
            has_only_keys: word >> 63 != 0,
        }
    }

    const fn age(self, now: u32) -> u32 {
        now.wrapping_sub(self.at) & TIME_MASK
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the time wraps, and only differences count")]
const fn seconds(at: Timestamp) -> u32 {
    at.as_secs() as u32 & TIME_MASK
}

impl Default for Witness {
    fn default() -> Self {
        Self::new()
    }
}

impl Witness {
    /// Most refused logins of one connection that count: one less than `brute_force` needs within a minute, so that
    /// a block needs at least two connections.
    pub const MAX_COUNTED: u8 = 5;

    #[must_use]
    pub fn new() -> Self {
        Self::with_sockets(PacketSockets::default())
    }

    /// Creates a witness that takes one of these sockets if the host has containers.
    #[must_use]
    pub fn with_sockets(sockets: PacketSockets) -> Self {
        let proxies = Arc::new(KnownProxies::default());
        let logins = SharedLogins::new(rand::random());
        logins.lock().set_known_logins(&netguard_applications::Installed);
        Self {
            containers: ContainerClients::new(sockets, proxies.clone()),
            logins,
            blocked: BlockedSources::default(),
            connections: Table::new(CONNECTIONS),
            sources: Table::new(SOURCES),
            attacks: Table::new(ATTACKS),
            ssh_ports: Table::new(ssh_ports::PLACES),
            echoes: Echoes::new(),
            exchanges: Exchanges::new(),
            quic: QuicClients::new(),
            guesses: guesses::Guesses::default(),
            talkers: talkers::Talkers::default(),
            addresses: Default::default(),
            started_at: OnceLock::new(),
            hasher: RandomState::default(),
            services: ServiceClients::new(),
            proxies,
        }
    }

    #[must_use]
    pub fn proxies(&self) -> &Arc<KnownProxies> {
        &self.proxies
    }

    /// Whether sources have connected to this address.
    #[must_use]
    pub fn is_own(&self, address: IpAddr) -> bool {
        self.addresses.iter().any(|known| known.get() == Some(&address))
    }

    /// Records a completed handshake. The flow goes from the source to this host.
    pub fn on_handshake(&self, flow: &FiveTuple, at: Timestamp) {
        if flow.protocol == Protocol::TCP {
            self.add_connection(flow, self.number_of(Some(flow.destination)), at);
        }
    }

    /// Records a completed handshake with the address of a Kubernetes Service, which does not become one of this host.
    pub(crate) fn on_service_handshake(&self, flow: &FiveTuple, at: Timestamp) {
        if flow.protocol == Protocol::TCP {
            self.add_connection(flow, self.number_of(None), at);
        }
    }

    /// Sets the Services by whose node ports the connections to containers are named.
    pub(crate) fn set_exposed(&self, services: ExposedServices) {
        self.containers.set_exposed(services);
    }

    fn add_connection(&self, flow: &FiveTuple, address: u8, at: Timestamp) {
        let (source, now) = (self.digest(flow.source), seconds(at));
        let entry = Entry {
            source_port: flow.source_port,
            port: flow.destination_port,
            at: now,
            address,
            counted: 0,
            is_accepted: false,
            has_only_keys: false,
        };
        let value = |word: u64| {
            let known = Entry::unpack(word);
            (!WEB_PORTS.contains(&known.port), std::cmp::Reverse(known.age(now)))
        };
        let group = self.connections.group(group_of(source, flow.source_port));
        let is_same = |place: &Place| {
            place.word_of(source).is_some_and(|word| Entry::unpack(word).source_port == flow.source_port)
        };
        let place = group.iter().find(|place| is_same(place));
        let place = place.or_else(|| group.iter().min_by_key(|place| place.word().map(value)));
        if let Some(place) = place {
            place.replace(source, entry.pack());
        }
        self.remember_source(flow.source, at);
    }

    /// Records a reported flow of datagrams that this host has answered.
    pub fn on_datagrams(&self, flow: &FiveTuple, at: Timestamp) {
        self.services.add_answered(flow, at);
        self.on_answer(flow, at);
    }

    /// Whether it can have seen the connection of a line with this time.
    pub(super) fn was_watching(&self, at: Timestamp) -> bool {
        self.started_at.get().is_none_or(|started| at.as_secs() >= started.as_secs())
    }

    /// Records the clients whose connections are open already. Proxies and browsers keep theirs for long, and packets
    /// show only the handshakes of new ones. Whether somebody has logged in on a connection is not known, so lines that
    /// name its port stay unproven.
    pub fn add_open_connections(&self, at: Timestamp) {
        let clients = open_connections::clients().into_iter().map(canonical);
        clients.filter(|client| !client.is_loopback()).for_each(|client| self.remember_source(client, at));
    }

    /// Records that a source is connected.
    fn remember_source(&self, address: IpAddr, at: Timestamp) {
        self.proxies.on_connection(address, at);
        let source = self.digest(address);
        let group = self.sources.group(source);
        let place = group.iter().find(|place| place.word_of(source).is_some());
        if let Some(place) = place.or_else(|| group.iter().min_by_key(|place| place.word())) {
            // Most clients connect several times in a second. Then the table already has the current time.
            if place.word_of(source) != Some(at.as_secs()) {
                place.replace(source, at.as_secs());
            }
        }
    }

    /// Whether a source completed a connection to this host within a day.
    #[must_use]
    pub fn has_connected(&self, source: IpAddr, now: Timestamp) -> bool {
        let source = self.digest(canonical(source));
        let last = self.sources.group(source).iter().find_map(|place| place.word_of(source));
        last.is_some_and(|second| now.since(Timestamp::from_secs(second)) < SOURCE_RETENTION)
    }

    /// Whether it needs [`Self::on_earlier_connection`]. The kernel does not list the open connections of containers.
    pub(crate) fn follows_earlier_connections(&self) -> bool {
        self.containers.is_open()
    }

    /// Records data on a connection whose handshake was not seen. Which end is the client is not known.
    pub(crate) fn on_earlier_connection(&self, ends: [IpAddr; 2], at: Timestamp) {
        ends.into_iter().for_each(|end| self.containers.add_earlier_peer(end, at));
    }

    /// Whether packets suggest that a source has reached this host or a container without a proxy.
    pub(super) fn may_be_direct(&self, source: IpAddr, now: Timestamp) -> bool {
        self.has_connected(source, now) || self.containers.is_earlier_peer(source, now)
    }

    /// Returns the connection that a source opened from this port.
    #[must_use]
    pub fn connection(&self, source: IpAddr, port: u16, now: Timestamp) -> Option<Connection> {
        let (_, word) = self.find(source, port)?;
        Some(self.describe(Entry::unpack(word), now))
    }

    /// Adds to records the standing of their sources, and which of them are listed proxies.
    pub(crate) fn stamp(&self, records: &mut [EvidenceRecord]) {
        if !records.is_empty() {
            let mut history = self.logins.lock();
            for record in records {
                history.standings.stamp(record);
                let is_listed = match record.subject {
                    Subject::Source(source) => self.proxies.is_listed(source),
                    Subject::Service(_) => {
                        record.seen_from.iter().any(|client| self.proxies.is_listed(*client))
                    }
                    _ => false,
                };
                if is_listed {
                    record.counters.add(Fact::DeclaredProxy, 1);
                }
            }
        }
    }

    /// Returns the latest connections of a source, at most 64.
    pub fn connections(&self, source: IpAddr, now: Timestamp) -> impl Iterator<Item = Connection> {
        self.entries(source).map(move |entry| self.describe(entry, now))
    }

    fn entries(&self, source: IpAddr) -> impl Iterator<Item = Entry> {
        let source = self.digest(canonical(source));
        let groups = (0..GROUPS_OF_SOURCE).map(move |port| self.connections.group(group_of(source, port)));
        groups.flatten().filter_map(move |place| place.word_of(source)).map(Entry::unpack)
    }

    /// Records the number of refused logins that a log has shown on a connection so far. Returns how many of them
    /// were not counted yet.
    pub fn count_logged(&self, source: IpAddr, port: u16, refused: u8) -> u8 {
        self.update(source, port, |entry| {
            if entry.is_accepted {
                return 0;
            }
            let refused = refused.min(Self::MAX_COUNTED);
            let new = refused.saturating_sub(entry.counted);
            entry.counted = entry.counted.max(refused);
            new
        })
        .unwrap_or(refused)
    }

    /// Assigns a line without the client's port to the oldest fitting connection that has none. Returns false if there
    /// is no such connection.
    pub(super) fn claim(&self, source: IpAddr, now: Timestamp, fits: impl Fn(&Connection) -> bool) -> bool {
        let free =
            self.entries(source).filter(|entry| entry.counted == 0 && fits(&self.describe(*entry, now)));
        let oldest = free.max_by_key(|entry| entry.age(seconds(now)));
        oldest.is_some_and(|entry| self.count_logged(source, entry.source_port, 1) > 0)
    }

    /// Records a successful login on a connection. Its refused logins no longer count.
    pub fn on_accepted(&self, source: IpAddr, port: u16) {
        let _ = self.update(source, port, |entry| {
            entry.is_accepted = true;
            0
        });
    }

    /// Records that a connection ended without any password.
    pub fn on_only_keys(&self, source: IpAddr, port: u16) {
        let _ = self.update(source, port, |entry| {
            entry.has_only_keys = true;
            0
        });
    }

    /// Whether a log has shown that this connection, or a recent one of its source to the same service, only offered
    /// keys. The line about a connection follows its last packet, so the log is left to show the next ones too.
    fn offers_keys(&self, source: IpAddr, port: u16) -> bool {
        let Some((_, word)) = self.find(source, port) else { return false };
        let own = Entry::unpack(word);
        let is_near = |other: Entry| other.age(own.at).min(own.age(other.at)) <= LOGGED_WITHIN;
        self.entries(source).any(|other| other.has_only_keys && other.port == own.port && is_near(other))
    }

    /// Records that packets showed a request with credentials that were refused before. A log cannot show that.
    pub fn add_repetition(&self, source: IpAddr, at: Timestamp) {
        self.change_repetitions(source, at, |waiting| (waiting + 1).min(MAX_REPETITIONS));
    }

    /// Takes one of the requests of [`Self::add_repetition`] for a refusal in a log. Returns false if none is left.
    pub fn take_repetition(&self, source: IpAddr, at: Timestamp) -> bool {
        self.change_repetitions(source, at, |waiting| waiting.saturating_sub(1)) > 0
    }

    /// Changes the number of repetitions that no log has shown yet, and returns the number before.
    fn change_repetitions(&self, source: IpAddr, at: Timestamp, change: impl FnOnce(u64) -> u64) -> u64 {
        let (key, second) = (self.digest(canonical(source)), at.as_secs().max(1));
        let group = self.attacks.group(key);
        let known = group.iter().find_map(|place| Some((place, place.word_of(key)?)));
        let recent = known.filter(|(_, word)| second.saturating_sub(word >> 16) < ATTACK_RETENTION.as_secs());
        let before = recent.map_or(0, |(_, word)| word & MAX_REPETITIONS);
        let after = change(before);
        let oldest = || group.iter().min_by_key(|place| place.word());
        if let Some(place) = known.map(|(place, _)| place).or_else(oldest).filter(|_| after != before) {
            place.replace(key, second << 16 | after);
        }
        before
    }

    /// Counts an attacking request. `page` is a digest of its path. Returns false if the other observer has already
    /// shown this request.
    pub fn count_attack(&self, source: IpAddr, page: u64, observer: Observer, at: Timestamp) -> bool {
        let key = self.hasher.hash_one((canonical(source), page)).max(1);
        let second = at.as_secs().max(1);
        let group = self.attacks.group(key);
        let known = group.iter().find_map(|place| Some((place, place.word_of(key)?)));
        let (mut by_packets, mut by_log) = match known {
            Some((_, word)) if second.saturating_sub(word >> 16) < ATTACK_RETENTION.as_secs() => {
                (word & 0xff, word >> 8 & 0xff)
            }
            _ => (0, 0),
        };
        let before = by_packets.max(by_log);
        match observer {
            Observer::Sizes | Observer::Payload => by_packets = (by_packets + 1).min(0xff),
            Observer::Log => by_log = (by_log + 1).min(0xff),
        }
        let oldest = || group.iter().min_by_key(|place| place.word());
        if let Some(place) = known.map(|(place, _)| place).or_else(oldest) {
            place.replace(key, second << 16 | by_log << 8 | by_packets);
        }
        // At this number of equal requests, the source was judged long ago.
        by_packets.max(by_log) > before || before == 0xff
    }

    /// As [`Self::count_attack`], for a request that matches rules of packs.
    pub fn count_rules(&self, source: IpAddr, page: u64, observer: Observer, at: Timestamp) -> bool {
        self.count_attack(source, !page, observer, at)
    }

    /// Changes the entry of a connection. Returns `None` if the connection is not known.
    fn update(&self, source: IpAddr, port: u16, change: impl Fn(&mut Entry) -> u8) -> Option<u8> {
        loop {
            let (place, word) = self.find(source, port)?;
            let mut entry = Entry::unpack(word);
            let result = change(&mut entry);
            if place.exchange(word, entry.pack()) {
                return Some(result);
            }
        }
    }

    fn find(&self, source: IpAddr, port: u16) -> Option<(&Place, u64)> {
        let source = self.digest(canonical(source));
        let mut group = self.connections.group(group_of(source, port)).iter();
        group.find_map(|place| {
            let word = place.word_of(source)?;
            (Entry::unpack(word).source_port == port).then_some((place, word))
        })
    }

    fn describe(&self, entry: Entry, now: Timestamp) -> Connection {
        let address = self.addresses.get(usize::from(entry.address)).and_then(OnceLock::get);
        Connection {
            address: address.copied(),
            port: entry.port,
            age: Duration::from_secs(entry.age(seconds(now)).into()),
            is_accepted: entry.is_accepted,
            is_ssh: self.is_ssh_port(entry.port),
        }
    }

    /// Returns the number of an address of this host. If there are too many, returns the number that stands for no
    /// address.
    fn number_of(&self, address: Option<IpAddr>) -> u8 {
        let position =
            |address| self.addresses.iter().position(|known| *known.get_or_init(|| address) == address);
        let number = address.and_then(position).unwrap_or(MAX_ADDRESSES);
        u8::try_from(number).unwrap_or(u8::MAX)
    }

    /// Returns a keyed hash, which is never 0.
    fn digest(&self, source: IpAddr) -> u64 {
        self.hasher.hash_one(source).max(1)
    }
}

/// Returns the number of the group that stores a connection.
const fn group_of(source: u64, port: u16) -> u64 {
    source.wrapping_add((port % GROUPS_OF_SOURCE) as u64)
}

impl LoggedLogins for Witness {
    fn count_session(&self, flow: &FiveTuple, refused: u64) -> u64 {
        if self.offers_keys(flow.source, flow.source_port) {
            return 0;
        }
        let refused_here = u8::try_from(refused).unwrap_or(u8::MAX);
        let counted = self.update(flow.source, flow.source_port, |entry| {
            // If a log has shown refused logins, its number is more accurate.
            if entry.is_accepted || entry.counted > 0 {
                return 0;
            }
            entry.counted = refused_here.min(Self::MAX_COUNTED);
            refused_here
        });
        counted.map_or(refused, u64::from)
    }
}
