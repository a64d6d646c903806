//! What can happen to a machine, and the remedy as an admin would apply it.

use crate::machine::Machine;
use anyhow::Context as _;
use netguard_testkit::waiting;
use serde_json::Value;
use std::{fs, path::Path, process::Command, time::Duration};

/// The longest wait is that for a fleet to report a copy, or to stop doing so.
pub(super) const PATIENCE: Duration = Duration::from_secs(240);

impl Machine<'_> {
    /// Ends all programs at once, and empties the firewall.
    pub(super) async fn power_off(&self) -> anyhow::Result<()> {
        let processes = || Command::new("ip").args(["netns", "pids", self.network.name()]).output();
        waiting::until("the end of all programs", async || {
            let listed = String::from_utf8(processes().ok()?.stdout).ok()?;
            let _ = Command::new("kill").arg("-KILL").args(listed.lines()).output();
            listed.is_empty().then_some(())
        })
        .await;
        self.network.run("nft", &["flush", "ruleset"]).map(drop)
    }

    /// Starts the service, which goes on in the background. It may find a fault.
    pub(super) async fn boot(&self) -> anyhow::Result<()> {
        let log = self.directory.with_extension("boot");
        fs::write(&log, "")?;
        self.shell_in_place(&format!("(netguard run || echo NetGuard has failed) >{log:?} 2>&1 &"))?;
        let has_started = || {
            fs::read_to_string(&log).is_ok_and(|text| {
                ["NetGuard watches", "NetGuard has failed", "has stored"].iter().any(|end| text.contains(end))
            })
        };
        self.wait_until("the start", has_started).await
    }

    pub(super) fn give_new_id(&self) -> anyhow::Result<()> {
        Ok(fs::write(self.id_file(), fs::read_to_string(self.id_file())? + "+")?)
    }

    pub(super) fn give_new_address(&self, address: &str) -> anyhow::Result<()> {
        self.shell(&format!(
            "ip -4 address flush dev eth0; ip address add {address}/24 dev eth0; ip route add default via 10.77.0.1"
        ))
        .map(drop)
    }

    /// Copies the disk to a directory, in place of its content.
    pub(super) fn copy_disk(&self, to: &Path) -> anyhow::Result<()> {
        copy(&self.directory, to)
    }

    pub(super) fn reset_disk(&self, from: &Path) -> anyhow::Result<()> {
        copy(from, &self.directory)
    }

    pub(super) fn empty(&self, file: &str) -> anyhow::Result<()> {
        anyhow::ensure!(self.directory.join(file).is_file(), "there is no {file}");
        Ok(fs::write(self.directory.join(file), "")?)
    }

    pub(super) fn status(&self) -> Value {
        let printed = self.shell_in_place("netguard status -o json || true").unwrap_or_default();
        serde_json::from_str(&printed).unwrap_or_default()
    }

    /// Waits until `status` has one of these states, and returns it.
    pub(super) async fn is_in(&self, states: &[&str]) -> anyhow::Result<Value> {
        let is_wanted = |status: &Value| states.iter().any(|state| status["state"] == *state);
        let found = waiting::poll(PATIENCE, async || Some(self.status()).filter(is_wanted)).await;
        found.with_context(|| format!("{} is not {states:?}: {}", self.network.name(), self.output("status")))
    }

    /// Runs the commands of a status as they are printed, with `address` in place of `ADDRESS`.
    pub(super) fn apply_remedy(
        &self,
        status: &Value,
        coordinator: &Self,
        address: &str,
    ) -> anyhow::Result<()> {
        let mut token = String::new();
        for step in
            status["remedy"].as_array().filter(|steps| !steps.is_empty()).context("there is no remedy")?
        {
            let command = step["command"].as_str().context("no command")?.replace("ADDRESS", address);
            eprintln!("{}: {command}", self.network.name());
            let printed = match step["on"].as_str() {
                Some("coordinator") => coordinator.shell_in_place(&command),
                // It stays in the foreground.
                _ if command.starts_with("netguard run") => {
                    self.shell(&format!("{command} >/dev/null 2>&1 &"))
                }
                // On a busy machine, a role can take longer to start than these commands wait by default.
                _ if matches!(command.split(' ').nth(1), Some("join" | "recover" | "restore")) => {
                    self.shell(&format!("echo {token:?} | {command} --wait 10m"))
                }
                _ => self.shell(&format!("echo {token:?} | {command}")),
            };
            printed
                .with_context(|| format!("the remedy for: {}", status["message"]))?
                .trim()
                .clone_into(&mut token);
        }
        Ok(())
    }
}

fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    let _ = fs::remove_dir_all(to);
    anyhow::ensure!(
        Command::new("cp").arg("-a").args([from, to]).status()?.success(),
        "cannot copy {from:?}"
    );
    Ok(())
}
