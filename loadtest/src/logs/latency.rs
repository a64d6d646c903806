//! `netguard-lab logs latency`: measures the time from a line in a web server's log until the rule is in the
//! kernels of all hosts.
//!
//! The lab writes the lines itself, in the format of nginx, so it knows their exact time. Each source has connected
//! to the host before.

use super::{
    CommonArgs, attacks,
    crowdsec::{self, CrowdSec},
    finish,
    live_crowdsec::{self, LiveCrowdSec},
    rule_set::RuleSet,
};
use crate::{
    figures::{Percentiles, milliseconds, write_section},
    fleet::{Binaries, Fleet},
    web::{curl, nginx},
    world::{World, attacker_address, in_world, process::Process, tap, tools},
};
use anyhow::{Context, ensure};
use clap::Args;
use serde::Serialize;
use std::{fs::File, io::Write as _, net::Ipv4Addr, path::PathBuf, process::ExitCode, time::Duration};

/// Options of `netguard-lab logs latency`.
#[derive(Debug, Clone, Args)]
pub struct LatencyArgs {
    /// Number of attackers, one after the other.
    #[arg(long, default_value_t = 100)]
    pub attackers: u32,
    /// Number of attackers for CrowdSec and its bouncer, which need some seconds for each; 0 leaves them out.
    #[arg(long, default_value_t = 20)]
    pub crowdsec_attackers: u32,
    /// Directory of CrowdSec, as scripts/setup/unpack.sh crowdsec unpacks it.
    #[arg(long, default_value = crowdsec::DIRECTORY)]
    pub crowdsec: PathBuf,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

const WEBSITE: &str = "location / { return 200 'ok'; }";
/// Goal in milliseconds at the 99th percentile.
const P99: f64 = 500.0;
/// Time limit for one decision to be enforced on all hosts.
const DEADLINE: Duration = Duration::from_secs(180);

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct LatencyFigures {
    ok: bool,
    hosts: usize,
    attackers: usize,
    line_to_enforced_ms: Percentiles,
    /// The same for CrowdSec with its bouncer on a single host, if it was measured.
    crowdsec_line_to_enforced_ms: Option<Percentiles>,
}

/// Measures and prints the latency.
pub(super) async fn run(args: &LatencyArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    tools::require(tools::WEBSITE, false)?;
    if args.crowdsec_attackers > 0 {
        tools::require(tools::BOUNCER, false)?;
        crowdsec::require(&args.crowdsec)?;
    }
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let figures = in_world(async |world| {
        let mut fleet = Fleet::start(world, &binaries, &args.common.log).await?;
        fleet.admin.enforce_without_limits().await?;
        let measured = measure(world, &mut fleet, args.attackers).await?;
        let line_to_enforced_ms = Percentiles::of(&measured).context("nothing was measured")?;
        let hosts = fleet.hosts.len();
        drop(fleet);
        let theirs = measure_crowdsec(world, args).await?;
        Ok(LatencyFigures {
            ok: line_to_enforced_ms.p99 <= P99,
            hosts,
            attackers: measured.len(),
            line_to_enforced_ms,
            crowdsec_line_to_enforced_ms: Percentiles::of(&theirs),
        })
    })
    .await?;
    let Percentiles { p50, p99, max } = figures.line_to_enforced_ms;
    let mut table = format!(
        "| measured | p50 | p99 | max |\n|---|---|---|---|\n\
         | line in an access log → rule in the kernel of all four hosts | {p50:.1} ms | {p99:.1} ms | {max:.1} ms |"
    );
    if let Some(Percentiles { p50, p99, max }) = figures.crowdsec_line_to_enforced_ms {
        table += &format!(
            "\n| the same for CrowdSec and its bouncer, on a single host | {p50:.1} ms | {p99:.1} ms | {max:.1} ms |"
        );
    }
    println!("\n{table}");
    if let Some(path) = &args.write {
        let command = format!("netguard-lab logs latency --attackers {}", args.attackers);
        write_section(path, "logs latency", &command, &table)?;
    }
    let missed = (!figures.ok).then(|| format!("p99 {p99:.1} ms, goal {P99:.0} ms"));
    finish(&figures, &Vec::from_iter(missed), args.common.json)
}

/// Returns the milliseconds from the lines of each attacker until the last host had the rule.
async fn measure(world: &World, fleet: &mut Fleet, attackers: u32) -> anyhow::Result<Vec<f64>> {
    let mut websites = Vec::new();
    for host in &fleet.hosts {
        websites.push(nginx::start(&host.files, WEBSITE).await?);
    }
    fleet.wait_until_ready().await?;
    let namespace = world.attackers.first().context("the world has no attacker")?;
    world.route_attackers_to(namespace)?;
    println!("line in an access log → in the kernel of all hosts: {attackers} attackers");
    let mut measured = Vec::new();
    for number in 1..=attackers {
        let source = attacker_address(number);
        let host = fleet.hosts.get(number as usize % fleet.hosts.len()).context("the fleet has no hosts")?;
        let status = curl::request(namespace, source, host.namespace.address(), "/", &[])?;
        ensure!(status == Some(200), "{source} got no page from host {}: {status:?}", host.number);
        let mut log = File::options().append(true).open(host.files.path(nginx::ACCESS_LOG))?;
        let lines = attack_lines(source)?;
        let written = tap::now();
        log.write_all(lines.as_bytes())?;
        let (_, last) =
            fleet.admin.wait_until_effective(&source.to_string(), fleet.hosts.len(), DEADLINE).await?;
        measured.push(milliseconds(written, last));
        fleet.check()?;
        websites.iter_mut().try_for_each(Process::check)?;
    }
    Ok(measured)
}

/// Returns the milliseconds from the lines of each attacker until CrowdSec's bouncer has the rule on one host.
async fn measure_crowdsec(world: &World, args: &LatencyArgs) -> anyhow::Result<Vec<f64>> {
    let mut measured = Vec::new();
    if args.crowdsec_attackers == 0 {
        return Ok(measured);
    }
    println!("the same for CrowdSec and its bouncer: {} attackers", args.crowdsec_attackers);
    let (namespace, scratch) = (live_crowdsec::namespace(world)?, world.scratch());
    let rules = RuleSet::for_websites(&args.crowdsec, scratch.join("web-rules"))?;
    let crowdsec = CrowdSec::prepare(&args.crowdsec, namespace, scratch.join("crowdsec"), &rules)?;
    let mut crowdsec =
        LiveCrowdSec::start(&crowdsec, namespace, &crowdsec.directory().join("access.log")).await?;
    for number in 1..=args.crowdsec_attackers {
        tokio::time::sleep(live_crowdsec::pause(number)).await;
        let source = attacker_address(number);
        measured.push(crowdsec.block(source, &sensitive_files(source)?).await?);
    }
    Ok(measured)
}

/// Returns the lines that nginx writes about requests for files with secrets, by which CrowdSec's scenarios block a source.
fn sensitive_files(source: Ipv4Addr) -> anyhow::Result<String> {
    let time = attacks::log_time(tap::now())?;
    let files = [
        ".env",
        ".git/config",
        ".aws/credentials",
        ".ssh/id_rsa",
        ".bash_history",
        ".htpasswd",
        ".svn/entries",
    ];
    let line = |file| format!("{source} - - [{time}] \"GET /{file} HTTP/1.1\" 404 2 \"-\" \"Mozilla/5.0\"\n");
    Ok(files.into_iter().map(line).collect())
}

/// Returns the lines that nginx writes about one of each attack.
fn attack_lines(source: Ipv4Addr) -> anyhow::Result<String> {
    let time = attacks::log_time(tap::now())?;
    let line =
        |path: &&str| format!("{source} - - [{time}] \"GET {path} HTTP/1.1\" 200 2 \"-\" \"Mozilla/5.0\"\n");
    Ok(attacks::PATHS.iter().map(line).collect())
}
