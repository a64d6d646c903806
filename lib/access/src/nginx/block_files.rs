//! Names the files by which nginx without Lua recognises blocked visitors. `proxies/nginx-files.txt` looks them up.
//!
//! nginx can cut an address only as text, so each file stands for a prefix of whole bytes.

use netguard_core::net::{Prefix, address_from_number, address_to_number};
use std::net::IpAddr;

/// The directory of the files, in the responder's run directory.
pub const DIRECTORY: &str = "blocked";
/// The directory as the printed lines have it.
pub const USUAL_DIRECTORY: &str = "/run/netguard/blocked";
/// The directory of the leases within it. nginx refuses nobody unless it has a file for the present time.
pub const LEASES: &str = "running";
/// A lease is named after the seconds since 1970, divided by this.
pub const LEASE_SECONDS: u64 = 10;

/// Iterates over the prefixes of whole bytes that make up a network: up to 128, or 256 for all addresses.
pub fn split(network: Prefix) -> impl ExactSizeIterator<Item = Prefix> {
    let length = network.prefix_len().max(1).next_multiple_of(8);
    let host_bits = if network.is_ipv4() { 32 } else { 128 } - length;
    let first = address_to_number(network.address());
    (0..1_u16 << (length - network.prefix_len())).map(move |index| {
        Prefix::containing(address_from_number(first + (u128::from(index) << host_bits)), length)
    })
}

/// Iterates over the networks of which [`split`] returns this prefix.
pub fn networks_around(prefix: Prefix) -> impl Iterator<Item = Prefix> {
    let shortest = if prefix.prefix_len() <= 8 { 0 } else { prefix.prefix_len() - 7 };
    (shortest..=prefix.prefix_len()).map(move |length| Prefix::containing(prefix.address(), length))
}

/// Returns the file of a prefix of whole bytes, such as `203.0.113.7`, `203.0.` or `2001:0db8:00`.
#[must_use]
pub fn name(prefix: Prefix) -> String {
    let bytes = usize::from(prefix.prefix_len() / 8);
    match prefix.address() {
        IpAddr::V4(address) if prefix.is_host() => address.to_string(),
        IpAddr::V4(address) => address.to_string().split_inclusive('.').take(bytes).collect(),
        IpAddr::V6(address) => {
            let mut text = address.segments().map(|group| format!("{group:04x}")).join(":");
            text.truncate(2 * bytes + bytes.saturating_sub(1) / 2);
            text
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_is_split_into_files_of_whole_bytes() {
        for (network, count, first, last) in [
            ("203.0.113.7", 1, "203.0.113.7", "203.0.113.7"),
            ("203.0.113.128/25", 128, "203.0.113.128", "203.0.113.255"),
            ("203.0.112.0/23", 2, "203.0.112.", "203.0.113."),
            ("0.0.0.0/0", 256, "0.", "255."),
            ("2001:db8:0:7::/64", 1, "2001:0db8:0000:0007", "2001:0db8:0000:0007"),
            ("2001:db8::/33", 128, "2001:0db8:00", "2001:0db8:7f"),
            (
                "2001:db8::1",
                1,
                "2001:0db8:0000:0000:0000:0000:0000:0001",
                "2001:0db8:0000:0000:0000:0000:0000:0001",
            ),
        ] {
            let network: Prefix = network.parse().unwrap();
            let names = Vec::from_iter(split(network).map(name));
            assert_eq!((names.len(), &*names[0], &*names[count - 1]), (count, first, last));
            assert!(split(network).all(|prefix| networks_around(prefix).any(|it| it == network)));
        }
    }
}
