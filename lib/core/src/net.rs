//! Addresses, prefixes, and the list of what must never be blocked.
//!
//! Parsing is strict: a text in any other than the standard form is an error, never a guess.

mod address_set;
mod dns_name;
mod never_block;
mod ports;
mod prefix;
mod prefix_map;
mod protocol;
mod public;
mod published;
mod service_names;
pub mod test_clients;

pub use address_set::AddressSet;
pub use dns_name::dns_name;
pub use never_block::{NeverBlock, NeverBlockEntry, builtin_never_block};
pub use never_block::{is_protected_by, regions_protected_by};
pub use ports::{ANSWERING_PORTS, FIRST_USER_PORT, REFLECTING_PORTS, is_used_by_programs};
pub use prefix::{Prefix, PrefixError, canonical, embedded_ipv4, parse_address};
pub use prefix::{address_from_number, address_to_number};
pub use prefix_map::PrefixLengths;
pub use prefix_map::PrefixMap;
pub use protocol::{Protocol, UnknownProtocol};
pub use public::is_public;
pub use published::{PublishedList, Publisher};
pub use service_names::{ServicePort, is_service_name, service_name, service_ports, service_title};
