//! Decoys, their sessions, and honeytokens. None of these is a tool of models: attackers typed most of a session.

use super::{
    Context, Failure,
    input::{Limit, Page, page_of},
    report::period,
};
use netguard_proto::{
    json::{DecoySessions, DecoySummary, Decoys, Honeytokens},
    v1::{self, ListDecoySessionsRequest as Query, preview_request::Change},
};
use schemars::JsonSchema;
use serde::Deserialize;

pub(super) async fn list(context: Context, request: v1::ListDecoysRequest) -> Result<Decoys, Failure> {
    Ok(context.cluster().list_decoys(request).await?.into_inner().into())
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Port {
    /// The name of the decoy.
    name: String,
    /// `ssh`, `telnet`, `ftp`, `http`, `https`, `mysql`, `smb` or `modbus`.
    protocol: String,
    /// One of the decoy's `spare_ports`.
    port: u16,
    /// False closes it instead, and keeps it closed while it is attacked.
    open: Option<bool>,
}

pub(super) fn set_port(_: &Context, Port { name, protocol, port, open }: Port) -> Change {
    let port = Some(v1::RequestedPort { protocol, port: port.into(), open: open.unwrap_or(true) });
    Change::SetDecoyPort(v1::SetDecoyPortRequest { name, port })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SessionList {
    /// Only the session with this id.
    id: String,
    /// Only sessions at this decoy.
    decoy: String,
    /// Only sessions from this address or prefix.
    source: String,
    /// A duration before now such as `7d`, a date, or a time of ISO 8601. By default the beginning of the history.
    since: String,
    /// Only sessions that began before then, written like `since`. For the next page, `started_at` of the last session.
    until: String,
    limit: Limit,
}

impl SessionList {
    fn query(self, context: &Context) -> Result<Query, Failure> {
        let Self { id, decoy, source, since, until, .. } = self;
        let mut period = period(context, &since, &until)?;
        if since.is_empty() {
            period.seconds = 0;
        }
        Ok(Query { id, decoy, source, period: Some(period), limit: 0, top: 0 })
    }
}

pub(super) async fn sessions(context: Context, list: SessionList) -> Result<DecoySessions, Failure> {
    let query = Query { limit: list.limit.0, ..list.query(&context)? };
    Ok(context.cluster().list_decoy_sessions(query).await?.into_inner().into())
}

pub(super) async fn top(context: Context, list: SessionList) -> Result<DecoySummary, Failure> {
    let query = Query { top: list.limit.0, ..list.query(&context)? };
    Ok(context.cluster().list_decoy_sessions(query).await?.into_inner().into())
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct HoneytokenList {
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn honeytokens(
    context: Context,
    list: HoneytokenList,
) -> Result<Page<Honeytokens>, Failure> {
    let all = context.cluster().list_honeytokens(v1::ListHoneytokensRequest {}).await?;
    let Honeytokens { honeytokens } = all.into_inner().into();
    let (honeytokens, next) = page_of(honeytokens, list.limit, &list.next, |token| token.id.clone())?;
    Ok(Page { list: Honeytokens { honeytokens }, next })
}
