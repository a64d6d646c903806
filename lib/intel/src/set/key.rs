//! The key by which an entry is sorted and found: a byte for its kind, then its text, or an address and a length.

use crate::Indicator;
use netguard_core::{
    escape,
    net::{Prefix, address_from_number, address_to_number},
};

/// The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Network = 0,
    Name = 1,
    Url = 2,
    Ja4 = 3,
}

impl Kind {
    pub(crate) const ALL: [Self; 4] = [Self::Network, Self::Name, Self::Url, Self::Ja4];

    pub(crate) const fn of(indicator: &Indicator) -> Self {
        match indicator {
            Indicator::Network(_) => Self::Network,
            Indicator::Name(_) => Self::Name,
            Indicator::Url(_) => Self::Url,
            Indicator::Ja4(_) => Self::Ja4,
        }
    }
}

pub(super) fn of(indicator: &Indicator) -> Box<[u8]> {
    let key = |kind: Kind, value: &[u8]| [&[kind as u8], value].concat().into();
    match indicator {
        Indicator::Network(network) => key(Kind::Network, &network_bytes(*network)),
        Indicator::Name(text) => key(Kind::Name, text.as_bytes()),
        Indicator::Url(text) => key(Kind::Url, text.as_bytes()),
        Indicator::Ja4(text) => key(Kind::Ja4, text.as_bytes()),
    }
}

pub(super) fn network_bytes(network: Prefix) -> [u8; 17] {
    let mut bytes = [network.prefix_len(); 17];
    bytes[..16].copy_from_slice(&address_to_number(network.address()).to_be_bytes());
    bytes
}

pub(super) fn network(key: &[u8]) -> Option<Prefix> {
    let bytes: [u8; 17] = key.strip_prefix(&[Kind::Network as u8])?.try_into().ok()?;
    let [address @ .., length] = bytes;
    let network = Prefix::containing(address_from_number(u128::from_be_bytes(address)), length);
    (network_bytes(network) == bytes && !(network.is_ipv4() && network.is_host())).then_some(network)
}

pub(super) fn indicator(key: &[u8]) -> Option<Indicator> {
    let (kind, value) = key.split_first()?;
    let text = || String::from_utf8(value.to_vec()).ok().filter(|_| escape::is_plain(value));
    match Kind::ALL.get(usize::from(*kind))? {
        Kind::Network => network(key).map(Indicator::Network),
        Kind::Name => text().map(Indicator::Name),
        Kind::Url => text().map(Indicator::Url),
        Kind::Ja4 => text().map(Indicator::Ja4),
    }
}
