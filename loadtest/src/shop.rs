//! `netguard-lab shop`: a web shop on three hosts, with buyers, and with attackers that are visible only in the
//! logs of the hosts.

mod attackers;
mod attacks;
mod buyers;
mod demonstration;
mod employees;
mod locust;
mod open_shop;
mod report;
mod servers;

use crate::{
    figures::finish,
    fleet::{Binaries, CommonArgs},
    world::{in_world_with_hosts, tools},
};
use anyhow::Context;
use clap::Args;
use std::{path::PathBuf, process::ExitCode};

const HOSTS: u8 = 3;

/// Options of `netguard-lab shop`.
#[derive(Debug, Clone, Args)]
pub struct ShopArgs {
    /// Number of buyers, each with an address of its own.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=2_000))]
    pub buyers: u32,
    /// Seconds for which the buyers are alone, so that their latency can be compared.
    #[arg(long, default_value_t = 20)]
    pub quiet_seconds: u64,
    /// Start no attackers: nobody may be blocked or throttled.
    #[arg(long)]
    pub without_attackers: bool,
    /// Keep the logs even if everything succeeds.
    #[arg(long)]
    pub keep_logs: bool,
    /// Locust, as scripts/setup/install-shop.sh installs it.
    #[arg(long, default_value = "target/tools/locust/bin/locust")]
    pub locust: PathBuf,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Runs the demonstration. The exit code is a failure if one of its checks fails.
pub async fn run(args: &ShopArgs) -> anyhow::Result<ExitCode> {
    for needed in [tools::WORLD, tools::WEBSITE, tools::JOURNAL, tools::SHOP] {
        tools::require(needed, false).context("scripts/setup/install-shop.sh installs everything")?;
    }
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let locust = args.locust.canonicalize().with_context(|| {
        format!("Locust is not at {}: run scripts/setup/install-shop.sh", args.locust.display())
    })?;
    let (outcome, failures) = in_world_with_hosts(HOSTS, async |world| {
        let (outcome, failures) = demonstration::demonstrate(world, &binaries, &locust, args).await?;
        if !failures.is_empty() || args.keep_logs {
            world.keep_scratch();
        }
        Ok((outcome, failures))
    })
    .await?;
    println!("\n{}", report::table(&outcome));
    finish(&outcome, &failures, args.common.json)
}
