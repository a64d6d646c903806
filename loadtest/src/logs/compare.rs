//! `netguard-lab logs compare`: measures a sensor and the real CrowdSec in one run: the number of lines of an
//! access log that each reads per second of processor time, and the memory that each needs.

mod report;
mod sensor_trial;

use super::{
    CommonArgs, attacks,
    crowdsec::{self, CrowdSec, Usage},
    finish, ordinary_lines,
    rule_set::RuleSet,
};
use crate::{
    figures::write_section,
    fleet::Binaries,
    world::{World, benchmark_address, in_world_with_hosts, tap, tools},
};
use anyhow::Context;
use clap::Args;
use report::CompareFigures;
use sensor_trial::SensorTrial;
use std::{fmt::Write as _, fs, path::PathBuf, process::ExitCode};

/// Options of `netguard-lab logs compare`.
#[derive(Debug, Clone, Args)]
pub struct CompareArgs {
    /// Number of lines that the sensor reads in each measurement.
    #[arg(long, default_value_t = 500_000)]
    pub lines: u32,
    /// Number of lines that CrowdSec reads, which takes it some milliseconds each.
    #[arg(long, default_value_t = 10_000)]
    pub crowdsec_lines: u32,
    /// Number of sources with a bucket when the sensor's memory is measured.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1..=131_072))]
    pub buckets: u32,
    /// The same for CrowdSec. Fewer take less memory, so the comparison is in its favour.
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u32).range(1..=131_072))]
    pub crowdsec_buckets: u32,
    /// Directory of CrowdSec, as scripts/setup/unpack.sh crowdsec unpacks it.
    #[arg(long, default_value = crowdsec::DIRECTORY)]
    pub crowdsec: PathBuf,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Measures both and prints the figures.
pub(super) async fn run(args: &CompareArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    crowdsec::require(&args.crowdsec)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let figures = in_world_with_hosts(1, async |world| {
        let (scratch, package) = (world.scratch(), args.crowdsec.as_path());
        let web = RuleSet::for_websites(package, scratch.join("web-rules"))?;
        let all = RuleSet::debian(package, scratch.join("all-rules"))?;
        let theirs = measure_crowdsec(world, args, &web, &all).await?;
        let ours = SensorTrial::start(world, &binaries, args).await?.measure(&web, &all).await?;
        let (speed_ratio, memory_ratio) =
            (ours.with_scenarios / theirs.lines_per_second, ours.buckets_mib / theirs.buckets_mib);
        let mut figures = CompareFigures {
            ok: false,
            lines_per_second: ours.alone,
            lines_per_second_with_scenarios: ours.with_scenarios,
            crowdsec_lines_per_second: theirs.lines_per_second,
            speed_ratio,
            rest_mib: ours.rest_mib,
            buckets_mib: ours.buckets_mib,
            crowdsec_buckets_mib: theirs.buckets_mib,
            memory_ratio,
        };
        figures.ok = figures.goals().iter().all(|(_, _, _, is_met)| *is_met);
        Ok(figures)
    })
    .await?;
    println!("\n{}", figures.table());
    if let Some(path) = &args.write {
        let command = format!("netguard-lab logs compare --lines {}", args.lines);
        write_section(path, "logs compare", &command, &figures.table())?;
    }
    let missed = figures.goals().into_iter().filter(|(_, _, _, is_met)| !is_met);
    let missed: Vec<_> =
        missed.map(|(what, result, goal, _)| format!("{what}: {result}, goal {goal}")).collect();
    finish(&figures, &missed, args.common.json)
}

/// Returns lines of ordinary visitors as nginx writes them now.
fn ordinary(numbers: std::ops::Range<u32>) -> anyhow::Result<String> {
    let mut text = String::new();
    ordinary_lines::write(&mut text, numbers, &attacks::log_time(tap::now())?);
    Ok(text)
}

/// Returns one request from each of these sources, for a file that ordinary visitors never request.
fn one_probe_each(sources: std::ops::Range<u32>) -> anyhow::Result<String> {
    let (mut text, time) = (String::new(), attacks::log_time(tap::now())?);
    for source in sources {
        let source = benchmark_address(source);
        writeln!(text, "{source} - - [{time}] \"GET /.env HTTP/1.1\" 404 162 \"-\" \"Mozilla/5.0\"")?;
    }
    Ok(text)
}

struct CrowdSecFigures {
    lines_per_second: f64,
    buckets_mib: f64,
}

async fn measure_crowdsec(
    world: &World,
    args: &CompareArgs,
    web: &RuleSet,
    all: &RuleSet,
) -> anyhow::Result<CrowdSecFigures> {
    let (namespace, scratch) = (world.hosts.first().context("the world has no host")?, world.scratch());
    let write = |name: &str, text: String| -> anyhow::Result<PathBuf> {
        let path = scratch.join(name);
        fs::write(&path, text)?;
        Ok(path)
    };
    println!("CrowdSec reads {} lines with 13 scenarios", args.crowdsec_lines);
    let crowdsec = CrowdSec::prepare(&args.crowdsec, namespace, scratch.join("crowdsec-web"), web)?;
    let start = crowdsec.usage(&write("none.log", String::new())?, "nginx").await?;
    let lines = write("ordinary.log", ordinary(0..args.crowdsec_lines)?)?;
    let Usage { processor, .. } = crowdsec.usage(&lines, "nginx").await?;
    let seconds = processor.saturating_sub(start.processor).as_secs_f64().max(1e-3);

    println!("CrowdSec reads lines of {} sources with {} files of rules", args.crowdsec_buckets, all.len());
    let crowdsec = CrowdSec::prepare(&args.crowdsec, namespace, scratch.join("crowdsec-all"), all)?;
    let probes = write("probes.log", one_probe_each(0..args.crowdsec_buckets)?)?;
    let peak = crowdsec.usage(&probes, "nginx").await?.peak_kib;
    Ok(CrowdSecFigures {
        lines_per_second: f64::from(args.crowdsec_lines) / seconds,
        buckets_mib: f64::from(peak) / 1024.0,
    })
}
