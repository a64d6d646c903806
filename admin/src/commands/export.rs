//! `export`: prints the enforced decisions as a list for another program.

use crate::{
    Failure,
    args::VerbName,
    cluster::{Cluster, Retry},
    escape,
    lists::{self, ListFormat, Row},
    moment,
    output::{Format, Output},
};
use netguard_core::{decision::Ports, net::Prefix};
use netguard_proto::{
    json::Decision,
    v1::{ListDecisionsRequest, Verb},
};
use std::collections::HashMap;

/// Decisions per request.
const PAGE_SIZE: u32 = 10_000;

/// Prints all enforced decisions with one verb.
pub(super) async fn run(
    format: ListFormat,
    verb: VerbName,
    ports: Option<Ports>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let verb = match verb {
        VerbName::Block => Verb::Block,
        VerbName::Throttle => Verb::Throttle,
        VerbName::Shield => {
            return Err(Failure::usage(
                "flood filters (`shield`) protect services and name no source addresses: export `block` or `throttle`",
            ));
        }
    };
    let mut request = ListDecisionsRequest {
        verb: verb.into(),
        without_simulated: true,
        limit: PAGE_SIZE,
        ..ListDecisionsRequest::default()
    };
    let mut rows = Vec::new();
    loop {
        let page = cluster
            .call(Retry::Safe, async |mut client| client.list_decisions(request.clone()).await)
            .await?;
        let now = moment::cluster_now(cluster).await?;
        rows.extend(page.decisions.into_iter().map(Decision::from).flat_map(|decision| {
            let ttl_seconds = decision.expires_at_us.saturating_sub(now) / 1_000_000;
            let closed = decision.ports.and_then(|it| it.parse::<Ports>().ok());
            let is_wanted = ports
                .zip(closed)
                .is_none_or(|(wanted, closed)| wanted.numbers().iter().all(|port| closed.contains(*port)));
            let holes: Vec<Prefix> = decision.holes.iter().filter_map(|hole| hole.parse().ok()).collect();
            let source = decision.target.parse::<Prefix>().ok().filter(|_| ttl_seconds > 0 && is_wanted);
            source.into_iter().flat_map(move |source| source.without(&holes)).map(move |part| Row {
                target: part.to_string(),
                ttl_seconds,
                reason: decision.reason.clone(),
                origin: decision.origin.to_owned(),
            })
        }));
        if page.next_page.is_empty() || page.next_page == request.page {
            break;
        }
        request.page = page.next_page;
    }
    // A source may be blocked at several services. It is listed once, until its last block ends.
    let mut longest = HashMap::<String, u64>::new();
    for row in &rows {
        longest
            .entry(row.target.clone())
            .and_modify(|it| *it = row.ttl_seconds.max(*it))
            .or_insert(row.ttl_seconds);
    }
    rows.retain(|row| {
        longest.get(&row.target) == Some(&row.ttl_seconds) && longest.remove(&row.target).is_some()
    });
    if output.format != Format::Table {
        output.remark("--output has no effect on `export`: choose the format of the list with --format");
    }
    output.write(&escape::lines(&lists::write(format, &rows)))
}
