//! Bouncers.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A bouncer that was just registered. Its key appears only here.
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct NewBouncer from added: v1::AddBouncerResponse {
        pub name: String,
        pub key: String,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Bouncer from bouncer: v1::Bouncer {
        pub name: String,
        pub created_by: String,
        pub created_at: Option<String> = format_iso(bouncer.created_at),
        pub created_at_us: u64 = bouncer.created_at,
        pub last_seen: Option<String> = format_iso(bouncer.last_seen),
        pub last_seen_us: u64 = bouncer.last_seen,
        pub address: String,
        pub version: String,
        /// It gets only the blocks that close these ports.
        #[serde(skip_serializing_if = "String::is_empty")]
        pub ports: String,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Bouncers from list: v1::ListBouncersResponse {
        pub bouncers: Vec<Bouncer> = list.bouncers.into_iter().map(Bouncer::from).collect(),
    }
}
