//! Hosts with signs of a compromise.

use super::{Context, Failure};
use netguard_proto::v1::{ExpectPeerRequest, ListSuspectsRequest, Suspects, preview_request::Change};
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Expectation {
    /// An IP address or DNS name, with or without a port, a type of indicator such as `scan`, or `first-day`.
    peer: String,
    /// Only for this host.
    #[serde(default)]
    host: String,
    /// Only for this user, systemd unit or `container:NAME`.
    #[serde(default)]
    owner: String,
    /// Why, for other admins.
    #[serde(default)]
    reason: String,
}

pub(super) async fn list(context: Context, request: ListSuspectsRequest) -> Result<Suspects, Failure> {
    Ok(context.cluster().list_suspects(request).await?.into_inner())
}

pub(super) fn expect(_: &Context, Expectation { peer, owner, host, reason }: Expectation) -> Change {
    Change::ExpectPeer(ExpectPeerRequest { peer, owner, host, reason, remove: false })
}

pub(super) fn unexpect(_: &Context, Expectation { peer, owner, host, reason }: Expectation) -> Change {
    Change::ExpectPeer(ExpectPeerRequest { peer, owner, host, reason, remove: true })
}
