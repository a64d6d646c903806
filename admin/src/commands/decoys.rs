//! `decoys`: listeners, sessions and rankings.

mod view;

use super::{agents, change};
use crate::{
    Failure,
    args::{DecoyCommand, PortArgs, SessionArgs},
    cluster::{Cluster, Retry},
    output::Output,
};
use netguard_proto::{
    json::{DecoySessions, DecoySummary, Decoys},
    report,
    v1::{self, ListDecoySessionsRequest as Query, preview_request::Change},
};
use view::Overview;

/// The period of the overview, and the rows of each of its lists.
const OVERVIEW_DAYS: u64 = 7;
const OVERVIEW_ROWS: u32 = 5;

pub(super) async fn execute(
    command: Option<DecoyCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(DecoyCommand::List) {
        DecoyCommand::List => overview(String::new(), cluster, output).await,
        DecoyCommand::Show { name } => overview(name, cluster, output).await,
        DecoyCommand::Sessions { id, only } => {
            let query = Query { id: id.unwrap_or_default(), limit: only.limit, ..query(only, output.now())? };
            let found = DecoySessions::from(fetch(&query, cluster, output).await?);
            let remedy = "raise --limit, or select with --source, --since and --until";
            match found.sessions.first() {
                Some(session) if !query.id.is_empty() => output.show(session),
                _ => output.show_list(&found, (found.sessions.len() as u64) < found.total, remedy),
            }
        }
        DecoyCommand::Top(only) => {
            let query = Query { top: only.limit, ..query(only, output.now())? };
            let found = fetch(&query, cluster, output).await?;
            output.show(&DecoySummary::from(found))
        }
        DecoyCommand::Open(port) => change::make(Retry::Safe, set_port(port, true), cluster, output).await,
        DecoyCommand::Close(port) => change::make(Retry::Safe, set_port(port, false), cluster, output).await,
        DecoyCommand::Revoke { name, reason } => agents::revoke("decoy", name, reason, cluster, output).await,
    }
}

fn set_port(PortArgs { name, protocol, port }: PortArgs, open: bool) -> Change {
    let port = Some(v1::RequestedPort { protocol, port: port.into(), open });
    Change::SetDecoyPort(v1::SetDecoyPortRequest { name, port })
}

fn query(only: SessionArgs, now: u64) -> Result<Query, Failure> {
    let period = only.since.map(|since| report::period(Some(since), only.until, now));
    let (source, decoy) = (only.source.unwrap_or_default(), only.decoy.unwrap_or_default());
    Ok(Query { period: period.transpose().map_err(Failure::usage)?, source, decoy, ..Query::default() })
}

async fn fetch(
    query: &Query,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<v1::ListDecoySessionsResponse, Failure> {
    let found =
        cluster.call(Retry::Safe, async |mut client| client.list_decoy_sessions(query.clone()).await).await?;
    found.notes.iter().for_each(|note| output.remark(note));
    Ok(found)
}

async fn overview(name: String, cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    let request = v1::ListDecoysRequest { name };
    let list =
        cluster.call(Retry::Safe, async |mut client| client.list_decoys(request.clone()).await).await?;
    let period = Some(v1::Period { seconds: OVERVIEW_DAYS * 86_400, ..v1::Period::default() });
    let (limit, top) = (OVERVIEW_ROWS, OVERVIEW_ROWS);
    let query = Query { decoy: request.name, period, limit, top, ..Query::default() };
    let found = fetch(&query, cluster, output).await?;
    let (decoys, sessions) = (Decoys::from(list).decoys, DecoySessions::from(found.clone()).sessions);
    output.show(&Overview { decoys, days: OVERVIEW_DAYS, sessions, summary: found.into() })
}
