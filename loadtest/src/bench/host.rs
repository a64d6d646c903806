//! `netguard-lab bench host`: what a web server pays for NetGuard, fail2ban and CrowdSec, at rest and under load.
//!
//! Each has its own host. They take turns in short rounds, and are compared with an unprotected host within each round.

mod calls;
mod fail2ban;
mod load;
mod server;
mod steady;
mod usage;

use crate::{
    figures::{Quartiles, finish, write_section},
    fleet::Binaries,
    logs::crowdsec,
    world::{World, in_world, tools},
};
use anyhow::Context as _;
use clap::{Args, value_parser};
use load::Load;
use serde::Serialize;
use server::{Protection, Server};
use std::{collections::BTreeMap, path::PathBuf, process::ExitCode, time::Duration};
use steady::{REQUESTS_PER_SECOND, UnderRequests, WithVisitors};
use tokio::time::sleep;
use usage::{AtRest, Usage, kernel_percent, machine_cpu_time};

/// A round includes this time after its load, in which the last lines and packets are judged.
const AFTERMATH: Duration = Duration::from_millis(200);

#[derive(Debug, Clone, Args)]
pub struct HostArgs {
    /// Number of blocked addresses on each protected host.
    #[arg(long, default_value_t = 10_000, value_parser = value_parser!(u32).range(1..=50_000))]
    blocks: u32,
    /// Number of rounds of one second for each load and host.
    #[arg(long, default_value_t = 15, value_parser = value_parser!(u32).range(1..=200))]
    rounds: u32,
    /// Seconds for which the hosts are measured at rest, and with one new visitor a second.
    #[arg(long, default_value_t = 60, value_parser = value_parser!(u32).range(1..=3_600))]
    rest_seconds: u32,
    /// Directory of CrowdSec, as scripts/setup/unpack.sh crowdsec unpacks it.
    #[arg(long, default_value = crowdsec::DIRECTORY)]
    crowdsec: PathBuf,
    /// Directory of NetGuard's programs. Default: the directory of this program.
    #[arg(long, env = "NETGUARD_LAB_BIN")]
    bin_dir: Option<PathBuf>,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    json: bool,
    /// Directory of public samples, as other commands take it. This one reads none.
    #[arg(long)]
    data: Option<PathBuf>,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    write: Option<PathBuf>,
}

#[derive(Serialize)]
struct Cost {
    protection: Protection,
    at_rest: AtRest,
    /// What the kernel's workers take at rest since this host has started, as a share of a core.
    kernel_cpu_percent: f64,
    system_calls_per_second: f64,
    under_requests: UnderRequests,
    with_visitors: WithVisitors,
    kib_per_block: Option<f64>,
    programs_for_first_decisions: Option<f64>,
    /// The machine's CPU time for a request or a byte, above that of the unprotected host.
    further_cpu_percent: BTreeMap<Load, Quartiles>,
    lines: u64,
    unread_lines: u64,
}

#[derive(Serialize)]
struct HostFigures {
    blocks: u32,
    costs: Vec<Cost>,
    failures: Vec<String>,
    /// Whether the blocks held and every request of the client was answered.
    ok: bool,
}

pub(super) async fn run(args: &HostArgs) -> anyhow::Result<ExitCode> {
    tools::require(&[tools::WORLD, tools::WEBSITE, tools::BOUNCER, tools::HOST_COST].concat(), false)?;
    crowdsec::require(&args.crowdsec)?;
    let binaries = Binaries::find(args.bin_dir.as_deref())?;
    let figures = in_world(async |world| measure(world, &binaries, args).await).await?;
    let table = table(&figures.costs);
    println!("{table}");
    if let Some(path) = &args.write {
        let command = format!("netguard-lab bench host --blocks {} --rounds {}", args.blocks, args.rounds);
        write_section(path, "host", &command, &table)?;
    }
    finish(&figures, &figures.failures, args.json)
}

async fn measure(world: &World, binaries: &Binaries, args: &HostArgs) -> anyhow::Result<HostFigures> {
    let rest = Duration::from_secs(args.rest_seconds.into());
    let mut servers = Vec::new();
    let mut kernel = Vec::new();
    for protection in Protection::ALL {
        eprintln!("starting the host with {}", protection.title());
        servers.push(Server::start(world, protection, args.blocks, binaries, &args.crowdsec).await?);
        // The same workers write files to the disk.
        rustix::fs::sync();
        kernel.push(kernel_percent(rest / 3).await?);
    }
    eprintln!("measuring at rest");
    let usage =
        || servers.iter().map(|server| Usage::of(&server.daemons)).collect::<anyhow::Result<Vec<_>>>();
    let before = usage()?;
    sleep(rest).await;
    let after = usage()?;
    let system_calls = count_calls(&servers[1..], rest / 2).await?;
    eprintln!("measuring at fixed rates");
    let under_requests = steady::requests(world, &servers, args.rounds)?;
    let with_visitors = steady::visitors(world, &servers[1..], args.rest_seconds).await?;

    servers.iter().for_each(Server::end_turn);
    let (mut failures, mut times) = (Vec::new(), Vec::new());
    for load in Load::ALL {
        eprintln!("measuring {}", load.title());
        times.push((load, take_turns(world, &servers, load, args.rounds, &mut failures).await?));
    }
    let mut costs = Vec::new();
    for (index, server) in servers.iter_mut().enumerate() {
        failures.extend(server.check(world).err().map(|error| format!("{error:#}")));
        if server.protection == Protection::Nothing {
            continue;
        }
        let further = |(load, rounds): &(Load, Vec<Vec<f64>>)| {
            let percent =
                |round: &Vec<f64>| (round[index] / round[Protection::Nothing as usize] - 1.0) * 100.0;
            Some((*load, Quartiles::of(&rounds.iter().map(percent).collect::<Vec<_>>())?))
        };
        costs.push(Cost {
            protection: server.protection,
            at_rest: after[index].since(&before[index]),
            kernel_cpu_percent: (kernel[index] - kernel[index - 1]).max(0.0),
            system_calls_per_second: system_calls[index - 1],
            under_requests: under_requests[index - 1],
            with_visitors: with_visitors[index - 1],
            kib_per_block: server.first_decisions.map(|first| {
                (after[index].anonymous_mib - first.anonymous_mib) * 1_024.0 / f64::from(args.blocks)
            }),
            programs_for_first_decisions: server.first_decisions.map(|first| first.programs_started),
            further_cpu_percent: times.iter().filter_map(further).collect(),
            lines: server.lines_after(0)?,
            unread_lines: server.unread_lines()?,
        });
    }
    Ok(HostFigures { blocks: args.blocks, costs, ok: failures.is_empty(), failures })
}

/// Returns the system calls a second of each protection.
async fn count_calls(servers: &[Server], length: Duration) -> anyhow::Result<Vec<f64>> {
    let mut traces = Vec::new();
    for server in servers {
        traces.push(server.trace("at-rest").await?);
    }
    sleep(length).await;
    let mut rates = Vec::new();
    for trace in traces {
        rates.push(trace.finish().of(&["total"]) / length.as_secs_f64());
    }
    Ok(rates)
}

/// Returns the machine's CPU seconds for a unit of work, by round and server.
async fn take_turns(
    world: &World,
    servers: &[Server],
    load: Load,
    rounds: u32,
    failures: &mut Vec<String>,
) -> anyhow::Result<Vec<Vec<f64>>> {
    let mut times = vec![vec![0.0; servers.len()]; rounds as usize];
    for (number, round) in times.iter_mut().enumerate() {
        for (index, server) in servers.iter().enumerate().cycle().skip(number).take(servers.len()) {
            let turn = format!("{} with {}", load.title(), server.protection.title());
            let before = machine_cpu_time()?;
            server.begin_turn();
            let work = load.run(&world.innocent, server.address()).with_context(|| turn.clone())?;
            sleep(AFTERMATH).await;
            server.end_turn();
            round[index] = machine_cpu_time()?.saturating_sub(before).as_secs_f64() / work.units;
            failures.extend(work.errors.map(|errors| format!("{turn}: {errors}")));
        }
    }
    Ok(times)
}

fn table(costs: &[Cost]) -> String {
    let row = |title: &str, cell: &dyn Fn(&Cost) -> String| {
        format!("| {title} | {} |", costs.iter().map(cell).collect::<Vec<_>>().join(" | "))
    };
    let mut rows = vec![
        row("measured", &|cost| cost.protection.title().to_owned()),
        format!("|{}", "---|".repeat(costs.len() + 1)),
        row("at rest: share of a core", &|cost| format!("{:.2} %", cost.at_rest.cpu_percent)),
        row("at rest: the same for the kernel's workers", &|cost| {
            format!("{:.2} %", cost.kernel_cpu_percent)
        }),
        row("at rest: wake-ups a second", &|cost| format!("{:.0}", cost.at_rest.wake_ups_per_second)),
        row("at rest: system calls a second", &|cost| format!("{:.0}", cost.system_calls_per_second)),
        row("at rest: memory", &|cost| format!("{:.0} MiB", cost.at_rest.memory_mib)),
        row("at rest: memory without mapped files", &|cost| format!("{:.0} MiB", cost.at_rest.anonymous_mib)),
        row("memory for each block", &|cost| {
            cost.kib_per_block.map_or("–".to_owned(), |kib| format!("{kib:.1} KiB"))
        }),
        row("programs started for a first throttle and scoped blocks", &|cost| {
            cost.programs_for_first_decisions.map_or("–".to_owned(), |count| count.to_string())
        }),
        row("a new visitor each second: syncs an hour", &|cost| {
            format!("{:.0}", cost.with_visitors.syncs_per_hour)
        }),
        row("a new visitor each second: writes a day", &|cost| {
            format!("{:.0} MB", cost.with_visitors.written_mb_per_day)
        }),
        row(&format!("{REQUESTS_PER_SECOND} requests a second: wake-ups a second"), &|cost| {
            format!("{:.0}", cost.under_requests.wake_ups_per_second)
        }),
        row(&format!("{REQUESTS_PER_SECOND} requests a second: further CPU time for each"), &|cost| {
            let Quartiles { lower, median, upper } = cost.under_requests.further_micros_per_request;
            format!("{median:.0} µs ({lower:.0} to {upper:.0})")
        }),
    ];
    rows.extend(Load::ALL.map(|load| {
        row(&format!("further CPU time: {}", load.title()), &|cost| {
            let Quartiles { lower, median, upper } = cost.further_cpu_percent[&load];
            format!("{median:.0} % ({lower:.0} to {upper:.0})")
        })
    }));
    rows.push(row("lines left unread", &|cost| format!("{} of {}", cost.unread_lines, cost.lines)));
    rows.join("\n")
}
