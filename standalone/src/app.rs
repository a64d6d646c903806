//! Starts all roles in one process: coordinator, decoy, responder, relay, web console and sensor.

use crate::{
    console, event_lines, mode,
    options::{Options, from_this_host},
    owner,
    sources::DATA_DIR,
};
use anyhow::Context as _;
use netguard_cluster::{node::DataDir, setup};
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::{app as coordinator, enforcement::agents::Components, single_host::CLUSTER};
use netguard_core::{identity::Role, policy::Mode, trace::TraceParent};
use netguard_daemon::{BoxFuture, drain::Drain, say};
use netguard_decoy::{app as decoy, config::Listener};
use netguard_ledger::{Actor, Command, NEWEST_VERSION, RequestId};
use netguard_proto::convert::Condition;
use netguard_relay::{app as relay, config::RelayConfig, last_message::LastMessage};
use netguard_responder::{app as responder, decoys::DecoyEndpoints};
use netguard_sensor::app as sensor;
use std::{
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};
use tokio_stream::StreamExt as _;

const DEFAULT_AGENTS: &str = "127.0.0.1:7443";
/// Stands for the name of this host, which is the id of its agents.
const AGENT_ID: &str = netguard_coordinator::single_host::LOCAL;

/// The roles of this process while they run.
#[derive(Debug)]
pub struct Running {
    pub coordinator: coordinator::Running,
    sensor: sensor::Running,
    /// Directory of the owner's identity, for `netguard --identity`.
    pub admin_dir: PathBuf,
    /// The address of the web console. `None` if it could not be started yet.
    pub console_url: Option<String>,
    /// Empty without a relay.
    last_message: Arc<OnceLock<LastMessage>>,
    decoys: Vec<Listener>,
    enforces: bool,
    drain: Drain,
}

/// Starts the coordinator, the decoy if there is one, the responder, the console, the relay if it has something to send and the sensor in this
/// order, so that each finds the roles that it needs.
///
/// Errors: a description of what the operator has to check. Roles that were already started stop with `drain`.
pub(crate) fn run(mut options: Options, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        if options.coordinator.listen.agents.ip().is_loopback() {
            netguard_client::connection::expect_only_local_peers();
        }
        let admin_dir = options.data_dir.join("admin");
        let coordinator_dir = options.data_dir.join("coordinator");
        prepare_cluster(&options, &coordinator_dir, &admin_dir)?;
        drain.spawn_until_drain(owner::keep_renewed(coordinator_dir.clone(), admin_dir.clone()));
        let coordinator =
            coordinator::run_with_raft_threads(options.coordinator.clone(), drain.clone()).await?;
        let components = coordinator.pipeline.agents().components().clone();
        components.set_settings_file(std::path::absolute(&options.file)?.display().to_string());
        tokio::select! {
            () = coordinator.readiness.ready() => {}
            reason = coordinator.consensus.wait_for_failure() => return Err(store_failed(&reason)),
        }
        crate::host_name::adopt(&coordinator, &options.host_name, &mut options.relay.alerts).await?;
        let mode = mode::set(&coordinator, &options).await?;
        options.connect_to(coordinator.agents);

        let decoys = start_decoy(&coordinator, &options, &drain).await.unwrap_or_else(|error| {
            drain.spawn_until_drain(report_decoy_failure(error, components.clone()));
            Vec::new()
        });
        // A port that a real service holds must stay closed to blocked sources.
        options.responder.decoys = DecoyEndpoints {
            endpoints: decoys.iter().map(|listener| listener.address.into()).collect(),
            open_to_blocked: options.decoy.decoys.open_to_blocked && !decoys.is_empty(),
        };
        let identity = coordinator.local_identity(Role::Responder, AGENT_ID).await?;
        identity.store(&options.responder.data_dir.join("identity"))?;
        responder::run(options.responder.clone(), drain.clone()).await?;

        let console_url = start_console(&coordinator, options.console.clone(), &drain).await?;

        options.relay.console_url.clone_from(&console_url);
        // The task before a drain belongs to the coordinator.
        let last_message = start_relay(&coordinator, options.relay, drain.child()).await?;

        let identity = coordinator.local_identity(Role::Sensor, AGENT_ID).await?;
        identity.store(&options.sensor.data_dir.join("identity"))?;
        options.sensor.logs.is_only_sensor = true;
        options.sensor.logs.decoy_ports = decoys.iter().map(|listener| listener.address.port()).collect();
        let sensor = sensor::run(options.sensor, drain.clone()).await?;
        Ok(Running {
            coordinator,
            sensor,
            admin_dir,
            console_url,
            last_message,
            decoys,
            enforces: mode == Mode::Enforce,
            drain,
        })
    })
}

/// Creates the cluster of this host at the first start. Every start issues a new certificate to its owner.
///
/// Errors: the data directory cannot be written.
fn prepare_cluster(options: &Options, coordinator_dir: &Path, admin_dir: &Path) -> anyhow::Result<()> {
    if !DataDir::at(coordinator_dir).node_file().exists() {
        std::fs::create_dir_all(&options.data_dir).with_context(|| {
            format!(
                "cannot create {}: run as root, or choose another directory with --data-dir",
                options.data_dir.display()
            )
        })?;
        let listen = options.coordinator.listen;
        let [agents, peers] =
            [listen.agents, listen.peers].map(|address| from_this_host(address).to_string());
        setup::create_cluster(CLUSTER, coordinator_dir, [agents.parse()?, peers.parse()?])?;
    }
    // The second check names the remedy.
    if netguard_daemon::ownership::keep_spare_space(&options.data_dir).is_err() {
        netguard_daemon::ownership::check_writing(coordinator_dir)?;
    }
    owner::issue(coordinator_dir, admin_dir)?;
    Ok(())
}

/// Raises the ledger to its newest version, which relays and consoles need. With further coordinators, whose programs
/// could be older, the leader does that later.
async fn raise_version(coordinator: &coordinator::Running) -> anyhow::Result<()> {
    let is_alone = coordinator.consensus.cluster().borrow().addresses.len() <= 1;
    if is_alone && coordinator.consensus.ledger().version() < NEWEST_VERSION {
        let (id, actor) =
            (RequestId(uuid::Uuid::new_v4().as_u128()), Actor::Leader(coordinator.node.node_id));
        let raise = Command::RaiseVersion { to: NEWEST_VERSION };
        let raised = coordinator.consensus.propose(id, actor, TraceParent::default(), raise).await?;
        raised.outcome.context("the version of the ledger cannot be raised")?;
    }
    Ok(())
}

/// Starts the decoy if there is one, and returns its open listeners.
async fn start_decoy(
    coordinator: &coordinator::Running,
    options: &Options,
    drain: &Drain,
) -> anyhow::Result<Vec<Listener>> {
    if options.decoy.decoys.is_empty() {
        coordinator.remove_local_decoy().await?;
        return Ok(Vec::new());
    }
    raise_version(coordinator).await?;
    let config = options.decoy.clone();
    coordinator.local_identity(Role::Decoy, AGENT_ID).await?.store(&config.data_dir.join("identity"))?;
    Ok(decoy::run(config, drain.clone()).await?.listeners)
}

/// Keeps reporting a decoy that could not start. The host is protected without it.
async fn report_decoy_failure(error: anyhow::Error, components: Components) {
    let what = format!("it cannot be started: {error}: correct that, and restart NetGuard");
    tracing::warn!(why = what.as_str(), "there is no decoy");
    let condition = ("decoy".to_owned(), Condition { name: "decoy.worker_failing".to_owned(), what });
    loop {
        components.report("decoy of netguard run", vec![condition.clone()]);
        tokio::time::sleep(console::RETRY_EVERY).await;
    }
}

/// Starts the relay at once if it has something to send, and otherwise when a person adds a channel.
async fn start_relay(
    coordinator: &coordinator::Running,
    config: RelayConfig,
    drain: Drain,
) -> anyhow::Result<Arc<OnceLock<LastMessage>>> {
    raise_version(coordinator).await?;
    let consensus = coordinator.consensus.clone();
    let mut applied = consensus.applied();
    let has_channel = move || consensus.ledger().added_channels().next().is_some();
    let is_needed = config.has_targets() || has_channel();
    let components = coordinator.pipeline.agents().components().clone();
    components.expect_relay(is_needed);

    let last_message = Arc::new(OnceLock::new());
    let (started, of_relay) = (Arc::clone(&last_message), drain.clone());
    let identity = coordinator.local_identity(Role::Relay, AGENT_ID);
    let start = async move {
        components.expect_relay(true);
        identity.await?.store(&config.data_dir.join("identity"))?;
        let running = relay::run(config, of_relay).await.context("the outputs cannot be started")?;
        started.get_or_init(|| running.last_message);
        anyhow::Ok(())
    };
    if is_needed {
        start.await?;
    } else {
        drain.spawn_until_drain(async move {
            while !has_channel() {
                if applied.changed().await.is_err() {
                    return;
                }
            }
            if let Err(error) = start.await {
                tracing::error!("the relay for the added channel cannot be started: {error:#}");
            }
        });
    }
    Ok(last_message)
}

/// Starts the web console, and returns its address if it runs.
///
/// Errors: its identity cannot be issued or stored.
async fn start_console(
    coordinator: &coordinator::Running,
    config: ConsoleConfig,
    drain: &Drain,
) -> anyhow::Result<Option<String>> {
    raise_version(coordinator).await?;
    let identity = coordinator.local_identity(Role::Console, AGENT_ID).await?;
    identity.store(&config.data_dir.join("identity"))?;
    Ok(console::start(config, coordinator.pipeline.agents().components().clone(), drain).await)
}

impl Running {
    /// Prints how to use NetGuard, and then a line for each event that matters to people, until the process has to stop.
    ///
    /// Errors: the coordinator's store failed, for example because the disk is broken. The process has to exit then,
    /// since nothing can be decided any more. The service manager starts it again.
    pub(crate) async fn print_events(self, interfaces: &str, link: Option<String>) -> anyhow::Result<()> {
        let program = std::env::current_exe().unwrap_or_else(|_| "netguard".into());
        let (server, identity) =
            (from_this_host(self.coordinator.agents).to_string(), self.admin_dir.display());
        let mut admin = program.display().to_string();
        // The command finds the default places by itself.
        if server != DEFAULT_AGENTS || self.admin_dir.parent() != Some(Path::new(DATA_DIR)) {
            admin = format!("{admin} --server {server} --identity {identity}");
        }
        let mode = if self.enforces {
            "enforces its decisions"
        } else {
            "only shows its decisions (add --enforce to enforce them)"
        };
        // A reader of the lines below may attack at once.
        let mut events = self.coordinator.pipeline.events().subscribe(None);
        say!("NetGuard watches this host ({interfaces}) and {mode}. Query it as root with: {admin} status");
        match (&self.console_url, link) {
            (Some(url), Some(link)) => {
                say!("The web console is at {url}. This link signs you in once: {link}")
            }
            (Some(url), None) => {
                say!("The web console is at {url}. This prints a link to sign in: {admin} sign-in NAME")
            }
            (None, _) => {}
        }
        if !self.decoys.is_empty() {
            say!(
                "Decoys listen on {}. This shows their sessions: {admin} decoys",
                decoy::names(&self.decoys)
            );
        }
        let stop = self.drain.token();
        let failure = loop {
            tokio::select! {
                () = stop.cancelled() => break None,
                reason = self.coordinator.consensus.wait_for_failure() => break Some(reason),
                event = events.next() => match event {
                    Some(watched) => if let Some(line) = event_lines::line(&watched.event) {
                        say!("{line}");
                    },
                    None => break None,
                },
            }
        };
        if let (Some(reason), Some(last_message)) = (&failure, self.last_message.get().cloned()) {
            last_message.store_failed(reason).await;
        }
        let stopped = self.stop().await;
        match failure {
            Some(reason) => Err(store_failed(&reason)),
            None => stopped,
        }
    }

    /// Stops all roles. The kernel keeps the firewall rules until their timeouts.
    pub async fn stop(self) -> anyhow::Result<()> {
        self.drain.start();
        self.sensor.finished().await;
        self.coordinator.finished().await
    }
}

fn store_failed(reason: &str) -> anyhow::Error {
    anyhow::anyhow!("stopped because the store failed: {reason}")
}
