//! Reads the memory and other figures of a process from /proc.

use anyhow::Context;
use std::path::Path;

/// Returns a memory figure of a process in MiB: `VmRSS` is the resident memory, `VmHWM` its peak
/// (proc_pid_status(5)).
pub fn memory_mib(pid: u32, field: &str) -> anyhow::Result<f64> {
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
    fn resident_memory_is_read_from_the_status_file() {
        assert_eq!(status_kib("Name:\tx\nVmRSS:\t   10240 kB\nVmData:\t 1 kB\n", "VmRSS"), Some(10_240));
        assert_eq!(status_kib("Name:\tx\n", "VmRSS"), None);
        assert!(memory_mib(std::process::id(), "VmRSS").unwrap() > 0.5);
    }
}
