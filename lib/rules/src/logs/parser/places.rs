//! Finds the country and network of an address, for `geoip-enrich`.

use maxminddb::Reader;
use serde::Deserialize;
use std::{fmt, net::IpAddr};

/// Databases in `MaxMind`'s format, such as `GeoLite2-City.mmdb` and `GeoLite2-ASN.mmdb`.
#[derive(Default)]
pub struct Places(Vec<Reader<Vec<u8>>>);

/// The data about an address. Each database contains a part of it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Record {
    country: Country,
    registered_country: Country,
    location: Location,
    autonomous_system_number: Option<u32>,
    autonomous_system_organization: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Country {
    iso_code: Option<String>,
    is_in_european_union: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Location {
    latitude: Option<f64>,
    longitude: Option<f64>,
}

impl fmt::Debug for Places {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Places").field(&self.0.len()).finish()
    }
}

impl Places {
    /// The fields of `evt.Enriched` that databases can set.
    pub(super) const FIELDS: [&'static str; 8] =
        ["IsoCode", "IsInEU", "Latitude", "Longitude", "ASNNumber", "ASNumber", "SourceRange", "ASNOrg"];

    /// Adds the content of a database file.
    ///
    /// Errors: it is damaged, or has another format.
    pub fn add(&mut self, file: Vec<u8>) -> Result<(), String> {
        self.0.push(Reader::from_source(file).map_err(|error| error.to_string())?);
        Ok(())
    }

    /// Returns all data about an address, under the names of `evt.Enriched`.
    pub(super) fn find(&self, address: IpAddr) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        for database in &self.0 {
            let Ok(result) = database.lookup(address) else { continue };
            let Ok(Some(record)) = result.decode::<Record>() else { continue };
            let country =
                if record.country.iso_code.is_some() { record.country } else { record.registered_country };
            if let Some(code) = country.iso_code {
                found.extend([("IsoCode", code), ("IsInEU", country.is_in_european_union.to_string())]);
            }
            if let (Some(latitude), Some(longitude)) = (record.location.latitude, record.location.longitude) {
                found.extend([
                    ("Latitude", format!("{latitude:.6}")),
                    ("Longitude", format!("{longitude:.6}")),
                ]);
            }
            if let Some(number) = record.autonomous_system_number {
                found.extend([("ASNNumber", number.to_string()), ("ASNumber", number.to_string())]);
                found.extend(result.network().ok().map(|network| ("SourceRange", network.to_string())));
            }
            found.extend(record.autonomous_system_organization.map(|name| ("ASNOrg", name)));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes a text in the database's format.
    fn text(text: &str) -> Vec<u8> {
        let length = u8::try_from(text.len()).unwrap();
        [&[0x40 | length][..], text.as_bytes()].concat()
    }

    /// Returns a database that assigns all IPv4 addresses up to 127.255.255.255 to one country.
    fn database(country: &str) -> Vec<u8> {
        let record = [vec![0xe1], text("country"), vec![0xe1], text("iso_code"), text(country)].concat();
        // The tree has one node. Its left side is the first record, and its right side is empty.
        let tree = vec![0, 0, 17, 0, 0, 1];
        let number = |name: &str, value: u8| [text(name), vec![0xa1, value]].concat();
        let metadata = [
            vec![0xe9],
            [text("node_count"), vec![0xc1, 1]].concat(),
            number("record_size", 24),
            number("ip_version", 4),
            [text("database_type"), text("Test")].concat(),
            [text("languages"), vec![0x00, 0x04]].concat(),
            number("binary_format_major_version", 2),
            number("binary_format_minor_version", 0),
            [text("build_epoch"), vec![0x01, 0x02, 1]].concat(),
            [text("description"), vec![0xe0]].concat(),
        ];
        [tree, vec![0; 16], record, b"\xab\xcd\xefMaxMind.com".to_vec(), metadata.concat()].concat()
    }

    #[test]
    fn addresses_are_found_in_a_database() {
        let mut places = Places::default();
        places.add(database("NL")).unwrap();
        let found = places.find([100, 64, 0, 1].into());
        assert_eq!(found, [("IsoCode", "NL".to_owned()), ("IsInEU", "false".to_owned())]);
        assert!(places.find([192, 0, 2, 1].into()).is_empty());
    }

    #[test]
    fn a_file_of_another_format_is_refused() {
        assert!(Places::default().add(b"no database".to_vec()).is_err());
    }
}
