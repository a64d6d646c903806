//! `netguard-lab outputs`: relays send events to real systems, during faults, and compared with rsyslog.

pub(crate) mod counterpart;
mod delivery;
pub mod emitter;
mod events;
mod faults;
mod figures;

use crate::{logs::CommonArgs, world::tools};
use clap::Args;
use counterpart::Kind;
use std::{path::PathBuf, process::ExitCode};

/// Options of `netguard-lab outputs`.
#[derive(Debug, Clone, Args)]
pub struct OutputsArgs {
    /// Send events to these systems, and check that all of them arrive: names as in `to` of an output, or `all`. Without this option,
    /// speed and memory are measured beside rsyslog
    #[arg(long, value_delimiter = ',')]
    pub to: Vec<String>,
    /// Kill relays and leaders, cut connections, and let the target fail meanwhile
    #[arg(long, requires = "to")]
    pub faults: bool,
    /// With --faults: the number of seeds, each of which has other faults
    #[arg(long, default_value_t = 10, requires = "faults")]
    pub seeds: u64,
    /// With --faults: the first seed
    #[arg(long, default_value_t = 1, requires = "faults")]
    pub seed: u64,
    /// Without --to: the number of events for comparisons
    #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(10_000..=1_000_000))]
    pub events: u64,
    /// Without --to: the number of events that wait at most
    #[arg(long, default_value_t = 10_000_000, value_parser = clap::value_parser!(u64).range(10_000..=100_000_000))]
    pub most: u64,
    /// Without --to: write the figures to the section that is marked for them in this file, such as docs/benchmarks.md
    #[arg(long)]
    pub write: Option<PathBuf>,
    /// Directory of the systems, as scripts/peers/relay.sh unpacks them
    #[arg(long, default_value = counterpart::DIRECTORY)]
    pub tools: PathBuf,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Runs the command. The exit code is a failure if an event is lost, or memory grows with the waiting events.
pub async fn run(args: &OutputsArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    tools::require(tools::WEBSITE, false)?;
    if args.to.is_empty() {
        return figures::run(args).await;
    }
    let kinds = Kind::named(&args.to)?;
    if args.faults {
        return faults::run(args, &kinds).await;
    }
    delivery::run(args, &kinds).await
}
