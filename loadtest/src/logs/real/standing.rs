//! Measures the memory of a sensor's standing when all its tables are full.

use netguard_core::{
    logs::{KnownLine, Program},
    time::Timestamp,
};
use netguard_detect::{
    logins::{AccountName, Observer},
    logs::{AccessFormat, read_line},
    standing::{Realm, Standings},
};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region};
use std::net::Ipv4Addr;

/// More than any table holds.
const SOURCES: u32 = 100_000;

/// Returns the MiB for visitors and users from different networks, each user with this number of accounts.
pub(super) fn full_mib(accounts: u8) -> f64 {
    let (format, at) = (AccessFormat::default(), Timestamp::from_secs(1_800_000_000));
    let names: Vec<_> = (0..accounts).map(|number| AccountName::of(&[b'a' + number])).collect();
    let region = Region::new(&INSTRUMENTED_SYSTEM);
    let mut standings = Standings::new(1);
    for number in 0..SOURCES {
        let [user, visitor] = [1, 2].map(|host| Ipv4Addr::from_bits((11 << 24) + (number << 8) + host));
        names
            .iter()
            .for_each(|name| standings.add_login((user.into(), Realm::Mail), *name, Observer::Log, at));
        for ending in ["php", "png"] {
            let line = format!(
                "{visitor} - - [15/Jan/2027:08:00:00 +0000] \"GET /{number:x}.{ending} HTTP/1.1\" 200 1 \"https://shop.example/\" \"-\""
            );
            if let KnownLine::Request(request) = read_line(Program::Nginx, &format, line.as_bytes()) {
                standings.on_request(&request, 0, None, at);
            }
        }
    }
    let change = region.change();
    change.bytes_allocated.saturating_sub(change.bytes_deallocated) as f64 / f64::from(1 << 20)
}
