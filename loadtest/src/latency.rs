//! `netguard-lab latency`: measures how fast a decision is enforced on every host, and how fast a killed
//! leader is replaced.

pub(crate) mod commit;
mod failover;
mod report;
mod threshold;

use crate::{
    figures::finish,
    fleet::{Binaries, CommonArgs, Fleet},
    world::{benchmark_address, in_world, tools},
};
use clap::Args;
use netguard_proto::v1;
use std::{path::PathBuf, process::ExitCode, time::Duration};

/// Options of `netguard-lab latency`.
#[derive(Debug, Clone, Args)]
#[command(mut_arg("log", |log| log.default_value("warn,openraft=error")))]
pub struct LatencyArgs {
    /// Number of decisions to commit, one after the other.
    #[arg(long, default_value_t = 200)]
    pub decisions: u32,
    /// Number of scans, each from a new address.
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub scans: u8,
    /// Number of times to kill the leader.
    #[arg(long, default_value_t = 20)]
    pub kills: u32,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Time limit for one decision to be enforced on all hosts.
const DEADLINE: Duration = Duration::from_secs(20);

/// Measures and prints the latencies. The exit code is a failure if a target is missed or an acknowledged
/// decision is lost.
pub async fn run(args: &LatencyArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    if args.scans > 0 {
        tools::require(&tools::DEMO[..1], false)?;
    }
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let figures = in_world(async |world| {
        let mut fleet = Fleet::start(world, &binaries, &args.common.log).await?;
        fleet.admin.enforce_without_limits().await?;
        println!("decision committed → in the kernel of all hosts: {} decisions", args.decisions);
        let committed = commit::measure(&fleet, 0..args.decisions).await?;
        println!("packet that crosses the threshold → in the kernel of all hosts: {} scans", args.scans);
        let threshold = threshold::measure(world, &mut fleet, args.scans).await?;
        println!("leader killed → next decision acknowledged: {} kills", args.kills);
        let failover = failover::measure(&mut fleet, args.kills).await?;
        report::LatencyFigures::of(&committed, &threshold, &failover)
    })
    .await?;
    let missed = figures.missed();
    println!("\n{}", figures.table());
    if let Some(path) = &args.write {
        report::write(path, &figures, args)?;
    }
    finish(&figures, &missed, args.common.json)
}

/// Builds an admin's request to block one address.
fn block_request(number: u32, ttl: Duration) -> v1::BlockRequest {
    v1::BlockRequest {
        ports: String::new(),
        prefix: benchmark_address(number).to_string(),
        ttl_seconds: ttl.as_secs(),
        reason: "latency measurement".into(),
        verb: v1::Verb::Block.into(),
        traceparent: String::new(),
        request_id: crate::fleet::admin_client::request_id(),
        canary: false,
    }
}
