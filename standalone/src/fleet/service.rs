//! Starts and stops a program: as a unit of systemd, or else as a process in the background.

use super::processes::{self, Invocation};
use anyhow::Context as _;
use rustix::process::{Pid, Signal, kill_process};
use std::{
    env,
    fs::{self, File},
    io::{Read as _, Seek as _, SeekFrom},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};
use tokio::time::{Instant, sleep};

/// The unit that starts all roles of a host.
pub(super) const UNIT: &str = "netguard";
/// These are options of the running command, and mean something else to a role.
pub(super) const PLACE_VARIABLES: [&str; 5] =
    ["NETGUARD_TOKEN", "NETGUARD_TOKEN_FILE", "NETGUARD_DATA_DIR", "NETGUARD_CONFIG", "NOTIFY_SOCKET"];
/// Pause between two looks at a program that starts or stops.
pub(super) const POLL_EVERY: Duration = Duration::from_millis(100);
/// Time after which a program that does not stop is killed, as in the units.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// The end of a log that an error shows.
const SHOWN_LINES: usize = 8;
const SHOWN_BYTES: u64 = 8 << 10;

#[derive(Debug, Clone)]
pub(super) enum Service {
    Unit(String),
    Process { invocation: Invocation, log: PathBuf },
}

/// Returns whether systemd manages this host, and has the units of the package.
pub(super) fn has_units() -> bool {
    Path::new("/run/systemd/system").is_dir() && systemctl(&["cat", "netguard-sensor"]).is_ok()
}

pub(super) fn systemctl(arguments: &[&str]) -> anyhow::Result<String> {
    let output = Command::new("systemctl")
        .env_remove("NOTIFY_SOCKET")
        .args(arguments)
        .output()
        .context("cannot run systemctl")?;
    anyhow::ensure!(
        output.status.success(),
        "`systemctl {}` failed: {}",
        arguments.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

impl Service {
    /// Returns the process, if it runs.
    pub(super) fn pid(&self) -> Option<Pid> {
        match self {
            Self::Unit(unit) => {
                Pid::from_raw(systemctl(&["show", "--value", "--property=MainPID", unit]).ok()?.parse().ok()?)
            }
            Self::Process { invocation, .. } => {
                let mut running = processes::list().into_iter();
                running.find(|(_, found)| found.arguments == invocation.arguments).map(|(pid, _)| pid)
            }
        }
    }

    /// Returns whether the program runs or is being started. A unit has no process while it tests its settings.
    pub(super) fn is_up(&self) -> bool {
        let has_job =
            |unit| systemctl(&["show", "--value", "--property=Job", unit]).is_ok_and(|job| !job.is_empty());
        matches!(self, Self::Unit(unit) if has_job(unit)) || self.pid().is_some()
    }

    /// Returns whether an admin has switched the unit off for good.
    pub(super) fn is_masked(&self) -> bool {
        let Self::Unit(unit) = self else { return false };
        fs::read_link(format!("/etc/systemd/system/{unit}.service"))
            .is_ok_and(|target| target == Path::new("/dev/null"))
    }

    /// Starts the program without waiting until it is ready, which may need the others.
    pub(super) async fn launch(&self) -> anyhow::Result<()> {
        match self {
            Self::Unit(_) if self.is_masked() => Ok(()),
            Self::Unit(unit) => systemctl(&["start", "--no-block", unit]).map(drop),
            Self::Process { .. } => self.start().await,
        }
    }

    /// Returns whether a program that was launched has ended. A unit may still be testing itself, which is awaited.
    pub(super) async fn has_failed(&self) -> bool {
        match self {
            Self::Unit(_) => !self.is_masked() && self.start().await.is_err(),
            Self::Process { .. } => self.pid().is_none(),
        }
    }

    /// Errors: the program is the command of a container.
    pub(super) fn check_stoppable(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !self.pid().is_some_and(Pid::is_init),
            "this container would end with `netguard run`: start it with `netguard init --foreground` instead"
        );
        Ok(())
    }

    /// Starts the program unless it runs.
    pub(super) async fn start(&self) -> anyhow::Result<()> {
        let (invocation, log) = match self {
            Self::Unit(unit) => return systemctl(&["start", unit]).map(drop),
            Self::Process { .. } if self.pid().is_some() => return Ok(()),
            Self::Process { invocation, log } => (invocation, log),
        };
        // There is no earlier log at the first start.
        let _ = fs::rename(log, log.with_extension("log.1"));
        let output = match netguard_daemon::ownership::create_anew(log, 0o600) {
            Ok(_) => File::options().append(true).open(log)?,
            Err(error) => {
                netguard_daemon::remark!(
                    "Warning: there is no log, since {} cannot be written: {error}",
                    log.display()
                );
                File::options().append(true).open("/dev/null")?
            }
        };
        let mut command = Command::new(env::current_exe()?);
        for variable in PLACE_VARIABLES {
            command.env_remove(variable);
        }
        command.args(&invocation.arguments).envs(&invocation.environment).current_dir(&invocation.directory);
        // In a group of its own, it outlives the terminal.
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).process_group(0);
        let mut child =
            command.spawn().with_context(|| format!("cannot start in {}", invocation.directory.display()))?;
        // The kernel shows the arguments of a process a moment after its start.
        let started = Instant::now();
        while self.pid().is_none() && child.try_wait()?.is_none() && started.elapsed() < STOP_TIMEOUT {
            sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    /// Says where a program is that may have run in a terminal before its restart.
    pub(super) fn remark_background(&self) {
        if let Self::Process { log, .. } = self {
            netguard_daemon::remark!(
                "NetGuard now runs in the background, and writes to {}. `netguard stop` ends it.",
                log.display()
            );
        }
    }

    /// Stops the program if it runs, and waits for its end.
    pub(super) async fn stop(&self) -> anyhow::Result<()> {
        if let Self::Unit(unit) = self {
            return systemctl(&["stop", unit]).map(drop);
        }
        let Some(pid) = self.pid() else { return Ok(()) };
        self.check_stoppable()?;
        for signal in [Signal::TERM, Signal::KILL] {
            // It may have ended by itself meanwhile.
            let _ = kill_process(pid, signal);
            let sent = Instant::now();
            while sent.elapsed() < STOP_TIMEOUT {
                if processes::has_ended(pid) {
                    return Ok(());
                }
                sleep(POLL_EVERY).await;
            }
        }
        anyhow::bail!("process {} does not end", pid.as_raw_nonzero())
    }

    /// Stops the program, also for the next boot.
    pub(super) async fn disable(&self) -> anyhow::Result<()> {
        match self {
            Self::Unit(_) if self.is_masked() => Ok(()),
            Self::Unit(unit) => systemctl(&["disable", "--quiet", "--now", unit]).map(drop),
            Self::Process { .. } => self.stop().await,
        }
    }

    /// Returns the place and the last lines of its log.
    pub(super) fn end_of_log(&self) -> String {
        let (place, bytes) = match self {
            Self::Unit(unit) => {
                let own = format!("_SYSTEMD_UNIT={unit}.service");
                let read = Command::new("journalctl").args(["--output=cat", "--lines=200", &own]).output();
                (format!("`journalctl -u {unit}`"), read.map(|output| output.stdout))
            }
            Self::Process { log, .. } => (log.display().to_string(), read_end(log)),
        };
        let text = String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned();
        // The library for Raft logs each message that a missing coordinator does not answer.
        let mut lines: Vec<_> =
            text.lines().rev().filter(|line| !line.contains("openraft")).take(SHOWN_LINES).collect();
        lines.reverse();
        format!("The end of {place}:\n  {}", lines.join("\n  "))
    }
}

fn read_end(log: &Path) -> std::io::Result<Vec<u8>> {
    let (mut file, mut bytes) = (File::open(log)?, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(SHOWN_BYTES)))?;
    file.take(SHOWN_BYTES).read_to_end(&mut bytes)?;
    if bytes.len() as u64 == SHOWN_BYTES {
        bytes.drain(..bytes.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1));
    }
    Ok(bytes)
}
