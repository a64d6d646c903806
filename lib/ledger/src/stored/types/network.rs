//! Addresses, services, times and traces.

use crate::stored::{
    format::{Format, Writer, next},
    standard::Map,
};
use netguard_core::{
    net::{AddressSet, Prefix, PrefixMap, Protocol, ServicePort},
    subject::Service,
    time::Timestamp,
    trace::TraceParent,
};
use serde::{Deserialize, Serialize, de::SeqAccess};
use std::net::IpAddr;

stored! { struct Timestamp(u64) }
stored! { struct TraceParent(String) }
stored! { struct Protocol(u8) }
stored! { struct Service { address: IpAddr, protocol: Protocol, port: u16 } }
stored! { struct ServicePort { protocol: Protocol, port: u16 } }

/// An address and a prefix length.
#[derive(Serialize, Deserialize)]
enum StoredPrefix {
    V4([u8; 4], u8),
    V6([u8; 16], u8),
}

impl Format for Prefix {
    type Domain = Self;

    fn write<W: Writer>(prefix: &Self, _: u16, writer: &mut W) -> Result<(), W::Error> {
        let stored = match prefix.address() {
            IpAddr::V4(address) => StoredPrefix::V4(address.octets(), prefix.prefix_len()),
            IpAddr::V6(address) => StoredPrefix::V6(address.octets(), prefix.prefix_len()),
        };
        writer.put(&stored)
    }

    fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<Self, R::Error> {
        Ok(match next(reader)? {
            StoredPrefix::V4(octets, len) => Self::containing(octets.into(), len),
            StoredPrefix::V6(octets, len) => Self::containing(octets.into(), len),
        })
    }
}

impl Format for AddressSet {
    type Domain = Self;

    fn write<W: Writer>(addresses: &Self, _: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&addresses.to_bytes())
    }

    fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<Self, R::Error> {
        let bytes: Vec<u8> = next(reader)?;
        Ok(Self::from_bytes(&bytes).unwrap_or_default())
    }
}

impl<V: Format<Domain: Clone>> Format for PrefixMap<V> {
    type Domain = PrefixMap<V::Domain>;

    fn write<W: Writer>(map: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        Map::<Prefix, V>::write(map.as_map(), version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        Map::<Prefix, V>::read(version, reader).map(PrefixMap::from)
    }
}
