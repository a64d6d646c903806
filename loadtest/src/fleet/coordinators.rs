//! The coordinators: set up with `init` and `join` as an operator does, killed and started again. Each is a
//! process, because it must be possible to kill it alone; tests that need no such thing use
//! `netguard_coordinator::testing`.

use super::{Binaries, POLL_INTERVAL, Telemetry, admin_client::AdminClient, path_to_string};
use crate::world::{World, namespace::Namespace, process::Process};
use anyhow::{Context, bail, ensure};
use netguard_proto::v1;
use netguard_testkit::waiting::Wait;
use serde::Serialize;
use serde_json::{Map, Value};
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Time limit until a started coordinator answers and has a leader.
const START_DEADLINE: Duration = Duration::from_secs(120);

/// Time limit for handing over leadership and shutting down, as in the systemd unit.
const STOP_DEADLINE: Duration = Duration::from_secs(30);

/// All coordinators of the world.
#[derive(Debug)]
pub struct Coordinators {
    pub admin: AdminClient,
    nodes: Vec<Node>,
}

/// A coordinator that was killed, and when.
#[derive(Debug, Clone, Copy)]
pub struct Killed {
    pub node: u64,
    /// The time just before the signal was sent.
    pub signalled: Instant,
    /// The time at which the kernel had reported the end of the process.
    pub exited: Instant,
}

#[derive(Debug)]
struct Node {
    id: u64,
    namespace: Namespace,
    directory: PathBuf,
    program: String,
    arguments: Vec<String>,
    environment: Vec<(&'static str, String)>,
    /// `None` while the coordinator is not running.
    process: Option<Process>,
}

#[derive(Debug, Serialize)]
struct Config {
    data_dir: String,
    listen: Listen,
    advertise: Advertise,
    telemetry: Telemetry,
    #[serde(flatten)]
    other_settings: Map<String, Value>,
}

#[derive(Debug, Serialize)]
struct Listen {
    agents: String,
    peers: String,
    health: String,
}

#[derive(Debug, Serialize)]
struct Advertise {
    agents: String,
    peers: String,
}

impl Coordinators {
    /// Creates a cluster of all coordinators in the world.
    pub(crate) async fn start(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
    ) -> anyhow::Result<Self> {
        Self::start_some(world, binaries, telemetry, world.coordinators.len()).await
    }

    /// Creates a cluster of the first `count` coordinators in the world.
    pub(crate) async fn start_some(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
        count: usize,
    ) -> anyhow::Result<Self> {
        Self::start_with_settings(world, binaries, telemetry, count, &Value::Null).await
    }

    /// Does the same, with the fields of `settings` added to each configuration.
    pub(super) async fn start_with_settings(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
        count: usize,
        settings: &Value,
    ) -> anyhow::Result<Self> {
        Self::start_prepared(world, binaries, telemetry, count, settings, |_| Ok(())).await
    }

    /// Does the same. `prepare` gets the data directory of the first coordinator after `init`, before that one starts.
    pub(crate) async fn start_prepared(
        world: &World,
        binaries: &Binaries,
        telemetry: &Telemetry,
        count: usize,
        settings: &Value,
        prepare: impl FnOnce(&Path) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        let mut prepare = Some(prepare);
        let program = binaries.path("netguard-coordinator")?;
        let owner = world.scratch().join("owner");
        let addresses: Vec<_> = world.coordinators.iter().map(agents_address).collect();
        let mut nodes: Vec<Node> = Vec::new();
        // A cluster whose files were copied from an earlier run only has to start.
        let is_set_up = owner.exists() && world.scratch().join("coordinator-1").exists();
        let mut admin = is_set_up.then(|| AdminClient::new(&owner, &addresses)).transpose()?;
        for (number, namespace) in (1_u64..).zip(&world.coordinators).take(count) {
            let directory = world.scratch().join(format!("coordinator-{number}"));
            let data = path_to_string(&directory)?;
            let (agents, peers) = (agents_address(namespace), peers_address(namespace));
            let advertise = ["--data-dir", &data, "--advertise-agents", &agents, "--advertise-peers", &peers];
            let id = match &admin {
                _ if is_set_up => number,
                None => {
                    let init = ["init", "--cluster", "lab", "--admin-dir", &path_to_string(&owner)?];
                    namespace.run(&program, &[&init[..], &advertise[..]].concat())?;
                    prepare.take().map_or(Ok(()), |prepare| prepare(&directory))?;
                    1
                }
                Some(admin) => join(admin, namespace, &program, &advertise).await?,
            };
            let config = Config {
                data_dir: data.clone(),
                listen: Listen {
                    agents: agents.clone(),
                    peers: peers.clone(),
                    health: format!("{}:9443", namespace.address()),
                },
                advertise: Advertise { agents, peers },
                telemetry: telemetry.clone(),
                other_settings: settings.as_object().cloned().unwrap_or_default(),
            };
            let file = write_config(world.scratch(), &format!("coordinator-{number}"), &config)?;
            let mut node = Node {
                id,
                namespace: namespace.clone(),
                directory: world.scratch().to_owned(),
                program: program.clone(),
                arguments: vec!["run".into(), "--config".into(), file],
                environment: binaries.coordinator_environment.clone(),
                process: None,
            };
            node.start()?;
            nodes.push(node);
            match &admin {
                _ if is_set_up => {}
                None => admin = Some(wait_for_first_leader(&owner, &addresses, &mut nodes).await?),
                Some(admin) => {
                    let request = v1::AddCoordinatorRequest {
                        id,
                        peer_address: peers_address(namespace),
                        agent_address: agents_address(namespace),
                    };
                    admin.add_coordinator(request).await?;
                }
            }
        }
        Ok(Self { admin: admin.context("the world has no coordinators")?, nodes })
    }

    #[must_use]
    pub fn count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the index of the coordinator with this id.
    #[must_use]
    pub fn index_of(&self, id: u64) -> Option<usize> {
        self.nodes.iter().position(|node| node.id == id)
    }

    /// Returns the process ids of the running coordinators.
    #[must_use]
    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().filter_map(|node| node.process.as_ref().map(Process::pid)).collect()
    }

    /// Kills the leader with SIGKILL.
    pub async fn kill_leader(&mut self) -> anyhow::Result<Killed> {
        let wait = Wait::at_most(START_DEADLINE);
        loop {
            let leader = self.admin.status().await?.leader;
            if let Some(node) = self.nodes.iter_mut().find(|node| node.id == leader)
                && let Some(mut process) = node.process.take()
            {
                let signalled = Instant::now();
                process.kill();
                return Ok(Killed { node: leader, signalled, exited: Instant::now() });
            }
            ensure!(wait.pause().await, "the cluster had no leader for {START_DEADLINE:?}");
        }
    }

    /// Kills a coordinator with SIGKILL. `place` is its index in the world's list.
    pub fn kill(&mut self, index: usize) -> anyhow::Result<()> {
        let node = self.nodes.get_mut(index).context("no such coordinator")?;
        node.process.take().context("the coordinator is not running")?.kill();
        Ok(())
    }

    /// Starts the coordinator with this index again.
    pub fn restart_at(&mut self, index: usize) -> anyhow::Result<()> {
        self.nodes.get_mut(index).context("no such coordinator")?.start()
    }

    /// Starts a killed coordinator again with the same data.
    pub fn restart(&mut self, id: u64) -> anyhow::Result<()> {
        let node = self.nodes.iter_mut().find(|node| node.id == id).context("no such coordinator")?;
        node.start()
    }

    /// Shuts down the coordinator with this index, and starts it again from other binaries with the same
    /// data.
    pub async fn replace(&mut self, index: usize, binaries: &Binaries) -> anyhow::Result<()> {
        let node = self.nodes.get_mut(index).context("no such coordinator")?;
        node.process.take().context("the coordinator is not running")?.terminate(STOP_DEADLINE).await?;
        node.program = binaries.path("netguard-coordinator")?;
        node.start()
    }

    /// Shuts down the coordinator with this index, and lets another program continue with its configuration and data.
    /// `arguments` come before the one that names the configuration.
    pub(crate) async fn replace_program(
        &mut self,
        index: usize,
        program: &str,
        arguments: &[&str],
    ) -> anyhow::Result<()> {
        let node = self.nodes.get_mut(index).context("no such coordinator")?;
        node.process.take().context("the coordinator is not running")?.terminate(STOP_DEADLINE).await?;
        let config = node.arguments.pop().context("the coordinator has no configuration file")?;
        let arguments = arguments.iter().copied().chain(["--config", &config]);
        node.arguments = arguments.map(str::to_owned).collect();
        program.clone_into(&mut node.program);
        node.start()
    }

    /// Runs a command of `netguard-coordinator` in the namespace and with the configuration of the
    /// coordinator with this index.
    pub fn run_command(&self, index: usize, arguments: &[&str]) -> anyhow::Result<String> {
        let node = self.nodes.get(index).context("no such coordinator")?;
        let config = node.arguments.last().context("the coordinator has no configuration file")?;
        node.namespace.run(&node.program, &[arguments, &["--config", config]].concat())
    }

    /// Deletes the data directory of the coordinator with this index, which must not be running.
    pub fn delete_data(&self, index: usize) -> anyhow::Result<()> {
        Ok(std::fs::remove_dir_all(self.data_dir(index))?)
    }

    /// Returns the data directory of the coordinator with this index.
    #[must_use]
    pub fn data_dir(&self, index: usize) -> PathBuf {
        self.nodes
            .get(index)
            .map_or_else(PathBuf::new, |node| node.directory.join(format!("coordinator-{}", index + 1)))
    }

    /// Lets the coordinator with this index, whose data directory is empty, join the cluster as a new member.
    pub async fn join_as_new_member(&mut self, index: usize) -> anyhow::Result<()> {
        let data = path_to_string(&self.data_dir(index))?;
        let node = self.nodes.get_mut(index).context("no such coordinator")?;
        let (agent_address, peer_address) = (agents_address(&node.namespace), peers_address(&node.namespace));
        let advertise =
            ["--data-dir", &data, "--advertise-agents", &agent_address, "--advertise-peers", &peer_address];
        node.id = join(&self.admin, &node.namespace, &node.program, &advertise).await?;
        node.start()?;
        let request = v1::AddCoordinatorRequest { id: node.id, peer_address, agent_address };
        self.admin.add_coordinator(request).await.map(drop)
    }

    pub(crate) fn check(&mut self) -> anyhow::Result<()> {
        self.nodes.iter_mut().filter_map(|node| node.process.as_mut()).try_for_each(Process::check)
    }

    pub(crate) fn take_processes(&mut self) -> Vec<Process> {
        self.nodes.iter_mut().filter_map(|node| node.process.take()).collect()
    }
}

impl Node {
    fn start(&mut self) -> anyhow::Result<()> {
        let name = format!("coordinator-{}", self.id);
        let mut command = self.namespace.command(&self.program);
        command.args(&self.arguments).envs(self.environment.clone());
        self.process = Some(Process::spawn(command, &self.directory, &name)?);
        Ok(())
    }
}

/// Enrols a further coordinator with a token. Returns the node id that the cluster assigned to it.
async fn join(
    admin: &AdminClient,
    namespace: &Namespace,
    program: &str,
    advertise: &[&str],
) -> anyhow::Result<u64> {
    let status = admin.status().await?;
    let server = &status.coordinators.first().context("the cluster lists no coordinator")?.agent_address;
    let token = admin.token("coordinator", "").await?;
    let output =
        namespace.run(program, &[&["join", "--server", server, "--token", &token], advertise].concat())?;
    output
        .split(|c: char| !c.is_ascii_digit())
        .find_map(|word| word.parse().ok())
        .with_context(|| format!("`netguard-coordinator join` printed no node id: {output}"))
}

/// Waits until the first coordinator is the leader. Returns a client for all coordinators.
async fn wait_for_first_leader(
    owner: &Path,
    addresses: &[String],
    nodes: &mut [Node],
) -> anyhow::Result<AdminClient> {
    let first = addresses.first().context("no address")?;
    let admin = AdminClient::new(owner, std::slice::from_ref(first))?;
    let deadline = Instant::now() + START_DEADLINE;
    loop {
        for node in nodes.iter_mut() {
            node.process.iter_mut().try_for_each(Process::check)?;
        }
        match admin.status().await {
            Ok(status) if status.leader != 0 => return AdminClient::new(owner, addresses),
            other if Instant::now() >= deadline => {
                bail!("the first coordinator is not the leader after {START_DEADLINE:?}: {other:?}")
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// Returns the address of the listener for agents in this namespace.
pub(crate) fn agents_address(namespace: &Namespace) -> String {
    format!("{}:7443", namespace.address())
}

fn peers_address(namespace: &Namespace) -> String {
    format!("{}:7444", namespace.address())
}

/// Writes a daemon's configuration file and returns its path.
pub(crate) fn write_config(scratch: &Path, name: &str, config: &impl Serialize) -> anyhow::Result<String> {
    let path = scratch.join(format!("{name}.yaml"));
    std::fs::write(&path, serde_norway::to_string(config)?)
        .with_context(|| format!("cannot write {}", path.display()))?;
    path_to_string(&path)
}
