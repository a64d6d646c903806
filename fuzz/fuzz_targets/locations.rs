//! Any file as a database of countries and networks: it is refused or read, and its texts are safe to show.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_intel::Locations;

fuzz_target!(|bytes: &[u8]| {
    let Ok(locations) = Locations::from_bytes(bytes.to_vec()) else { return };
    for address in ["0.0.0.0", "8.8.8.8", "203.0.113.7", "255.255.255.255", "::", "2a00::1", "ffff::"] {
        let Ok(address) = address.parse() else { continue };
        let found = locations.lookup(address);
        assert!(found.country.is_none_or(|code| code.len() == 2));
        assert!(found.as_name.is_none_or(|name| name.len() <= 80 && !name.contains(char::is_control)));
    }
    let source = locations.source();
    assert!(!source.credit.is_empty() && !source.credit.contains(char::is_control));
});
