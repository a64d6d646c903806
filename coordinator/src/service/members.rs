//! Adds, replaces and removes coordinators, and raises the cluster's version.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Writer, Written},
};
use crate::never_block::lists_of_removed;
use netguard_cluster::{
    node::{HostPort, InvalidHostPort},
    raft::{Consensus, Replacement},
};
use netguard_core::{identity::Role, shard::NodeId};
use netguard_ledger::{Command, Outcome};
use netguard_proto::v1;

impl Service {
    pub(crate) async fn add_coordinator(
        &self,
        by: ChangeContext,
        request: v1::AddCoordinatorRequest,
    ) -> Result<Written, ServiceError> {
        let v1::AddCoordinatorRequest { id, peer_address, agent_address } = request;
        let (peer_address, agent_address) = parse_addresses(&peer_address, &agent_address)?;
        self.refuse_revoked(id)?;
        let writer = self.writer("cluster.add", by);
        let (peers, agents) = (peer_address.to_string(), agent_address.to_string());
        let add =
            |consensus: Consensus, actor| async move { consensus.add_member(actor, id, peers, agents).await };
        let log_index = writer.change_members(add).await?;
        self.clear_never_block_of_removed(&writer).await;
        Ok(self.written(log_index, format!("coordinator {id} at {peer_address} is now a voter")))
    }

    /// Removes a coordinator permanently and adds another one, in a single change. With `force`, also one that
    /// still runs.
    pub(crate) async fn replace_coordinator(
        &self,
        by: ChangeContext,
        request: v1::ReplaceCoordinatorRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ReplaceCoordinatorRequest { replaced: old, id, peer_address, agent_address, force } = request;
        let (peer_address, agent_address) = parse_addresses(&peer_address, &agent_address)?;
        self.refuse_revoked(id)?;
        let writer = self.writer("cluster.replace", by);
        let replacement = Replacement {
            replaced: old,
            id,
            peer_address: peer_address.to_string(),
            agent_address: agent_address.to_string(),
            force,
        };
        let replace =
            |consensus: Consensus, actor| async move { consensus.replace_member(actor, replacement).await };
        let log_index = writer.change_members(replace).await?;
        self.clear_never_block_of_removed(&writer).await;
        let outcome = format!(
            "coordinator {id} at {peer_address} is now a voter; {old} is removed, and its certificate is revoked"
        );
        Ok(self.written(log_index, outcome))
    }

    /// Removes a coordinator permanently: its certificate is revoked, and its id is never used again.
    pub(crate) async fn remove_coordinator(
        &self,
        by: ChangeContext,
        request: v1::RemoveCoordinatorRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RemoveCoordinatorRequest { id } = request;
        if id == self.shared.node.node_id {
            return Err(ServiceError::precondition(format!(
                "coordinator {id} cannot remove itself: connect to another coordinator"
            )));
        }
        let writer = self.writer("cluster.remove", by);
        let remove = |consensus: Consensus, actor| async move { consensus.remove_member(actor, id).await };
        let log_index = writer.change_members(remove).await?;
        self.clear_never_block_of_removed(&writer).await;
        let outcome = format!("coordinator {id} is removed, and its certificate is revoked");
        Ok(self.written(log_index, outcome))
    }

    fn refuse_revoked(&self, id: NodeId) -> Result<(), ServiceError> {
        let ledger = self.ledger();
        if ledger.agent(Role::Coordinator, &id.to_string()).is_some_and(|row| row.revoked.is_some()) {
            let why = format!(
                "coordinator {id} is revoked: join that host to the cluster again, which gives it a new id"
            );
            return Err(ServiceError::precondition(why));
        }
        Ok(())
    }

    /// Deletes the never-block entries that removed coordinators computed for their hosts.
    async fn clear_never_block_of_removed(&self, writer: &Writer) {
        let ledger = self.ledger();
        for (number, owner) in (0..).zip(lists_of_removed(&ledger)) {
            let clear = Command::NeverBlockSet { owner: owner.clone(), entries: Vec::new() };
            if let Err(error) = writer.commit_chunk(number, clear).await {
                tracing::warn!(owner, %error, "could not delete the never-block entries of a removed coordinator");
            }
        }
    }

    /// Raises the cluster to the newest version that all members support, without the usual waiting time.
    pub(crate) async fn upgrade_cluster(
        &self,
        by: ChangeContext,
        _: v1::UpgradeClusterRequest,
    ) -> Result<Written, ServiceError> {
        let view = self.shared.consensus.cluster().borrow().clone();
        let Some(to) = view.common_version() else {
            let members = view.voters.iter().chain(&view.learners);
            let silent = members.filter(|member| !view.newest_versions.contains_key(*member));
            let silent: Vec<String> = silent.map(ToString::to_string).collect();
            return Err(ServiceError::precondition(format!(
                "coordinator {} has not reported its version yet: start it, or remove it with `netguard \
                 coordinators remove`",
                silent.join(", ")
            )));
        };
        let ledger = self.ledger();
        if to <= ledger.version() {
            let current = ledger.version();
            let outcome = format!(
                "nothing to upgrade: the cluster uses version {current}, the newest that all its coordinators support"
            );
            return Ok(self.written(ledger.log_index(), outcome));
        }
        let in_words = |_: &Outcome| format!("the cluster now uses version {to}");
        self.writer("cluster.upgrade", by).commit_and_describe(Command::RaiseVersion { to }, in_words).await
    }

    fn written(&self, log_index: u64, outcome: String) -> Written {
        Written::without_decisions(self.ledger().revision(), log_index, outcome)
    }
}

fn parse_addresses(peers: &str, agents: &str) -> Result<(HostPort, HostPort), ServiceError> {
    Ok((parse_address("the peers' address", peers)?, parse_address("the agents' address", agents)?))
}

/// Parses the address of a coordinator. `what` names it in the error.
fn parse_address(what: &str, text: &str) -> Result<HostPort, ServiceError> {
    let bad = |error: InvalidHostPort| ServiceError::invalid(format!("{what}: {error}"));
    let address: HostPort = text.parse().map_err(bad)?;
    if address.port() == 0 {
        return Err(bad(InvalidHostPort::Port));
    }
    Ok(address)
}
