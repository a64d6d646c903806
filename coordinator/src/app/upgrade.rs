//! Delays the automatic upgrade of the cluster while connected programs would skip its scoped blocks.

use crate::enforcement::agents::Agents;
use netguard_cluster::raft::Consensus;
use netguard_core::identity::Role;
use netguard_daemon::ticks;
use netguard_ledger::NEWEST_VERSION;
use std::time::Duration;

const CHECK_EVERY: Duration = Duration::from_secs(60);

pub(super) async fn wait_for_responders(consensus: Consensus, agents: Agents) {
    let mut named = None;
    loop {
        ticks::pause(CHECK_EVERY).await;
        if consensus.ledger().version() >= NEWEST_VERSION {
            return;
        }
        let fleet = agents.fleet(&consensus).await;
        let old = fleet.connected_as(Role::Responder).find(|it| crate::hosts::is_old_release(&it.version));
        consensus.hold_upgrade(old.is_some() || !fleet.silent.is_empty());
        if let Some(old) = old
            && named.replace(old.id.clone()).as_ref() != Some(&old.id)
        {
            tracing::info!(
                responder = old.id,
                "the cluster keeps its version until this responder is upgraded, or until `netguard-admin coordinators upgrade`"
            );
        }
    }
}
