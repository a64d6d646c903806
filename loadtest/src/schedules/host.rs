//! The host of a schedule. Its real responder is started, killed, upgraded and switched off through the
//! responder's own commands.

use crate::{
    firewalls::{Firewall, FirewallManager},
    fleet::{
        Binaries, POLL_INTERVAL, Telemetry,
        admin_client::AdminClient,
        coordinators::{agents_address, write_config},
        hosts::{ResponderConfig, enroll},
        path_to_string,
    },
    web::page,
    world::{World, clock::FakeClock, namespace::Namespace, process::Process},
};
use anyhow::{Context, bail};
use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::{Duration, Instant},
};

/// The address at which the responder serves its metrics and health.
const METRICS: (Ipv4Addr, u16) = (Ipv4Addr::LOCALHOST, 9445);
/// Time limit until a responder enforces the decisions of the cluster. After a partition it may wait 10 s
/// before it tries again, and may try dead coordinators first, for 3 s each.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(120);

/// A host with its firewall and its responder.
#[derive(Debug)]
pub(crate) struct ScheduleHost {
    pub(crate) namespace: Namespace,
    pub(crate) firewall: Firewall,
    pub(crate) manager: Option<FirewallManager>,
    name: String,
    scratch: PathBuf,
    /// The installed program, and the one that an upgrade installs.
    programs: [String; 2],
    config: String,
    /// Arguments with the responder's directories, for its own commands.
    directory_arguments: [String; 4],
    /// The responder's wall clock, if it can be set.
    clock: Option<FakeClock>,
    responder: Option<Process>,
}

impl ScheduleHost {
    /// Sets up the firewall and enrols the responder, but does not start it.
    pub(crate) async fn prepare(
        world: &World,
        namespace: &Namespace,
        firewall: Firewall,
        binaries: &Binaries,
        admin: &AdminClient,
        log: &str,
    ) -> anyhow::Result<Self> {
        let name = format!("{}-{}", firewall.name, namespace.address().octets()[3]);
        let coordinators: Vec<_> = world.coordinators.iter().map(agents_address).collect();
        let data_dir = path_to_string(&world.scratch().join(&name))?;
        let run_dir = path_to_string(&world.scratch().join(format!("{name}-run")))?;
        let program = binaries.path("netguard-responder")?;
        let upgraded = world.scratch().join("upgraded/netguard-responder");
        if !upgraded.exists() {
            // The name of the copy selects the role.
            std::fs::create_dir_all(world.scratch().join("upgraded"))?;
            std::fs::copy(&program, &upgraded)
                .with_context(|| format!("cannot write {}", upgraded.display()))?;
        }
        let (namespace, manager) = firewall.prepare(world, namespace).await?;
        enroll(&namespace, &program, &coordinators, admin, "responder", &name, &data_dir).await?;
        let config = ResponderConfig {
            coordinators,
            backend: firewall.config_value.to_owned(),
            data_dir: data_dir.clone(),
            run_dir: run_dir.clone(),
            metrics: SocketAddr::from(METRICS).to_string(),
            telemetry: Telemetry::with_log_filter(log),
        };
        Ok(Self {
            namespace,
            firewall,
            manager,
            config: write_config(world.scratch(), &name, &config)?,
            name,
            scratch: world.scratch().to_owned(),
            programs: [program, path_to_string(&upgraded)?],
            directory_arguments: ["--data-dir".into(), data_dir, "--run-dir".into(), run_dir],
            clock: None,
            responder: None,
        })
    }

    /// Gives the responder a wall clock that can be set.
    pub(crate) fn with_clock(mut self) -> anyhow::Result<Self> {
        self.clock = Some(FakeClock::new(self.scratch.join(format!("{}-clock", self.name)))?);
        Ok(self)
    }

    /// Sets the responder's clock this number of seconds ahead.
    pub(crate) fn set_clock(&self, ahead: i32) -> anyhow::Result<()> {
        self.clock.as_ref().context("this host's clock cannot be set")?.set(ahead)
    }

    /// Starts the firewall's manager and then the responder, in the same order as at boot.
    pub(crate) async fn start(&mut self) -> anyhow::Result<()> {
        if let Some(manager) = &mut self.manager {
            manager.start_again().await?;
        }
        let [program, _] = &self.programs;
        let environment = self.clock.iter().flat_map(FakeClock::environment);
        let arguments: Vec<_> =
            environment.chain([program.as_str(), "run", "--config", &self.config]).collect();
        self.responder = Some(Process::start(&self.namespace, &self.scratch, &self.name, "env", &arguments)?);
        Ok(())
    }

    pub(crate) fn kill(&mut self) {
        if let Some(mut responder) = self.responder.take() {
            responder.kill();
        }
    }

    /// Sends SIGTERM to the responder and waits for its end.
    pub(crate) fn terminate(&mut self) {
        if let Some(mut responder) = self.responder.take() {
            responder.stop();
        }
    }

    /// Stops the responder and starts the other program.
    pub(crate) async fn upgrade(&mut self) -> anyhow::Result<()> {
        self.terminate();
        self.programs.reverse();
        self.start().await
    }

    /// Changes the firewall as another administrator would. Returns a description of the change.
    pub(crate) async fn tamper(&mut self, number: usize) -> anyhow::Result<String> {
        self.firewall.tamper(&self.namespace, self.manager.as_mut(), number).await
    }

    /// Fails if the responder has ended by itself.
    pub(crate) fn check(&mut self) -> anyhow::Result<()> {
        self.responder.as_mut().map_or(Ok(()), Process::check)
    }

    /// Runs one of the responder's own commands, such as `flush`.
    pub(crate) fn run_command(&self, command: &str) -> anyhow::Result<String> {
        let [program, _] = &self.programs;
        let arguments: Vec<_> =
            [command].into_iter().chain(self.directory_arguments.iter().map(String::as_str)).collect();
        self.namespace.run(program, &arguments)
    }

    /// Returns everything that the firewall contains, as text.
    pub(crate) fn list_rules(&self) -> anyhow::Result<String> {
        self.firewall.list(&self.namespace)
    }

    /// Waits until the responder serves its metrics. By then it has read its firewall.
    pub(crate) async fn wait_until_up(&mut self) -> anyhow::Result<()> {
        self.wait_until("answers", |host| Ok(host.get_page("/healthz").is_some())).await
    }

    /// Waits until the responder has a subscription at a coordinator.
    pub(crate) async fn wait_until_connected(&mut self) -> anyhow::Result<()> {
        self.wait_until("is connected", |host| {
            let metrics = host.get_page("/metrics").unwrap_or_default();
            Ok(metrics.lines().any(|line| line == "netguard_responder_connected 1"))
        })
        .await
    }

    /// Waits until the decisions of the cluster are in force.
    pub(crate) async fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        self.wait_until("is ready", |host| Ok(host.get_page("/readyz").is_some())).await
    }

    /// Waits until the condition is true. Fails if the responder ends meanwhile. `what` completes a sentence
    /// about the responder in the error message.
    pub(crate) async fn wait_until(
        &mut self,
        what: &str,
        mut condition: impl FnMut(&Self) -> anyhow::Result<bool>,
    ) -> anyhow::Result<()> {
        let deadline = Instant::now() + READY_TIMEOUT;
        loop {
            if condition(self)? {
                return Ok(());
            }
            self.check()?;
            if Instant::now() >= deadline {
                bail!(
                    "gave up after waiting {} s until the responder of {} {what}",
                    READY_TIMEOUT.as_secs(),
                    self.name
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Requests a page from the responder. Returns its body if the status is 200.
    fn get_page(&self, path: &str) -> Option<String> {
        page::get(&self.namespace, METRICS.into(), path)
    }
}
