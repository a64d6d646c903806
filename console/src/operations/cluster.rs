//! The cluster, its hosts and rollouts, who communicated, and the audit trail.

use super::{
    Context, Failure,
    input::{Limit, Page, page_of},
    report::limits,
};
use http::StatusCode;
use netguard_core::net::Prefix;
use netguard_proto::{
    hosts::{InvalidQuery, select},
    json::{AuditEntry, Flows, Host, Hosts, Rollouts, Services, Session, Status},
    v1::{
        AuditFilter, GetSessionRequest, GetStatusRequest, HostQuery, ListAgentsRequest, ListAgentsResponse,
        ListAuditRequest, ListFlowsRequest, ListRolloutsRequest,
    },
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A request without fields.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NoFields {}

pub(super) async fn status(context: Context, _: NoFields) -> Result<Status, Failure> {
    Ok(context.cluster().get_status(GetStatusRequest {}).await?.into_inner().into())
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct HostList {
    /// A part of the name, the address or the version.
    search: String,
    /// `attention`, `reporting`, `compromised`, `silent`, `ignored`, `impaired`, `not_effective`, `behind`, `gone`, `unprotected`, `unrenewed` or `revoked`.
    state: String,
    /// The beginning of the name of a problem, such as `clock.off`, or of content that the host cannot use.
    problem: String,
    /// The version of one of its agents.
    version: String,
    /// The coordinator to which one of its agents is connected.
    coordinator: Option<u64>,
    /// A part of the name of one of its logs.
    log: String,
    /// A service that listens on it, such as `sshd`.
    service: String,
    /// `name`, `state` or `version`. By default, exceptions come first unless all hosts fit on the page.
    sort: String,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

impl From<HostList> for HostQuery {
    fn from(list: HostList) -> Self {
        Self {
            search: list.search,
            state: list.state,
            problem: list.problem,
            version: list.version,
            coordinator: list.coordinator.unwrap_or_default(),
            log: list.log,
            service: list.service,
            order: list.sort,
            limit: Some(list.limit.0),
            page: list.next,
            ..Self::default()
        }
    }
}

pub(super) async fn list_hosts(context: Context, query: HostList) -> Result<Page<Hosts>, Failure> {
    read_hosts(&context, query.into()).await
}

pub(super) async fn list_services(context: Context, query: HostList) -> Result<Page<Services>, Failure> {
    read_hosts(&context, HostQuery { with_exposed_services: true, ..query.into() }).await
}

async fn read_hosts<T: From<ListAgentsResponse>>(
    context: &Context,
    query: HostQuery,
) -> Result<Page<T>, Failure> {
    // Selecting from no hosts checks the query.
    select(Vec::new(), &query).map_err(|error| match error {
        InvalidQuery::Page => Failure::at("next", error.to_string()),
        InvalidQuery::State => Failure::at("state", error.to_string()),
        InvalidQuery::Order => Failure::at("sort", error.to_string()),
        _ => tonic::Status::from(error).into(),
    })?;
    let request = ListAgentsRequest { role: String::new(), hosts: Some(query) };
    let found = context.cluster().list_agents(request).await?.into_inner();
    let next = found.page.as_ref().map(|page| page.next_page.clone()).filter(|next| !next.is_empty());
    Ok(Page { list: found.into(), next })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct HostName {
    /// The name of the host.
    pub(super) name: String,
}

pub(super) async fn get_host(context: Context, HostName { name }: HostName) -> Result<Host, Failure> {
    let query = HostQuery { names: vec![name], ..HostQuery::default() };
    let host = read_hosts::<Hosts>(&context, query).await?.list.hosts.pop();
    host.ok_or_else(|| Failure::new(StatusCode::NOT_FOUND, "there is no host with this name"))
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FlowList {
    /// An address or prefix.
    source: String,
    /// An address or prefix.
    destination: String,
    /// An address or prefix that is the source or the destination.
    either: String,
    /// The port of the destination.
    port: u32,
    /// The sensor that saw them.
    sensor: String,
    /// How far back to look. 0: one hour.
    since_seconds: u64,
    /// Sort by the number of flows instead of bytes.
    by_flows: bool,
    /// The number of conversations. All others are in `rest`.
    limit: Limit,
}

pub(super) async fn list_flows(context: Context, query: FlowList) -> Result<Flows, Failure> {
    let FlowList { source, destination, either, port, sensor, since_seconds, by_flows, limit } = query;
    let top = limit.0;
    let either = (!either.is_empty()).then(|| either.parse::<Prefix>()).transpose();
    let either = either.map_err(|_| Failure::at("either", "it is no address or prefix"))?.map(Into::into);
    let request =
        ListFlowsRequest { source, destination, either, port, sensor, since_seconds, by_flows, top };
    Ok(context.cluster().list_flows(request).await?.into_inner().into())
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RolloutList {
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list_rollouts(
    context: Context,
    RolloutList { limit, next }: RolloutList,
) -> Result<Page<Rollouts>, Failure> {
    let found: Rollouts = context.cluster().list_rollouts(ListRolloutsRequest {}).await?.into_inner().into();
    let revision = found.revision;
    let (rollouts, next) = page_of(found.rollouts, limit, &next, |rollout| rollout.id.to_string())?;
    Ok(Page { list: Rollouts { rollouts, revision }, next })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AuditList {
    /// Words that all occur in the entry. An address or prefix finds those that overlap it.
    search: String,
    /// The beginning: a duration before now such as `7d`, a date, or a time of ISO 8601.
    since: String,
    /// The end, written like `since`.
    until: String,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

/// Entries of the audit trail, newest first.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct AuditTrail {
    entries: Vec<AuditEntry>,
}

pub(super) async fn list_audit(
    context: Context,
    AuditList { search, since, until, limit, next }: AuditList,
) -> Result<Page<AuditTrail>, Failure> {
    let before = if next.is_empty() { Ok(0) } else { next.parse::<u64>() };
    let before = before.map_err(|_| Failure::at("next", "it is not `next` of an answer with this list"))?;
    let (since, until) = limits(&context, &since, &until)?;
    let only = (since > 0 || until > 0 || !search.is_empty()).then(|| AuditFilter {
        search,
        since,
        until,
        ..AuditFilter::default()
    });
    let request =
        ListAuditRequest { before: Some(before), only, limit: limit.0, ..ListAuditRequest::default() };
    let found = context.cluster().list_audit(request).await?.into_inner();
    // The first entry has the number 1.
    let next = Some(found.next).filter(|next| *next > 1 && found.entries.len() >= limit.0 as usize);
    let entries = found.entries.into_iter().map(Into::into).collect();
    Ok(Page { list: AuditTrail { entries }, next: next.map(|next| next.to_string()) })
}

/// Returns the session of a person, or the token of a program as if it were one. This counts as use of it.
pub(super) async fn session(context: Context, _: NoFields) -> Result<Session, Failure> {
    let mut sessions = context.console.cluster.session_of(&context.credential);
    Ok(sessions.get_session(GetSessionRequest {}).await?.into_inner().into())
}
