//! Sends agents of a large fleet to other coordinators, and reports when this one accepts no more.

use super::{AGENTS_STAGE, balance::Balance};
use crate::{caller::Sessions, enforcement::agents::Components};
use netguard_cluster::raft::Consensus;
use netguard_daemon::{
    metrics::DropCounters,
    server::{ADDRESS_AT_LIMIT, AT_LIMIT},
    ticks,
};
use netguard_proto::convert::Condition;
use std::time::Duration;
use tokio::time::Instant;

/// Seconds for which an isolated coordinator keeps many agents, since their return would take longer than an election.
const ISOLATION_GRACE_SECONDS: u32 = 3;
/// It then releases as many agents as the other coordinators accept beside their work.
const ISOLATED_RELEASES_PER_SECOND: u32 = 800;
const FULL: &str = "connections.full";
/// A refused agent tries again within this time.
const FULL_FOR: Duration = Duration::from_secs(30);

/// The task that looks at the connected agents once a second.
pub(super) struct AgentLoad {
    pub(super) consensus: Consensus,
    pub(super) sessions: Sessions,
    pub(super) components: Components,
    pub(super) dropped: DropCounters,
}

impl AgentLoad {
    pub(super) async fn run(self) {
        let (node, counts) = (self.consensus.node_id(), self.consensus.agent_counts());
        let (mut balance, mut isolated_seconds) = (Balance::default(), 0_u32);
        let (mut refused, mut full_until) = ([0, 0], [Instant::now(); 2]);
        loop {
            ticks::pause(Duration::from_secs(1)).await;
            for (index, reason) in [AT_LIMIT, ADDRESS_AT_LIMIT].into_iter().enumerate() {
                let count = self.dropped.get(AGENTS_STAGE, reason);
                if count > refused[index] {
                    if full_until[index] <= Instant::now() {
                        let setting = if reason == AT_LIMIT {
                            "memory_limit and open files"
                        } else {
                            "per_address.connections"
                        };
                        tracing::warn!("refusing connections: raise {setting}");
                    }
                    (refused[index], full_until[index]) = (count, Instant::now() + FULL_FOR);
                }
            }
            let [is_full, is_address_full] = full_until.map(|end| Instant::now() < end);
            self.report(is_full, is_address_full);

            let (own, is_isolated) = (self.sessions.agents(), *self.consensus.isolated().borrow());
            counts.set(node, (!is_isolated && !is_full).then_some(own));
            isolated_seconds = if is_isolated { isolated_seconds.saturating_add(1) } else { 0 };
            if isolated_seconds > ISOLATION_GRACE_SECONDS {
                self.sessions.release(ISOLATED_RELEASES_PER_SECOND);
            } else if !is_isolated {
                let live = self.consensus.cluster().borrow().live.clone();
                let others = live.into_iter().filter(|other| *other != node);
                let others: Vec<u32> = others.filter_map(|other| counts.get(other)).collect();
                self.sessions.release(balance.step(own, &others));
            }
        }
    }

    fn report(&self, is_full: bool, is_address_full: bool) {
        let setting =
            if is_full { "memory_limit or its limit of open files" } else { "per_address.connections" };
        let condition = (is_full || is_address_full).then(|| {
            let what = format!("refuses agents, since {setting} allows no more connections");
            (format!("coordinator {}", self.consensus.node_id()), Condition { name: FULL.to_owned(), what })
        });
        self.components.report(FULL, condition.into_iter().collect());
    }
}
