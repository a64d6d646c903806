//! Runs the servers, clients and attacker of a family against one host in the mode `enforce`.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab::{self, wait_until};
use anyhow::{Context as _, ensure};
use netguard_core::{
    decision::{Decision, Verb},
    kind::Kind,
    policy::{Mode, is_report_only_by_default},
};
use netguard_lab::{
    fleet::{Binaries, Fleet, admin_client::AdminClient},
    world::{World, in_world_with_hosts, namespace::Namespace, process::Process},
};
use netguard_proto::v1;
use netguard_testkit::requirements::{has_programs, has_root};
use std::{fs, path::PathBuf};

const COMMON: &str = include_str!("common.sh");
/// The network of all clients. Client `n` has the address `198.18.n.2`.
const CLIENTS: &str = "198.18.0.0/16";
const FIRST_ATTACKER: usize = 100;
const LAST_ATTACKER: usize = 200;
/// The visitor who sends attacks through the proxies of `web.sh`.
const ATTACKER_BEHIND_PROXY: &str = "203.0.113.200";

/// Servers with their clients and an attacker.
#[derive(Debug, Clone, Copy)]
pub(super) struct Family {
    /// The shell functions that `common.sh` describes.
    pub(super) script: &'static str,
    pub(super) programs: &'static [&'static str],
}

/// What the sensor gets its evidence from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Watch {
    Packets,
    /// Packets, with `application: on`.
    Payloads,
    /// Packets, and the log with this name.
    Log(&'static str),
}

/// Runs these functions of a family as clients. Panics if one fails or gets a decision, or if an attacker is not blocked.
pub(super) async fn assert_no_decision(family: Family, watch: Watch, clients: &[&str]) {
    play(family, watch, clients, async |scene| {
        // The first block shows that the sensor watches, and the last one that earlier evidence has been judged.
        scene.block_attacker(FIRST_ATTACKER).await?;
        scene.run_clients().await?;
        scene.block_attacker(LAST_ATTACKER).await?;
        scene.check_decisions().await
    })
    .await;
}

/// Runs the attacker of a family. Panics if it is blocked, or if `status` does not name this remedy for a log.
pub(super) async fn assert_only_reported(family: Family, remedy: &str) {
    play(family, Watch::Packets, &[], async |scene| {
        let mut attacker = scene.start_attacker(LAST_ATTACKER)?;
        wait_until("the attack and the remedy are shown", async || {
            attacker.check()?;
            let mut logs = scene.admin.status().await?.logs.into_iter().filter_map(|log| log.status);
            let notes = scene.admin.explain(&address(LAST_ATTACKER)).await?.notes;
            let is_shown = notes.iter().any(|note| note.contains("cannot block"));
            Ok((is_shown && logs.any(|log| log.remedy.contains(remedy))).then_some(()))
        })
        .await?;
        attacker.kill();
        let decisions = scene.decisions().await?;
        ensure!(decisions.iter().all(|decision| decision.verb != Verb::Block), "{decisions:?}");
        Ok(())
    })
    .await;
}

/// Starts the servers of a family, and runs `act`.
async fn play(
    family: Family,
    watch: Watch,
    clients: &[&str],
    act: impl AsyncFnOnce(&Scene<'_>) -> anyhow::Result<()>,
) {
    if !has_root() || !has_programs(family.programs) {
        return;
    }
    in_world_with_hosts(1, async |world| {
        let binaries = lab::binaries()?;
        let mut fleet = lab::steady_fleet(world, &binaries, "info,openraft=error").await?;
        fleet.admin.change_policy(|policy| policy.mode = Mode::Enforce).await?;
        let host = world.hosts.first().context("no host")?;
        host.run("ip", &["route", "add", CLIENTS, "via", &world.innocent.address().to_string()])?;
        let directory = world.scratch().join("clients");
        fs::create_dir(&directory)?;
        let scene = Scene { world, family, watch, clients, directory, admin: fleet.admin.clone() };

        scene.serve(&mut fleet, &binaries).await?;
        act(&scene).await?;
        fleet.check()
    })
    .await
    .unwrap();
}

struct Scene<'a> {
    world: &'a World,
    family: Family,
    watch: Watch,
    clients: &'a [&'a str],
    /// The current directory of all scripts, which also gets their output.
    directory: PathBuf,
    admin: AdminClient,
}

impl Scene<'_> {
    /// Starts a shell command that can use the functions of the family.
    fn start(&self, namespace: &Namespace, name: &str, command: &str) -> anyhow::Result<Process> {
        let host = self.world.hosts.first().context("no host")?.address();
        let script = format!("cd \"$1\" || exit\n{COMMON}\n{}\n{command}", self.family.script);
        let mut shell = namespace.command("bash");
        shell.args(["-c", &script, name]).arg(&self.directory).env("HOST", host.to_string());
        shell.env("LOGS", if matches!(self.watch, Watch::Log(_)) { "yes" } else { "no" });
        Process::spawn(shell, &self.directory, name)
    }

    /// Starts the servers, and restarts the sensor, so that it finds their logs at once.
    async fn serve(&self, fleet: &mut Fleet, binaries: &Binaries) -> anyhow::Result<()> {
        let host = fleet.hosts.first_mut().context("no host")?;
        if self.watch == Watch::Log("journal") {
            host.files.start_journal().await?;
        }
        let mut servers = self.start(&host.namespace, "serve", "serve")?;
        wait_until("the servers have started", async || Ok(has_succeeded(&mut servers)?.then_some(())))
            .await?;
        if self.watch == Watch::Payloads {
            let config = self.world.scratch().join("host-1-sensor.yaml");
            fs::write(&config, fs::read_to_string(&config)? + "application: on\n")?;
        }
        host.restart_sensor_with_logs(self.world.scratch(), binaries, None).await?;
        if let Watch::Log(name) = self.watch {
            wait_until("the log is read", async || {
                let mut logs = self.admin.status().await?.logs.into_iter().filter_map(|log| log.status);
                // Traefik's common format is reported as forgeable if a line was written while the sensor restarted.
                let is_read = |state| matches!(state, v1::LogState::Read | v1::LogState::NotUnderstood);
                Ok(logs.any(|log| log.log == name && is_read(log.state())).then_some(()))
            })
            .await?;
        }
        Ok(())
    }

    fn start_attacker(&self, number: usize) -> anyhow::Result<Process> {
        let command = format!("from {number} 'while true; do attack || true; sleep 1; done'");
        self.start(&self.world.innocent, &format!("attacker-{number}"), &command)
    }

    /// Repeats the attack of the family until its source is blocked.
    async fn block_attacker(&self, number: usize) -> anyhow::Result<()> {
        let mut attacker = self.start_attacker(number)?;
        let source = address(number);
        let is_block = |decision: &Decision| {
            without_ports(decision) == source
                && decision.verb == Verb::Block
                && decision.simulated_because.is_none()
        };
        wait_until(&format!("{source} is blocked"), async || {
            attacker.check()?;
            Ok(self.decisions().await?.iter().any(is_block).then_some(()))
        })
        .await?;
        // unshare(1) ignores SIGTERM while it waits for its child.
        attacker.kill();
        Ok(())
    }

    async fn run_clients(&self) -> anyhow::Result<()> {
        let mut running = Vec::new();
        for (number, client) in (1_usize..).zip(self.clients) {
            running.push(self.start(&self.world.innocent, client, &format!("from {number} {client}"))?);
        }
        wait_until("all clients have finished", async || {
            // A blocked client would only fail after its own time limit.
            self.check_decisions().await?;
            let mut have_all_succeeded = true;
            for client in &mut running {
                have_all_succeeded &= has_succeeded(client)?;
            }
            Ok(have_all_succeeded.then_some(()))
        })
        .await
    }

    async fn decisions(&self) -> anyhow::Result<Vec<Decision>> {
        self.admin.decisions().await?.into_iter().map(|decision| Ok(Decision::try_from(decision)?)).collect()
    }

    /// Fails if there is a decision about anything but an attacker, unless its kinds only report by default.
    async fn check_decisions(&self) -> anyhow::Result<()> {
        let attackers = [address(FIRST_ATTACKER), address(LAST_ATTACKER), ATTACKER_BEHIND_PROXY.to_owned()];
        for decision in self.decisions().await? {
            let target = without_ports(&decision);
            // New installations enforce `web_scan`, whatever its row says for upgraded ones.
            let only_reports =
                |kind: &Kind| *kind != Kind::WebScan && is_report_only_by_default(*kind, decision.verb);
            let is_report = decision.simulated_because.is_some() && decision.kinds.iter().all(only_reports);
            let client = (1..).zip(self.clients).find(|(number, _)| address(*number) == target);
            let name = client.map_or("no single client", |(_, name)| *name);
            ensure!(
                is_report || attackers.contains(&target),
                "a decision about {target} ({name}): {decision:?}"
            );
        }
        Ok(())
    }
}

fn without_ports(decision: &Decision) -> String {
    decision.target.without_ports().to_string()
}

fn address(number: usize) -> String {
    format!("198.18.{number}.2")
}

/// Returns whether a script has ended. Fails with its output if it ended with an error.
fn has_succeeded(script: &mut Process) -> anyhow::Result<bool> {
    let Some(status) = script.exit_status() else { return Ok(false) };
    ensure!(status.success(), "{} failed ({status}): {}", script.name(), script.output());
    Ok(true)
}
