//! Reads the source of a recovery: a stopped coordinator's directory, or a backup.

use super::install::{check_not_running, copy_dir};
use crate::{
    authority::AuthoritySet,
    backup,
    node::{DataDir, HostPort, Node},
    raft::ClusterState,
};
use anyhow::Context as _;
use netguard_core::shard::NodeId;
use netguard_daemon::{identity::IdentityDir, remark};
use std::{fs, path::Path};

#[derive(Debug)]
pub(super) struct Source {
    pub(super) cluster_state: ClusterState,
    pub(super) authorities: AuthoritySet,
    pub(super) files: backup::Files,
    /// The coordinator to which the directory belongs; `None` for a backup.
    pub(super) node_id: Option<NodeId>,
    /// The content of its `node.json`, unless that is damaged.
    node: Option<Node>,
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

    /// Errors: the directory is not a coordinator's or is in use, or its log cannot be opened.
    async fn of_directory(from: &Path, scratch: &Path) -> anyhow::Result<Self> {
        check_not_running(from)?;
        let (authorities, (node_id, cluster_state)) =
            (AuthoritySet::load(from)?, read_state(from, scratch).await?);
        let description = format!("the disk of coordinator {node_id} ({})", from.display());
        let channels =
            fs::read(from.join(backup::CHANNELS_FILE)).map(|bytes| (backup::CHANNELS_FILE.to_owned(), bytes));
        Ok(Self {
            cluster_state,
            files: channels.into_iter().collect(),
            authorities,
            node_id: Some(node_id),
            node: Node::load(from).ok(),
            description,
        })
    }

    fn of_backup(from: &Path) -> anyhow::Result<Self> {
        let backup::Backup { cluster_state, authorities, files } = backup::load(from)?;
        Ok(Self {
            files,
            cluster_state,
            authorities,
            node_id: None,
            node: None,
            description: format!("the backup {}", from.display()),
        })
    }

    /// Takes from the state of a backup the access that was revoked after it, as far as the coordinator in `data_dir` knows that.
    pub(super) async fn keep_revocations(&mut self, data_dir: &Path) {
        let state = &mut self.cluster_state;
        // The log may be intact although the keys are not.
        let is_other_fleet = AuthoritySet::load(data_dir)
            .is_ok_and(|own| own.current.digest() != self.authorities.current.digest());
        let present = match read_state(data_dir, data_dir).await {
            Ok((_, present)) if !is_other_fleet && present.ledger.cluster() == state.ledger.cluster() => {
                present
            }
            found => {
                if let Some(error) = found.err().filter(|_| DataDir::at(data_dir).has_node()) {
                    remark!(
                        "Warning: the present data cannot be read ({error:#}), so API tokens and sessions end. Remove again the hosts and users that you removed after the backup."
                    );
                }
                return state.ledger.end_credentials();
            }
        };
        state.ledger.keep_revocations(&present.ledger);
        // The recovery replaces the present coordinators too, and its log has to begin after theirs.
        state.addresses.extend(present.addresses);
        state.term = state.term.max(present.term);
        state.log_index = state.log_index.max(present.log_index);
    }

    /// Returns the addresses at which agents and other coordinators reached the node whose directory this is.
    pub(super) fn addresses(&self) -> Option<(HostPort, HostPort)> {
        // The cluster's record comes first: the configuration may have overridden `node.json`.
        let known = self.cluster_state.addresses.get(&self.node_id?);
        let known = known.and_then(|(peers, agents)| Some((agents.parse().ok()?, peers.parse().ok()?)));
        known.or_else(|| self.node.clone().map(|node| (node.advertise_agents, node.advertise_peers)))
    }
}

/// Reads a copy of a coordinator's log below `scratch`, because opening it writes to it. Returns its id too.
async fn read_state(from: &Path, scratch: &Path) -> anyhow::Result<(NodeId, ClusterState)> {
    let (cluster, node_id) = identify(from)?;
    let copy = scratch.join("recovery.copy");
    let _ = fs::remove_dir_all(&copy);
    let log = copy.join("raft");
    copy_dir(&from.join("raft"), &log)?;
    // The libraries of the store panic at some damaged files, which ends only this task.
    let read =
        tokio::spawn(async move { ClusterState::read(&log, &format!("{cluster}/{node_id}")).await }).await;
    let _ = fs::remove_dir_all(&copy);
    Ok((node_id, read??))
}

/// Returns the cluster and the id of the coordinator in a directory. Its certificate has them too, if `node.json` is damaged.
fn identify(data_dir: &Path) -> anyhow::Result<(String, NodeId)> {
    match Node::load(data_dir) {
        Ok(node) => Ok((node.cluster, node.node_id)),
        Err(error) => {
            let holder = IdentityDir::at(DataDir::at(data_dir).peers_identity()).holder().ok_or(error)?;
            Ok((holder.cluster, holder.id.parse()?))
        }
    }
}
