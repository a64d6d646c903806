//! Bouncers.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

/// A bouncer that was just registered. Its key appears only here.
#[derive(Debug, Serialize, JsonSchema)]
pub struct NewBouncer {
    pub name: String,
    pub key: String,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Bouncer {
    pub name: String,
    pub created_by: String,
    pub created_at: Option<String>,
    pub created_at_us: u64,
    pub last_seen: Option<String>,
    pub last_seen_us: u64,
    pub address: String,
    pub version: String,
    /// It gets only the blocks that close these ports.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ports: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Bouncers {
    pub bouncers: Vec<Bouncer>,
}

impl From<v1::AddBouncerResponse> for NewBouncer {
    fn from(added: v1::AddBouncerResponse) -> Self {
        Self { name: added.name, key: added.key }
    }
}

impl From<v1::Bouncer> for Bouncer {
    fn from(bouncer: v1::Bouncer) -> Self {
        Self {
            name: bouncer.name,
            created_by: bouncer.created_by,
            created_at: format_iso(bouncer.created_at),
            created_at_us: bouncer.created_at,
            last_seen: format_iso(bouncer.last_seen),
            last_seen_us: bouncer.last_seen,
            address: bouncer.address,
            version: bouncer.version,
            ports: bouncer.ports,
        }
    }
}

impl From<v1::ListBouncersResponse> for Bouncers {
    fn from(list: v1::ListBouncersResponse) -> Self {
        Self { bouncers: list.bouncers.into_iter().map(Bouncer::from).collect() }
    }
}
