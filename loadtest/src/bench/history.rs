//! Measures the history of events: the time that one event takes on a coordinator, and how fast and with how much
//! memory a reader catches up, also with ten times as many events.

use crate::{
    figures::{conclude, write_section},
    memory::memory_mib,
};
use anyhow::{Context as _, ensure};
use clap::Args;
use netguard_coordinator::{
    app::{self, Running},
    testing::{create_cluster, local_config},
};
use netguard_daemon::{config::HumanSize, drain::Drain};
use serde::Serialize;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};
use tokio_stream::StreamExt as _;

/// Number of events that are emitted at once. The history can hold three times as many in memory while the disk is
/// busy.
const BURST: u64 = 10_000;
/// Factor by which the second measurement has more events.
const GROWTH: u64 = 10;
/// Maximum time in microseconds that adding an event may take.
const TARGET_MICROSECONDS: f64 = 10.0;
/// Maximum factor by which memory may grow if there are ten times as many events to read.
const TARGET_MEMORY: f64 = 1.25;
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Args)]
pub struct HistoryArgs {
    /// Number of events in the first measurement. The second has ten times as many.
    #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(BURST..=100_000_000))]
    events: u64,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    write: Option<PathBuf>,
}

/// The figures for a history with this number of events.
#[derive(Debug, Clone, Serialize)]
pub struct HistoryFigures {
    pub events: u64,
    /// Microseconds for adding an event.
    pub emit_microseconds: f64,
    pub written_per_second: f64,
    pub bytes_per_event: f64,
    pub read_per_second: f64,
    /// Peak memory of the coordinator and its reader, in this process.
    pub peak_mib: f64,
}

#[derive(Serialize)]
struct HistoryResult {
    history: Vec<HistoryFigures>,
}

/// Runs the benchmark.
pub(super) fn run(args: &HistoryArgs) -> anyhow::Result<ExitCode> {
    netguard_daemon::crypto::install();
    let figures = tokio::runtime::Runtime::new()?.block_on(measure_both(args.events))?;
    let table = table(&figures);
    println!("{table}");
    if let Some(path) = &args.write {
        let command = format!("netguard-lab bench history --events {}", args.events);
        write_section(path, "history", &command, &table)?;
    }
    let [small, large] = &figures;
    crate::bench::note_aims(large.emit_microseconds <= TARGET_MICROSECONDS);
    let is_met = large.peak_mib <= small.peak_mib * TARGET_MEMORY;
    conclude(&HistoryResult { history: figures.to_vec() }, is_met, args.json)
}

fn table(figures: &[HistoryFigures]) -> String {
    let mut table = String::from(
        "| events | cost of emitting one | written per second | bytes on disk | read per second | peak memory |\n|---|---|---|---|---|---|",
    );
    for figure in figures {
        table.push_str(&format!(
            "\n| {} | {:.1} µs | {:.0} | {:.0} | {:.0} | {:.0} MiB |",
            figure.events,
            figure.emit_microseconds,
            figure.written_per_second,
            figure.bytes_per_event,
            figure.read_per_second,
            figure.peak_mib
        ));
    }
    table
}

async fn measure_both(events: u64) -> anyhow::Result<[HistoryFigures; 2]> {
    let directory = tempfile::tempdir()?;
    let drain = Drain::new();
    let running = start(directory.path(), &drain).await?;
    let history = directory.path().join("data/history");
    let small = measure(&running, &history, events).await?;
    let large = measure(&running, &history, events * GROWTH).await?;
    drain.start();
    running.finished().await?;
    Ok([small, large])
}

async fn start(directory: &Path, drain: &Drain) -> anyhow::Result<Running> {
    create_cluster(directory)?;
    let mut config = local_config(&directory.join("data"));
    // No event may be deleted before the end.
    config.history.max_size = HumanSize(1 << 40);
    let running = app::run(config, drain.clone()).await?;
    tokio::time::timeout(TIMEOUT, running.readiness.ready()).await.context("there is no leader")?;
    Ok(running)
}

/// Emits events as fast as the disk can write them. Then a reader that was connected before the first event
/// receives all of them.
async fn measure(running: &Running, history: &Path, events: u64) -> anyhow::Result<HistoryFigures> {
    let hub = running.pipeline.events();
    hub.flush().await;
    let mut unread = hub.subscribe(None);
    let (size_before, began) = (size_of(history)?, Instant::now());
    let (mut emitted, mut emitting) = (0, Duration::ZERO);
    while emitted < events {
        let (burst, end) = (Instant::now(), events.min(emitted + BURST));
        for number in emitted..end {
            let losses = BTreeMap::from([("capture.kernel".to_owned(), number)]);
            hub.emit_loss(&format!("web-{}", number % 1_000), &losses, "");
        }
        emitted = end;
        emitting += burst.elapsed();
        hub.flush().await;
    }
    let written = began.elapsed();
    let size = size_of(history)?.saturating_sub(size_before);

    let (began, mut read) = (Instant::now(), 0);
    while read < events {
        let watched = tokio::time::timeout(TIMEOUT, unread.next()).await?.context("the stream has ended")?;
        match watched.event.event_type() {
            "loss" => read += 1,
            "lost" => anyhow::bail!("{}", watched.event.describe()),
            _ => {}
        }
    }
    let reading = began.elapsed();
    ensure!(size > 0, "nothing was written to {}", history.display());
    let count = events as f64;
    Ok(HistoryFigures {
        events,
        emit_microseconds: emitting.as_secs_f64() * 1e6 / count,
        written_per_second: count / written.as_secs_f64(),
        bytes_per_event: size as f64 / count,
        read_per_second: count / reading.as_secs_f64(),
        peak_mib: memory_mib(std::process::id(), "VmHWM")?,
    })
}

/// Returns the size of all files in a directory, in bytes.
fn size_of(directory: &Path) -> anyhow::Result<u64> {
    let mut size = 0;
    for entry in fs::read_dir(directory)? {
        size += entry?.metadata()?.len();
    }
    Ok(size)
}
