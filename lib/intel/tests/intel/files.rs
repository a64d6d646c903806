//! Files that are sound, damaged, missing or replaced.

use crate::find;
use netguard_intel::{Geoip, Locations, made_up};
use std::fs;

fn database(country: &str) -> Vec<u8> {
    made_up::database(&[("203.0.113.0/24".parse().unwrap(), country, 64_500, "Example")])
}

#[test]
fn the_narrowest_network_counts_and_a_prefix_has_what_its_ends_share() {
    let long = format!("\u{1b}[2J{}", "é".repeat(100));
    let networks = [
        ("10.0.0.0/8", "NL", 64_500, "Wide"),
        ("10.1.2.0/24", "NL", 64_501, "<b>Narrow</b>"),
        ("10.1.2.3/32", "DE", 0, ""),
        ("2001:db8::/32", "EU", 64_502, ""),
        ("192.0.2.0/24", "", 64_503, long.as_str()),
    ];
    let networks = networks.map(|(prefix, country, asn, name)| (prefix.parse().unwrap(), country, asn, name));
    let locations = Locations::from_bytes(made_up::database(&networks)).unwrap();
    for (prefix, expected) in [
        ("10.200.0.1", "NL 64500 Wide"),
        ("10.1.3.0", "NL 64500 Wide"),
        ("10.1.2.4", "NL 64501 <b>Narrow</b>"),
        ("10.1.2.3", "DE"),
        ("10.1.2.0/23", "NL"),
        ("10.0.0.0/7", ""),
        ("2001:db8:1::/64", "64502"),
        ("11.0.0.1", ""),
    ] {
        assert_eq!(find(&locations, prefix), expected, "{prefix}");
    }
    assert_eq!(locations.lookup("::ffff:10.9.9.9".parse().unwrap()).asn, Some(64_500));
    assert_eq!(find(&locations, "192.0.2.1"), format!("64503 \\u{{1b}}[2J{}…", "é".repeat(34)));
    assert!(locations.source().credit.starts_with("made-up"));
}

#[test]
fn a_file_of_no_use_is_named_with_the_cause() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("location.db");
    let fault = || {
        let locations = Locations::open(&Geoip::Files(vec![path.clone()]));
        assert_eq!(find(&locations, "203.0.113.7"), "");
        locations.source().fault.unwrap()
    };
    let good = database("NL");
    let changed = |at: usize, bytes: &[u8]| [&good[..at], bytes, &good[at + bytes.len()..]].concat();
    // The header, one system and one network precede the tree.
    let second_node = 68 + 8 + 12 + 12;
    for (bytes, cause) in [
        (Vec::new(), "is truncated, or has neither"),
        (b"<html>Please sign in</html>".to_vec(), "is truncated, or has neither"),
        (b"\xfd7zXZ\0".to_vec(), "is packed with xz"),
        (good[..20].to_vec(), "is truncated:"),
        (good[..good.len() - 1].to_vec(), "is truncated:"),
        (changed(7, &[2]), "has version 2"),
        (changed(second_node, &[0, 0, 0, 1]), "is damaged (its tree has a loop"),
        (changed(second_node, &[0; 12]), "is damaged (a part of its tree is missing"),
        (changed(second_node + 8, &[0, 0, 0, 9]), "is damaged (its tree names a network"),
        (b"\xab\xcd\xefMaxMind.com".to_vec(), "is damaged ("),
    ] {
        fs::write(&path, bytes).unwrap();
        assert!(fault().contains(&format!("{} {cause}", path.display())), "{cause}: {}", fault());
    }
    fs::remove_file(&path).unwrap();
    assert!(fault().contains("cannot be read (No such file"), "{}", fault());
    fs::create_dir(&path).unwrap();
    assert!(fault().contains("is no regular file"), "{}", fault());
}

#[test]
fn a_file_is_used_once_it_is_installed_replaced_or_repaired() {
    let directory = tempfile::tempdir().unwrap();
    let (path, new) = (directory.path().join("location.db"), directory.path().join("new"));
    let setting = Geoip::Files(vec![path.clone()]);
    let locations = Locations::open(&setting);
    for (bytes, expected) in [
        (database("NL"), "NL 64500 Example"),
        (database("DE"), "DE 64500 Example"),
        (b"junk".to_vec(), ""),
        (database("FR"), "FR 64500 Example"),
    ] {
        fs::write(&new, bytes).unwrap();
        fs::rename(&new, &path).unwrap();
        locations.refresh(&setting);
        assert_eq!(find(&locations, "203.0.113.7"), expected);
        assert_eq!(locations.source().fault.is_some(), expected.is_empty());
    }
    fs::write(&path, "").unwrap();
    assert_eq!(find(&locations, "203.0.113.7"), "", "the open file was emptied");
    assert!(locations.source().fault.unwrap().contains("is truncated"));
}
