//! `netguard-coordinator recover`: creates a working cluster from one disk or a backup.

use super::{NodeArgs, identities::require_ports, service::StoppedService};
use crate::{config::DEFAULT_DATA_DIR, single_host};
use clap::Args;
use netguard_cluster::{
    node::HostPort,
    recover::{Recovery, RecoveryRequest},
    store::StoreKind,
};
use netguard_daemon::{privileges::confine_root, say};
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(super) struct RecoverArgs {
    /// Data directory of a stopped coordinator, or a file of `netguard backup`. NETGUARD_KEY_FILE names the key of an
    /// encrypted one [default: the data directory of this host's coordinator]
    #[arg(long, value_name = "DIR|FILE")]
    from: Option<PathBuf>,
    /// Recover when this coordinator starts the next time, from its own disk unless --from is given: for pods, in which no
    /// command can run while the coordinator is stopped
    #[arg(long, conflicts_with = "dry_run")]
    at_next_start: bool,
    #[command(flatten)]
    node: NodeArgs,
    /// Address at which agents and admins will reach this coordinator, host:port [default: that of the recovered
    /// coordinator; a backup has none]
    #[arg(long, env = "NETGUARD_ADVERTISE_AGENTS")]
    advertise_agents: Option<HostPort>,
    /// Address at which other coordinators will reach it, host:port [default: that of the recovered coordinator; a backup has none]
    #[arg(long, env = "NETGUARD_ADVERTISE_PEERS")]
    advertise_peers: Option<HostPort>,
    /// Library that will store the log: sled or redb
    #[arg(long, env = "NETGUARD_STORE")]
    store: Option<StoreKind>,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Recover even if enough coordinators respond to reach a majority: these are given up
    #[arg(long)]
    force: bool,
}

impl RecoverArgs {
    pub(super) fn restrict(&self) -> anyhow::Result<()> {
        let data_dir = self.node.config()?.data_dir;
        // Without a data directory, the log is copied within its own.
        let scratch = self.from.as_deref().filter(|from| from.is_dir() && !data_dir.is_dir());
        Ok(confine_root(&data_dir, scratch)?)
    }
}

pub(super) async fn execute(args: RecoverArgs) -> anyhow::Result<()> {
    let config = args.node.config()?;
    if args.at_next_start {
        RecoveryRequest { from: args.from, force: args.force }.save(&config.data_dir)?;
        say!(
            "This coordinator will recover the cluster when it starts the next time; its log reports the result."
        );
        return Ok(());
    }
    let own = Recovery::from_own_data(&config.data_dir, &config.advertise, config.store);
    let recover = Recovery {
        from: args.from.unwrap_or(own.from),
        store: args.store.unwrap_or(own.store),
        advertise_agents: args.advertise_agents.or(own.advertise_agents),
        advertise_peers: args.advertise_peers.or(own.advertise_peers),
        data_dir: own.data_dir,
    };
    for address in [&recover.advertise_agents, &recover.advertise_peers].into_iter().flatten() {
        require_ports(&[address])?;
    }
    // If a check below fails, the service is started again when this guard is dropped.
    let service = if args.dry_run { None } else { StoppedService::stop(&config.data_dir)? };
    let plan = recover.plan().await?;
    say!("{plan}");
    if let Some(why) = plan.why_unnecessary() {
        anyhow::ensure!(args.force || args.dry_run, "{why}");
        say!("! {why}\n");
    }
    if args.dry_run {
        say!("Nothing was changed.");
        return Ok(());
    }
    let node = plan.execute().await?;
    say!("This is now coordinator {} of cluster {}, and the only one.\n", node.node_id, node.cluster);
    let is_single = node.cluster == single_host::CLUSTER
        && node.advertise_agents.address().is_some_and(|address| address.is_loopback())
        && config.data_dir.ends_with("coordinator")
        && config.data_dir != Path::new(DEFAULT_DATA_DIR);
    if is_single && let Some(directory) = std::path::absolute(&config.data_dir)?.parent() {
        say!("Next, start it by `systemctl start netguard`, or without the package by:\n");
        say!("  netguard run --data-dir {}", directory.display());
        return Ok(());
    }
    if let Some(service) = service {
        service.start()?;
        say!("The coordinator is running. Next, for each host that is to join the cluster:\n");
    } else {
        say!("Next, start it, and then add other hosts:\n");
        say!("  netguard-coordinator run --data-dir {}", config.data_dir.display());
    }
    say!("  netguard --server {} token create --role coordinator", node.advertise_agents);
    say!("\n`netguard init` gives this host its other programs, and the alert channels of the backup.");
    Ok(())
}
