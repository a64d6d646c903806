//! Makes or ends many decisions with one request.

use super::Context;
use netguard_proto::v1::{ImportEntry, ImportRequest, UnblockRequest, Verb, preview_request::Change};
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Blocks {
    /// Addresses and prefixes. One that is refused has no effect on the others.
    prefixes: Vec<String>,
    /// For how long, up to the policy's maximum. 0: as long as the policy says.
    #[serde(default)]
    ttl_seconds: u64,
    /// Why. It is the name of the list in the console.
    #[serde(default)]
    reason: String,
    /// Only limit new connections.
    #[serde(default)]
    throttle: bool,
}

pub(super) fn block(_: &Context, Blocks { prefixes, ttl_seconds, reason, throttle }: Blocks) -> Change {
    let entries =
        prefixes.into_iter().map(|prefix| ImportEntry { prefix, ..ImportEntry::default() }).collect();
    let verb = if throttle { Verb::Throttle } else { Verb::Block }.into();
    Change::Import(ImportRequest { entries, ttl_seconds, reason, verb, ..ImportRequest::default() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Ends {
    /// The complete ids of the decisions.
    ids: Vec<String>,
    /// Why, for the audit trail.
    #[serde(default)]
    reason: String,
}

pub(super) fn end(_: &Context, Ends { mut ids, reason }: Ends) -> Change {
    // With `also`, the cluster takes only ids and skips ended decisions, so a single id is named twice.
    let what = if ids.len() > 1 { ids.pop() } else { ids.first().cloned() }.unwrap_or_default();
    Change::Unblock(UnblockRequest { what, also: ids, reason, ..UnblockRequest::default() })
}
