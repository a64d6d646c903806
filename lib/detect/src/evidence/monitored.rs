//! Decides which addresses belong to monitored hosts.

use super::MonitoredAddresses;
use crate::{baseline::AddressLocation, packet::martian_reason};
use foldhash::quality::FixedState;
use hashbrown::HashSet;
use netguard_core::net::{Prefix, address_to_number, is_public};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The networks that a sensor monitors. Evidence is about packets to these addresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MonitoredNetworks {
    /// Every address. Used for capture files.
    Any,
    /// The addresses of a live sensor.
    Known(MonitoredAddresses),
    /// The networks whose flows another program logs. Each of their hosts is monitored, and can be a source too.
    Logged(Vec<Prefix>),
}

impl MonitoredNetworks {
    /// Whether an address is in the monitored networks.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        match self {
            Self::Any => true,
            Self::Logged(networks) => networks.iter().any(|network| network.contains(address)),
            Self::Known(own) => {
                own.addresses.contains(&address)
                    || own.networks.iter().any(|network| network.contains(address))
            }
        }
    }
}

/// Addresses of all hosts on a link (RFC 919 section 7, RFC 4291 section 2.7.1).
const ALL_HOSTS: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::BROADCAST), IpAddr::V6(Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1))];

/// Number of values of the lowest 12 address bits: few enough for the processor's first cache.
const LOW_BIT_VALUES: usize = 1 << 12;

/// The monitored networks, indexed for a lookup at every packet.
#[derive(Debug)]
pub(super) struct MonitoredIndex {
    any: bool,
    is_logged: bool,
    /// A bit for each value that the lowest 12 bits of a monitored address have. It excludes nearly all other
    /// addresses.
    low_bits: Vec<u64>,
    addresses: HashSet<u128, FixedState>,
    networks: Vec<Prefix>,
    link: Option<IpAddr>,
    /// Broadcast addresses of the attached networks.
    broadcasts: Vec<u128>,
    external_address: Option<IpAddr>,
}

impl MonitoredIndex {
    /// Builds the index. The hash needs no random key, because nobody outside chooses the monitored addresses.
    pub(super) fn new(own: &MonitoredNetworks) -> Self {
        let is_logged = matches!(own, MonitoredNetworks::Logged(_));
        let (any, own) = match own {
            MonitoredNetworks::Logged(networks) => {
                (false, MonitoredAddresses { networks: networks.clone(), ..MonitoredAddresses::default() })
            }
            MonitoredNetworks::Any => (true, MonitoredAddresses::default()),
            MonitoredNetworks::Known(own) => (false, own.clone()),
        };
        let mut endings = vec![0; LOW_BIT_VALUES / 64];
        for address in &own.addresses {
            let (word, bit) = low_bits(address_to_number(*address));
            if let Some(word) = endings.get_mut(word) {
                *word |= bit;
            }
        }
        let with_broadcast = own.networks.iter().filter(|net| net.is_ipv4() && net.prefix_len() < 31);
        let broadcasts: Vec<_> = with_broadcast.map(Prefix::last_address).collect();
        let link = if any { Some(ALL_HOSTS[0]) } else { broadcasts.iter().min().copied() };
        let known_as = own
            .addresses
            .iter()
            .copied()
            .find(|address| martian_reason(*address, IpAddr::V4(Ipv4Addr::UNSPECIFIED)).is_none());
        Self {
            any,
            is_logged,
            link,
            external_address: known_as,
            broadcasts: broadcasts.into_iter().map(address_to_number).collect(),
            low_bits: endings,
            addresses: own.addresses.into_iter().map(address_to_number).collect(),
            networks: own.networks,
        }
    }

    /// Returns the address that stands for the link on which broadcasts are received: the broadcast address of its
    /// network, so that all sensors on the link use the same one. A host on several links uses the lowest one.
    pub(super) fn link(&self) -> Option<IpAddr> {
        self.link
    }

    /// Returns the address that stands for all hosts of the attached links, if a packet to this address reaches them
    /// by multicast or broadcast. In a capture file every address stands for itself.
    #[inline]
    pub(super) fn all_hosts(&self, address: u128) -> Option<u128> {
        let is_ipv4 = address >> 32 == 0xffff;
        (!self.any && self.is_group_address(address))
            .then(|| address_to_number(ALL_HOSTS[usize::from(!is_ipv4)]))
    }

    /// Whether an address is a multicast or broadcast address.
    pub(super) fn is_group_address(&self, address: u128) -> bool {
        is_multicast_number(address)
            || address == address_to_number(ALL_HOSTS[0])
            || self.broadcasts.contains(&address)
    }

    /// Returns the link for an address that stands for all hosts.
    pub(super) fn link_of(&self, address: IpAddr) -> Option<IpAddr> {
        let is_all_hosts = !self.any && ALL_HOSTS.contains(&address);
        let of_ipv6 = || self.networks.iter().filter(|net| !net.is_ipv4()).map(Prefix::address).min();
        is_all_hosts.then(|| if address.is_ipv4() { self.link } else { of_ipv6().or(self.link) })?
    }

    /// Returns an address by which others know this host; none for a capture file.
    pub(super) fn external_address(&self) -> Option<IpAddr> {
        self.external_address
    }

    /// Whether it monitors every address, as for a capture file.
    pub(super) const fn is_any(&self) -> bool {
        self.any
    }

    /// Whether attempts to reach this address are evidence.
    pub(super) fn is_target(&self, address: IpAddr) -> bool {
        self.any
            || self.contains(address)
            || self.networks.iter().any(|net| net.contains(address) && !is_broadcast(net, address))
    }

    /// Returns whether an address belongs to this host, its networks or the outside. In a capture file, private
    /// addresses count as monitored.
    pub(super) fn location_of(&self, address: IpAddr) -> AddressLocation {
        let is_near = || self.networks.iter().any(|net| net.contains(address));
        if self.contains(address) || self.any && !is_public(address) || self.is_logged && is_near() {
            AddressLocation::OwnHost
        } else if !is_public(address) || is_near() {
            AddressLocation::Internal
        } else {
            AddressLocation::External
        }
    }

    /// Whether an address may be on an attached link. Always true for a capture file, whose links are unknown.
    pub(super) fn may_be_on_link(&self, address: IpAddr) -> bool {
        self.any || self.location_of(address) != AddressLocation::External
    }

    /// Whether this address is monitored, so that services on it are counted.
    pub(super) fn is_monitored(&self, address: IpAddr) -> bool {
        self.any || self.contains(address) || self.is_logged && self.is_target(address)
    }

    /// Whether packets from this address can be evidence. Those of the monitored host itself are not.
    #[inline]
    pub(super) fn is_source(&self, address: IpAddr) -> bool {
        self.any || !self.contains(address)
    }

    /// Returns both [`Self::is_source`] and [`Self::is_monitored`] for a result of [`address_to_number`].
    #[inline]
    pub(super) fn roles(&self, number: u128) -> (bool, bool) {
        let is_ours = self.contains_number(number);
        (
            self.any || !is_ours,
            self.any
                || is_ours
                || self.is_logged && self.is_target(netguard_core::net::address_from_number(number)),
        )
    }

    #[inline]
    fn contains(&self, address: IpAddr) -> bool {
        self.contains_number(address_to_number(address))
    }

    #[inline]
    fn contains_number(&self, number: u128) -> bool {
        let (word, bit) = low_bits(number);
        self.low_bits.get(word).is_some_and(|word| word & bit != 0) && self.addresses.contains(&number)
    }
}

/// Returns the word, and the bit in it, that stand for an address's lowest 12 bits.
#[inline]
fn low_bits(number: u128) -> (usize, u64) {
    let ending = number as usize % LOW_BIT_VALUES;
    (ending / 64, 1 << (ending % 64))
}

/// Whether this is the broadcast address of an IPv4 network. A /31 has none (RFC 3021).
fn is_broadcast(network: &Prefix, address: IpAddr) -> bool {
    network.is_ipv4() && network.prefix_len() < 31 && network.last_address() == address
}

/// Whether an address is a multicast address.
#[inline]
pub(super) fn is_multicast(address: IpAddr) -> bool {
    is_multicast_number(address_to_number(address))
}

#[inline]
fn is_multicast_number(address: u128) -> bool {
    if address >> 32 == 0xffff { address >> 28 & 0xf == 0xe } else { address >> 120 == 0xff }
}
