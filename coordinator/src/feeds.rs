//! Feeds in a coordinator: every one searches their sets, and the leader fetches them and makes their blocks.
//!
//! Invariant: all that the leader has done is in the ledger, so the next one continues where it stopped.

pub(crate) mod blocks;
mod config;
mod fetching;
mod sets;
pub(crate) mod settings;

pub use config::{DeclaredFeed, FeedsConfig};
pub(crate) use fetching::needs_work;
pub use sets::FeedSets;
pub(crate) use sets::{guard_of, result_of};

use crate::enforcement::agents::Components;
use netguard_cluster::raft::{Consensus, ProposeError};
use netguard_core::trace::TraceParent;
use netguard_ledger::{Actor, Command, FeedCommand, Outcome, Refusal, RequestId};
use std::time::Duration;

/// The condition of a feed that cannot be added, fetched or read.
pub(crate) const FAILING: &str = "feed.failing";
/// The pause between a change and the leader's work. People wait for the first fetch of a feed.
const GATHERING: Duration = Duration::from_millis(250);
/// Interval at which the leader looks for work that has become due by time alone.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Does the leader's work whenever this coordinator leads.
pub(crate) async fn lead(consensus: Consensus, sets: FeedSets, components: Components, config: FeedsConfig) {
    let (mut cluster, node) = (consensus.cluster(), Some(consensus.node_id()));
    while cluster.wait_for(|view| view.leader == node).await.is_ok() {
        tokio::select! {
            _ = cluster.wait_for(|view| view.leader != node) => {}
            () = config.declare(&consensus, &components) => {}
            () = fetching::run(&consensus, &sets, config.fetcher()) => {}
            () = blocks::run(&consensus, &sets) => {}
        }
    }
}

/// Commits a command of the leader.
async fn commit(
    consensus: &Consensus,
    command: FeedCommand,
) -> Result<Result<Outcome, Refusal>, ProposeError> {
    let (actor, command) = (Actor::Leader(consensus.node_id()), Command::Feed(Box::new(command)));
    Ok(consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await?.outcome)
}
