//! The fleet under test: three coordinators, and four hosts with a sensor and a responder each. Everything is
//! started from the binaries, configuration files and join tokens that an operator uses. Each host has logs of its
//! own, so that sensors find none of the machine's.

pub mod admin_client;
pub mod admin_program;
pub mod consoles;
pub mod coordinators;
pub mod decoys;
pub mod hosts;
pub mod relays;

use crate::world::{World, host_files::HostFiles, process};
use admin_client::AdminClient;
use anyhow::{Context, bail, ensure};
use clap::Args;
use coordinators::Coordinators;
use hosts::Host;
use netguard_proto::v1;
use netguard_testkit::waiting::Wait;
use serde::Serialize;
use serde_json::Value;
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

/// Time limit until all agents are connected and all responders are up to date.
const READY_DEADLINE: Duration = Duration::from_secs(180);
/// Interval between two checks of a condition on the cluster.
pub const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Options of all commands that start daemons.
#[derive(Debug, Clone, Args)]
pub struct CommonArgs {
    /// Print the figures as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Directory of the daemons' binaries. Default: the directory of this program.
    #[arg(long, env = "NETGUARD_LAB_BIN")]
    pub bin_dir: Option<PathBuf>,
    /// Log filter of the daemons. The logs are kept when something fails.
    #[arg(long, default_value = "info,openraft=error")]
    pub log: String,
}

/// The `telemetry` section of every daemon's configuration.
#[derive(Debug, Clone, Serialize)]
pub struct Telemetry {
    pub log: String,
    /// The OTLP endpoint that receives the spans.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_endpoint: Option<String>,
    /// Share of the traces without a decision that are exported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sample: Option<f64>,
}

impl Telemetry {
    /// Returns settings with this log filter and without traces.
    #[must_use]
    pub fn with_log_filter(filter: &str) -> Self {
        Self { log: filter.to_owned(), otlp_endpoint: None, sample: None }
    }
}

/// A running fleet. Dropping it ends all its processes.
#[derive(Debug)]
pub struct Fleet {
    pub admin: AdminClient,
    pub coordinators: Coordinators,
    pub hosts: Vec<Host>,
}

impl Fleet {
    /// Starts everything, and waits until all agents are connected and all responders are up to date.
    ///
    /// The calling thread must be in the world's control namespace.
    pub async fn start(world: &World, binaries: &Binaries, log: &str) -> anyhow::Result<Self> {
        Self::start_with_telemetry(world, binaries, &Telemetry::with_log_filter(log)).await
    }

    /// Starts the fleet with settings for logs and traces.
    pub async fn start_with_telemetry(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
    ) -> anyhow::Result<Self> {
        Self::start_with_coordinator_settings(world, binaries, telemetry, &Value::Null).await
    }

    /// Starts the fleet, with the fields of `settings` added to the configuration of each coordinator.
    pub async fn start_with_coordinator_settings(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
        settings: &Value,
    ) -> anyhow::Result<Self> {
        let count = world.coordinators.len();
        let coordinators =
            Coordinators::start_with_settings(world, binaries, telemetry, count, settings).await?;
        Self::start_hosts(world, binaries, telemetry, coordinators).await
    }

    /// Starts the hosts of a cluster that is running.
    pub(crate) async fn start_hosts(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
        coordinators: Coordinators,
    ) -> anyhow::Result<Self> {
        let admin = coordinators.admin.clone();
        let mut hosts = Vec::new();
        for (number, namespace) in (1..).zip(&world.hosts) {
            let files = world.scratch().join(format!("host-{number}-files"));
            let files = HostFiles::create(namespace, files).await?;
            hosts.push(Host::start(world, files, number, binaries, &admin, telemetry).await?);
        }
        let mut fleet = Self { admin, coordinators, hosts };
        fleet.wait_until_ready().await?;
        Ok(fleet)
    }

    /// Starts a web server and an sshd on each host.
    pub fn start_services(&mut self, world: &World) -> anyhow::Result<()> {
        self.hosts.iter_mut().try_for_each(|host| host.start_services(world.scratch()))
    }

    /// Fails if a process that should be running has ended. The error contains the end of its log.
    pub fn check(&mut self) -> anyhow::Result<()> {
        self.coordinators.check()?;
        for host in &mut self.hosts {
            host.check()?;
        }
        Ok(())
    }

    /// Waits until all coordinators are live, all agents are connected and all responders are up to date.
    pub async fn wait_until_ready(&mut self) -> anyhow::Result<v1::Status> {
        let wait = Wait::at_most(READY_DEADLINE);
        let expected_agents = u32::try_from(self.hosts.len())?;
        loop {
            self.check()?;
            let status = self.admin.status().await;
            if let Ok(status) = &status
                && status.coordinators.iter().filter(|coordinator| coordinator.live).count()
                    == self.coordinators.count()
                && [status.sensors_connected, status.responders_connected, status.responders_effective]
                    .iter()
                    .all(|count| *count >= expected_agents)
            {
                return Ok(status.clone());
            }
            ensure!(
                wait.pause().await,
                "the fleet is not ready after {READY_DEADLINE:?}; the last status was {status:?}"
            );
        }
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        let mut processes: Vec<_> = self.hosts.drain(..).flat_map(Host::into_processes).collect();
        processes.extend(self.coordinators.take_processes());
        process::stop_all(&mut processes);
    }
}

/// The directory of `netguard`, and of the links to it.
#[derive(Debug, Clone)]
pub struct Binaries {
    directory: PathBuf,
    coordinator_environment: Vec<(&'static str, String)>,
}

impl Binaries {
    /// Uses the given directory, or else the one of this program. Fails if `netguard` is missing.
    pub fn find(directory: Option<&Path>) -> anyhow::Result<Self> {
        let directory = match directory {
            // Programs are started in other directories.
            Some(directory) => std::path::absolute(directory)?,
            None => std::env::current_exe()?.parent().context("this program is in no directory")?.to_owned(),
        };
        if !directory.join("netguard").is_file() {
            bail!(
                "netguard is not in {}: build it with `cargo build --workspace --bins`, or name the directory with --bin-dir",
                directory.display()
            );
        }
        Ok(Self { directory, coordinator_environment: Vec::new() })
    }

    /// Adds a variable to the environment of the coordinators.
    #[must_use]
    pub fn with_coordinator_variable(mut self, name: &'static str, value: String) -> Self {
        self.coordinator_environment.push((name, value));
        self
    }

    /// Returns the path of a binary, as text for a command line.
    pub fn path(&self, name: &str) -> anyhow::Result<String> {
        path_to_string(&self.directory.join(name))
    }
}

/// Converts a path of the lab to text. They are all UTF-8.
pub(crate) fn path_to_string(path: &Path) -> anyhow::Result<String> {
    Ok(path.to_str().with_context(|| format!("{} is not UTF-8", path.display()))?.to_owned())
}
