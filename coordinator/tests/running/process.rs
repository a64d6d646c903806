//! Runs a coordinator as a separate process, so that its memory can be measured.

use crate::cluster::{TIMEOUT, connect, connect_pinned};
use netguard_coordinator::testing::create_cluster;
use netguard_daemon::identity::{Identity, new_key};
use netguard_proto::v1::{
    CreateTokenRequest, EnrollRequest, admin_service_client::AdminServiceClient,
    enroll_service_client::EnrollServiceClient,
};
use netguard_testkit::programs::program;
use std::{path::Path, process::Stdio};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};
use tonic::transport::Channel;

/// The log line that is written when the coordinator listens.
const RUNNING_MESSAGE: &str = "the coordinator is running";

pub(crate) struct Process {
    dir: TempDir,
    child: Child,
    /// The address for agents and admins.
    pub(crate) address: String,
    owner: Identity,
}

impl Process {
    pub(crate) async fn start() -> Self {
        netguard_daemon::crypto::install();
        let dir = tempfile::tempdir().unwrap();
        let owner = create_cluster(dir.path()).unwrap();
        let (child, address) = run(dir.path()).await;
        Self { dir, child, address, owner }
    }

    /// Kills the process, as the kernel does when memory runs out, and starts it again with the same files.
    pub(crate) async fn kill_and_start(mut self) -> Self {
        self.child.kill().await.unwrap();
        let (child, address) = run(self.dir.path()).await;
        Self { child, address, ..self }
    }

    /// Returns the largest memory use so far, in MiB.
    pub(crate) fn peak_memory(&self) -> u64 {
        let pid = self.child.id().expect("the process has ended");
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        peak.trim().trim_end_matches(" kB").parse::<u64>().unwrap() >> 10
    }

    pub(crate) async fn connect(&self, identity: &Identity) -> Channel {
        connect(identity, &self.address).await
    }

    pub(crate) async fn owner(&self) -> AdminServiceClient {
        AdminServiceClient::new(self.connect(&self.owner).await)
    }

    /// Enrols an agent with a new token.
    pub(crate) async fn enrol(&self, role: &str, name: &str) -> Identity {
        let request =
            CreateTokenRequest { role: role.into(), name: name.into(), ttl_seconds: 0, ..Default::default() };
        let token = self.owner().await.create_token(request).await.unwrap().into_inner().token;
        let pin = self.owner.ca_spki_sha256().unwrap();
        let channel = connect_pinned(&self.address, pin).await;
        let key = new_key().unwrap();
        let request = EnrollRequest { token, csr: key.csr_der.clone(), ..EnrollRequest::default() };
        let response = EnrollServiceClient::new(channel).enroll(request).await.unwrap().into_inner();
        Identity::from_pem(&response.certificate, &key.key_pem, &response.agents_ca).unwrap()
    }
}

/// Runs the node in `dir/data` on free ports. Returns the process and its address for agents and admins.
async fn run(dir: &Path) -> (Child, String) {
    let config = dir.join("coordinator.yaml");
    std::fs::write(&config, "telemetry: {log: info}\n").unwrap();
    let any = "127.0.0.1:0";
    let mut child = Command::new(program("coordinator"))
        .arg("run")
        .arg("--config")
        .arg(config)
        .arg("--data-dir")
        .arg(dir.join("data"))
        .args(["--listen-agents", any, "--listen-peers", any, "--listen-health", any])
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let mut output = String::new();
    let address = tokio::time::timeout(TIMEOUT, async {
        while let Some(line) = lines.next_line().await.unwrap() {
            if line.contains(RUNNING_MESSAGE) {
                let address = line.split_once("agents=").expect(&line).1;
                return address.split_whitespace().next().unwrap().trim_matches('"').to_owned();
            }
            output.push_str(&line);
            output.push('\n');
        }
        panic!("the coordinator ended: {output}");
    });
    let address = address.await.expect("the coordinator does not start");
    // Later output is read too, so that it does not fill the pipe.
    tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
    (child, address)
}
