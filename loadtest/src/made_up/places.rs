//! The made-up hosts, the networks of their attackers, and their ordinary traffic.

use netguard_core::{
    conversations::{ConnState, Conversation, ConversationTotals, ConversationWindow},
    location::Location,
    net::{Prefix, Protocol},
    time::Timestamp,
};
use netguard_testkit::random::SeededRandom;
use std::{
    cmp::Reverse,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::Range,
};

pub(crate) const HOSTS: usize = 40;
/// The numbers of the hosts with each job. The Internet reaches those before the databases.
pub(super) const BASTION: usize = 0;
pub(super) const MAIL: usize = 1;
pub(super) const WEB: Range<usize> = 2..28;
pub(super) const DATABASES: Range<usize> = 28..34;
const CACHES: Range<usize> = 34..HOSTS;
const NAMES: [(&str, usize); 6] = [
    ("cache", CACHES.start),
    ("db", DATABASES.start),
    ("api", 20),
    ("web", WEB.start),
    ("mail", MAIL),
    ("bastion", BASTION),
];
/// Each host sends queries to this port.
pub(super) const DNS: u16 = 53;

/// The first of the numbers that RFC 5398 reserves for documentation, and a network for each of them.
const FIRST_ASN: u32 = 64_496;
pub(super) const NETWORKS: [(&str, &str); 16] = [
    ("NL", "Example Cloud"),
    ("US", "Example Hosting"),
    ("SG", "Example Servers"),
    ("BR", "Example Broadband"),
    ("DE", "Example VPS"),
    ("US", "Example Compute"),
    ("IN", "Example Telecom"),
    ("FR", "Example Data Centre"),
    ("VN", "Example Mobile"),
    ("GB", "Example VPN"),
    ("KR", "Example Fibre"),
    ("ID", "Example Net"),
    ("CA", "Example Colocation"),
    ("PL", "Example Cable"),
    ("ZA", "Example Wireless"),
    ("AU", "Example University"),
];
/// Each network has a sixteenth of 198.18.0.0/15.
const ADDRESSES: u32 = 8_192;

/// Returns the name of the host with this number.
pub(super) fn host_name(host: usize) -> String {
    let (job, first) = NAMES.into_iter().find(|(_, first)| host >= *first).unwrap_or_default();
    format!("{job}-{}", host - first + 1)
}

/// Returns the address of a host. It is in the network of the world, where no namespace has it.
pub(super) fn host_address(host: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, u8::try_from(151 + host).unwrap_or_default())
}

/// Returns the name of the host that has this address.
pub(crate) fn host_at(address: &str) -> Option<String> {
    (0..HOSTS).find(|host| host_address(*host).to_string() == address).map(host_name)
}

/// Returns an address in one of the [`NETWORKS`].
pub(super) fn address_in(network: usize, number: u64, is_ipv6: bool) -> IpAddr {
    let network = u16::try_from(network).unwrap_or_default();
    let number = u16::try_from(number % u64::from(ADDRESSES)).unwrap_or_default();
    if is_ipv6 {
        return Ipv6Addr::new(0x2001, 0xdb8, network + 1, number, 0, 0, 0, 1).into();
    }
    crate::world::benchmark_address(u32::from(network) * ADDRESSES + u32::from(number)).into()
}

fn prefixes() -> impl Iterator<Item = (Prefix, &'static str, u32, &'static str)> {
    NETWORKS.into_iter().enumerate().zip(FIRST_ASN..).flat_map(|((network, (country, name)), asn)| {
        [(false, 19), (true, 48)].map(|(is_ipv6, len)| {
            (Prefix::containing(address_in(network, 0, is_ipv6), len), country, asn, name)
        })
    })
}

/// Returns a location database with the [`NETWORKS`].
pub(crate) fn database() -> Vec<u8> {
    netguard_intel::made_up::database(&prefixes().collect::<Vec<_>>())
}

/// Returns what that database says about an address.
pub(super) fn locate(address: IpAddr) -> Location {
    let found = prefixes().find(|(prefix, ..)| prefix.contains(address));
    found.map_or_else(Location::default, |(_, country, asn, name)| Location {
        country: Some(country.to_owned()),
        asn: Some(asn),
        as_name: Some(name.to_owned()),
    })
}

/// Returns a conversation with this number of flows, each of which has this number of bytes from the server.
pub(super) fn conversation(
    (source, destination, port): (IpAddr, IpAddr, u16),
    (flows, bytes): (u64, u64),
    (first, last): (Timestamp, Timestamp),
) -> (Conversation, ConversationTotals) {
    let protocol = if port == DNS { Protocol::UDP } else { Protocol::TCP };
    let services = [(22, "ssh"), (25, "smtp"), (DNS, "dns"), (443, "ssl")];
    let service = services.into_iter().find(|(known, _)| *known == port).map(|(_, name)| name);
    let mut totals = ConversationTotals {
        flows,
        packets_to_server: flows * (1 + bytes / 3_000),
        packets_to_client: flows * (1 + bytes / 1_400),
        bytes_to_server: flows * (60 + bytes / 12),
        bytes_to_client: flows * bytes,
        first,
        last,
        ..ConversationTotals::default()
    };
    totals.states.add(ConnState::Sf, u32::try_from(flows).unwrap_or(u32::MAX));
    (Conversation { source, destination, port, protocol, service }, totals)
}

/// Returns the ordinary traffic of a host in a period. Each peer has one conversation.
pub(super) fn traffic(host: usize, start: Timestamp, end: Timestamp) -> ConversationWindow {
    let address = |host| IpAddr::from(host_address(host));
    let (own, mut random) = (address(host), SeededRandom::new(host as u64));
    let mut peers = vec![
        ((own, IpAddr::from([192, 0, 2, 53]), DNS), 120),
        ((own, IpAddr::from([192, 0, 2, 80]), 443), 9_000),
    ];
    let backends =
        |client: usize| [(DATABASES.start + client % 6, 5_432), (CACHES.start + client / 2 % 6, 6_379)];
    for client in WEB {
        let used = backends(client).into_iter().filter(|(server, _)| host == client || host == *server);
        peers.extend(used.map(|(server, port)| ((address(client), address(server), port), 60_000)));
    }
    let (visitors, port) = match host {
        BASTION => (17..21, 22),
        MAIL => (60..66, 25),
        _ if WEB.contains(&host) => (70..78, 443),
        _ => (0..0, 0),
    };
    peers.extend(visitors.map(|last: u8| ((IpAddr::from([192, 0, 2, last]), own, port), 45_000)));
    if host == BASTION {
        peers.extend(
            [WEB.start, WEB.start + 3, DATABASES.start].map(|server| ((own, address(server), 22), 30_000)),
        );
    }
    let seconds = end.since(start).as_secs();
    let mut conversations: Vec<_> = peers
        .into_iter()
        .map(|(ends, bytes)| {
            conversation(ends, (1 + seconds * (1 + random.number() % 50) / 100, bytes), (start, end))
        })
        .collect();
    conversations.sort_by_key(|(_, totals)| Reverse(totals.bytes()));
    ConversationWindow { start, end, conversations, other: ConversationTotals::default() }
}
