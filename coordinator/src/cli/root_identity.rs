//! `root-identity`, by which `netguard-admin` finds the cluster of this host's coordinator.

use super::NodeArgs;
use crate::config::Config;
use netguard_client::{known_coordinators::KnownCoordinators, operator::identity_directory};
use netguard_cluster::{node::DataDir, root_admin};
use netguard_daemon::say;
use std::{net::Ipv4Addr, path::PathBuf};

/// The data directory of the coordinator within `netguard run`.
const SINGLE_HOST_DIR: &str = "/var/lib/netguard/standalone/coordinator";

/// Prints the directory of a valid identity, and then the addresses of this coordinator and of all members, one a line.
/// Prints nothing if this user can read no coordinator's directory.
pub(super) async fn execute(args: NodeArgs) -> anyhow::Result<()> {
    let Some((config, data_dir)) = &find_coordinator(&args) else { return Ok(()) };
    let mut identity = identity_directory(None);
    if !root_admin::is_valid(&identity, data_dir) {
        identity = root_admin::identity(data_dir).await?;
    } else if identity.parent() == data_dir.parent() && std::env::var_os("SUDO_USER").is_some() {
        // The identity of `netguard run` names no person, but also works on a full disk.
        identity = root_admin::identity(data_dir).await.unwrap_or(identity);
    }
    let mut listener = config.listen.agents;
    if listener.ip().is_unspecified() {
        listener.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    say!("{}", identity.display());
    if listener.port() != 0 {
        say!("{listener}");
    }
    for member in KnownCoordinators::beside_identity(data_dir).addresses() {
        say!("{member}");
    }
    Ok(())
}

/// Returns the configuration and the data directory of this host's coordinator.
pub(super) fn find_coordinator(args: &NodeArgs) -> Option<(Config, PathBuf)> {
    // A mistake in the file may be the reason why the coordinator is down.
    let config = Config::load(args.config.as_deref()).unwrap_or_default();
    let places = match &args.data_dir {
        Some(named) => [named.clone(), named.join("coordinator")],
        None => [config.data_dir.clone(), PathBuf::from(SINGLE_HOST_DIR)],
    };
    Some((config, places.into_iter().find(|place| DataDir::at(place).node_file().exists())?))
}
