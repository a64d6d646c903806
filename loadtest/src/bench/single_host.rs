//! A host that `netguard run` protects, and the commands that are timed on it.

use crate::{
    cpu_time::{cpu_time_of_children, cpu_time_of_process},
    fleet::Binaries,
    memory::memory_mib,
    world::{host_files::HostFiles, namespace::Namespace, process::Process},
};
use anyhow::{Context as _, ensure};
use serde::Serialize;
use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

pub(super) const DEADLINE: Duration = Duration::from_secs(600);
const POLL_EVERY: Duration = Duration::from_millis(1);
const SETTINGS: &str = "forward_auth: { listen: '127.0.0.1:9446' }";

/// What a task has taken.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(super) struct Cost {
    pub(super) milliseconds: f64,
    /// Of the command and the daemon together, in steps of 10 ms.
    pub(super) cpu_milliseconds: f64,
    /// The most anonymous memory of the command.
    pub(super) mib: f64,
}

impl Cost {
    pub(super) fn of(time: Duration, cpu: Duration) -> Self {
        Self { milliseconds: time.as_secs_f64() * 1e3, cpu_milliseconds: cpu.as_secs_f64() * 1e3, mib: 0.0 }
    }
}

pub(super) struct SingleHost {
    pub(super) files: HostFiles,
    program: String,
    daemon: Option<Process>,
}

impl SingleHost {
    pub(super) async fn create(
        host: &Namespace,
        directory: PathBuf,
        binaries: &Binaries,
    ) -> anyhow::Result<Self> {
        let files = HostFiles::create(host, directory).await?;
        let this = Self { files, program: binaries.path("netguard")?, daemon: None };
        fs::create_dir(this.data_dir())?;
        fs::write(this.data_dir().join("netguard.yaml"), SETTINGS)?;
        Ok(this)
    }

    pub(super) fn data_dir(&self) -> PathBuf {
        self.path("data")
    }

    /// Returns the path of a file in the directory in which commands run.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.files.directory().join(name)
    }

    /// Starts a line of the shell, in which `netguard` is the program of this host.
    fn spawn(&self, name: &str, line: &str) -> anyhow::Result<Process> {
        let programs = Path::new(&self.program).parent().context("the program is in no directory")?;
        let mut shell = self.files.namespace().command("sh");
        shell.args(["-c", &format!("cd \"$0\" && PATH=\"$1:$PATH\" && exec {line}")]);
        shell.args([self.files.directory(), programs]).env("NETGUARD_DATA_DIR", self.data_dir());
        // The output of an earlier process would be continued.
        let _ = fs::remove_file(self.path(&format!("{name}.log")));
        Process::spawn(shell, self.files.directory(), name)
    }

    /// Starts the daemon without waiting for it.
    pub(super) fn launch(&mut self) -> anyhow::Result<Instant> {
        let began = Instant::now();
        self.daemon = Some(self.spawn("daemon", "netguard run --enforce")?);
        Ok(began)
    }

    /// Waits until the daemon that was launched is ready.
    pub(super) async fn ready(&mut self, began: Instant) -> anyhow::Result<Cost> {
        let daemon = self.daemon.as_mut().context("NetGuard does not run")?;
        while !daemon.output().contains("NetGuard watches") {
            daemon.check()?;
            ensure!(began.elapsed() < DEADLINE, "NetGuard does not start: {}", daemon.output());
            tokio::time::sleep(POLL_EVERY * 5).await;
        }
        Ok(Cost::of(began.elapsed(), self.cpu()))
    }

    pub(super) async fn start(&mut self) -> anyhow::Result<Cost> {
        let began = self.launch()?;
        self.ready(began).await
    }

    pub(super) async fn stop(&mut self) -> anyhow::Result<()> {
        let mut daemon = self.daemon.take().context("NetGuard does not run")?;
        daemon.terminate(DEADLINE).await.map(drop)
    }

    /// Returns the CPU time of the daemon, or zero if it does not run.
    pub(super) fn cpu(&self) -> Duration {
        self.daemon.as_ref().and_then(|daemon| cpu_time_of_process(daemon.pid()).ok()).unwrap_or_default()
    }

    /// Waits until the daemon has done what it does in the background.
    pub(super) async fn settle(&self) {
        const STEP: Duration = Duration::from_millis(300);
        let began = Instant::now();
        loop {
            let before = self.cpu();
            tokio::time::sleep(STEP).await;
            if self.cpu().saturating_sub(before) < STEP / 10 || began.elapsed() > DEADLINE {
                return;
            }
        }
    }

    pub(super) fn anonymous_mib(&self) -> anyhow::Result<f64> {
        memory_mib(self.daemon.as_ref().context("NetGuard does not run")?.pid(), "RssAnon")
    }

    /// Runs a command, and returns its output.
    ///
    /// Errors: its exit code is not among those that are accepted.
    pub(super) async fn time(&mut self, line: &str, accepted: &[i32]) -> anyhow::Result<(Cost, String)> {
        let (began, of_daemon, of_children) = (Instant::now(), self.cpu(), cpu_time_of_children()?);
        let (mut command, mut mib) = (self.spawn("command", line)?, 0.0_f64);
        let status = loop {
            if let Some(status) = command.exit_status() {
                break status;
            }
            ensure!(began.elapsed() < DEADLINE, "`{line}` does not end");
            mib = mib.max(memory_mib(command.pid(), "RssAnon").unwrap_or(0.0));
            tokio::time::sleep(POLL_EVERY).await;
        };
        let cpu = self.cpu().saturating_sub(of_daemon) + cpu_time_of_children()?.saturating_sub(of_children);
        let (cost, output) = (Cost { mib, ..Cost::of(began.elapsed(), cpu) }, command.output());
        ensure!(
            status.code().is_some_and(|code| accepted.contains(&code)),
            "`{line}` failed ({status}): {output}"
        );
        // `netguard stop` waits until the daemon has ended.
        self.daemon.take_if(|daemon| daemon.exit_status().is_some());
        Ok((cost, output))
    }

    pub(super) async fn run(&mut self, line: &str) -> anyhow::Result<String> {
        Ok(self.time(line, &[0]).await?.1)
    }

    /// Writes a list of public addresses, no two of which are neighbours.
    pub(super) fn write_list(&self, name: &str, numbers: std::ops::Range<u32>) -> anyhow::Result<()> {
        let lines: Vec<String> = numbers.map(|number| listed_address(number).to_string()).collect();
        let path = self.path(name);
        fs::write(&path, lines.join("\n")).with_context(|| format!("cannot write {}", path.display()))
    }
}

/// Returns an address from 20.0.0.0 on.
pub(super) fn listed_address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from((20 << 24) + number * 523 + 1)
}
