//! Reads from /proc what processes and the whole machine have used.

use crate::{
    cpu_time::cpu_time_of_threads,
    memory::{memory_mib, number_in},
    world::process::Process,
};
use anyhow::Context as _;
use serde::Serialize;
use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    time::{Duration, Instant},
};

/// The unit of /proc/stat.
const CLOCK_TICK: Duration = Duration::from_millis(10);

/// What the running threads of some processes have used so far.
pub(super) struct Usage {
    at: Instant,
    pub(super) cpu: Duration,
    pub(super) written_bytes: u64,
    wake_ups: u64,
    memory_mib: f64,
    pub(super) anonymous_mib: f64,
}

#[derive(Serialize)]
pub(super) struct AtRest {
    pub(super) cpu_percent: f64,
    pub(super) wake_ups_per_second: f64,
    pub(super) memory_mib: f64,
    /// The share that the kernel cannot read again from files.
    pub(super) anonymous_mib: f64,
}

impl Usage {
    pub(super) fn of(processes: &[Process]) -> anyhow::Result<Self> {
        let mut usage = Self {
            at: Instant::now(),
            cpu: Duration::ZERO,
            wake_ups: 0,
            written_bytes: 0,
            memory_mib: 0.0,
            anonymous_mib: 0.0,
        };
        for pid in processes.iter().map(Process::pid) {
            usage.cpu += cpu_time_of_threads(pid, "")?;
            usage.written_bytes += number_in(Path::new(&format!("/proc/{pid}/io")), "write_bytes:")
                .context("the kernel counts no writes")?;
            usage.memory_mib += memory_mib(pid, "VmRSS")?;
            usage.anonymous_mib += memory_mib(pid, "RssAnon")?;
            for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
                usage.wake_ups +=
                    number_in(&thread?.path().join("status"), "voluntary_ctxt_switches:").unwrap_or(0);
            }
        }
        Ok(usage)
    }

    pub(super) fn since(&self, before: &Self) -> AtRest {
        let seconds = (self.at - before.at).as_secs_f64();
        AtRest {
            cpu_percent: self.cpu.saturating_sub(before.cpu).as_secs_f64() * 100.0 / seconds,
            wake_ups_per_second: self.wake_ups.saturating_sub(before.wake_ups) as f64 / seconds,
            memory_mib: self.memory_mib,
            anonymous_mib: self.anonymous_mib,
        }
    }
}

/// Returns the time that all processors have spent in programs, in the kernel and in interrupts (`proc_stat(5)`).
pub(super) fn machine_cpu_time() -> anyhow::Result<Duration> {
    let statistics = fs::read_to_string("/proc/stat")?;
    let ticks: Vec<u64> = statistics.split_whitespace().skip(1).map_while(|word| word.parse().ok()).collect();
    let [user, nice, system, _, _, hard, soft] =
        ticks.first_chunk().context("/proc/stat has too few columns")?;
    Ok(CLOCK_TICK.mul_f64((user + nice + system + hard + soft) as f64))
}

/// Measures the share of a core that the kernel's workers take, which walk the sets of all firewalls.
pub(super) async fn kernel_percent(length: Duration) -> anyhow::Result<f64> {
    let workers = || -> anyhow::Result<BTreeMap<u32, Duration>> {
        let pids =
            fs::read_dir("/proc")?.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        Ok(pids.filter_map(|pid| Some((pid, cpu_time_of_threads(pid, "kworker/").ok()?))).collect())
    };
    let before = workers()?;
    tokio::time::sleep(length).await;
    let used: Duration = workers()?
        .iter()
        .map(|(pid, after)| after.saturating_sub(before.get(pid).copied().unwrap_or_default()))
        .sum();
    Ok(used.as_secs_f64() * 100.0 / length.as_secs_f64())
}

/// Returns how far a process has read a file, if it has that open.
pub(super) fn read_position(process: &Process, file: &Path) -> Option<u64> {
    let directory = Path::new("/proc").join(process.pid().to_string());
    let mut open = fs::read_dir(directory.join("fd")).ok()?.flatten();
    let descriptor = open.find(|entry| fs::read_link(entry.path()).is_ok_and(|target| target == file))?;
    number_in(&directory.join("fdinfo").join(descriptor.file_name()), "pos:")
}
