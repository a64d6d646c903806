//! `netguard leave`: removes this host from its fleet first, and then its rules and data.

use super::host::{Host, Place, ROLES};
use anyhow::Context as _;
use clap::Args;
use netguard_client::{endpoints::Endpoints, known_coordinators::KnownCoordinators, leaving};
use netguard_cluster::node::Node;
use netguard_core::identity::Role;
use netguard_daemon::{remark, say};
use std::path::Path;

#[derive(Debug, Args)]
pub(crate) struct Leave {
    /// Leave also if the fleet cannot be reached, or ends with this host
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    place: Place,
}

impl Leave {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::find(&self.place, None)?;
        if host.roles()?.is_empty() {
            say!("This host is in no fleet.");
            return Ok(());
        }
        // A copy would remove its original.
        if !host.is_copy()?
            && let Err(error) = deregister(&host).await
        {
            anyhow::ensure!(self.force, "{error:#}. Nothing was changed; --force leaves all the same");
            remark!(
                "Warning: {error:#}. If a fleet still lists this host, run `netguard-admin hosts remove` there."
            );
        }
        host.stop().await?;
        let removed = host.emergency_stop()?.uninstall(Path::new("/")).await;
        anyhow::ensure!(
            removed.failures.is_empty(),
            "some rules could not be removed: {}",
            removed.failures.join("; ")
        );
        removed.remaining_sets.iter().for_each(|left| remark!("Warning: {left}"));
        for role in ROLES.into_iter().rev() {
            host.remove(role).await?;
        }
        if let Some(single) = &host.single {
            crate::first_host::remove(&single.options.data_dir);
        }
        say!(
            "This host has left its fleet. Its programs are stopped, and its rules and data are removed; its settings stay."
        );
        Ok(())
    }
}

async fn deregister(host: &Host) -> anyhow::Result<()> {
    let identity =
        host.identity(Role::Responder)?.context("only a host with a responder can remove itself")?;
    if host.identity(Role::Coordinator)?.is_none() {
        return leaving::remove_host(identity, host.endpoints()?).await;
    }
    let (config, mut admin) = (host.coordinator()?, host.admin().await?);
    let node = Node::load(&config.data_dir)?;
    let own = config.advertise.agents.unwrap_or(node.advertise_agents).to_string();
    let mut others = KnownCoordinators::beside_identity(&config.data_dir).addresses();
    others.retain(|address| *address != own);
    anyhow::ensure!(
        !others.is_empty() && !host.is_alone(),
        "this is the only coordinator, and has all decisions and keys of the fleet"
    );
    admin.server = others.join(",");
    let status = admin.json(&["status"]).await?;
    // Another machine may have the name of a coordinator that was replaced.
    if super::setup::member(&status, node.node_id).is_some() {
        let (name, id) = (identity.spiffe.id.as_str(), node.node_id.to_string());
        admin.run(&["hosts", "label", name, "--coordinator", &id]).await?;
        if host.single.is_none() {
            // It is refused if no majority would be left.
            admin.run(&["hosts", "remove", name, "--preview"]).await?;
        }
        admin.run(&["cluster", "remove", &id]).await?;
        if host.single.is_some() {
            host.stop().await?;
        }
    }
    // The responder makes the request, so that people are notified as for any other host.
    leaving::remove_host(identity, Endpoints::new(others)?).await
}
