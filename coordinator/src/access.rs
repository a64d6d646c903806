//! The leader's work for access rules, trusted lists and allowed DNS names.
//!
//! Invariant: all that the leader has done is in the ledger, so the next one continues where it stopped.

pub(crate) mod conditions;
pub(crate) mod names;
pub(crate) mod ranges;
pub(crate) mod trials;
pub(crate) mod websites;

use crate::{
    enforcement::agents::{Agents, ComponentCondition},
    feeds::FeedSets,
};
use netguard_cluster::raft::Consensus;
use netguard_core::trace::TraceParent;
use netguard_daemon::ticks;
use netguard_intel::Locations;
use netguard_ledger::{AccessCommand, Actor, Command, RequestId};
use netguard_proto::convert::Condition;
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Does that work whenever this coordinator leads.
pub(crate) async fn lead(consensus: Consensus, agents: Agents, sets: FeedSets, locations: Locations) {
    let (mut cluster, node) = (consensus.cluster(), Some(consensus.node_id()));
    while cluster.wait_for(|view| view.leader == node).await.is_ok() {
        tokio::select! {
            _ = cluster.wait_for(|view| view.leader != node) => {}
            () = names::follow(&consensus) => {}
            () = follow_policy(&consensus, &agents, ranges::Lookup::new(sets.clone(), locations.clone())) => {}
        }
        agents.components().report("access", Vec::new());
    }
}

async fn follow_policy(consensus: &Consensus, agents: &Agents, mut lookup: ranges::Lookup) {
    let mut earlier = Vec::new();
    loop {
        ticks::pause(CHECK_INTERVAL).await;
        let mut found = lookup.update(consensus).await;
        let ledger = consensus.ledger();
        found.extend(conditions::of_ledger(&ledger));
        if !ledger.policy().access.is_empty()
            || !ledger.policy().sites.is_empty()
            || websites::has_foreign_front(&ledger)
        {
            let fleet = agents.fleet(consensus).await;
            for command in trials::advance(&ledger, &fleet) {
                commit(consensus, command).await;
            }
            found.extend(conditions::of_fleet(&ledger, &fleet));
        }
        // What ends within a second, such as addresses on their way to a host, needs nobody.
        let before = std::mem::replace(&mut earlier, found.iter().map(|(name, _)| name.clone()).collect());
        found.retain(|(name, _)| before.contains(name));
        agents.components().report("access", found);
    }
}

/// Commits a command. One that fails is made again in the next round.
async fn commit(consensus: &Consensus, command: AccessCommand) {
    let (actor, command) = (Actor::Leader(consensus.node_id()), Command::Access(Box::new(command)));
    let result = consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await;
    if let Err(why) =
        result.map_err(|it| it.to_string()).and_then(|it| it.outcome.map_err(|it| it.to_string()))
    {
        tracing::warn!(why, "cannot update access rules and trusted lists; trying again");
    }
}

fn condition(component: String, name: &str, what: String) -> ComponentCondition {
    (component, Condition { name: name.to_owned(), what })
}
