//! Compares the reader with IPFire's own program, on the database that Debian installs.

use crate::find;
use netguard_core::net::{address_from_number, address_to_number};
use netguard_intel::{Geoip, Locations};
use netguard_testkit::requirements::{can_run, has_programs};
use std::{collections::HashMap, net::IpAddr, path::Path, process::Command};

const FILE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../target/tools/locations/usr/share/libloc-location/location.db"
);

fn location(arguments: &[&str]) -> String {
    let output =
        Command::new("location").env("LC_ALL", "C.UTF-8").args(["--database", FILE]).args(arguments).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

#[test]
fn thousands_of_addresses_are_where_ipfire_finds_them_and_reserved_ones_are_nowhere() {
    if !can_run(Path::new(FILE).exists(), "run scripts/setup/unpack.sh locations")
        || !has_programs(&["location"])
    {
        return;
    }
    let locations = Locations::open(&Geoip::Files(vec![FILE.into()]));
    assert_eq!(locations.source().credit, "IPFire Project (https://location.ipfire.org), CC BY-SA 4.0");
    assert!(find(&locations, "8.8.8.8").starts_with("US 15169 "));
    for reserved in ["203.0.113.5", "198.51.100.5", "192.168.1.1", "100.64.0.1", "198.18.0.1", "2001:db8::1"]
    {
        assert_eq!(find(&locations, reserved), "", "{reserved}");
    }

    let ipv4 = (1..5_000_u32).map(|number| IpAddr::from(number.wrapping_mul(2_654_435_761).to_be_bytes()));
    let ipv6 = (0..2_000_u16).map(|number| IpAddr::from([0x2a00 + number % 8, number * 8, 0, 0, 0, 0, 0, 1]));
    let known: Vec<IpAddr> =
        ipv4.chain(ipv6).filter(|address| !locations.lookup(*address).is_empty()).collect();
    assert!(known.len() > 4_000, "only {} are known", known.len());
    // The program ends at the first address that it does not know.
    let texts: Vec<String> = known.iter().map(ToString::to_string).collect();
    let arguments: Vec<&str> = ["lookup"].into_iter().chain(texts.iter().map(String::as_str)).collect();
    let (printed, countries) = (location(&arguments), location(&["list-countries", "--show-name"]));
    let countries: HashMap<&str, &str> = countries.lines().filter_map(|line| line.split_once(' ')).collect();
    let answers: Vec<&str> = printed.split("\n  Network").skip(1).collect();
    assert_eq!(answers.len(), known.len());
    for (address, answer) in known.into_iter().zip(answers) {
        let value = |name: &str| {
            let line = answer.lines().find(|line| line.trim_start().starts_with(name))?;
            Some(line.split_once(": ")?.1)
        };
        let found = locations.lookup(address);
        if let Some(code) = found.country.as_deref() {
            assert_eq!(value("Country"), Some(countries.get(code).copied().unwrap_or(code)), "{address}");
        }
        let name = found.as_name.map(|name| format!(" - {name}")).unwrap_or_default();
        let system = found.asn.map(|asn| format!("AS{asn}{name}"));
        match system.as_deref().and_then(|system| system.strip_suffix('…')) {
            Some(beginning) => assert!(value("Autonomous").unwrap().starts_with(beginning), "{address}"),
            None => assert_eq!(value("Autonomous"), system.as_deref(), "{address}"),
        }
    }
}

#[test]
fn the_ends_of_all_ranges_of_a_country_are_where_ipfire_finds_them() {
    if !can_run(Path::new(FILE).exists(), "run scripts/setup/unpack.sh locations")
        || !has_programs(&["location"])
    {
        return;
    }
    let (locations, country) =
        (Locations::open(&Geoip::Files(vec![FILE.into()])), ["country:AT".parse().unwrap()]);
    let set = &locations.ranges(&country).unwrap()[&country[0]];
    let ends: Vec<_> = set.ranges().flat_map(<[IpAddr; 2]>::from).map(|it| it.to_string()).collect();
    let printed =
        location(&["lookup"].into_iter().chain(ends.iter().map(String::as_str)).collect::<Vec<_>>());
    assert!(ends.len() > 2_000 && !set.sizes().contains(&0));
    assert_eq!(printed.lines().filter(|line| line.ends_with(": Austria")).count(), ends.len());
    for outside in
        set.ranges().flat_map(|(first, last)| [address_to_number(first) - 1, address_to_number(last) + 1])
    {
        assert_ne!(locations.lookup(address_from_number(outside)).country.as_deref(), Some("AT"));
    }
}
