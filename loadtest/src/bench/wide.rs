//! `netguard-lab bench wide`: times every task of `netguard --help` and every page of the console at two sizes, ten times
//! apart, and prints how each grows.

mod cluster_map;
mod commands;
mod inputs;
mod pages;
mod timings;
mod traffic;

use super::single_host::SingleHost;
use crate::{
    figures::finish,
    fleet::{Binaries, CommonArgs},
    web::nginx,
    world::{World, in_world_with_hosts, tools},
};
use anyhow::bail;
use clap::{Args, value_parser};
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode};
use timings::{Row, Timings};

#[derive(Debug, Clone, Args)]
pub struct WideArgs {
    /// The larger size: this number of blocks and of pods, and ten times that of events and of log lines.
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(1_000..=100_000))]
    size: u32,
    /// An access log in the format `combined`, which is repeated for `replay`; may be given several times. Default: generated lines.
    #[arg(long, value_name = "FILE")]
    web_log: Vec<PathBuf>,
    /// A pack of log rules with which live lines are timed too, such as the directory of CrowdSec's hub; may be repeated.
    #[arg(long)]
    pack: Vec<PathBuf>,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Debug, Serialize)]
struct WideFigures {
    ok: bool,
    size: u32,
    rows: Vec<Row>,
}

/// The exit code is a failure if a task fails or is missing. Times only lead to a remark, since they depend on the machine.
pub(super) async fn run(args: &WideArgs) -> anyhow::Result<ExitCode> {
    tools::require(&[tools::WORLD, tools::WEBSITE].concat(), false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let measure_at = async |size| {
        eprintln!("measuring at the size {size}");
        in_world_with_hosts(2, async |world| measure(world, &binaries, args, size).await).await
    };
    let (small, large) = (measure_at(args.size / 10).await?, measure_at(args.size).await?);
    let failures = [small.failures.clone(), large.failures.clone()].concat();
    let rows = small.beside(large);
    println!("{}", timings::table(&rows, args.size));
    finish(&WideFigures { ok: failures.is_empty(), size: args.size, rows }, &failures, args.common.json)
}

async fn measure(world: &World, binaries: &Binaries, args: &WideArgs, size: u32) -> anyhow::Result<Timings> {
    let [first, second] = world.hosts.as_slice() else { bail!("the world has not two hosts") };
    let mut host = SingleHost::create(first, world.scratch().join("first"), binaries).await?;
    let mut other = SingleHost::create(second, world.scratch().join("second"), binaries).await?;
    let _nginx = nginx::start(&host.files, "location / { return 200 'ok'; }").await?;
    let web_logs = inputs::write_web_logs(&host, size * 10, &args.web_log)?;
    inputs::write(&mut host, size).await?;

    let mut timings = Timings::default();
    host.start().await?;
    commands::of_a_running_host(&mut host, &web_logs, &mut timings).await?;
    pages::time_all(&mut host, &mut timings).await?;
    traffic::at_the_hook(&mut host, &mut timings).await?;
    traffic::in_the_log(&mut host, size, &args.pack, &mut timings).await?;
    commands::that_restart(&mut host, &mut other, &mut timings).await?;
    cluster_map::time(size, &mut timings)?;
    Ok(timings)
}
