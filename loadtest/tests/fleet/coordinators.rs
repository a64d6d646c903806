//! Coordinators in the process of the test, set up as operators do it, and the command line for them.

#![allow(unreachable_pub, dead_code, clippy::unwrap_used, reason = "shared by several tests")]

use netguard_coordinator::{
    app::{self, Running},
    testing::{create_cluster, join_cluster, local_config},
};
use netguard_daemon::drain::Drain;
use netguard_lab::fleet::admin_client::AdminClient;
use netguard_proto::v1;
use std::{
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};
use tempfile::TempDir;

/// Time limit for events that are normally quick, on a busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(180);

/// A running cluster.
pub struct Coordinators {
    pub dir: TempDir,
    /// The addresses of the listeners for agents and admins.
    pub addresses: Vec<String>,
    /// A client with the rights of the first owner, for all coordinators.
    pub admin_client: AdminClient,
    nodes: Vec<(Running, Drain)>,
}

impl Coordinators {
    pub async fn start(count: usize) -> Self {
        netguard_daemon::crypto::install();
        let dir = tempfile::tempdir().unwrap();
        create_cluster(dir.path()).unwrap();
        let first = run(&dir.path().join("data")).await;
        wait_until_ready(&first).await;
        let addresses = vec![first.0.agents.to_string()];
        let control = AdminClient::new(&dir.path().join("owner"), &addresses).unwrap();
        let mut cluster = Self { dir, addresses, admin_client: control, nodes: vec![first] };
        for number in 1..count {
            cluster.join(&format!("data-{number}")).await;
        }
        cluster.admin_client = AdminClient::new(&cluster.owner(), &cluster.addresses).unwrap();
        cluster
    }

    /// Adds a coordinator whose data is in the directory `name`.
    pub async fn join(&mut self, name: &str) {
        let data_dir = self.dir.path().join(name);
        let token = self.admin_client.token("coordinator", "").await.unwrap().parse().unwrap();
        let node = join_cluster(&data_dir, &self.addresses[0], token).await.unwrap();
        let running = run(&data_dir).await;
        let add = v1::AddCoordinatorRequest {
            id: node.node_id,
            peer_address: running.0.peers.to_string(),
            agent_address: running.0.agents.to_string(),
        };
        self.admin_client.add_coordinator(add).await.unwrap();
        wait_until_ready(&running).await;
        self.addresses.push(running.0.agents.to_string());
        self.nodes.push(running);
    }

    /// Removes the oldest coordinator from the cluster, and stops it.
    pub async fn remove_oldest(&mut self) {
        let address = self.addresses.remove(0);
        self.admin_client = AdminClient::new(&self.owner(), &self.addresses).unwrap();
        let members = self.admin_client.status().await.unwrap().coordinators;
        let id = members.iter().find(|member| member.agent_address == address).unwrap().id;
        self.admin_client
            .call("remove coordinator", |mut client| async move {
                client.remove_coordinator(v1::RemoveCoordinatorRequest { id }).await
            })
            .await
            .unwrap();
        self.stop_oldest().await;
    }

    pub async fn stop_oldest(&mut self) {
        let (running, drain) = self.nodes.remove(0);
        drain.start();
        running.finished().await.unwrap();
    }

    /// Returns a separate client for each coordinator.
    pub fn clients_of_each(&self) -> Vec<AdminClient> {
        let one = |address: &String| AdminClient::new(&self.owner(), std::slice::from_ref(address)).unwrap();
        self.addresses.iter().map(one).collect()
    }

    pub fn owner(&self) -> PathBuf {
        self.dir.path().join("owner")
    }

    /// Returns `netguard-admin` with the arguments to reach the cluster.
    pub fn admin_command(&self) -> Command {
        let mut command = Command::new(admin_program());
        command.args(["--server", &self.addresses.join(",")]).arg("--identity").arg(self.owner());
        command
    }

    pub async fn stop(self) {
        for (_, drain) in &self.nodes {
            drain.start();
        }
        for (running, _) in self.nodes {
            running.finished().await.unwrap();
        }
    }
}

/// Returns the path of `netguard-admin`, which is in the same directory as the lab.
pub fn admin_program() -> PathBuf {
    let program = Path::new(env!("CARGO_BIN_EXE_netguard-lab")).with_file_name("netguard-admin");
    assert!(program.is_file(), "build it first: cargo build -p netguard");
    program
}

/// Starts a coordinator as its program does. On the few threads of a test, Raft would wait for the work of all of them.
async fn run(data_dir: &Path) -> (Running, Drain) {
    let drain = Drain::new();
    let mut config = local_config(data_dir);
    config.raft = serde_json::from_value(crate::lab::steady_raft()).unwrap();
    let running = app::run_with_raft_threads(config, drain.clone()).await.unwrap();
    (running, drain)
}

async fn wait_until_ready((running, _): &(Running, Drain)) {
    tokio::time::timeout(TIMEOUT, running.readiness.ready()).await.expect("no leader");
}
