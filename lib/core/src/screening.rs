//! The query by which a responder learns from its host's sensor whether a suspicious request is to be refused.
//!
//! Both are in the network namespace of their host, so they meet at an abstract Unix socket. The responder connects, sends
//! one query as JSON, and ends its half of the stream. The sensor answers with `true` for a refusal, or `false`.

use crate::content::ContentDigest;
use serde::{Deserialize, Serialize};
use std::{net::IpAddr, path::Path};

/// Most bytes of a query. The hooks pass on 8 KiB of a target, and JSON has up to six bytes for each.
pub const MAX_QUERY_BYTES: u64 = 64 << 10;

/// A request that has not reached its site yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    pub client: IpAddr,
    pub method: String,
    pub target: String,
    pub agent: String,
    /// Whether `Sec-Fetch-Site` says that a page of another site has caused it.
    pub is_from_foreign_page: bool,
}

/// Returns the name of the socket for a role's data directory. Those of one installation have the same parent.
#[must_use]
pub fn socket_name(data_dir: &Path) -> String {
    let installation = data_dir.parent().unwrap_or(data_dir).as_os_str().as_encoded_bytes();
    format!("\0netguard-screening-{}", ContentDigest::of(installation))
}
