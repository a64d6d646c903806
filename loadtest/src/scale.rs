//! `netguard-lab fleet`: three real coordinators and four real hosts beside thousands of simulated ones.
//!
//! Invariants: every wait has a limit, and the result depends on behaviour only. A slow machine changes the figures.

mod attack;
mod checks;
mod decisions;
mod figures;
mod floor;
mod histories;
mod protocol;
mod records;
mod scenario;
mod setup;
pub mod simulator;
mod site;

use crate::{
    figures::{finish, round},
    fleet::{Binaries, CommonArgs, coordinators::agents_address},
    world::{HOSTS, World, in_created_world, tools},
};
use clap::{Args, ValueEnum, value_parser};
use std::{path::PathBuf, process::ExitCode, time::Duration};

/// The number of decisions that a ledger holds.
const MAX_DECISIONS: u32 = 200_000;
/// With one table of connections for the machine, each real responder would scan those of all simulated agents.
const TCP_BUCKETS: u32 = 16_384;

/// Options of `netguard-lab fleet`.
#[derive(Debug, Clone, Args)]
pub struct FleetArgs {
    /// Number of simulated hosts, each with a sensor and a responder. Four real hosts run beside them.
    #[arg(long, default_value_t = 100, value_parser = value_parser!(u32).range(1..=15_000))]
    hosts: u32,
    /// Duration of the load.
    #[arg(long, default_value_t = 30, value_parser = value_parser!(u32).range(1..=3_600))]
    seconds: u32,
    /// Blocks a second, by an admin.
    #[arg(long, default_value_t = 1.0, value_parser = parse_rate)]
    decision_rate: f64,
    /// Evidence records a second, of all hosts together [default: one for each host]
    #[arg(long, value_parser = parse_rate)]
    record_rate: Option<f64>,
    /// Number of decisions to import before the simulated hosts connect.
    #[arg(long, default_value_t = 0)]
    preload: u32,
    /// The attack that has to be found.
    #[arg(long, value_enum, default_value_t = Attack::Sweep)]
    attack: Attack,
    /// The coordinators to kill halfway and to start again.
    #[arg(long, value_enum, default_value_t = Kill::None)]
    kill: Kill,
    /// After the load, add a feed of about this size, which all sensors have to fetch.
    #[arg(long, value_name = "KIB", value_parser = value_parser!(u32).range(1..=16_384))]
    content: Option<u32>,
    /// Before the load, measure the idle fleet for this time, and then single decisions for half of it.
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u32).range(1..=600))]
    idle_seconds: u32,
    /// The `memory_limit` of each coordinator, which its peak must not exceed. The default is the chart's.
    #[arg(long, value_name = "MIB", default_value_t = 1_024, value_parser = value_parser!(u32).range(64..=65_536))]
    memory_limit: u32,
    /// Longest wait for one condition, such as that all agents are connected.
    #[arg(long, value_name = "SECONDS", default_value_t = 180)]
    patience: u32,
    /// Seed of the schedule of the evidence.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Keep the enrolled cluster in this directory, for runs with the same number of hosts within six hours.
    #[arg(long, value_name = "DIR")]
    cache: Option<PathBuf>,
    /// Keep the logs and data of all processes, even if nothing fails.
    #[arg(long)]
    keep_logs: bool,
    /// Keep the fleet running for this time at the end, and print how to use netguard-admin with it.
    #[arg(long, value_name = "SECONDS")]
    stay: Option<u32>,
    /// Accepted as by the other commands. This one generates all its load and reads no samples.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Attack {
    /// One probe on each of 200 hosts. The first 20 are dated back by up to 50 minutes, so that no sensor repeats them.
    Sweep,
    /// One guessed password from each of 200 addresses of a /24.
    Spray,
    None,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Kill {
    Leader,
    /// The coordinator that judges the attacker.
    Owner,
    All,
    None,
}

fn parse_rate(text: &str) -> Result<f64, &'static str> {
    text.parse().ok().filter(|rate| (0.0..=1e6).contains(rate)).ok_or("expected a number from 0 to 1000000")
}

/// Runs the fleet and prints its figures. The exit code is a failure if a check fails.
pub async fn run(args: &FleetArgs) -> anyhow::Result<ExitCode> {
    let decisions = args.decision_rate * f64::from(args.seconds) + f64::from(args.preload);
    anyhow::ensure!(
        decisions <= f64::from(MAX_DECISIONS),
        "a cluster holds {MAX_DECISIONS} decisions: lower --preload, --decision-rate or --seconds"
    );
    tools::require(tools::WORLD, false)?;
    let limit = format!("{}MiB", args.memory_limit);
    eprintln!("changed settings: memory_limit {limit}; in the policy, mode enforce and no canaries");
    // Earlier releases ignore an unknown variable, but refuse an unknown setting.
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?
        .with_coordinator_variable("NETGUARD_MEMORY_LIMIT", limit);
    let create = || World::create_with(HOSTS, Some(TCP_BUCKETS));
    in_created_world(create, async |world| {
        let floor_cpu_ms = round(floor::cpu_ms(args.hosts)?);
        let mut figures = figures::Figures { hosts: args.hosts, floor_cpu_ms, ..Default::default() };
        let mut site = setup::start(world, &binaries, args, &mut figures).await?;
        if let Err(error) = scenario::run(&mut site, &mut figures).await {
            figures.failed.push(format!("{error:#}"));
        }
        figures.ok = figures.failed.is_empty();
        if args.keep_logs || !figures.ok {
            world.keep_scratch();
        }
        if !args.common.json {
            println!("{}", serde_norway::to_string(&figures)?);
        }
        let code = finish(&figures, &figures.failed, args.common.json)?;
        if let Some(seconds) = args.stay {
            eprintln!(
                "for {seconds} s, as root: ip netns exec {} {} --server {} --identity {} status",
                world.control.name(),
                binaries.path("netguard-admin")?,
                world.coordinators.iter().map(agents_address).collect::<Vec<_>>().join(","),
                world.scratch().join("owner").display()
            );
            tokio::time::sleep(Duration::from_secs(seconds.into())).await;
        }
        Ok(code)
    })
    .await
}
