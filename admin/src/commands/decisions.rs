//! `block`, `unblock` of one target, and `blocklist`.

use super::{
    change,
    decision_table::decisions_table,
    request::{new_request_id, parse_prefix},
};
use crate::{
    Failure,
    args::{OriginName, VerbName},
    cluster::{Cluster, Retry},
    output::{Output, View},
};
use netguard_proto::{
    json::{Blocklist, WriteResult, format_prefix},
    v1::{
        BlockRequest, ListDecisionsRequest, Origin, UnblockRequest, Verb, WriteResponse,
        preview_request::Change,
    },
};
use serde::Serialize;
use tonic::{Code, Response};

/// Decisions per request: a page of them is far below the maximum message size.
const PAGE_SIZE: u32 = 1_000;

/// The options of `block`.
#[derive(Debug)]
pub(super) struct BlockOptions {
    pub(super) prefix: String,
    pub(super) ttl: Option<u64>,
    pub(super) reason: String,
    pub(super) throttle: bool,
    pub(super) canary: bool,
}

pub(super) async fn block(
    options: BlockOptions,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    parse_prefix(&options.prefix)?;
    let request = BlockRequest {
        prefix: options.prefix,
        ttl_seconds: options.ttl.unwrap_or(0),
        reason: options.reason,
        verb: if options.throttle { Verb::Throttle } else { Verb::Block }.into(),
        traceparent: String::new(),
        request_id: new_request_id()?,
        canary: options.canary,
    };
    change::make(Retry::Safe, Change::Block(request), cluster, output).await
}

pub(super) async fn unblock(
    target: String,
    reason: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request =
        UnblockRequest { what: target, reason, request_id: new_request_id()?, ..UnblockRequest::default() };
    change::make(Retry::Safe, Change::Unblock(request), cluster, output).await
}

/// Lifts the decision that a request names by its id. It is no error if it has ended already.
pub(super) async fn lift(request: UnblockRequest, cluster: &mut Cluster) -> Result<WriteResponse, Failure> {
    let request = UnblockRequest { request_id: new_request_id()?, ..request };
    let written = cluster.call(Retry::Safe, async |mut client| match client.unblock(request.clone()).await {
        Err(status) if status.code() == Code::NotFound => Ok(Response::new(WriteResponse::default())),
        answer => answer,
    });
    written.await
}

/// Ends what was imported for one target with the first of the reasons `only` that exists. The target stays blocked
/// while there are other reasons.
pub(super) async fn unblock_imported(
    target: &str,
    reason: String,
    only: &[String],
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let requested = parse_prefix(target)?;
    let target = format_prefix(&requested);
    let request = ListDecisionsRequest {
        overlapping: Some(requested),
        without_simulated: true,
        linearizable: true,
        ..ListDecisionsRequest::default()
    };
    let mut decisions = fetch(request, usize::MAX, cluster).await?.decisions;
    decisions.retain(|decision| decision.target == target);
    let is_there = |only: &&String| decisions.iter().any(|decision| decision.is_imported_for(only));
    let Some(only) = only.iter().find(is_there) else {
        output.remark(&format!(
            "nothing was imported for {target} with this reason, so there is nothing to lift"
        ));
        return Ok(());
    };
    // The same source may be both throttled and blocked.
    for decision in decisions.iter().filter(|decision| decision.is_imported_for(only)) {
        let request = UnblockRequest {
            what: decision.id.clone(),
            reason: reason.clone(),
            imported_for: Some(only.clone()),
            ..UnblockRequest::default()
        };
        output.show(&WriteResult::lifting(lift(request, cluster).await?))?;
    }
    Ok(())
}

/// The filters of `blocklist`.
#[derive(Debug)]
pub(super) struct BlocklistFilter {
    pub(super) prefix: Option<String>,
    pub(super) verb: Option<VerbName>,
    pub(super) origin: Option<OriginName>,
    pub(super) enforced: bool,
    pub(super) search: String,
    pub(super) kind: String,
    pub(super) sensor: String,
}

impl BlocklistFilter {
    /// Returns the request for the first page.
    ///
    /// Errors: the prefix is not valid.
    pub(super) fn request(self, linearizable: bool) -> Result<ListDecisionsRequest, Failure> {
        let verb = self.verb.map_or(Verb::Unspecified, |verb| match verb {
            VerbName::Block => Verb::Block,
            VerbName::Throttle => Verb::Throttle,
            VerbName::Shield => Verb::Shield,
        });
        Ok(ListDecisionsRequest {
            overlapping: self.prefix.as_deref().map(parse_prefix).transpose()?,
            verb: verb.into(),
            origin: origin(self.origin).into(),
            without_simulated: self.enforced,
            search: self.search,
            kind: self.kind,
            sensor: self.sensor,
            linearizable,
            with_total: true,
            ..ListDecisionsRequest::default()
        })
    }
}

impl View for Blocklist {
    fn text(&self, now: u64) -> String {
        let more = match self.total {
            _ if !self.more => String::new(),
            Some(total) => format!("\n(there are {total} decisions: raise --limit to see more of them)"),
            None => "\n(there are more decisions: raise --limit to see them)".to_owned(),
        };
        format!("{}{more}", decisions_table(&self.decisions, now))
    }
}

/// The number of decisions that match.
#[derive(Debug, Serialize)]
struct DecisionCount {
    count: u64,
}

impl View for DecisionCount {
    fn text(&self, _: u64) -> String {
        self.count.to_string()
    }
}

pub(super) async fn list(
    request: ListDecisionsRequest,
    limit: usize,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    output.show(&fetch(request, limit, cluster).await?)
}

/// Shows how many decisions match.
///
/// Errors: the coordinator is too old to filter and count them.
pub(super) async fn count(
    request: ListDecisionsRequest,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = ListDecisionsRequest { limit: 1, ..request };
    let page =
        cluster.call(Retry::Safe, async |mut client| client.list_decisions(request.clone()).await).await?;
    output.show(&DecisionCount { count: page.total.ok_or_else(too_old)? })
}

/// Returns the error for a coordinator that ignores what it does not know.
fn too_old() -> Failure {
    Failure::Refused("the coordinator is too old to search or count decisions: upgrade it".to_owned())
}

pub(super) fn origin(name: Option<OriginName>) -> Origin {
    name.map_or(Origin::Unspecified, |name| match name {
        OriginName::Detector => Origin::Detector,
        OriginName::Admin => Origin::Admin,
        OriginName::Feed => Origin::Feed,
        OriginName::Decoy => Origin::Decoy,
        OriginName::Import => Origin::Import,
    })
}

/// Reads up to `limit` decisions, page by page.
pub(super) async fn fetch(
    mut request: ListDecisionsRequest,
    limit: usize,
    cluster: &mut Cluster,
) -> Result<Blocklist, Failure> {
    let mut list = Blocklist::default();
    loop {
        let missing = limit.saturating_sub(list.decisions.len());
        if missing == 0 {
            list.more = true;
            break;
        }
        request.limit = u32::try_from(missing).map_or(PAGE_SIZE, |missing| missing.min(PAGE_SIZE));
        let page = cluster
            .call(Retry::Safe, async |mut client| client.list_decisions(request.clone()).await)
            .await?;
        let is_searched =
            !(request.search.is_empty() && request.kind.is_empty() && request.sensor.is_empty());
        if is_searched && request.with_total && page.total.is_none() {
            return Err(too_old());
        }
        let next_page = page.next_page.clone();
        let page = Blocklist::from(page);
        list.revision = page.revision;
        list.total = list.total.or(page.total);
        // The first page has the number of all.
        request.with_total = false;
        list.decisions.extend(page.decisions.into_iter().take(missing));
        if next_page.is_empty() || next_page == request.page {
            break;
        }
        request.page = next_page;
    }
    Ok(list)
}
