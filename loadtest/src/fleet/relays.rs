//! Relays, which are enrolled with a token as an operator does, killed and started again.

use super::{
    Binaries, POLL_INTERVAL, Telemetry,
    admin_client::AdminClient,
    coordinators::{agents_address, write_config},
    path_to_string,
};
use crate::world::{World, namespace::Namespace, process::Process};
use anyhow::{Context, bail};
use serde_json::Value;
use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

/// Time limit until a new cluster accepts relays and consoles, which all its coordinators have to know.
const ENROL_DEADLINE: Duration = Duration::from_secs(120);
/// Time limit for shutting down, as in the systemd unit.
const STOP_DEADLINE: Duration = Duration::from_secs(30);

/// A relay. Dropping it ends the process.
#[derive(Debug)]
pub struct Relay {
    name: String,
    namespace: Namespace,
    scratch: PathBuf,
    program: String,
    config: String,
    /// `None` while the relay is not running.
    process: Option<Process>,
}

impl Relay {
    /// Enrols and starts a relay in this namespace. `settings` is an object with keys of `relay.yaml`, such as
    /// `outputs`.
    ///
    /// Errors: the program is missing or does not start.
    pub async fn start(
        world: &World,
        namespace: &Namespace,
        binaries: &Binaries,
        admin: &AdminClient,
        name: &str,
        settings: Value,
        log: &str,
    ) -> anyhow::Result<Self> {
        let program = binaries.path("netguard-relay")?;
        let coordinators: Vec<_> = world.coordinators.iter().map(agents_address).collect();
        let data_dir = path_to_string(&world.scratch().join(name))?;
        let server = coordinators.first().context("the world has no coordinators")?;
        let token = token(admin, "relay", name).await?;
        namespace
            .run(&program, &["enroll", "--server", server, "--token", &token, "--data-dir", &data_dir])
            .with_context(|| format!("{name} cannot enrol as a relay"))?;
        let Value::Object(mut config) = settings else { bail!("the settings of {name} are no object") };
        config.insert("coordinators".to_owned(), coordinators.into());
        config.insert("data_dir".to_owned(), data_dir.into());
        // Several relays can be in one namespace.
        config.entry("metrics").or_insert_with(|| "127.0.0.1:0".into());
        config.insert("telemetry".to_owned(), serde_json::to_value(Telemetry::with_log_filter(log))?);
        let mut relay = Self {
            name: name.to_owned(),
            namespace: namespace.clone(),
            scratch: world.scratch().to_owned(),
            program,
            config: write_config(world.scratch(), name, &config)?,
            process: None,
        };
        relay.restart()?;
        Ok(relay)
    }

    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the process id.
    ///
    /// Errors: the relay is not running.
    pub fn pid(&self) -> anyhow::Result<u32> {
        Ok(self.process.as_ref().context("the relay is not running")?.pid())
    }

    /// Fails if the relay should be running and has ended.
    pub fn check(&mut self) -> anyhow::Result<()> {
        self.process.as_mut().map_or(Ok(()), Process::check)
    }

    /// Kills the relay with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill();
        }
    }

    /// Shuts the relay down.
    ///
    /// Errors: it takes too long, or its exit status is a failure.
    pub async fn stop(&mut self) -> anyhow::Result<()> {
        match self.process.take() {
            Some(mut process) => process.terminate(STOP_DEADLINE).await.map(drop),
            None => Ok(()),
        }
    }

    /// Starts the relay again, if it was killed or stopped.
    pub fn start_if_stopped(&mut self) -> anyhow::Result<()> {
        if self.process.is_some() { Ok(()) } else { self.restart() }
    }

    fn restart(&mut self) -> anyhow::Result<()> {
        let arguments = ["run", "--config", &self.config];
        let process = Process::start(&self.namespace, &self.scratch, &self.name, &self.program, &arguments)?;
        self.process = Some(process);
        Ok(())
    }
}

/// Creates a join token as soon as the cluster accepts this role, which all its coordinators have to know.
pub(super) async fn token(admin: &AdminClient, role: &str, name: &str) -> anyhow::Result<String> {
    let deadline = Instant::now() + ENROL_DEADLINE;
    loop {
        match admin.token(role, name).await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(POLL_INTERVAL).await,
            result => return result,
        }
    }
}
