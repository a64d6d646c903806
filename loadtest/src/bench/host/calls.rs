//! Counts the system calls of running processes with `strace`, which slows them: no time is measured meanwhile.

use crate::world::process::Process;
use std::{collections::BTreeMap, path::Path, process::Command, time::Duration};

const DEADLINE: Duration = Duration::from_secs(60);

pub(super) struct Trace(Process);

/// Numbers of calls by their names, and under `total`.
pub(super) struct Calls(BTreeMap<String, f64>);

impl Trace {
    /// `name` has to be new in `directory`.
    pub(super) async fn start(processes: &[Process], directory: &Path, name: &str) -> anyhow::Result<Self> {
        let mut command = Command::new("strace");
        command.args(["--follow-forks", "--summary-only", "--summary-columns=calls,name"]);
        command.args(processes.iter().map(|process| format!("--attach={}", process.pid())));
        let mut strace = Process::spawn(command, directory, name)?;
        let is_traced = |process: &Process| {
            crate::memory::number_in(Path::new(&format!("/proc/{}/status", process.pid())), "TracerPid:")
                > Some(0)
        };
        strace.wait_until(DEADLINE, "strace is attached", || processes.iter().all(is_traced)).await?;
        Ok(Self(strace))
    }

    pub(super) fn finish(mut self) -> Calls {
        self.0.stop();

        let row = |line: &str| {
            let (calls, name) = line.trim().split_once(' ')?;
            Some((name.trim().to_owned(), calls.parse().ok()?))
        };
        Calls(self.0.output().lines().filter_map(row).collect())
    }
}

impl Calls {
    pub(super) fn of(&self, names: &[&str]) -> f64 {
        names.iter().filter_map(|name| self.0.get(*name)).fold(0.0, |sum, calls| sum + calls)
    }
}
