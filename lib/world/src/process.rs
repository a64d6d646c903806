//! A process in a namespace. Its output goes to a log file, and it never outlives the lab.

use super::namespace::Namespace;
use anyhow::{Context, bail};
use netguard_testkit::programs::{self, wait_until_gone};
use rustix::process::Signal;
use std::{
    fs::File,
    os::{fd::OwnedFd, unix::process::CommandExt},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus},
    time::{Duration, Instant},
};

/// How long a process may take to end after SIGTERM before it is killed.
const STOP_DEADLINE: Duration = Duration::from_secs(5);
/// Interval at which a process is checked while waiting for its end.
const WAIT_INTERVAL: Duration = Duration::from_millis(10);

/// A running program.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
    log: PathBuf,
    exit_status: Option<ExitStatus>,
}

impl Process {
    /// Starts a program in a namespace. Its output is appended to `<logs>/<name>.log`.
    pub fn start(
        namespace: &Namespace,
        logs: &Path,
        name: &str,
        program: &str,
        args: &[impl AsRef<std::ffi::OsStr>],
    ) -> anyhow::Result<Self> {
        let mut command = namespace.command(program);
        command.args(args);
        Self::spawn(command, logs, name)
    }

    /// Starts a command of a namespace. Its output is appended to `<logs>/<name>.log`.
    pub fn spawn(mut command: Command, logs: &Path, name: &str) -> anyhow::Result<Self> {
        let log = logs.join(format!("{name}.log"));
        let file = File::options()
            .create(true)
            .append(true)
            .open(&log)
            .with_context(|| format!("cannot write {}", log.display()))?;
        let child = command
            .stdout(file.try_clone()?)
            .stderr(file)
            // Some tools, such as hydra, leave files in their current directory.
            .current_dir(logs)
            // Ctrl-C on the terminal must only reach the lab, which then ends its processes in order.
            .process_group(0)
            .spawn()
            .with_context(|| format!("cannot start {name}"))?;
        Ok(Self { name: name.to_owned(), child, log, exit_status: None })
    }

    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns everything that the process has printed so far.
    #[must_use]
    pub fn output(&self) -> String {
        std::fs::read(&self.log).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    /// Returns the exit status if the process has ended.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        if self.exit_status.is_none() {
            self.exit_status = self.child.try_wait().ok().flatten();
        }
        self.exit_status
    }

    /// Fails if the process has ended. The error contains the end of its log.
    pub fn check(&mut self) -> anyhow::Result<()> {
        if let Some(status) = self.exit_status() {
            let output = self.output();
            let lines: Vec<_> = output.lines().rev().take(5).collect();
            let tail: Vec<_> = lines.into_iter().rev().collect();
            bail!("{} ended ({status}): {}", self.name, tail.join(" | "));
        }
        Ok(())
    }

    /// Waits until the process has ended, or until the deadline.
    pub async fn wait(&mut self, deadline: Instant) -> Option<ExitStatus> {
        loop {
            if let Some(status) = self.exit_status() {
                return Some(status);
            }
            if Instant::now() >= deadline {
                return None;
            }
            tokio::time::sleep(WAIT_INTERVAL).await;
        }
    }

    /// Waits until a condition holds. `condition` completes the sentence "waiting until …".
    ///
    /// Errors: the process has ended, or the condition does not hold after `limit`.
    pub async fn wait_until(
        &mut self,
        limit: Duration,
        condition: &str,
        is_true: impl Fn() -> bool,
    ) -> anyhow::Result<()> {
        let deadline = Instant::now() + limit;
        while !is_true() {
            self.check()?;
            if Instant::now() >= deadline {
                bail!("gave up after waiting {} s until {condition}: {}", limit.as_secs(), self.output());
            }
            tokio::time::sleep(WAIT_INTERVAL).await;
        }
        Ok(())
    }

    /// Kills the process with SIGKILL and waits for its end.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        self.exit_status = self.child.wait().ok();
    }

    /// Ends the process with SIGTERM, or with SIGKILL if it does not react.
    pub fn stop(&mut self) {
        stop_all(std::slice::from_mut(self));
    }

    /// Sends SIGTERM and returns the time until the process has ended.
    ///
    /// Errors: the process takes longer than `limit`, or its exit status is a failure.
    pub async fn terminate(&mut self, limit: Duration) -> anyhow::Result<Duration> {
        let start = Instant::now();
        let _ = self.signal(Signal::TERM);
        match self.wait(start + limit).await {
            Some(status) if status.success() => Ok(start.elapsed()),
            Some(status) => bail!("{} ended with {status}", self.name),
            None => bail!("{} is still running {limit:?} after SIGTERM", self.name),
        }
    }

    /// Suspends the process: the kernel keeps its connections and accepts new ones, but it does not answer.
    pub fn suspend(&self) {
        let _ = self.signal(Signal::STOP);
    }

    /// Lets a suspended process continue.
    pub fn resume(&self) {
        let _ = self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) -> Option<OwnedFd> {
        programs::signal(self.child.id(), signal)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Ends several processes at the same time. They share one time limit.
pub fn stop_all(processes: &mut [Process]) {
    let running: Vec<_> = processes
        .iter_mut()
        .filter_map(
            |process| if process.exit_status().is_none() { process.signal(Signal::TERM) } else { None },
        )
        .collect();
    wait_until_gone(&running, STOP_DEADLINE);
    for process in processes {
        if process.exit_status().is_none() {
            process.kill();
        }
    }
}
