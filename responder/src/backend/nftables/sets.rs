//! The sets for decisions, and the form of an element in each.

use netguard_core::{
    decision::{Ports, Target, Verb},
    net::{Prefix, Protocol},
    plan::Element,
    signature::{Flood, Packets, Signature},
    subject::Service,
};
use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

/// A set for decisions with one verb, IP version, prefix length and flood signature. It is a plain hash set
/// with timeouts, so the cost of a change does not depend on its size, and prefixes may overlap.
///
/// A packet costs one hash lookup for each set of its IP version. The sets that detections usually fill
/// always exist, all others only while they are in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Set {
    verb: Verb,
    ipv4: bool,
    /// The length of its prefixes. The full length for single addresses and services, 0 for whole hosts that
    /// are shielded.
    prefix_len: u8,
    /// The signature of its floods.
    signature: Signature,
    /// What its scoped blocks close.
    pub(super) ports: Option<Ports>,
}

impl Set {
    /// The sets that always exist.
    pub(super) const ALWAYS: &'static [Self] = &[
        Self::always_present(Verb::Block, true),
        Self::always_present(Verb::Block, false),
        Self::always_present(Verb::Throttle, true),
        Self::always_present(Verb::Throttle, false),
        Self::always_present(Verb::Shield, true),
        Self::always_present(Verb::Shield, false),
        Self::of_detections(Verb::Block, false, None),
        Self::of_detections(Verb::Throttle, false, None),
        Self::of_detections(Verb::Block, true, Some(Ports::Web)),
        Self::of_detections(Verb::Block, false, Some(Ports::Web)),
        Self::of_detections(Verb::Block, true, Some(Ports::Mail)),
        Self::of_detections(Verb::Block, false, Some(Ports::Mail)),
        Self::of_detections(Verb::Block, true, Some(Ports::Ssh)),
        Self::of_detections(Verb::Block, false, Some(Ports::Ssh)),
    ];

    /// Detections name an address of IPv4, and a /64 of IPv6.
    const fn of_detections(verb: Verb, ipv4: bool, ports: Option<Ports>) -> Self {
        Self { prefix_len: if ipv4 { 32 } else { 64 }, ports, ..Self::always_present(verb, ipv4) }
    }

    const fn always_present(verb: Verb, ipv4: bool) -> Self {
        Self {
            verb,
            ipv4,
            prefix_len: if ipv4 { 32 } else { 128 },
            signature: Signature::for_packets(Packets::Any),
            ports: None,
        }
    }

    /// Returns the set that an element belongs to, or `None` if the element is invalid.
    pub(super) fn for_element(element: &Element) -> Option<Self> {
        match element.target {
            _ if !element.is_coherent() => None,
            Target::Source(prefix) | Target::SourceAt(_, prefix) => {
                let whole = Self::always_present(element.verb, prefix.is_ipv4());
                Some(Self { prefix_len: prefix.prefix_len(), ports: element.target.ports(), ..whole })
            }
            Target::Service(service) => Some(Self::of_service(service, Signature::default())),
            Target::Flood(Flood { service, signature }) => Some(Self::of_service(service, signature)),
        }
    }

    fn of_service(service: Service, signature: Signature) -> Self {
        let whole = Self::always_present(Verb::Shield, service.address.is_ipv4());
        Self { prefix_len: if service.port == 0 { 0 } else { whole.prefix_len }, signature, ..whole }
    }

    /// Parses the name of a set.
    pub(super) fn from_name(name: &str) -> Option<Self> {
        if let Some((rest, ports)) = name.rsplit_once("_at_") {
            let set = Self { ports: Some(ports.parse().ok()?), ..Self::from_name(rest)? };
            return (set.verb == Verb::Block && set.name() == name).then_some(set);
        }
        let (whole, len) = match name.split_once('_') {
            Some((whole, len)) => (whole, Some(len)),
            None => (name, None),
        };
        let (len, code) = match len.and_then(|len| len.split_once('_')) {
            Some((len, code)) => (Some(len), Some(u32::from_str_radix(code, 16).ok()?)),
            None => (len, None),
        };
        let set = Self::ALWAYS.iter().copied().find(|set| set.name() == whole)?;
        let set = match len {
            Some(len) => Self { prefix_len: len.parse().ok()?, ..set },
            None => set,
        };
        let set = match code {
            Some(code) => Self { signature: Signature::from_code(code)?, ..set },
            None => set,
        };
        // Rejects other spellings of the same length, and lengths that no address has.
        let whole = Self::always_present(set.verb, set.ipv4);
        let fits = if set.verb == Verb::Shield {
            [0, whole.prefix_len].contains(&set.prefix_len)
        } else {
            set.prefix_len <= whole.prefix_len
        };
        (set.name() == name && fits).then_some(set)
    }

    pub(super) fn name(self) -> String {
        let family = if self.ipv4 { 4 } else { 6 };
        if let Some(ports) = self.ports {
            format!("{}_at_{ports}", Self { ports: None, ..self }.name())
        } else if !self.signature.is_any() {
            format!("{}{family}_{}_{:08x}", self.verb, self.prefix_len, self.signature.code())
        } else if self != Self::always_present(self.verb, self.ipv4) {
            format!("{}{family}_{}", self.verb, self.prefix_len)
        } else {
            format!("{}{family}", self.verb)
        }
    }

    /// Whether the set exists only while its prefix length or flood signature is in use.
    pub(super) fn is_on_demand(self) -> bool {
        !Self::ALWAYS.contains(&self)
    }

    pub(super) fn is_outgoing(&self) -> bool {
        self.ports == Some(Ports::Outgoing)
    }

    pub(super) const fn verb(self) -> Verb {
        self.verb
    }

    /// Whether its elements are floods, which have rules of their own.
    pub(super) fn is_for_floods(&self) -> bool {
        self.verb == Verb::Shield && self.is_on_demand()
    }

    /// Whether its elements are whole hosts.
    pub(super) fn is_for_whole_hosts(&self) -> bool {
        self.verb == Verb::Shield && self.prefix_len == 0
    }

    pub(super) const fn is_ipv4(self) -> bool {
        self.ipv4
    }

    pub(super) const fn signature(self) -> Signature {
        self.signature
    }

    /// Returns the nft expression for the shielded end of a packet, in the form of this set's keys.
    pub(super) fn service_expression(self, address: &str, port: &str) -> String {
        let family = if self.ipv4 { "ip" } else { "ip6" };
        let port = if self.prefix_len == 0 { String::new() } else { format!(" . th {port}") };
        format!("{family} {address} . meta l4proto{port}")
    }

    /// Returns the type and the flags in the set's declaration.
    pub(super) const fn declaration(self) -> &'static str {
        match (self.verb, self.ipv4) {
            (Verb::Shield, true) if self.prefix_len == 0 => "type ipv4_addr . inet_proto; flags timeout;",
            (Verb::Shield, false) if self.prefix_len == 0 => "type ipv6_addr . inet_proto; flags timeout;",
            (Verb::Shield, true) => "type ipv4_addr . inet_proto . inet_service; flags timeout;",
            (Verb::Shield, false) => "type ipv6_addr . inet_proto . inet_service; flags timeout;",
            // Counts what each blocked source would have sent.
            (Verb::Block, true) => "type ipv4_addr; flags timeout; counter;",
            (Verb::Block, false) => "type ipv6_addr; flags timeout; counter;",
            (Verb::Throttle, true) => "type ipv4_addr; flags timeout;",
            (Verb::Throttle, false) => "type ipv6_addr; flags timeout;",
        }
    }

    /// Returns the nft expression for a packet's `saddr` or `daddr`, masked to this set's prefix length.
    pub(super) fn address_expression(self, address: &str) -> String {
        let family = if self.ipv4 { "ip" } else { "ip6" };
        if self.prefix_len == Self::always_present(self.verb, self.ipv4).prefix_len {
            return format!("{family} {address}");
        }
        let mask = if self.ipv4 {
            let shift = 32 - u32::from(self.prefix_len);
            IpAddr::from(Ipv4Addr::from(u32::MAX.checked_shl(shift).unwrap_or(0)))
        } else {
            let shift = 128 - u32::from(self.prefix_len);
            IpAddr::from(Ipv6Addr::from(u128::MAX.checked_shl(shift).unwrap_or(0)))
        };
        format!("{family} {address} & {mask}")
    }

    /// Returns the element of this set of sources that would match an address.
    pub(super) fn element_for(self, address: IpAddr) -> Option<Element> {
        let target = Target::of_source(Prefix::containing(address, self.prefix_len), self.ports);
        (address.is_ipv4() == self.ipv4).then_some(Element { verb: self.verb, target })
    }

    /// Returns the element as the kernel's key. A prefix is represented by its first address.
    pub(super) fn key(element: &Element) -> Vec<u8> {
        match element.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => address_bytes(prefix.address()),
            Target::Service(service) | Target::Flood(Flood { service, .. }) => {
                // The kernel pads every field of a concatenation to 32 bits.
                let mut key = address_bytes(service.address);
                key.extend_from_slice(&[service.protocol.0, 0, 0, 0]);
                if service.port != 0 {
                    key.extend_from_slice(&service.port.to_be_bytes());
                    key.extend_from_slice(&[0, 0]);
                }
                key
            }
        }
    }

    /// Returns the element with this key, or `None` for a key that NetGuard never writes, for example a
    /// prefix with host bits.
    pub(super) fn element(self, key: &[u8]) -> Option<Element> {
        if self.verb != Verb::Shield {
            let address = self.address(key)?;
            let prefix = Prefix::containing(address, self.prefix_len);
            let ours = prefix.address() == address && prefix.is_ipv4() == self.ipv4;
            return ours
                .then_some(Element { verb: self.verb, target: Target::of_source(prefix, self.ports) });
        }
        let length = if self.ipv4 { 4 } else { 16 };
        let address = self.address(key.get(..length)?)?;
        let protocol = Protocol(*key.get(length)?);
        let port = match self.prefix_len {
            0 => 0,
            _ => u16::from_be_bytes(*key.get(length + 4..)?.first_chunk()?),
        };
        let service = Service { address, protocol, port };
        let flood = Flood { service, signature: self.signature };
        Some(if self.signature.is_any() { Element::shield(service) } else { Element::shield_from(flood) })
    }

    pub(super) fn address(self, key: &[u8]) -> Option<IpAddr> {
        if self.ipv4 {
            <[u8; 4]>::try_from(key).ok().map(IpAddr::from)
        } else {
            <[u8; 16]>::try_from(key).ok().map(IpAddr::from)
        }
    }
}

fn address_bytes(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

/// Displays the key of an element as nft reads it.
pub(super) struct NftKey<'a>(pub(super) &'a Element);

impl fmt::Display for NftKey<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => prefix.address().fmt(f),
            Target::Service(service) | Target::Flood(Flood { service, .. }) => {
                write!(f, "{} . {}", service.address, service.protocol.0)?;
                if service.port == 0 { Ok(()) } else { write!(f, " . {}", service.port) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_are_converted_to_keys_and_back() {
        for text in ["192.0.2.1", "2001:db8::1", "10.0.0.0/8", "2001:db8::/33", "0.0.0.0/0"] {
            let prefix: Prefix = text.parse().unwrap();
            let service = Service { address: prefix.address(), protocol: Protocol::TCP, port: 443 };
            let host = Service { port: 0, ..service };
            let signature = Signature { source_port: 53, ..Signature::for_packets(Packets::Unsolicited) };
            let floods = [service, host].map(|service| Element::shield_from(Flood { service, signature }));
            let shields = [Element::shield(service), Element::shield(host), floods[0], floods[1]];
            for element in [Element::block(prefix), Element::throttle(prefix)].into_iter().chain(shields) {
                let set = Set::for_element(&element).unwrap();
                assert_eq!(set.element(&Set::key(&element)), Some(element));
                assert_eq!(Set::from_name(&set.name()), Some(set));
            }
        }
        let set = |name| Set::from_name(name).unwrap();
        assert_eq!(set("shield4").element(&[1, 2, 3]), None);
        assert_eq!(set("block6").element(&[1, 2, 3, 4]), None);
        assert_eq!(set("block4_24").element(&[192, 0, 2, 1]), None, "host bits");
        let mapped = Ipv4Addr::new(192, 0, 2, 1).to_ipv6_mapped().octets();
        assert_eq!(set("block6").element(&mapped), None, "IPv4 sources are never written to an IPv6 set");
        for other in [
            "block4_32",
            "block4_33",
            "block6_129",
            "block4_024",
            "block4_+8",
            "block4_",
            "proven4",
            "shield4_8",
            "shield4_0_1",
        ] {
            assert_eq!(Set::from_name(other), None, "{other}");
        }
        let nonsense = Element { verb: Verb::Shield, target: Target::Source("192.0.2.1".parse().unwrap()) };
        assert_eq!(Set::for_element(&nonsense), None);
    }

    #[test]
    fn a_lookup_masks_the_address_to_the_sets_length() {
        for (name, lookup) in [
            ("block4", "ip saddr"),
            ("block4_24", "ip saddr & 255.255.255.0"),
            ("block4_0", "ip saddr & 0.0.0.0"),
            ("throttle6_33", "ip6 saddr & ffff:ffff:8000::"),
            ("throttle6_0", "ip6 saddr & ::"),
        ] {
            assert_eq!(Set::from_name(name).unwrap().address_expression("saddr"), lookup);
        }
    }
}
