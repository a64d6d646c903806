//! `netguard-lab bench past`: whether start and memory of a host grow when it imports the same list again and again.

use super::single_host::{DEADLINE, SingleHost};
use crate::{
    figures::conclude,
    fleet::Binaries,
    fleet::CommonArgs,
    world::{in_world_with_hosts, tools},
};
use anyhow::{Context as _, ensure};
use clap::{Args, value_parser};
use serde::Serialize;
use std::{
    process::ExitCode,
    time::{Duration, Instant},
};

#[derive(Debug, Clone, Args)]
pub struct PastArgs {
    /// Number of addresses in the list.
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u32).range(1..=200_000))]
    addresses: u32,
    /// The numbers of imports after which the host is measured and restarted.
    #[arg(long, default_value = "1,12,240", value_delimiter = ',')]
    imports: Vec<u32>,
    /// Time before memory is read. A program at rest returns free memory to the kernel within 40 s.
    #[arg(long, default_value = "45s", value_parser = humantime::parse_duration)]
    rest: Duration,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Debug, Serialize)]
struct Sample {
    imports: u32,
    mib: f64,
    /// After a start with an empty firewall: the time until that has all blocks, and until the host is ready.
    blocks_ms: f64,
    ready_ms: f64,
    ready_cpu_ms: f64,
    /// The CPU time until the index of reports is complete too.
    settled_cpu_ms: f64,
}

#[derive(Debug, Serialize)]
struct PastFigures {
    empty_mib: f64,
    samples: Vec<Sample>,
    /// After the list was imported once more and all its blocks have expired.
    expired_mib: f64,
}

pub(super) async fn run(args: &PastArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let figures = in_world_with_hosts(1, async |world| {
        let namespace = world.hosts.first().context("the world has no host")?;
        measure(&mut SingleHost::create(namespace, world.scratch().join("host"), &binaries).await?, args)
            .await
    })
    .await?;
    conclude(&figures, true, args.common.json)
}

async fn measure(host: &mut SingleHost, args: &PastArgs) -> anyhow::Result<PastFigures> {
    host.write_list("list", 0..args.addresses)?;
    host.start().await?;
    let empty_mib = resting_mib(host, args).await?;
    println!("Without blocks: {empty_mib:.0} MiB\n");
    println!(
        "| imports | MiB | start until the blocks hold | until ready | CPU until ready | CPU with the index of reports |"
    );
    println!("|---|---|---|---|---|---|");
    let (mut samples, mut done) = (Vec::new(), 0);
    for &imports in &args.imports {
        for _ in done..imports {
            host.run("netguard import list --strict --duration 1d").await?;
        }
        done = imports;
        let mib = resting_mib(host, args).await?;
        let sample = Sample { imports, mib, ..restart(host, args.addresses).await? };
        let Sample { blocks_ms, ready_ms, ready_cpu_ms, settled_cpu_ms, .. } = sample;
        println!(
            "| {imports} | {mib:.0} | {blocks_ms:.0} ms | {ready_ms:.0} ms | {ready_cpu_ms:.0} ms | {settled_cpu_ms:.0} ms |"
        );
        samples.push(sample);
    }
    host.run("netguard unblock --origin import --yes").await?;
    host.run("netguard import list --strict --duration 10s").await?;
    let began = Instant::now();
    while host.run("netguard blocklist --count").await?.trim() != "0" {
        ensure!(began.elapsed() < DEADLINE, "the blocks do not expire");
        host.settle().await;
    }
    let expired_mib = resting_mib(host, args).await?;
    println!("\nAfter all blocks have expired: {expired_mib:.0} MiB");
    Ok(PastFigures { empty_mib, samples, expired_mib })
}

async fn resting_mib(host: &SingleHost, args: &PastArgs) -> anyhow::Result<f64> {
    host.settle().await;
    tokio::time::sleep(args.rest).await;
    host.anonymous_mib()
}

/// Starts the host as after a reboot.
async fn restart(host: &mut SingleHost, blocks: u32) -> anyhow::Result<Sample> {
    host.stop().await?;
    let namespace = host.files.namespace().clone();
    namespace.run("nft", &["flush ruleset"])?;
    let began = host.launch()?;
    // Listing the elements takes long, so each time is that of the beginning of a listing.
    let until_blocks = tokio::task::spawn_blocking(move || {
        loop {
            let at = began.elapsed();
            ensure!(at < DEADLINE, "the blocks are not restored");
            if namespace.run("nft", &["list ruleset"])?.matches(" expires ").count() >= blocks as usize {
                return Ok(at);
            }
        }
    });
    let ready = host.ready(began).await?;
    let blocks_ms = until_blocks.await??.as_secs_f64() * 1e3;
    host.settle().await;
    Ok(Sample {
        imports: 0,
        mib: 0.0,
        blocks_ms,
        ready_ms: ready.milliseconds,
        ready_cpu_ms: ready.cpu_milliseconds,
        settled_cpu_ms: host.cpu().as_secs_f64() * 1e3,
    })
}
