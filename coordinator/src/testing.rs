//! Coordinators at the loopback address, in the process of a test or of the lab. Other crates enable this by the
//! feature `testing`.

use crate::{
    app::{self, Running},
    config::{Config, Listen},
};
use netguard_cluster::{
    node::{HostPort, Node},
    setup::{self, InitSettings, JoinSettings},
};
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    identity::{Identity, JoinToken},
};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
    time::Duration,
};
use tokio::time::Instant;

/// Any free port of the loopback address.
pub const FREE_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// How long it may take until a coordinator that was stopped in this process has released its files and ports.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(180);
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Creates the first coordinator of a cluster in `directory/data`, and the identity of its owner in `directory/owner`.
///
/// Errors: the files cannot be written.
pub fn create_cluster(directory: &Path) -> anyhow::Result<Identity> {
    let address: HostPort = FREE_PORT.to_string().parse()?;
    Ok(setup::init(&InitSettings {
        cluster: "prod".to_owned(),
        data_dir: directory.join("data"),
        advertise_agents: address.clone(),
        advertise_peers: address,
        admin_dir: directory.join("owner"),
        admin_name: "owner".to_owned(),
    })?)
}

/// Creates a further coordinator in `data_dir` for the cluster of the coordinator at `server`.
///
/// Errors: that coordinator refuses the token, or the files cannot be written.
pub async fn join_cluster(data_dir: &Path, server: &str, token: JoinToken) -> anyhow::Result<Node> {
    let address: HostPort = FREE_PORT.to_string().parse()?;
    let join = JoinSettings {
        data_dir: data_dir.to_owned(),
        server: server.to_owned(),
        ticket: token.into(),
        advertise_agents: address.clone(),
        advertise_peers: address,
    };
    Ok(setup::join(&join).await?)
}

/// Returns the settings of a coordinator that listens at free ports.
#[must_use]
pub fn local_config(data_dir: &Path) -> Config {
    Config {
        data_dir: data_dir.to_owned(),
        listen: Listen { agents: FREE_PORT, peers: FREE_PORT, health: FREE_PORT },
        geoip: netguard_intel::Geoip::OFF,
        ..Config::default()
    }
}

/// Starts a coordinator, also one that was stopped in this process just before.
///
/// Errors: that of [`app::run`], if it still fails after three minutes.
pub fn start<'a>(config: &'a Config, drain: &'a Drain) -> BoxFuture<'a, anyhow::Result<Running>> {
    Box::pin(async move {
        let deadline = Instant::now() + RELEASE_TIMEOUT;
        loop {
            match app::run(config.clone(), drain.clone()).await {
                Err(_) if Instant::now() < deadline => tokio::time::sleep(RETRY_INTERVAL).await,
                result => return result,
            }
        }
    })
}
