//! The tokens with which hosts join.

use super::{
    Context, Failure,
    input::{Limit, Page, page_of},
};
use netguard_core::identity;
use netguard_proto::{
    json::{Token, Tokens},
    v1::{CreateTokenRequest, ListTokensRequest, preview_request::Change},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::num::NonZeroU32;

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct JoinTokenQuery {
    limit: Limit,
    /// The value of `next` in the previous page.
    next: String,
}

pub(super) async fn list(context: Context, query: JoinTokenQuery) -> Result<Page<Tokens>, Failure> {
    let found: Tokens = context.cluster().list_tokens(ListTokensRequest {}).await?.into_inner().into();
    let (tokens, next) = page_of(found.tokens, query.limit, &query.next, |token: &Token| token.id.clone())?;
    Ok(Page { list: Tokens { tokens }, next })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct JoinTokenOrder {
    /// `sensor`, `responder`, `decoy`, `relay`, `console` or `coordinator`. Without it: `host`, a sensor and a responder.
    role: Option<String>,
    /// The number of hosts that can join. Without it: one.
    uses: Option<NonZeroU32>,
    /// The name of the only host. Without it, each joins under its host name.
    name: String,
    /// For how long it is valid. 0: one hour.
    ttl_seconds: u64,
    /// Whether its hosts leave by themselves when they stop, or an hour after they were last seen.
    ephemeral: bool,
}

pub(super) fn create(
    _: &Context,
    JoinTokenOrder { role, uses, name, ttl_seconds, ephemeral }: JoinTokenOrder,
) -> Change {
    let role = role.unwrap_or_else(|| identity::Token::HOST.to_owned());
    let uses = uses.map_or(0, NonZeroU32::get);
    Change::CreateToken(CreateTokenRequest { role, name, ttl_seconds, uses, ephemeral })
}
