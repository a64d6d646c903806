//! Countries and networks.

use super::{format_iso, text::known};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// The country and the network of an address. What is not known is null.
    #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
    pub struct Location from wire: v1::Location {
        /// A code of ISO 3166-1, such as `NL`.
        pub country: Option<String> = known(wire.country),
        /// The number of the autonomous system.
        pub asn: Option<u32> = (wire.asn > 0).then_some(wire.asn),
        pub as_name: Option<String> = known(wire.as_name),
    }
}

shown! {
    /// The database of countries and networks.
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct LocationSource from wire: v1::LocationSource {
        /// Whose data it is, with the licence; empty if there is no database.
        pub credit: String,
        pub created_at: Option<String> = format_iso(wire.created_at),
        pub created_at_us: u64 = wire.created_at,
        /// Why there is no database or it cannot be read, and what to do; empty if it works.
        pub problem: String,
    }
}
