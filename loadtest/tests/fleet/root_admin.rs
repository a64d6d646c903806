//! `netguard-admin` on a coordinator, without options.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::coordinators::{Coordinators, admin_program};
use netguard_client::known_coordinators::KnownCoordinators;
use netguard_testkit::waiting::{eventually, until};
use tokio::{net::TcpSocket, process::Command};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn root_needs_no_identity_and_no_address_while_its_coordinator_is_down() {
    let mut cluster = Coordinators::start(3).await;
    let [data_dir, config] = ["data", "coordinator.yaml"].map(|name| cluster.dir.path().join(name));
    std::fs::write(&config, format!("listen:\n  agents: {}\n", cluster.addresses[0])).unwrap();
    let members = || KnownCoordinators::beside_identity(&data_dir).addresses();
    eventually("the members are on the disk", || members().len() == 3).await;
    cluster.stop_oldest().await;
    // The coordinator of another test must not get this port.
    let closed = TcpSocket::new_v4().unwrap();
    closed.set_reuseaddr(true).unwrap();
    eventually("the port is free", || closed.bind(cluster.addresses[0].parse().unwrap()).is_ok()).await;

    let mut admin = Command::new(admin_program());
    admin.env_clear().env("NETGUARD_DATA_DIR", &data_dir).env("NETGUARD_CONFIG", &config);
    admin.args(["token", "create", "--uses", "2"]);
    let created = until("the others have a leader", async || {
        Some(admin.output().await.unwrap()).filter(|output| output.status.code() != Some(3))
    })
    .await;
    let [token, remarks] = [created.stdout, created.stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(
        token.starts_with("ngj1.")
            && remarks.contains("  sudo netguard join -\n")
            && !remarks.contains("ngj1."),
        "{remarks}"
    );
    cluster.stop().await;
}
