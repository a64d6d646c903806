//! Starts a cluster again from a single disk or a backup.

use super::{Actor, Ledger, RequestId, Revocation};
use netguard_core::{identity::Role, shard::NodeId};

/// The ids of coordinators continue at the next multiple of this, so that none is used again that the old
/// cluster gave after this ledger was written.
pub const IDS_PER_INCARNATION: u64 = 100;

impl Ledger {
    /// Returns when a backup last went to another machine.
    #[must_use]
    pub fn backup_fetched_at(&self) -> Option<netguard_core::time::Timestamp> {
        self.backup_fetched_at
    }

    /// Starts a new incarnation of the cluster with a single coordinator, and returns the id of that. All
    /// previous coordinators are revoked. Everything else in the ledger stays as it is.
    ///
    /// `id` is drawn at random, as for a new cluster.
    pub fn start_new_incarnation(&mut self, id: RequestId, reason: &str) -> NodeId {
        self.id = format!("{:032x}", id.0);
        let node_id = (self.registry.next_node_id / IDS_PER_INCARNATION + 1) * IDS_PER_INCARNATION + 1;
        let by = Actor::Leader(node_id).to_string();
        let revocation = Revocation { by, at: self.now, reason: reason.to_owned() };
        let lost: Vec<String> = self
            .agents()
            .filter(|agent| agent.role == Role::Coordinator && agent.revoked.is_none())
            .map(|agent| agent.id.clone())
            .collect();
        for id in lost {
            if let Some(row) = self.registry.agents.get_mut(&(Role::Coordinator, id)) {
                row.revoked = Some(revocation.clone());
            }
        }
        self.registry.add_first_coordinator(node_id, self.now);
        node_id
    }
}
