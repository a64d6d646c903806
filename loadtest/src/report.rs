//! `netguard-lab report`: how long the overview of 30 days takes beside one plain pass over the same events, and whether the
//! coordinator needs more memory for ten times as many events.

use crate::{
    bench::sensor::now,
    console::visitor::Visitor,
    figures::{Percentiles, finish, write_section},
    fleet::{Binaries, CommonArgs},
    made_up::{DAY, HOUR, attacks::Schedule, counts::Counts, past::Past, places, site::Site},
    memory::memory_mib,
    world::{World, in_world_with_hosts, tools},
};
use anyhow::Context;
use clap::Args;
use netguard_coordinator::history::events_of_segment;
use netguard_core::event::EventRecord;
use serde::Serialize;
use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Instant,
};

/// Factor by which the second history has more events.
const GROWTH: u32 = 10;
/// The aim for the overview at p99, in milliseconds.
const AIM_MS: f64 = 200.0;

/// Options of `netguard-lab report`.
#[derive(Debug, Clone, Args)]
#[command(mut_arg("log", |log| log.default_value("warn,openraft=error")))]
pub struct ReportArgs {
    /// Number of events in 30 days. A history with a tenth of them is measured first
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1_000..=20_000_000))]
    pub events: u32,
    /// Number of requests for the overview of each history
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..=2_000))]
    pub requests: u16,
    /// Directory of public samples, as other commands take it. This one reads none, since its history is made up
    #[arg(long)]
    pub data: Option<PathBuf>,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
struct Totals {
    decisions: u64,
    attackers: u64,
    packets: u64,
}

impl From<&Counts> for Totals {
    fn from(counts: &Counts) -> Self {
        Self { decisions: counts.decisions, attackers: counts.attackers(), packets: counts.packets }
    }
}

/// The figures for one history.
#[derive(Debug, Serialize)]
struct HistoryFigures {
    events: u32,
    made: Totals,
    reported: Totals,
    /// From the start of the coordinator until its report has all decisions.
    index_seconds: f64,
    overview_ms: Percentiles,
    /// Reading and counting all events from their files, once.
    plain_pass_ms: f64,
    /// The coordinator's memory after the requests, and at its peak.
    resident_mib: f64,
    peak_mib: f64,
}

/// All results. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Serialize)]
struct ReportFigures {
    /// Whether the counts are right. Times and memory depend on the machine, and do not count.
    ok: bool,
    histories: Vec<HistoryFigures>,
    /// For the larger history: the overview at p99 divided by the plain pass, and its peak memory divided by that for the smaller one.
    overview_to_plain_pass: Option<f64>,
    memory_growth: Option<f64>,
    problems: Vec<String>,
}

/// Measures both histories and prints the figures. The exit code is a failure if a count is wrong.
pub async fn run(args: &ReportArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let mut figures = ReportFigures::default();
    in_world_with_hosts(0, async |world| {
        for events in [args.events / GROWTH, args.events] {
            println!("{events} events in 30 days");
            match measure(world, &binaries, args, events).await {
                Ok(history) => figures.histories.push(history),
                Err(error) => {
                    figures.problems.push(format!("{events} events: {error:#}"));
                    world.keep_scratch();
                    break;
                }
            }
        }
        Ok(())
    })
    .await?;
    for HistoryFigures { events, made, reported, .. } in &figures.histories {
        if made != reported {
            figures
                .problems
                .push(format!("{events} events: the report has {reported:?} instead of {made:?}"));
        }
    }
    if let [small, large] = figures.histories.as_slice() {
        figures.overview_to_plain_pass = Some(large.overview_ms.p99 / large.plain_pass_ms);
        figures.memory_growth = Some(large.peak_mib / small.peak_mib);
    }
    figures.ok = figures.problems.is_empty();
    let table = table(&figures);
    println!("\n{table}");
    if let Some(path) = &args.write {
        write_section(path, "report", &format!("netguard-lab report --events {}", args.events), &table)?;
    }
    finish(&figures, &figures.problems, args.common.json)
}

async fn measure(
    world: &World,
    binaries: &Binaries,
    args: &ReportArgs,
    events: u32,
) -> anyhow::Result<HistoryFigures> {
    // The first hours are left out, so that no event leaves the period during the measurement.
    let (until, length) = (now(), DAY * 30 - HOUR * 3);
    let since = until.saturating_sub(length);
    let (mut schedule, mut past, mut played) = (Schedule::ending_at(until), Past::begin(since)?, 0_u32);
    // The time passes with the events, so that the last one is from now.
    let attacks = std::iter::repeat_with(|| {
        past.play(&schedule.ordinary(since.saturating_add(length / events * played)));
        let new = past.take_events();
        played = played.saturating_add(u32::try_from(new.len()).unwrap_or(u32::MAX));
        new
    });
    let mut made = Counts::default();
    let history = attacks.flatten().take(events as usize).inspect(|record| made.add(record));
    let mut site = Site::start(world, binaries, &args.common.log, &places::database(), history).await?;
    let reported = site.wait_for_report(made.decisions).await?;
    let index_seconds = site.started.elapsed().as_secs_f64();

    let visitor = Visitor::sign_in(&site.console, &site.coordinators.admin, "reader", "viewer").await?;
    let mut times = Vec::new();
    for _ in 0..args.requests {
        let began = Instant::now();
        let page = visitor.get("/ui/?range=30d").await?;
        times.push(began.elapsed().as_secs_f64() * 1e3);
        anyhow::ensure!(
            page.text().contains("Attackers over time"),
            "the overview has no chart: {}",
            page.problem()
        );
    }
    let pid = site.coordinators.pids().first().copied().context("the coordinator has ended")?;
    let (resident_mib, peak_mib) = (memory_mib(pid, "VmRSS")?, memory_mib(pid, "VmHWM")?);
    site.check()?;

    let began = Instant::now();
    let read = Totals::from(&count_files(&site.coordinators.data_dir(0).join("history"))?);
    let (plain_pass_ms, made) = (began.elapsed().as_secs_f64() * 1e3, Totals::from(&made));
    anyhow::ensure!(read == made, "the files of the history have {read:?} instead of {made:?}");
    Ok(HistoryFigures {
        events,
        made,
        reported: Totals {
            decisions: reported.decisions,
            attackers: reported.attackers,
            packets: reported.packets,
        },
        index_seconds,
        overview_ms: Percentiles::of(&times).context("no request was sent")?,
        plain_pass_ms,
        resident_mib,
        peak_mib,
    })
}

/// Counts the events in the files of a history. Only those that count are parsed.
fn count_files(history: &Path) -> anyhow::Result<Counts> {
    let mut counts = Counts::default();
    for file in fs::read_dir(history).with_context(|| format!("cannot read {}", history.display()))? {
        let path = file?.path();
        if path.extension().is_some_and(|extension| extension == "events") {
            for event in events_of_segment(&fs::read(path)?) {
                if matches!(event.event_type(), "decision" | "stopped") {
                    counts.add(&EventRecord::from_json(event.json())?);
                }
            }
        }
    }
    Ok(counts)
}

/// Renders a Markdown table for the terminal and for the docs.
fn table(figures: &ReportFigures) -> String {
    let mut table = format!(
        "| events | decisions | attackers | index complete | overview, p50 | p99 (aim: {AIM_MS:.0} ms) | one plain pass | \
         memory of the coordinator | at its peak |\n|---|---|---|---|---|---|---|---|---|"
    );
    for history in &figures.histories {
        let HistoryFigures {
            events,
            made,
            index_seconds,
            overview_ms,
            plain_pass_ms,
            resident_mib,
            peak_mib,
            ..
        } = history;
        table.push_str(&format!(
            "\n| {events} | {} | {} | {index_seconds:.1} s | {:.0} ms | {:.0} ms | {plain_pass_ms:.0} ms | {resident_mib:.0} MiB | \
             {peak_mib:.0} MiB |",
            made.decisions, made.attackers, overview_ms.p50, overview_ms.p99
        ));
    }
    if let Some((time, memory)) = figures.overview_to_plain_pass.zip(figures.memory_growth) {
        table.push_str(&format!(
            "\n\nAt p99 the overview takes {time:.3} times as long as the plain pass. For {GROWTH} times the events, the coordinator \
             needs {memory:.2} times the memory (aim: no more)."
        ));
    }
    table
}
