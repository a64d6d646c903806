//! `netguard-lab bench`: benchmarks of single components.

mod coordinator;
pub mod drop;
pub mod engine;
mod host;
mod past;
pub(crate) mod sensor;
mod single_host;
mod wide;
mod year;

use crate::world::become_root;
use clap::{Args, Subcommand};
use std::process::ExitCode;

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
    /// Measure the processor time for a packet of a blocked source and of an innocent one, with nftables, the
    /// eBPF program and CrowdSec's firewall bouncer.
    Drop(drop::DropArgs),
    /// Measure what a web server pays for NetGuard, fail2ban and CrowdSec, at rest and under load.
    Host(host::HostArgs),
    /// Measure whether the memory of a coordinator levels off during days with short blocks.
    Coordinator(coordinator::CoordinatorArgs),
    /// Time every command and every page of the console at two sizes, and print how each grows.
    Wide(wide::WideArgs),
    /// Measure start and memory of a host that imports the same list again and again.
    Past(past::PastArgs),
    /// Measure start and memory of a coordinator during a simulated year of hourly imports and detections.
    Year(year::YearArgs),
}

/// Runs a benchmark and prints its figures.
///
/// Errors: the measurement failed.
pub fn run(args: &BenchArgs) -> anyhow::Result<ExitCode> {
    match &args.benchmark {
        Benchmark::Engine(args) => engine::run(args),
        Benchmark::Coordinator(args) => Ok(coordinator::run(args)),
        Benchmark::Drop(args) => drop::run(args),
        Benchmark::Host(args) => as_root(host::run(args)),
        Benchmark::Wide(args) => as_root(wide::run(args)),
        Benchmark::Past(args) => as_root(past::run(args)),
        Benchmark::Year(args) => Ok(year::run(args)),
    }
}

fn as_root(benchmark: impl Future<Output = anyhow::Result<ExitCode>>) -> anyhow::Result<ExitCode> {
    become_root()?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(benchmark)
}
