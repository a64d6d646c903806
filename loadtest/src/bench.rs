//! `netguard-lab bench`: benchmarks of single components.

pub mod capture;
mod coordinator;
pub mod drop;
pub mod engine;
pub mod forward_auth;
mod host;
pub mod judge;
pub(crate) mod sensor;

use crate::{
    figures::{conclude, write_section},
    world::become_root,
};
use clap::{Args, Subcommand};
use serde::Serialize;
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

#[derive(Debug, Clone, Args)]
pub struct BenchArgs {
    #[command(subcommand)]
    pub benchmark: Benchmark,
}

#[derive(Debug, Clone, Subcommand)]
pub enum Benchmark {
    /// Measure how many packets per second the sensor's engine processes from memory on one core, compared
    /// with the minimal work for each packet.
    Engine(engine::EngineArgs),
    /// Measure live capture over a veth pair: lost frames, and the time per frame compared with a minimal
    /// reader.
    Capture(capture::CaptureArgs),
    /// Measure the processor time for a packet of a blocked source and of an innocent one, with nftables, the
    /// eBPF program and CrowdSec's firewall bouncer.
    Drop(drop::DropArgs),
    /// Measure what a web server pays for NetGuard, fail2ban and CrowdSec, at rest and under load.
    Host(host::HostArgs),
    /// Measure whether the memory of a coordinator levels off during days with short blocks.
    Coordinator(coordinator::CoordinatorArgs),
    /// Measure how many records per second one judge processes on one core.
    Judge {
        /// Number of records in each workload.
        #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
        records: u64,
        /// Print the result as one JSON object on the last line.
        #[arg(long)]
        json: bool,
        /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
        #[arg(long)]
        write: Option<PathBuf>,
    },
    /// Read a log beside the capture of another benchmark, in a separate process.
    #[command(hide = true)]
    LogNeighbour(capture::LogNeighbourArgs),
    /// Measure how long a reverse proxy waits for the answer of forward authentication while decisions
    /// change.
    Gate {
        /// Number of blocked sources. May be given several times.
        #[arg(long, default_values_t = [100_000, 1_000_000])]
        entries: Vec<usize>,
        /// Number of requests for each method of access.
        #[arg(long, default_value_t = 20_000)]
        requests: usize,
        /// Print the result as one JSON object on the last line.
        #[arg(long)]
        json: bool,
        /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
        #[arg(long)]
        write: Option<PathBuf>,
    },
}

#[derive(Serialize)]
struct JudgeResult {
    judge: Vec<judge::JudgeFigures>,
}

#[derive(Serialize)]
struct ForwardAuthResult {
    gate: Vec<forward_auth::ForwardAuthFigures>,
}

/// Runs a benchmark and prints its figures.
///
/// Errors: the measurement failed.
pub fn run(args: &BenchArgs) -> anyhow::Result<ExitCode> {
    match &args.benchmark {
        Benchmark::Engine(args) => engine::run(args),
        Benchmark::Capture(args) => capture::run(args),
        Benchmark::Coordinator(args) => Ok(coordinator::run(args)),
        Benchmark::Drop(args) => drop::run(args),
        Benchmark::Host(args) => {
            become_root()?;
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(host::run(args))
        }
        Benchmark::LogNeighbour(args) => {
            capture::run_log_neighbour(args)?;
            Ok(ExitCode::SUCCESS)
        }
        Benchmark::Judge { records, json, write } => run_judge(*records, *json, write.as_deref()),
        Benchmark::Gate { entries, requests, json, write } => {
            let figures = forward_auth::run(entries, *requests)?;
            let table = forward_auth::table(&figures);
            println!("{table}");
            if let Some(path) = write {
                let entry_options: String =
                    entries.iter().map(|entries| format!(" --entries {entries}")).collect();
                let command = format!("netguard-lab bench gate{entry_options} --requests {requests}");
                write_section(path, "gate", &command, &table)?;
            }
            let targets_met =
                figures.iter().all(|figure| figure.target_us().is_none_or(|target| figure.p99_us <= target));
            note_aims(targets_met);
            // A wrong answer has ended the run with an error.
            conclude(&ForwardAuthResult { gate: figures }, true, *json)
        }
    }
}

/// Says that an aim for speed was missed. That depends on the machine, so exit codes report only behaviour.
fn note_aims(are_met: bool) {
    if !are_met {
        eprintln!("an aim for speed is missed on this machine");
    }
}

fn run_judge(records: u64, json: bool, write: Option<&Path>) -> anyhow::Result<ExitCode> {
    let figures = judge::run(records);
    let table = judge::table(&figures);
    println!("{table}");
    if let Some(path) = write {
        write_section(path, "judge", &format!("netguard-lab bench judge --records {records}"), &table)?;
    }
    conclude(&JudgeResult { judge: figures }, true, json)
}
