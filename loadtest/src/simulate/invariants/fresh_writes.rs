//! After all failures have ended, every coordinator serves new writes.

use crate::simulate::cluster::Cluster;
use netguard_core::{
    decision::{DecisionId, Verb},
    net::Prefix,
    shard::NodeId,
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command};
use std::net::Ipv4Addr;
use tokio::sync::oneshot;

/// Sends a new block to each running coordinator. Each receiver gets the answer: an acknowledgement or an error.
pub(in crate::simulate) fn send(
    cluster: &mut Cluster,
) -> Vec<(NodeId, oneshot::Receiver<Result<(), String>>)> {
    let mut answers = Vec::new();
    for id in cluster.running() {
        let request = cluster.request_id();
        let low = u8::try_from(cluster.random.below(256)).unwrap_or_default();
        let block = Command::AdminBlock {
            id: DecisionId(request.0),
            verb: Verb::Block,
            prefix: Prefix::host(Ipv4Addr::new(192, 0, 2, low).into()),
            ttl_seconds: 3_600,
            reason: "simulated".to_owned(),
            canary: false,
        };
        let answer = cluster.run(id, |consensus| async move {
            let applied = consensus.propose(request, Actor::Leader(1), TraceParent::default(), block).await;
            applied.map(drop).map_err(|error| error.to_string())
        });
        answers.extend(answer.map(|answer| (id, answer)));
    }
    answers
}
