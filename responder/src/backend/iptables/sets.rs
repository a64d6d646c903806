//! The sets for decisions, and the form of an element in each (linux/netfilter/ipset/ip_set.h).

use crate::backend::{
    Stopped,
    nfnetlink::message::{attribute, be16, be32, be64, put, put_nested, put_number},
};
use netguard_core::{
    decision::{Ports, Target, Verb},
    net::{Prefix, Protocol},
    plan::Element,
    signature::{Flood, Packets, Signature},
    subject::Service,
};
use std::net::IpAddr;

const IP: u16 = 1;
const IP_V4: u16 = 1;
const IP_V6: u16 = 2;
const CIDR: u16 = 3;
const PORT: u16 = 4;
const TIMEOUT: u16 = 6;
const PROTOCOL: u16 = 7;
const FLAGS: u16 = 8;
const BYTES: u16 = 24;
const PACKETS: u16 = 25;
const FLAG_NO_MATCH: u32 = 4;

/// Prefix of all our sets' names.
pub(super) const PREFIX: &str = "netguard-";

/// Prefix of the names of flood sets. IP version, protocol and signature follow.
const FLOOD_PREFIX: &str = "netguard-flood";

/// The IP version of sets and rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Family {
    V4,
    V6,
}

impl Family {
    pub(super) const ALL: [Self; 2] = [Self::V4, Self::V6];

    pub(super) const fn of(ipv4: bool) -> Self {
        if ipv4 { Self::V4 } else { Self::V6 }
    }

    /// Returns the digit for this IP version in our names.
    pub(super) const fn digit(self) -> char {
        match self {
            Self::V4 => '4',
            Self::V6 => '6',
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::V4 => "IPv4",
            Self::V6 => "IPv6",
        }
    }

    /// Returns `NFPROTO_IPV4` or `NFPROTO_IPV6`.
    pub(super) const fn number(self) -> u8 {
        match self {
            Self::V4 => 2,
            Self::V6 => 10,
        }
    }
}

/// A set for decisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Set {
    pub verb: Verb,
    pub family: Family,
    /// Whether its elements are prefixes instead of single addresses.
    pub has_prefixes: bool,
    /// The signature of its floods.
    pub signature: Signature,
    /// The protocol that whole hosts are shielded from; `None` for services.
    pub host_protocol: Option<Protocol>,
    /// What its scoped blocks close.
    pub ports: Option<Ports>,
}

impl Set {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        [(Verb::Block, false), (Verb::Block, true), (Verb::Throttle, false), (Verb::Throttle, true)]
            .into_iter()
            .chain([(Verb::Shield, false)])
            .flat_map(|(verb, net)| Family::ALL.map(|family| Self::for_verb(verb, family, net)))
    }

    pub(super) const fn for_verb(verb: Verb, family: Family, net: bool) -> Self {
        Self {
            verb,
            family,
            has_prefixes: net,
            signature: Signature::for_packets(Packets::Any),
            host_protocol: None,
            ports: None,
        }
    }

    /// Whether the set exists only while floods are held off with it.
    pub(super) fn is_for_floods(&self) -> bool {
        self.host_protocol.is_some() || !self.signature.is_any()
    }

    /// Whether the set and its rules exist only while it has elements.
    pub(super) fn is_on_demand(&self) -> bool {
        self.is_for_floods() || self.ports.is_some()
    }

    /// Parses the name of an on-demand set.
    pub(super) fn on_demand_from_name(name: &str) -> Option<Self> {
        if let Some(Ok(ports)) =
            name.strip_prefix("netguard-at").and_then(|rest| rest.split('-').nth(1)).map(str::parse)
        {
            return Self::all().map(|set| Self { ports: Some(ports), ..set }).find(|set| set.name() == name);
        }

        let (family, rest) = name.strip_prefix(FLOOD_PREFIX)?.split_once('-')?;
        let family = Family::ALL.into_iter().find(|known| known.digit().to_string() == family)?;
        let (protocol, code) = rest.split_once('-')?;
        let protocol = protocol.parse().ok()?;
        let signature = Signature::from_code(u32::from_str_radix(code, 16).ok()?)?;
        let host = (protocol != 0).then_some(Protocol(protocol));
        let set = Self { signature, host_protocol: host, ..Self::for_verb(Verb::Shield, family, false) };
        (set.name() == name).then_some(set)
    }

    fn for_service(service: Service, signature: Signature) -> Self {
        let host = (service.port == 0).then_some(service.protocol);
        let family = Family::of(service.address.is_ipv4());
        Self { signature, host_protocol: host, ..Self::for_verb(Verb::Shield, family, false) }
    }

    /// Returns the set that an element belongs to.
    pub(super) fn of(element: &Element) -> Self {
        match element.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Self {
                ports: element.target.ports(),
                ..Self::for_verb(element.verb, Family::of(prefix.is_ipv4()), !prefix.is_host())
            },
            Target::Service(service) => Self::for_service(service, Signature::default()),
            Target::Flood(Flood { service, signature }) => Self::for_service(service, signature),
        }
    }

    pub(super) fn name(self) -> String {
        if let Some(ports) = self.ports {
            return format!(
                "{PREFIX}at{}-{ports}{}",
                self.family.digit(),
                if self.has_prefixes { "-net" } else { "" }
            );
        }
        if self.is_for_floods() {
            let host = self.host_protocol.map_or(0, |protocol| protocol.0);
            return format!("{FLOOD_PREFIX}{}-{host}-{:08x}", self.family.digit(), self.signature.code());
        }
        let name = match (self.verb, self.family, self.has_prefixes) {
            (Verb::Block, Family::V4, false) => "netguard-block4",
            (Verb::Block, Family::V4, true) => "netguard-block4-net",
            (Verb::Block, Family::V6, false) => "netguard-block6",
            (Verb::Block, Family::V6, true) => "netguard-block6-net",
            (Verb::Throttle, Family::V4, false) => "netguard-throttle4",
            (Verb::Throttle, Family::V4, true) => "netguard-throttle4-net",
            (Verb::Throttle, Family::V6, false) => "netguard-throttle6",
            (Verb::Throttle, Family::V6, true) => "netguard-throttle6-net",
            (Verb::Shield, Family::V4, _) => "netguard-shield4",
            (Verb::Shield, Family::V6, _) => "netguard-shield6",
        };
        name.to_owned()
    }

    /// Returns ipset's name of the set type.
    pub(super) const fn set_type(self) -> &'static str {
        match (self.verb, self.has_prefixes) {
            (Verb::Shield, _) if self.host_protocol.is_some() => "hash:ip",
            (Verb::Shield, _) => "hash:ip,port",
            (_, true) => "hash:net",
            (_, false) => "hash:ip",
        }
    }

    pub(super) const fn is_shield(self) -> bool {
        matches!(self.verb, Verb::Shield)
    }
}

/// An element with its timeout and counters.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewElement {
    pub element: Element,
    /// In seconds, at least 1, because 0 means no timeout.
    pub timeout: u32,
    /// Initial values of its counters; `None` keeps the kernel's current values.
    pub stopped: Option<Stopped>,
}

/// Appends the attributes that identify `element`.
pub(super) fn put_key(into: &mut Vec<u8>, element: &Element) {
    match element.target {
        Target::Source(prefix) | Target::SourceAt(_, prefix) => {
            put_address(into, prefix.address());
            if !prefix.is_host() {
                put(into, CIDR, &[prefix.prefix_len()]);
            }
        }
        Target::Service(service) | Target::Flood(Flood { service, .. }) => {
            put_address(into, service.address);
            if service.port != 0 {
                put_number(into, PORT, &service.port.to_be_bytes());
                put(into, PROTOCOL, &[service.protocol.0]);
            }
        }
    }
}

/// Appends all attributes of an entry.
pub(super) fn put_element(into: &mut Vec<u8>, entry: &NewElement) {
    put_key(into, &entry.element);
    put_number(into, TIMEOUT, &entry.timeout.to_be_bytes());
    if let Some(stopped) = entry.stopped {
        put_number(into, BYTES, &stopped.bytes.to_be_bytes());
        put_number(into, PACKETS, &stopped.packets.to_be_bytes());
    }
}

fn put_address(into: &mut Vec<u8>, address: IpAddr) {
    put_nested(into, IP, |inner| match address {
        IpAddr::V4(address) => put_number(inner, IP_V4, &address.octets()),
        IpAddr::V6(address) => put_number(inner, IP_V6, &address.octets()),
    });
}

/// An element as the kernel reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReadElement {
    pub element: Element,
    /// Seconds left; `None` if it has no timeout.
    pub timeout: Option<u32>,
    pub stopped: Stopped,
    /// Whether NetGuard cannot have added it: it is an exception (`nomatch`), or a single address in a set of
    /// prefixes.
    pub is_foreign: bool,
}

/// Parses an element of `set` in the kernel's answer. Returns `None` if it is malformed.
pub(super) fn read_element(set: Set, block: &[u8]) -> Option<ReadElement> {
    let address = address(attribute(block, IP)?)?;
    if address.is_ipv4() != (set.family == Family::V4) {
        return None;
    }
    let width = if address.is_ipv4() { 32 } else { 128 };
    let mut foreign = false;
    let target = if set.is_shield() {
        let (protocol, port) = match set.host_protocol {
            Some(protocol) => (protocol, 0),
            None => {
                let port = attribute(block, PORT).and_then(be16)?;
                (Protocol(*attribute(block, PROTOCOL)?.first()?), port)
            }
        };
        let (service, signature) = (Service { address, protocol, port }, set.signature);
        if signature.is_any() {
            Target::Service(service)
        } else {
            Target::Flood(Flood { service, signature })
        }
    } else {
        let len = attribute(block, CIDR).and_then(|value| value.first().copied()).unwrap_or(width);
        if len > width {
            return None;
        }
        let prefix = Prefix::containing(address, len);
        foreign |= set.has_prefixes == prefix.is_host();
        Target::of_source(prefix, set.ports)
    };
    let flags = attribute(block, FLAGS).and_then(be32).unwrap_or(0);
    foreign |= flags & FLAG_NO_MATCH != 0;
    let count = |kind| attribute(block, kind).and_then(be64).unwrap_or(0);
    Some(ReadElement {
        element: Element { verb: set.verb, target },
        timeout: attribute(block, TIMEOUT).and_then(be32).filter(|left| *left != 0),
        stopped: Stopped { packets: count(PACKETS), bytes: count(BYTES) },
        is_foreign: foreign,
    })
}

fn address(block: &[u8]) -> Option<IpAddr> {
    if let Some(value) = attribute(block, IP_V4) {
        return <[u8; 4]>::try_from(value).ok().map(IpAddr::from);
    }
    attribute(block, IP_V6).and_then(|value| <[u8; 16]>::try_from(value).ok()).map(IpAddr::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn written_entries_are_read_back() {
        let service =
            |address: &str| Service { address: address.parse().unwrap(), protocol: Protocol::TCP, port: 443 };
        let whole = Service { port: 0, ..service("192.0.2.1") };
        let signature = Signature { source_port: 53, ..Signature::for_packets(Packets::Unsolicited) };
        for element in [
            Element::shield(whole),
            Element::shield_from(Flood { service: whole, signature }),
            Element::shield_from(Flood { service: service("2001:db8::1"), signature }),
            Element::block("192.0.2.1".parse().unwrap()),
            Element::block("192.0.2.0/24".parse().unwrap()),
            Element::throttle("2001:db8::1".parse().unwrap()),
            Element::throttle("2001:db8::/64".parse().unwrap()),
            Element::shield(service("192.0.2.1")),
            Element::shield(service("2001:db8::1")),
        ] {
            let stopped = Stopped { packets: 3, bytes: 180 };
            let mut block = Vec::new();
            put_element(&mut block, &NewElement { element, timeout: 60, stopped: Some(stopped) });
            let set = Set::of(&element);
            let read = read_element(set, &block);
            assert!(set.name().len() + "-new".len() < 32);
            assert_eq!(Set::on_demand_from_name(&set.name()), set.is_for_floods().then_some(set));
            assert_eq!(read, Some(ReadElement { element, timeout: Some(60), stopped, is_foreign: false }));
        }
    }

    #[test]
    fn elements_that_netguard_never_adds_are_marked_as_foreign() {
        let net = Set::for_verb(Verb::Block, Family::V4, true);
        let mut host = Vec::new();
        put_key(&mut host, &Element::block("192.0.2.1".parse().unwrap()));
        assert!(read_element(net, &host).unwrap().is_foreign);
        let mut exception = Vec::new();
        put_key(&mut exception, &Element::block("192.0.2.0/24".parse().unwrap()));
        put_number(&mut exception, FLAGS, &FLAG_NO_MATCH.to_be_bytes());
        assert!(read_element(net, &exception).unwrap().is_foreign);
        let v6 = Set::for_verb(Verb::Block, Family::V6, false);
        assert_eq!(read_element(v6, &host), None);
    }

    #[test]
    fn names_are_short_enough_for_the_kernel_and_unique() {
        let names: std::collections::BTreeSet<_> = Set::all().map(Set::name).collect();
        assert_eq!(names.len(), 10);
        assert!(names.iter().all(|name| name.starts_with(PREFIX) && name.len() + "-new".len() < 32));
    }

    proptest! {
        #[test]
        fn no_answer_of_the_kernel_causes_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..120)) {
            for set in Set::all() {
                let _ = read_element(set, &bytes);
            }
        }
    }
}
