//! `block`, `prolong`, `unblock` of one target, `undo`, and `blocklist`.

use super::{
    block_around, change,
    decision_table::{decisions_table, past_table},
    report::period,
    request::{new_request_id, parse_prefix},
};
use crate::{
    Failure,
    args::{BlocklistArgs, OriginName, VerbName},
    cluster::{Cluster, Retry},
    output::{Columns, Format, ListInParts, Output, View, limit_or_all},
};
use netguard_client::progress::Progress;
use netguard_core::decision::Ports;
use netguard_proto::{
    json::{Blocklist, Decision, WriteResult, format_prefix},
    v1::{
        BlockRequest, ForgetRequest, ListDecisionsRequest, Origin, ProlongRequest, Selection, UnblockRequest,
        UndoRequest, Verb, WriteResponse, preview_request::Change,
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
    pub(super) except_allowed: bool,
    pub(super) ports: Option<Ports>,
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
        ports: options.ports.map(|it| it.to_string()).unwrap_or_default(),
    };
    if options.except_allowed {
        return block_around::block(request, cluster, output).await;
    }
    change::make(Retry::Safe, Change::Block(request), cluster, output).await
}

pub(super) async fn forget(
    address: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    change::make(Retry::Safe, Change::Forget(ForgetRequest { address }), cluster, output).await
}

pub(super) async fn unblock(
    what: String,
    reason: String,
    exact: bool,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request =
        UnblockRequest { what, reason, exact, request_id: new_request_id()?, ..UnblockRequest::default() };
    change::make(Retry::Safe, Change::Unblock(request), cluster, output).await
}

pub(super) async fn prolong(
    what: String,
    ttl_seconds: u64,
    reason: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = ProlongRequest { what, ttl_seconds, reason, request_id: new_request_id()? };
    change::make(Retry::Safe, Change::Prolong(request), cluster, output).await
}

pub(super) async fn undo(
    number: Option<u64>,
    reason: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request =
        UndoRequest { number: number.unwrap_or(0), log_index: 0, reason, request_id: new_request_id()? };
    change::make(Retry::Safe, Change::Undo(request), cluster, output).await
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
            "nothing was imported for {target} with this reason, so there is nothing to unblock"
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

/// Returns the request for the first page of `blocklist`.
///
/// Errors: the prefix or the period is not valid.
async fn first_request(args: BlocklistArgs, cluster: &mut Cluster) -> Result<ListDecisionsRequest, Failure> {
    let verb = args.verb.map_or(Verb::Unspecified, |verb| match verb {
        VerbName::Block => Verb::Block,
        VerbName::Throttle => Verb::Throttle,
        VerbName::Shield => Verb::Shield,
    });
    let overlapping = args.prefix.as_deref().or(args.only.source.as_deref()).map(parse_prefix).transpose()?;
    let period =
        if args.since.is_some() { Some(period(args.since, args.until, cluster).await?) } else { None };
    let only = Selection::from(args.only);
    Ok(ListDecisionsRequest {
        overlapping,
        verb: verb.into(),
        origin: origin(args.origin).into(),
        search: args.search,
        sensor: args.sensor,
        linearizable: args.linearizable,
        newest: true,
        with_total: true,
        period,
        only: Some(only),
        ..ListDecisionsRequest::default()
    })
}

impl View for Blocklist {
    fn text(&self, now: u64) -> String {
        decisions_table(&mut Columns::default(), &self.decisions, now)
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

/// Shows the decisions that match, or their number.
pub(super) async fn list(
    args: BlocklistArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let (is_count, is_past, limit) = (args.count, args.since.is_some(), limit_or_all(args.limit));
    let request = first_request(args, cluster).await?;
    let list = if is_count {
        let list = fetch(request, 1, cluster).await?;
        output.show(&DecisionCount { count: list.total.unwrap_or_default() })?;
        list
    } else {
        let (mut parts, table) =
            (ListInParts::new("decisions"), if is_past { past_table } else { decisions_table });
        let list = read_pages(request, limit, cluster, |page, _| {
            let now = output.now();
            parts.add(&page, |columns| table(columns, &page, now), output)
        })
        .await?;
        parts.end(&list, output)?;
        list
    };
    if list.more && !is_count && !is_past && output.format == Format::Table {
        let total = list.total.unwrap_or_default();
        output.write(&format!("(there are {total} decisions: raise --limit to see more of them)"))?;
    }
    for note in &list.notes {
        output.remark(note);
    }
    if !list.lists.is_empty() {
        output.remark(
            "the entries of imported lists are left out: --origin import shows them, or --origin feed",
        );
    }
    if list.more && !is_count {
        let total = list.total.map(|total| format!(" of {total}")).unwrap_or_default();
        output.remark_cut(&format!("these are the newest {limit}{total} decisions; --limit 0 shows all"));
    }
    Ok(())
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

/// Reads up to `limit` decisions.
pub(super) async fn fetch(
    request: ListDecisionsRequest,
    limit: usize,
    cluster: &mut Cluster,
) -> Result<Blocklist, Failure> {
    let (mut decisions, progress) = (Vec::new(), Progress::start("reading"));
    let list = read_pages(request, limit, cluster, |page, total| {
        decisions.extend(page);
        progress.count(decisions.len() as u64, total.min(limit as u64), "decisions");
        Ok(())
    })
    .await?;
    Ok(Blocklist { decisions, ..list })
}

/// Passes up to `limit` decisions to `on_page`, each page with the number of all. Returns the other fields of the list.
async fn read_pages(
    mut request: ListDecisionsRequest,
    limit: usize,
    cluster: &mut Cluster,
    mut on_page: impl FnMut(Vec<Decision>, u64) -> Result<(), Failure>,
) -> Result<Blocklist, Failure> {
    let (mut list, mut missing) = (Blocklist::default(), limit);
    loop {
        if missing == 0 {
            return Ok(Blocklist { more: true, ..list });
        }
        request.limit = u32::try_from(missing).map_or(PAGE_SIZE, |missing| missing.min(PAGE_SIZE));
        let page = cluster
            .call(Retry::Safe, async |mut client| client.list_decisions(request.clone()).await)
            .await?;
        // A period such as the last week would move from page to page.
        request.period = request.period.and(page.period);
        let next_page = page.next_page.clone();
        let mut page = Blocklist::from(page);
        list.revision = page.revision;
        list.total = list.total.or(page.total);
        if request.page.is_empty() {
            (list.lists, list.notes) = (page.lists, page.notes);
        }
        // The first page has the number of all.
        request.with_total = false;
        page.decisions.truncate(missing);
        missing -= page.decisions.len();
        on_page(page.decisions, list.total.unwrap_or(0))?;
        if next_page.is_empty() || next_page == request.page {
            return Ok(list);
        }
        request.page = next_page;
    }
}
