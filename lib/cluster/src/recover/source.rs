//! Reads the source of a recovery: a stopped coordinator's directory, or a backup.

use super::install::{check_not_running, copy_dir};
use crate::{
    authority::AuthoritySet,
    backup,
    node::{HostPort, Node},
    raft::ClusterState,
};
use anyhow::Context as _;
use std::{fs, path::Path};

#[derive(Debug)]
pub(super) struct Source {
    pub(super) cluster_state: ClusterState,
    pub(super) authorities: AuthoritySet,
    pub(super) files: backup::Files,
    /// The coordinator to which the directory belongs; `None` for a backup.
    pub(super) node: Option<Node>,
    /// Names the source in messages.
    pub(super) description: String,
}

impl Source {
    /// `data_dir` is the destination of the recovery, which need not exist.
    ///
    /// Errors: see [`Source::of_directory`] and [`backup::read`].
    pub(super) async fn read(from: &Path, data_dir: &Path) -> anyhow::Result<Self> {
        // A coordinator that recovers at its start can only write to its own directory.
        let scratch = if data_dir.is_dir() { data_dir } else { from };
        let read = async {
            if fs::metadata(from)?.is_dir() {
                Self::of_directory(from, scratch).await
            } else {
                Self::of_backup(from)
            }
        };
        let source = read.await.with_context(|| format!("{} cannot be used", from.display()))?;
        let is_begun = !source.cluster_state.ledger.cluster().is_empty();
        anyhow::ensure!(is_begun, "{} belongs to a coordinator that was never in a cluster", from.display());
        Ok(source)
    }

    /// Reads a copy of the log below `scratch`, because opening it writes to it.
    ///
    /// Errors: the directory is not a coordinator's or is in use, or its log cannot be opened.
    async fn of_directory(from: &Path, scratch: &Path) -> anyhow::Result<Self> {
        check_not_running(from)?;
        let (node, authorities) = (Node::load(from)?, AuthoritySet::load(from)?);
        let copy = scratch.join("recovery.copy");
        let _ = fs::remove_dir_all(&copy);
        let read = async {
            copy_dir(&from.join("raft"), &copy.join("raft"))?;
            ClusterState::read(&copy.join("raft"), &format!("{}/{}", node.cluster, node.node_id)).await
        };
        let cluster_state = read.await;
        let _ = fs::remove_dir_all(&copy);
        let description = format!("the disk of coordinator {} ({})", node.node_id, from.display());
        let channels =
            fs::read(from.join(backup::CHANNELS_FILE)).map(|bytes| (backup::CHANNELS_FILE.to_owned(), bytes));
        Ok(Self {
            cluster_state: cluster_state?,
            files: channels.into_iter().collect(),
            authorities,
            node: Some(node),
            description,
        })
    }

    fn of_backup(from: &Path) -> anyhow::Result<Self> {
        let backup::Backup { cluster_state, authorities, files } = backup::load(from)?;
        Ok(Self {
            files,
            cluster_state,
            authorities,
            node: None,
            description: format!("the backup {}", from.display()),
        })
    }

    /// Returns the addresses at which agents and other coordinators reached the node whose directory this is.
    pub(super) fn addresses(&self) -> Option<(HostPort, HostPort)> {
        let node = self.node.as_ref()?;
        // The cluster's record comes first: the configuration may have overridden `node.json`.
        let known = self.cluster_state.addresses.get(&node.node_id);
        let known = known.and_then(|(peers, agents)| Some((agents.parse().ok()?, peers.parse().ok()?)));
        Some(known.unwrap_or_else(|| (node.advertise_agents.clone(), node.advertise_peers.clone())))
    }
}
