//! Sums what became of the records of the connected sensors and decoys. Each takes its totals along to the next coordinator.

use super::{Agents, Fleet, fan_out::PEER_TIMEOUT, query_peers_within};
use netguard_cluster::raft::Consensus;
use netguard_proto::{
    peer,
    v1::{Agent, EvidenceTotals},
};
use std::collections::HashSet;

/// The most reasons for shed records. Further ones are summed as `other`.
const MAX_REASONS: usize = 64;

impl Agents {
    /// Returns the sums of this coordinator, without the agents that have moved away from it.
    pub(super) fn evidence(&self, moved: &[Agent]) -> EvidenceTotals {
        let moved = moved.iter().filter(|agent| agent.coordinator == self.node);
        let moved: HashSet<_> = moved.map(|agent| (agent.role.as_str(), &agent.id)).collect();
        let table = self.table();
        let here = table.agents.iter().filter(|((role, id), _)| !moved.contains(&(role.name(), id)));
        here.filter_map(|(_, agent)| agent.totals.as_deref()).fold(EvidenceTotals::default(), add)
    }

    /// Returns the sums of all coordinators that respond.
    pub(crate) async fn query_evidence(&self, consensus: &Consensus, fleet: &Fleet) -> EvidenceTotals {
        let moved = fleet.moved.clone();
        let request = peer::GetLocalStateRequest {
            counts_only: true,
            with_evidence: true,
            moved,
            ..Default::default()
        };
        // A coordinator that has just been silent must not delay the status a second time.
        let timeout = if fleet.silent.is_empty() { PEER_TIMEOUT } else { PEER_TIMEOUT / 10 };
        let states = query_peers_within(consensus, timeout, |mut client| {
            let request = request.clone();
            async move { client.get_local_state(request).await }
        })
        .await;
        states
            .iter()
            .filter_map(|(_, it)| it.as_ref()?.evidence.as_ref())
            .fold(self.evidence(&fleet.moved), add)
    }
}

fn add(mut sums: EvidenceTotals, more: &EvidenceTotals) -> EvidenceTotals {
    sums.sent = sums.sent.saturating_add(more.sent);
    sums.judged = sums.judged.saturating_add(more.judged);
    sums.waiting = sums.waiting.saturating_add(more.waiting);
    for (reason, count) in &more.shed {
        let has_room = sums.shed.len() < MAX_REASONS || sums.shed.contains_key(reason);
        let sum = sums.shed.entry(if has_room { reason.clone() } else { "other".to_owned() }).or_default();
        *sum = sum.saturating_add(*count);
    }
    sums
}
