//! Measures response times of pages and lists while decisions are made, and the number of answers for each second of processor time.

use super::{
    decisions::keep_deciding,
    figures::{ConsoleFigures, Throughput},
    stage::Stage,
    visitor::Visitor,
};
use crate::{cpu_time::cpu_time_of_threads, figures::Percentiles};
use anyhow::ensure;
use std::time::Instant;
use tokio::task::JoinSet;

/// The requests, with their names in the figures.
const REQUESTS: [(&str, &str); 16] = [
    ("Now", "/ui/"),
    ("decisions", "/ui/decisions"),
    ("search by words", "/ui/decisions?q=ssh+refused"),
    ("search by network", "/ui/decisions?q=198.18.7.0/24"),
    ("explain", "/ui/explain?what=198.18.7.7"),
    ("preview of a block", "/ui/preview?act=block&what=198.18.7.0/24&ttl=4h"),
    ("ranking", "/ui/top"),
    ("events", "/ui/history"),
    ("traffic", "/ui/traffic"),
    ("hosts", "/ui/hosts"),
    ("audit", "/ui/audit"),
    ("alerts", "/ui/alerts"),
    ("allowlist", "/ui/allowlist"),
    ("policy", "/ui/policy"),
    ("people", "/ui/people"),
    ("account", "/ui/account"),
];
const LIST: &str = "/api/v1/decisions?limit=50";
/// Number of the first decision that is made meanwhile. Other measurements use the lower numbers.
const FIRST_DECISION: u32 = 2_000;
/// Number of requests with the same API token. The console accepts 600 a minute, so several tokens are used.
const REQUESTS_OF_TOKEN: usize = 500;
const TOKENS: usize = 6;
/// Number of simultaneous requests for pages, and for lists. For a session, the console makes up to 16 calls at a time, and the first page
/// needs seven.
const PARALLEL_PAGES: usize = 2;
const PARALLEL_LISTS: usize = 8;

pub(super) async fn measure(
    stage: &Stage<'_>,
    requests: u16,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let admin = &stage.fleet.admin;
    let visitor = Visitor::sign_in(&stage.console, admin, "busy", "operator").await?.compressed();
    let mut programs = Vec::new();
    for number in 0..TOKENS {
        let name = format!("list-{number}");
        let program = Visitor::program(&stage.console, admin, "busy", "viewer", &name).await?;
        programs.push(program.compressed());
    }
    let answers = async {
        for (name, path) in REQUESTS {
            figures.answers_ms.insert(name, time(&visitor, path, requests).await?);
        }
        if let Some(program) = programs.first() {
            figures.answers_ms.insert("list of 50 as JSON", time(program, LIST, requests.min(100)).await?);
        }
        anyhow::Ok(())
    };
    tokio::select! {
        measured = answers => measured?,
        ended = keep_deciding(admin, FIRST_DECISION) => {
            let Err(error) = ended;
            return Err(error);
        }
    }

    let pages = usize::from(requests) * 10;
    let now = hammer(stage, std::slice::from_ref(&visitor), "/ui/", pages, PARALLEL_PAGES).await?;
    let lists = (usize::from(requests) * 10).min((TOKENS - 1) * REQUESTS_OF_TOKEN);
    let programs = programs.get(1..).unwrap_or_default();
    let lists = hammer(stage, programs, LIST, lists, PARALLEL_LISTS).await?;
    figures.throughput = Some(Throughput { now_pages_per_core_s: now, lists_per_core_s: lists });
    Ok(())
}

/// Sends requests one after the other. Returns the response times in milliseconds.
async fn time(visitor: &Visitor, path: &str, requests: u16) -> anyhow::Result<Percentiles> {
    let mut times = Vec::new();
    for _ in 0..requests {
        let began = Instant::now();
        let answer = visitor.get(path).await?;
        times.push(began.elapsed().as_secs_f64() * 1e3);
        ensure!(answer.status == 200, "{path}: status {}: {}", answer.status, answer.text());
    }
    Percentiles::of(&times).ok_or_else(|| anyhow::anyhow!("no request was sent"))
}

/// Sends this number of requests, some at the same time. Returns the number of answers for each second of the console's processor time.
async fn hammer(
    stage: &Stage<'_>,
    visitors: &[Visitor],
    path: &'static str,
    requests: usize,
    parallel: usize,
) -> anyhow::Result<f64> {
    let used = || cpu_time_of_threads(stage.console.pid(), "");
    let before = used()?;
    let mut running = JoinSet::new();
    for visitor in visitors.iter().cycle().take(requests) {
        if running.len() >= parallel {
            check(running.join_next().await)?;
        }
        let visitor = visitor.clone();
        running.spawn(async move { visitor.get(path).await.map(|answer| answer.status) });
    }
    while !running.is_empty() {
        check(running.join_next().await)?;
    }
    let used = used()?.saturating_sub(before);
    ensure!(!used.is_zero(), "the kernel does not report the processor time of the console");
    Ok(f64::from(u32::try_from(requests)?) / used.as_secs_f64())
}

/// Fails if a request failed.
fn check(ended: Option<Result<anyhow::Result<u16>, tokio::task::JoinError>>) -> anyhow::Result<()> {
    let Some(status) = ended else { return Ok(()) };
    let status = status??;
    ensure!(status == 200, "status {status} under load");
    Ok(())
}
