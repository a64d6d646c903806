//! Refuses messages of coordinators that are not members.

use super::configuration::Metrics;
use arc_swap::ArcSwap;
use netguard_core::{
    identity::{Role, SpiffeId},
    shard::NodeId,
};
use netguard_daemon::server::PeerInfo;
use std::{collections::BTreeSet, sync::Arc};
use tokio::sync::watch;
use tonic::{Extensions, Status};

/// Decides which coordinators may send messages to this node.
///
/// Raft trusts every message. So a message is accepted only from a member whose certificate matches the identity in the
/// message; otherwise a removed node could depose the leader with a higher term. A node that was away while members
/// were added learns of them from the answers of known members to its pings.
#[derive(Debug)]
pub(super) struct PeerGuard {
    cluster: String,
    metrics: watch::Receiver<Metrics>,
    newest_reported: ArcSwap<MemberList>,
}

/// A list of the members, with the log index of the configuration that it is from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct MemberList {
    pub(super) configuration_index: u64,
    pub(super) members: BTreeSet<NodeId>,
}

impl PeerGuard {
    pub(super) fn new(cluster: String, metrics: watch::Receiver<Metrics>) -> Self {
        Self { cluster, metrics, newest_reported: ArcSwap::default() }
    }

    /// Returns the coordinator whose certificate the caller presented.
    pub(super) fn certified_coordinator(&self, extensions: &Extensions) -> Result<NodeId, Status> {
        let denied = |why: &str| Err(Status::permission_denied(why.to_owned()));
        let Some(certificate) = extensions.get::<PeerInfo>().and_then(|peer| peer.cert.as_ref()) else {
            return Err(Status::unauthenticated("a coordinator's certificate is required"));
        };
        let Ok(identity) = certificate.uri.parse::<SpiffeId>() else {
            return denied("the certificate contains no NetGuard identity");
        };
        if identity.role != Role::Coordinator {
            return denied("only coordinators may call this service");
        }
        if identity.cluster != self.cluster {
            return denied("the certificate belongs to another cluster");
        }
        match identity.id.parse() {
            Ok(node) => Ok(node),
            Err(_) => denied("the certificate contains no node id"),
        }
    }

    /// Returns the sender of a Raft message, whose certificate has to match the cluster and the node in the message.
    pub(super) fn verify_sender(
        &self,
        extensions: &Extensions,
        cluster: &str,
        from: NodeId,
    ) -> Result<NodeId, Status> {
        let node = self.certified_coordinator(extensions)?;
        if cluster != self.cluster {
            return Err(Status::failed_precondition(format!(
                "this is cluster {}, not {cluster}",
                self.cluster
            )));
        }
        if node != from {
            return Err(Status::permission_denied(format!(
                "node {node} sent a message in the name of node {from}"
            )));
        }
        Ok(node)
    }

    /// Checks that a node is a member, as far as this node knows.
    ///
    /// Errors: `PERMISSION_DENIED` if it is not a member.
    pub(super) fn check_member(&self, node: NodeId) -> Result<(), Status> {
        let (known, empty, index) = {
            let metrics = self.metrics.borrow();
            let membership = &metrics.membership_config;
            let known = membership.nodes().any(|(id, _)| *id == node);
            let index = membership.log_id().as_ref().map_or(0, |log_id| log_id.index);
            (known, membership.nodes().next().is_none(), index)
        };
        let reported = self.newest_reported.load();
        let newer = !empty && reported.configuration_index > index;
        if known || (newer && reported.members.contains(&node)) {
            return Ok(());
        }
        Err(Status::permission_denied(format!("node {node} is not a member of this cluster")))
    }

    /// Returns whether this node belongs to no cluster yet and waits for a leader to add it. While it catches up, it has
    /// earlier configurations, whose members may all be gone.
    pub(super) fn has_no_cluster(&self) -> bool {
        let metrics = self.metrics.borrow();
        metrics.membership_config.nodes().all(|(id, _)| *id != metrics.id)
    }

    /// Stores a member's answer if its configuration is newer than the stored one.
    pub(super) fn store_members(&self, reported: MemberList) {
        if reported.configuration_index > self.newest_reported.load().configuration_index {
            self.newest_reported.store(Arc::new(reported));
        }
    }

    /// Returns the members in this node's own configuration.
    pub(super) fn own_members(&self) -> MemberList {
        let metrics = self.metrics.borrow();
        MemberList {
            configuration_index: metrics.membership_config.log_id().as_ref().map_or(0, |log_id| log_id.index),
            members: metrics.membership_config.nodes().map(|(id, _)| *id).collect(),
        }
    }
}
