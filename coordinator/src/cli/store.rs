//! `netguard-coordinator store`: converts the log of a stopped coordinator to another library.

use super::NodeArgs;
use clap::{Args, Subcommand};
use netguard_cluster::{
    node::Node,
    store::{self, Conversion, StoreKind},
};
use netguard_daemon::say;

#[derive(Debug, Subcommand)]
pub(super) enum StoreCommand {
    /// Convert the log of a stopped coordinator to another library; the old log is kept
    #[command(
        after_help = "Example:\n  systemctl stop netguard-coordinator\n  netguard-coordinator store convert --to redb\n  systemctl start netguard-coordinator"
    )]
    Convert(ConvertArgs),
    /// Remove the old log that `convert` kept
    RemoveOld(NodeArgs),
}

#[derive(Debug, Args)]
pub(super) struct ConvertArgs {
    /// sled or redb
    #[arg(long)]
    to: StoreKind,
    #[command(flatten)]
    pub(super) node: NodeArgs,
}

pub(super) fn execute(command: StoreCommand) -> anyhow::Result<()> {
    match command {
        StoreCommand::Convert(args) => convert(&args),
        StoreCommand::RemoveOld(args) => {
            let removed = store::remove_old(&args.config()?.data_dir.join("raft"))?;
            match removed {
                Some(path) => say!("Removed {}.", path.display()),
                None => say!("There is no old log."),
            }
            Ok(())
        }
    }
}

fn convert(args: &ConvertArgs) -> anyhow::Result<()> {
    let config = args.node.config()?;
    let node = Node::load(&config.data_dir)?;
    let Conversion { from, to, entries, old_log } = store::convert(&config.data_dir.join("raft"), args.to)?;
    say!(
        "Converted the log of coordinator {} from {from} to {to}: {entries} entries, the vote and the positions; all compared with the old log.",
        node.node_id
    );
    say!(
        "The old log is kept in {}. `netguard coordinator store remove-old` removes it.\n",
        old_log.display()
    );
    match config.store {
        Some(store) if store != to => {
            say!("Before the next start, set `store: {to}` in the configuration.")
        }
        _ => say!("The next start uses the new log; nothing has to be configured."),
    }
    Ok(())
}
