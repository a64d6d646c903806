//! `netguard-lab memory`: measures the memory of idle, connected daemons and the processor time of idle
//! sensors.

use crate::{
    bench::capture::cpu_time,
    figures,
    fleet::{Binaries, CommonArgs, Fleet},
    world::{in_world, tools},
};
use anyhow::Context;
use clap::Args;
use serde::Serialize;
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

/// Options of `netguard-lab memory`.
#[derive(Debug, Clone, Args)]
#[command(mut_arg("log", |log| log.default_value("warn,openraft=error")))]
pub struct MemoryArgs {
    /// How long the daemons are idle before they are measured.
    #[arg(long, default_value = "20s", value_parser = humantime::parse_duration)]
    pub rest: Duration,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Targets in MiB, and in percent of a core.
const SENSOR_MIB: f64 = 15.0;
const SENSOR_PERCENT: f64 = 0.2;
const COORDINATOR_MIB: f64 = 60.0;

/// The largest process of each kind, in MiB.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
struct IdleUsage {
    sensor_mib: f64,
    coordinator_mib: f64,
    responder_mib: f64,
    /// Processor time of all threads of the busiest sensor, in percent of a core.
    sensor_percent: f64,
}

/// Measures and prints the results. The exit code is a failure if a target is missed.
pub async fn run(args: &MemoryArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let resident = in_world(async |world| {
        let mut fleet = Fleet::start(world, &binaries, &args.common.log).await?;
        println!("everything is connected; measuring after {}", humantime::format_duration(args.rest));
        let sensors = || sensor_cpu_times(&fleet);
        let before = sensors()?;
        tokio::time::sleep(args.rest).await;
        let after = sensors()?;
        fleet.check()?;
        Ok(IdleUsage {
            sensor_mib: largest_mib(fleet.hosts.iter().map(|host| host.sensor.pid()))?,
            coordinator_mib: largest_mib(fleet.coordinators.pids())?,
            responder_mib: largest_mib(fleet.hosts.iter().map(|host| host.responder.pid()))?,
            sensor_percent: busiest_percent(&before, &after, args.rest),
        })
    })
    .await?;
    let table = format!(
        "| resident at rest | measured | target |\n|---|---|---|\n| sensor | {:.1} MiB | {SENSOR_MIB:.0} MiB |\n\
         | coordinator | {:.1} MiB | {COORDINATOR_MIB:.0} MiB |\n| responder | {:.1} MiB | – |\n\
         | sensor, processor | {:.2} % of a core | {SENSOR_PERCENT} % |",
        resident.sensor_mib, resident.coordinator_mib, resident.responder_mib, resident.sensor_percent
    );
    println!("\n{table}");
    if let Some(path) = &args.write {
        let command = format!("netguard-lab memory --rest {}", humantime::format_duration(args.rest));
        figures::write_section(path, "memory", &command, &table)?;
    }
    let targets_met = resident.sensor_mib <= SENSOR_MIB
        && resident.coordinator_mib <= COORDINATOR_MIB
        && resident.sensor_percent <= SENSOR_PERCENT;
    figures::conclude(&resident, targets_met, args.common.json)
}

/// Returns the processor time that each sensor has used so far.
fn sensor_cpu_times(fleet: &Fleet) -> anyhow::Result<Vec<Duration>> {
    fleet.hosts.iter().map(|host| cpu_time::cpu_time_of_threads(host.sensor.pid(), "")).collect()
}

/// Returns the processor time that the busiest sensor used between the two readings, in percent of a core.
fn busiest_percent(before: &[Duration], after: &[Duration], elapsed: Duration) -> f64 {
    let used = before.iter().zip(after).map(|(before, after)| after.saturating_sub(*before));
    used.max().unwrap_or_default().as_secs_f64() / elapsed.as_secs_f64().max(1e-9) * 100.0
}

fn largest_mib(pids: impl IntoIterator<Item = u32>) -> anyhow::Result<f64> {
    pids.into_iter().map(resident_mib).try_fold(0.0, |largest: f64, mib| Ok(largest.max(mib?)))
}

/// Returns the resident memory of a process, in MiB.
fn resident_mib(pid: u32) -> anyhow::Result<f64> {
    memory_mib(pid, "VmRSS")
}

/// Returns a memory figure of a process in MiB: `VmRSS` is the resident memory, `VmHWM` its peak
/// (proc_pid_status(5)).
pub(crate) fn memory_mib(pid: u32, field: &str) -> anyhow::Result<f64> {
    memory_kib(pid, field).map(|kib| f64::from(kib) / 1024.0)
}

/// Returns a memory figure of a process in KiB.
pub(crate) fn memory_kib(pid: u32, field: &str) -> anyhow::Result<u32> {
    let path = format!("/proc/{pid}/status");
    let status = std::fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
    status_kib(&status, field).with_context(|| format!("{path} has no {field}"))
}

/// Returns the number behind a label in a file of /proc.
pub(crate) fn number_in(file: &Path, label: &str) -> Option<u64> {
    std::fs::read_to_string(file).ok()?.lines().find_map(|line| line.strip_prefix(label)?.trim().parse().ok())
}

fn status_kib(status: &str, field: &str) -> Option<u32> {
    let line = status.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'))?;
    line.trim().strip_suffix(" kB")?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_that_of_the_busiest_sensor() {
        let [quiet, busy] = [5, 40].map(Duration::from_millis);
        let percent = busiest_percent(&[quiet, quiet], &[quiet, quiet + busy], Duration::from_secs(20));
        assert!((percent - 0.2).abs() < 1e-9, "{percent}");
    }

    #[test]
    fn resident_memory_is_read_from_the_status_file() {
        assert_eq!(status_kib("Name:\tx\nVmRSS:\t   10240 kB\nVmData:\t 1 kB\n", "VmRSS"), Some(10_240));
        assert_eq!(status_kib("Name:\tx\n", "VmRSS"), None);
        assert!(resident_mib(std::process::id()).unwrap() > 0.5);
    }
}
