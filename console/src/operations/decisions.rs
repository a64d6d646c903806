//! Decisions and the allowlist.

use super::{
    Context, Failure,
    input::{Limit, Page, non_empty},
    report::period,
};
use http::StatusCode;
use netguard_proto::{
    json::{Allowlist, AllowlistCheck, Blocklist, ExplainedDecision, Explanation},
    v1::{
        self, AllowlistEntry, BlockRequest, CheckAllowlistRequest, ExplainRequest, ListAllowlistRequest,
        ListDecisionsRequest, UnblockRequest, preview_request::Change,
    },
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verb {
    Block,
    Throttle,
    Shield,
}

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Origin {
    Detector,
    Admin,
    Feed,
    Decoy,
    Import,
}

impl From<Verb> for v1::Verb {
    fn from(verb: Verb) -> Self {
        match verb {
            Verb::Block => Self::Block,
            Verb::Throttle => Self::Throttle,
            Verb::Shield => Self::Shield,
        }
    }
}

impl From<Origin> for v1::Origin {
    fn from(origin: Origin) -> Self {
        match origin {
            Origin::Detector => Self::Detector,
            Origin::Admin => Self::Admin,
            Origin::Feed => Self::Feed,
            Origin::Decoy => Self::Decoy,
            Origin::Import => Self::Import,
        }
    }
}

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Sort {
    Time,
    #[serde(rename = "-time")]
    TimeDescending,
    Target,
    #[serde(rename = "-target")]
    TargetDescending,
    Kind,
    #[serde(rename = "-kind")]
    KindDescending,
    End,
    #[serde(rename = "-end")]
    EndDescending,
    Packets,
    #[serde(rename = "-packets")]
    PacketsDescending,
}

impl Sort {
    /// Returns the order, and whether it is ascending.
    const fn order(self) -> (v1::DecisionOrder, bool) {
        let order = match self {
            Self::Time | Self::TimeDescending => v1::DecisionOrder::Unspecified,
            Self::Target | Self::TargetDescending => v1::DecisionOrder::Target,
            Self::Kind | Self::KindDescending => v1::DecisionOrder::Kind,
            Self::End | Self::EndDescending => v1::DecisionOrder::End,
            Self::Packets | Self::PacketsDescending => v1::DecisionOrder::Packets,
        };
        (order, matches!(self, Self::Time | Self::Target | Self::Kind | Self::End | Self::Packets))
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct DecisionList {
    /// List the decisions that were made since then, also those that have ended: a duration such as `7d`, a date, or a time of ISO 8601.
    since: String,
    /// The end of that period, written like `since`. By default now.
    until: String,
    /// Words that all occur in the decision. An address or prefix finds those that overlap it.
    search: String,
    /// What hosts do with the traffic.
    verb: Option<Verb>,
    /// Who or what decided.
    origin: Option<Origin>,
    /// A detection, such as `port_scan`.
    kind: String,
    /// A sensor whose evidence contributed.
    sensor: String,
    /// Leave out what is only simulated.
    enforced: bool,
    /// An address or prefix that the source overlaps.
    source: String,
    /// `guessing`, `scans`, `web`, `floods`, `other` or `manual`.
    category: String,
    /// The country of the source, such as `NL`.
    country: String,
    /// The number of the source's autonomous system.
    asn: Option<u32>,
    /// An attacked host.
    host: String,
    /// The attacked service, such as `ssh` or `tcp/8081`.
    service: String,
    /// Only simulated decisions, or only others.
    simulated: Option<bool>,
    /// Name imported lists in `lists`, and leave out their decisions. A period implies it, unless `origin` is given.
    group_lists: bool,
    /// Of the decisions about one source, list and count only the one that stops most.
    by_source: bool,
    /// The order, descending with `-`. By default `-time`.
    sort: Option<Sort>,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list(context: Context, query: DecisionList) -> Result<Page<Blocklist>, Failure> {
    let is_past = !(query.since.is_empty() && query.until.is_empty());
    let period = is_past.then(|| period(&context, &query.since, &query.until)).transpose()?;
    let (order, ascending) = query.sort.unwrap_or(Sort::TimeDescending).order();
    let only = v1::Selection {
        source: query.source,
        kind: query.kind.clone(),
        category: query.category,
        country: query.country.to_ascii_uppercase(),
        asn: query.asn.unwrap_or(0),
        host: query.host,
        service: query.service.to_ascii_lowercase(),
        simulated: query.simulated,
    };
    let request = ListDecisionsRequest {
        period,
        only: Some(only),
        order: order.into(),
        ascending,
        group_lists: query.group_lists,
        by_source: query.by_source,
        search: query.search,
        verb: query.verb.map_or(v1::Verb::Unspecified, Into::into).into(),
        origin: query.origin.map_or(v1::Origin::Unspecified, Into::into).into(),
        kind: query.kind,
        sensor: query.sensor,
        without_simulated: query.enforced,
        limit: query.limit.0,
        page: query.next,
        newest: true,
        with_total: true,
        ..ListDecisionsRequest::default()
    };
    let page = context.cluster().list_decisions(request).await?.into_inner();
    Ok(Page { next: non_empty(page.next_page.clone()), list: page.into() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DecisionId {
    /// The id of a decision: 32 hex digits.
    id: String,
}

pub(super) async fn get(
    context: Context,
    DecisionId { id }: DecisionId,
) -> Result<ExplainedDecision, Failure> {
    let unknown = || Failure::new(StatusCode::NOT_FOUND, "there is no decision with this id");
    // Other texts would explain an address or an account.
    if id.len() != 32 || !id.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Err(unknown());
    }
    let found = explain(context, What { what: id, with_all_hosts: false }).await?;
    found.decisions.into_iter().next().ok_or_else(unknown)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct What {
    /// An address or prefix, a service such as `tcp/10.0.0.1:80`, `account:alice`, `host:web-1`, or the id of a decision.
    what: String,
    /// List every host, also if there are more than 100. Otherwise `other_hosts` sums up most of them.
    #[serde(default)]
    with_all_hosts: bool,
}

pub(super) async fn explain(
    context: Context,
    What { what, with_all_hosts }: What,
) -> Result<Explanation, Failure> {
    let found = context
        .cluster()
        .explain(ExplainRequest { what: what.clone(), brief: !with_all_hosts })
        .await?
        .into_inner();
    Ok(Explanation::new(what, found))
}

/// Returns whether an explanation, as JSON, has a decision that blocks now.
pub(crate) fn is_blocked(explanation: &Value) -> bool {
    let blocks = |decision: &Value| {
        decision["verb"] == "block" && decision["active"] == true && decision["simulated"] == false
    };
    explanation["decisions"].as_array().into_iter().flatten().any(blocks)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Block {
    /// An address or prefix.
    prefix: String,
    /// For how long. 0: as long as the policy says.
    #[serde(default)]
    ttl_seconds: u64,
    /// Why, for the audit trail.
    #[serde(default)]
    reason: String,
    /// Only limit new connections.
    #[serde(default)]
    throttle: bool,
    /// Begin with a few hosts, even if the change is small.
    #[serde(default)]
    canary: bool,
    /// Close only `web`, `mail`, `ssh`, or the port with this number. Empty: all ports.
    #[serde(default)]
    ports: String,
}

pub(super) fn block(_: &Context, request: Block) -> Change {
    let Block { prefix, ttl_seconds, reason, throttle, canary, ports } = request;
    let verb = if throttle { v1::Verb::Throttle } else { v1::Verb::Block };
    Change::Block(BlockRequest {
        prefix,
        ttl_seconds,
        reason,
        verb: verb.into(),
        canary,
        ports,
        ..BlockRequest::default()
    })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Unblock {
    /// An address or prefix, within which all decisions end.
    prefix: String,
    /// End only the decisions about exactly this prefix.
    #[serde(default)]
    exact: bool,
    /// Why, for the audit trail.
    #[serde(default)]
    reason: String,
}

pub(super) fn unblock(_: &Context, Unblock { prefix, exact, reason }: Unblock) -> Change {
    Change::Unblock(UnblockRequest { what: prefix, exact, reason, ..UnblockRequest::default() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EndedDecision {
    /// The id of a decision: 32 hex digits.
    id: String,
    /// Why, for the audit trail.
    #[serde(default)]
    reason: String,
}

pub(super) fn end_decision(_: &Context, EndedDecision { id, reason }: EndedDecision) -> Change {
    Change::Unblock(UnblockRequest { what: id, reason, ..UnblockRequest::default() })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AllowlistPage {
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list_allowed(
    context: Context,
    AllowlistPage { limit, next }: AllowlistPage,
) -> Result<Page<Allowlist>, Failure> {
    let request = ListAllowlistRequest { limit: limit.0, page: next };
    let found = context.cluster().list_allowlist(request).await?.into_inner();
    let entries = found.entries.into_iter().map(Into::into).collect();
    Ok(Page { list: Allowlist { entries, revision: found.revision }, next: non_empty(found.next_page) })
}

pub(super) async fn check_allowed(
    context: Context,
    request: CheckAllowlistRequest,
) -> Result<AllowlistCheck, Failure> {
    let prefix = request.prefix.clone();
    let checked = context.cluster().check_allowlist(request).await?.into_inner();
    Ok(AllowlistCheck::new(prefix, checked))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Allow {
    /// An address or prefix.
    prefix: String,
    /// For how long. 0: until somebody removes it.
    #[serde(default)]
    ttl_seconds: u64,
    /// Why, for everybody who reads the list.
    #[serde(default)]
    reason: String,
    /// Accept a prefix with a large share of all addresses.
    #[serde(default)]
    wide: bool,
}

pub(super) fn allow(context: &Context, request: Allow) -> Change {
    let Allow { prefix, ttl_seconds, reason, wide } = request;
    let end = context.now().0.saturating_add(ttl_seconds.saturating_mul(1_000_000));
    let expires_at = if ttl_seconds == 0 { 0 } else { end };
    Change::AddAllowlist(AllowlistEntry { prefix, reason, expires_at, wide, ..AllowlistEntry::default() })
}
