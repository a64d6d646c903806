//! Describes countries and networks, and their database.

use netguard_core::time::format_rounded;
use netguard_proto::json::{Location, LocationSource};
use std::time::Duration;

/// Returns the number and the name of a network, such as `AS64500 Example`; empty if it is not known.
pub(super) fn network(location: &Location) -> String {
    let words: Vec<_> =
        location.asn.map(|asn| format!("AS{asn}")).into_iter().chain(location.as_name.clone()).collect();
    words.join(" ")
}

/// Returns the credit of a database with its age; empty if there is none.
pub(super) fn database(source: &LocationSource, now: u64) -> String {
    if source.created_at_us == 0 {
        return source.credit.clone();
    }
    let age = Duration::from_micros(now.saturating_sub(source.created_at_us));
    format!("{}; {} old", source.credit, format_rounded(age))
}
