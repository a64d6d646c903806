//! Files in the format of MaxMind.

use crate::find;
use netguard_intel::{Geoip, Locations};

fn text(text: &str) -> Vec<u8> {
    let length = u8::try_from(text.len()).unwrap();
    let head = if length < 29 { vec![0x40 | length] } else { vec![0x40 | 29, length - 29] };
    [head, text.as_bytes().to_vec()].concat()
}

fn map(fields: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let head = 0xe0 | u8::try_from(fields.len()).unwrap();
    let fields = fields.iter().flat_map(|(name, value)| [text(name), value.clone()].concat());
    [head].into_iter().chain(fields).collect()
}

/// Returns a database that has one record for all IPv4 addresses up to 127.255.255.255.
fn database(name: &str, record: Vec<u8>) -> Vec<u8> {
    let metadata = map(&[
        ("node_count", vec![0xc1, 1]),
        ("record_size", vec![0xa1, 24]),
        ("ip_version", vec![0xa1, 4]),
        ("database_type", text(name)),
        ("languages", vec![0x00, 0x04]),
        ("binary_format_major_version", vec![0xa1, 2]),
        ("binary_format_minor_version", vec![0xa1, 0]),
        ("build_epoch", vec![0x01, 0x02, 9]),
        ("description", map(&[])),
    ]);
    [vec![0, 0, 17, 0, 0, 1], vec![0; 16], record, b"\xab\xcd\xefMaxMind.com".to_vec(), metadata].concat()
}

#[test]
fn files_of_countries_and_of_networks_combine_also_for_private_addresses_and_beside_a_damaged_one() {
    let directory = tempfile::tempdir().unwrap();
    let country = map(&[("registered_country", map(&[("iso_code", text("NL"))]))]);
    let network = map(&[
        ("autonomous_system_number", vec![0xc2, 0xfb, 0xf4]),
        ("autonomous_system_organization", text("Example")),
    ]);
    let files = [
        ("a", b"junk".to_vec()),
        ("b", database("GeoLite2-City", country)),
        ("c", database("GeoLite2-ASN", network)),
    ];
    let paths = files.map(|(name, bytes)| {
        let path = directory.path().join(name);
        std::fs::write(&path, bytes).unwrap();
        path
    });
    let locations = Locations::open(&Geoip::Files(paths.to_vec()));
    let found = ["10.0.0.1", "192.0.2.1", "2001:db8::1"].map(|address| find(&locations, address));
    assert_eq!(found, ["NL 64500 Example", "", ""]);
    let source = locations.source();
    assert_eq!(source.credit, "GeoLite2 data created by MaxMind, available from https://www.maxmind.com");
    assert_eq!(source.created_at.unwrap().as_secs(), 9);
    assert_eq!(source.fault.unwrap().matches(directory.path().to_str().unwrap()).count(), 1);
}

#[test]
fn the_fields_of_ipinfo_are_read() {
    let record = map(&[
        ("country", text("Netherlands")),
        ("country_code", text("NL")),
        ("asn", text("AS64500")),
        ("as_name", text("Example")),
    ]);
    let locations = Locations::from_bytes(database("ipinfo bundle_location_lite.mmdb", record)).unwrap();
    assert_eq!(find(&locations, "10.0.0.1"), "NL 64500 Example");
    assert!(locations.source().credit.contains("IPinfo"));
}

#[test]
fn a_record_that_is_cut_off_is_found_when_the_file_is_opened() {
    let error = Locations::from_bytes(database("Test", vec![0xe1, 0x5c])).unwrap_err();
    assert!(error.to_string().starts_with("is damaged"), "{error}");
}
