//! Measures the processor time of threads: of another process, selected by name, or of the calling thread.

use anyhow::Context;
use rustix::time::{ClockId, clock_gettime};
use std::{fs, time::Duration};

/// Returns the total processor time of a process's running threads whose names begin with `name`.
///
/// Errors: the process does not exist.
pub(crate) fn cpu_time_of_threads(pid: u32, name: &str) -> anyhow::Result<Duration> {
    let mut used = Duration::ZERO;
    let threads = format!("/proc/{pid}/task");
    for thread in fs::read_dir(&threads).with_context(|| format!("cannot read {threads}"))? {
        let path = thread?.path();
        // A thread may end while the directory is read.
        let (Ok(comm), Ok(statistics)) =
            (fs::read_to_string(path.join("comm")), fs::read_to_string(path.join("schedstat")))
        else {
            continue;
        };
        if comm.starts_with(name) {
            used += parse_running_time(&statistics);
        }
    }
    Ok(used)
}

/// Returns the first of three numbers: the nanoseconds spent on a processor
/// (Documentation/scheduler/sched-stats.rst).
fn parse_running_time(statistics: &str) -> Duration {
    let nanoseconds = statistics.split_whitespace().next().and_then(|number| number.parse().ok());
    Duration::from_nanos(nanoseconds.unwrap_or(0))
}

/// Returns the processor time of a process, also of its threads that have ended, in steps of 10 ms.
pub(crate) fn cpu_time_of_process(pid: u32) -> anyhow::Result<Duration> {
    ticks_from_field(pid, 14)
}

/// Returns the same for the children of this process that have ended.
pub(crate) fn cpu_time_of_children() -> anyhow::Result<Duration> {
    ticks_from_field(std::process::id(), 16)
}

/// Adds two successive fields of `proc_pid_stat(5)`: the time in user mode, and that in the kernel.
fn ticks_from_field(pid: u32, field: usize) -> anyhow::Result<Duration> {
    let statistics = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, from_third) = statistics.rsplit_once(')').context("a process has no name")?;
    let ticks = from_third.split_whitespace().skip(field - 3).take(2).map(str::parse::<u64>);
    Ok(Duration::from_millis(ticks.sum::<Result<u64, _>>()? * 10))
}

/// Returns the processor time that the calling thread has used.
pub(crate) fn cpu_time_of_this_thread() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    let (seconds, nanoseconds) = (u64::try_from(time.tv_sec), u32::try_from(time.tv_nsec));
    Duration::new(seconds.unwrap_or(0), nanoseconds.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_are_selected_by_their_names() {
        assert_eq!(parse_running_time("123456789 42 7\n"), Duration::from_nanos(123_456_789));
        let busy = std::thread::Builder::new().name("busy-thread".into()).spawn(|| {
            while cpu_time_of_this_thread() < Duration::from_millis(20) {}
            let used = |name| cpu_time_of_threads(std::process::id(), name).unwrap();
            (used("busy-"), used("nobody"))
        });
        let (busy, other) = busy.unwrap().join().unwrap();
        assert!(busy >= Duration::from_millis(15), "{busy:?}");
        assert_eq!(other, Duration::ZERO);
    }
}
