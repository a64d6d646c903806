//! Reads the format of MaxMind, with the fields of MaxMind, DB-IP and IPinfo.

use super::{RangeVisitor, Unreadable};
use maxminddb::{LookupResult, MaxMindDbError, PathElement::Key, Reader};
use netguard_core::{escape, location::Location, net::address_to_number};
use serde::de::DeserializeOwned;
use std::{
    collections::{HashMap, hash_map::Entry},
    net::IpAddr,
};

/// The mark before the metadata, and the part at the end of a file in which it is ("MaxMind DB File Format Specification").
const MARK: &[u8] = b"\xab\xcd\xefMaxMind.com";
const METADATA_BYTES: usize = 128 << 10;
/// The longest description of a fault.
const MAX_CAUSE_BYTES: usize = 120;

/// Where records have the code of the country, and the name of the network, in the order of preference.
const COUNTRY: [&[&str]; 4] =
    [&["country", "iso_code"], &["registered_country", "iso_code"], &["country_code"], &["country"]];
const AS_NAME: [&[&str]; 4] = [
    &["autonomous_system_organization"],
    &["traits", "autonomous_system_organization"],
    &["as_name"],
    &["name"],
];

/// The credit that each publisher requires, by a word in the type of its databases. Those of DB-IP also name MaxMind's types.
const CREDITS: [(&str, &str); 4] = [
    ("dbip", "IP Geolocation by DB-IP (https://db-ip.com), CC BY 4.0"),
    ("ipinfo", "IP address data powered by IPinfo (https://ipinfo.io), CC BY-SA 4.0"),
    ("geolite", "GeoLite2 data created by MaxMind, available from https://www.maxmind.com"),
    ("geoip", "GeoIP2 data created by MaxMind, available from https://www.maxmind.com"),
];

/// A database in this format, which is kept in memory.
pub(super) struct MaxMind(Reader<Vec<u8>>);

impl MaxMind {
    /// Reads the metadata, and tries an address in each network of /8.
    pub(super) fn read(bytes: Vec<u8>) -> Result<Self, Unreadable> {
        if !bytes.windows(MARK.len()).rev().take(METADATA_BYTES).any(|part| part == MARK) {
            return Err(Unreadable::Foreign);
        }
        let database = Self(Reader::from_source(bytes).map_err(damaged)?);
        for first in 0..=u8::MAX {
            database.lookup(IpAddr::from([first, 1, 1, 1]))?;
        }
        Ok(database)
    }

    pub(super) fn credit(&self) -> String {
        let name = &self.0.metadata().database_type;
        let known = CREDITS.into_iter().find(|(word, _)| name.to_lowercase().contains(*word));
        known.map_or_else(|| format!("the database {name}"), |(_, credit)| credit.to_owned())
    }

    /// Returns when it was made, in seconds since 1970.
    pub(super) fn created_at(&self) -> u64 {
        self.0.metadata().build_epoch
    }

    /// Also looks up reserved addresses, since people make such files for their private networks.
    pub(super) fn lookup(&self, address: IpAddr) -> Result<Location, Unreadable> {
        if address.is_ipv6() && self.0.metadata().ip_version == 4 {
            return Ok(Location::default());
        }
        Self::location(&self.0.lookup(address).map_err(damaged)?)
    }

    pub(super) fn walk(&self, visit: &mut RangeVisitor<'_>) -> Result<(), Unreadable> {
        let (mut decoded, nodes) = (HashMap::new(), self.0.metadata().node_count as usize);
        for (count, record) in self.0.networks(Default::default()).map_err(damaged)?.enumerate() {
            if count > 2 * nodes {
                return Err(Unreadable::damaged("its tree has several links to a node"));
            }
            let record = record.map_err(damaged)?;
            let network = record.network().map_err(damaged)?;
            let Location { country, asn, .. } = match decoded.entry(record.offset()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Self::location(&record)?),
            };
            visit(
                (address_to_number(network.network()), address_to_number(network.broadcast())),
                country.as_deref().unwrap_or_default(),
                asn.unwrap_or(0),
            );
        }
        Ok(())
    }

    fn location(record: &LookupResult<'_, Vec<u8>>) -> Result<Location, Unreadable> {
        let asn = match field::<u32>(
            record,
            &[&["autonomous_system_number"], &["traits", "autonomous_system_number"]],
        )? {
            Some(number) => Some(number),
            None => {
                field::<String>(record, &[&["asn"]])?.and_then(|asn| asn.strip_prefix("AS")?.parse().ok())
            }
        };
        let as_name = if asn.is_some() { field(record, &AS_NAME)? } else { None };
        Ok(Location { country: field(record, &COUNTRY)?, asn, as_name })
    }
}

/// Returns the value at the first path that has one of this type.
fn field<T: DeserializeOwned>(
    record: &LookupResult<'_, Vec<u8>>,
    paths: &[&[&str]],
) -> Result<Option<T>, Unreadable> {
    for path in paths {
        let path: Vec<_> = path.iter().copied().map(Key).collect();
        match record.decode_path::<T>(&path) {
            Ok(Some(value)) => return Ok(Some(value)),
            Err(error @ MaxMindDbError::InvalidDatabase { .. }) => return Err(damaged(error)),
            // Publishers use the same names for values of different types.
            Ok(None) | Err(_) => {}
        }
    }
    Ok(None)
}

/// Describes an error of the reader, which can quote the file.
fn damaged(error: MaxMindDbError) -> Unreadable {
    Unreadable::damaged(escape::beginning(&escape::one_line(&error.to_string()), MAX_CAUSE_BYTES))
}
