//! The systemd service of this host: `recover` stops it and starts it again.

use crate::config::Config;
use anyhow::Context as _;
use std::{
    path::Path,
    process::{Command, Stdio},
};

const UNIT: &str = "netguard-coordinator.service";
/// This directory exists if systemd manages the host (sd_booted(3)).
const SYSTEMD_RUNTIME_DIR: &str = "/run/systemd/system";

/// The stopped service. If it was active, dropping this value starts it again.
#[derive(Debug)]
pub(super) struct StoppedService {
    was_active: bool,
}

impl StoppedService {
    /// Stops the service whose data directory is `data_dir`. Returns `None` if there is no such service.
    ///
    /// Errors: the service does not stop.
    pub(super) fn stop(data_dir: &Path) -> anyhow::Result<Option<Self>> {
        let is_ours = data_dir == Config::load(None).unwrap_or_default().data_dir
            && Path::new(SYSTEMD_RUNTIME_DIR).is_dir();
        if !is_ours || !systemctl_succeeds("cat") {
            return Ok(None);
        }
        let was_active = systemctl_succeeds("is-active");
        systemctl(&["stop", UNIT])?;
        Ok(Some(Self { was_active }))
    }

    /// Starts the service and enables it at boot. Returns when it is ready.
    pub(super) fn start(mut self) -> anyhow::Result<()> {
        self.was_active = false;
        // After too many failed starts systemd refuses to start the service, unless that state is reset.
        systemctl_succeeds("reset-failed");
        systemctl(&["enable", "--quiet", "--now", UNIT])
    }
}

impl Drop for StoppedService {
    fn drop(&mut self) {
        if self.was_active {
            systemctl_succeeds("start");
        }
    }
}

fn systemctl_succeeds(verb: &str) -> bool {
    let mut command = Command::new("systemctl");
    command.args([verb, UNIT]).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

fn systemctl(arguments: &[&str]) -> anyhow::Result<()> {
    let command = || format!("systemctl {}", arguments.join(" "));
    let status = Command::new("systemctl").args(arguments).status().with_context(command)?;
    anyhow::ensure!(status.success(), "`{}` failed: see `systemctl status {UNIT}`", command());
    Ok(())
}
