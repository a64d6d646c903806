//! Maps the private addresses of several networks to different ones.
//!
//! 192.168.1.10 is a different host in each capture. When one judge receives the evidence of all captures,
//! each private address is replaced by an address that only this capture uses. The replacements are from
//! ranges that no sensor accepts as a source (see [`netguard_detect::packet::martian_reason`]), so that they do
//! not conflict with real hosts. Public addresses are the same host everywhere and remain.

use netguard_core::{net::Prefix, subject::Subject};
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

/// Invariants: two private addresses are mapped to the same one only if they are equal and from the same
/// capture. Addresses in the same IPv6 /64 network remain in the same one.
#[derive(Debug, Default)]
pub(super) struct AddressMapper {
    /// The number of each private IPv4 address, or private IPv6 /64 network, of a capture.
    numbers: BTreeMap<(usize, IpAddr), u32>,
}

impl AddressMapper {
    /// Returns the subject with a unique address.
    pub(super) fn map_subject(&mut self, capture: usize, subject: Subject) -> Subject {
        match subject {
            Subject::Source(address) => Subject::Source(self.map_address(capture, address)),
            Subject::Service(mut service) => {
                service.address = self.map_address(capture, service.address);
                Subject::Service(service)
            }
            // Captures are evidence about addresses and services only.
            other => other,
        }
    }

    fn map_address(&mut self, capture: usize, address: IpAddr) -> IpAddr {
        match address {
            _ if !is_private(address) => address,
            // 0.0.0.0/8, "this network".
            IpAddr::V4(_) => Ipv4Addr::from_bits(self.number_for(capture, address)).into(),
            // fe80::/10, link-local.
            IpAddr::V6(full_address) => {
                let network = u128::from(self.number_for(capture, Prefix::containing(address, 64).address()));
                let host = full_address.to_bits() & u128::from(u64::MAX);
                Ipv6Addr::from_bits((0xfe80 << 112) | (network << 64) | host).into()
            }
        }
    }

    fn number_for(&mut self, capture: usize, address: IpAddr) -> u32 {
        let next = u32::try_from(self.numbers.len()).unwrap_or(u32::MAX);
        *self.numbers.entry((capture, address)).or_insert(next)
    }
}

/// Returns whether several networks may have a host with this address: RFC 1918, 6598, 4193, 5737 and 3849
/// (laboratories use the ranges for documentation), link-local addresses, and multicast groups, which do not
/// extend beyond a network.
fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            address.is_private()
                || address.is_link_local()
                || address.is_documentation()
                || address.is_multicast()
                || address.is_broadcast()
                || matches!(address.octets(), [0 | 127, ..] | [100, 64..=127, ..])
        }
        IpAddr::V6(address) => {
            address.is_unique_local()
                || address.is_unicast_link_local()
                || address.is_multicast()
                || matches!(address.segments(), [0x2001, 0xdb8, ..] | [0, 0, 0, 0, 0, 0, 0, 0 | 1])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(text: &str) -> Subject {
        Subject::Source(text.parse().unwrap())
    }

    #[test]
    fn the_same_private_address_is_a_different_host_in_each_capture() {
        let mut mapper = AddressMapper::default();
        let first = mapper.map_subject(0, source("192.168.1.10"));
        assert_eq!(mapper.map_subject(0, source("192.168.1.10")), first, "the same host");
        assert_ne!(mapper.map_subject(1, source("192.168.1.10")), first);
        assert_ne!(mapper.map_subject(0, source("192.168.1.11")), first);
        for public in ["8.8.8.8", "100.63.0.1", "172.32.0.1", "2001:4860:4860::8888"] {
            assert_eq!(mapper.map_subject(0, source(public)), source(public), "the same host everywhere");
        }
    }

    #[test]
    fn addresses_of_one_network_remain_in_one_network() {
        let mut mapper = AddressMapper::default();
        let mut network = |capture, text| match mapper.map_subject(capture, source(text)) {
            Subject::Source(address) => Prefix::containing(address, 64),
            other => unreachable!("{other}"),
        };
        let first = network(0, "2001:db8:1::2");
        assert_eq!(network(0, "2001:db8:1::3"), first);
        assert_ne!(network(0, "2001:db8:2::3"), first);
        assert_ne!(network(1, "2001:db8:1::2"), first);
    }
}
