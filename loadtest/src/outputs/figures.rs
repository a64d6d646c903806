//! Compares relays with rsyslog: speed and memory, and the time while many events wait. Also measures the influence
//! of dead targets and waiting events on other outputs.

mod bulk_target;
mod dead_targets;
mod enforcement;
mod relay_trial;
mod report;
mod rsyslog_trial;

use super::{OutputsArgs, emitter::Emitter};
use crate::{
    cpu_time::cpu_time_of_threads,
    figures::{finish, write_section},
    fleet::{Binaries, Telemetry, coordinators::Coordinators},
    memory::memory_mib,
    schedules::Cluster,
    world::{World, in_world, in_world_with_hosts},
};
use anyhow::{Context, ensure};
use bulk_target::BulkTarget;
use report::OutputFigures;
use std::{
    fs,
    process::ExitCode,
    time::{Duration, Instant},
};

/// Time without any arrival at a target after which a measurement ends.
const STALLED: Duration = Duration::from_secs(120);
/// Interval at which the target is checked.
const INTERVAL: Duration = Duration::from_millis(5);

/// The resources for sending many events.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Trial {
    events_per_cpu_second: f64,
    /// After the target was unreachable while events happened: the time until it had all events, and the peak
    /// memory.
    waiting_seconds: f64,
    waiting_mib: f64,
}

/// Measures both programs and prints the figures.
pub(super) async fn run(args: &OutputsArgs) -> anyhow::Result<ExitCode> {
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let (relay, rsyslog, most, dead) = in_world_with_hosts(0, async |world| {
        println!("rsyslog: {} events", args.events);
        let rsyslog = rsyslog_trial::measure(world, args).await?;
        println!("relay: {} events", args.events);
        let (mut cluster, emitter) = start_cluster(world, &binaries, &args.common.log).await?;
        let (relay, most) = relay_trial::measure(world, &binaries, &cluster, &emitter, args).await?;
        println!("20 targets, of which half are dead");
        let dead = dead_targets::measure(world, &binaries, &cluster, &emitter, args).await?;
        cluster.0.check()?;
        Ok((relay, rsyslog, most, dead))
    })
    .await?;
    println!("decision → rule in the kernel while {} events wait", args.most);
    let enforcement = in_world(async |world| enforcement::measure(world, &binaries, args).await).await?;
    let mut figures = OutputFigures::of(args, relay, rsyslog, most, dead, enforcement);
    let failure = figures.failure();
    figures.ok = failure.is_none();
    println!("\n{}", figures.table());
    if let Some(path) = &args.write {
        let command = format!("netguard-lab outputs --events {} --most {}", args.events, args.most);
        write_section(path, "outputs", &command, &figures.table())?;
    }
    for (what, result, goal, _) in figures.goals().into_iter().filter(|(_, _, _, is_met)| !is_met) {
        println!("an aim is missed on this machine: {what}: {result}, goal {goal}");
    }
    finish(&figures, failure.as_slice(), args.common.json)
}

/// Starts one coordinator that emits events.
async fn start_cluster(world: &World, binaries: &Binaries, log: &str) -> anyhow::Result<(Cluster, Emitter)> {
    let telemetry = Telemetry::with_log_filter(log);
    let mut cluster = Cluster(Coordinators::start_some(world, binaries, &telemetry, 1).await?);
    let emitter = Emitter::replace_first(&mut cluster.0, world.scratch()).await?;
    Ok((cluster, emitter))
}

/// Waits until a target has this number of events. Returns the duration.
async fn wait_until_arrived(target: &BulkTarget, events: u64) -> anyhow::Result<Duration> {
    let (began, mut last, mut last_change) = (Instant::now(), 0, Instant::now());
    loop {
        let arrived = target.events();
        if arrived >= events {
            return Ok(began.elapsed());
        }
        if arrived != last {
            (last, last_change) = (arrived, Instant::now());
        }
        ensure!(last_change.elapsed() < STALLED, "only {arrived} of {events} events have arrived");
        tokio::time::sleep(INTERVAL).await;
    }
}

fn processor_time(process: u32) -> anyhow::Result<Duration> {
    cpu_time_of_threads(process, "")
}

fn peak_mib(process: u32) -> anyhow::Result<f64> {
    memory_mib(process, "VmHWM")
}

/// Resets the peak memory of a process that the kernel measures (proc_pid_clear_refs(5)).
fn reset_peak(process: u32) -> anyhow::Result<()> {
    fs::write(format!("/proc/{process}/clear_refs"), "5").context("the peak memory cannot be reset")
}
