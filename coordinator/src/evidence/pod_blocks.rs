//! Ends the block of a pod together with the pod.
//!
//! Invariant: the id of such a block begins like the uid of its pod. So any leader can tell from the ledger and the map
//! alone whether the address still belongs to that pod.

use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    decision::{Decision, DecisionId, Origin},
    kind::Kind,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_kubernetes::{ClusterMap, Pod};
use netguard_ledger::{Actor, Command, Ledger, MAX_UNBLOCK, RequestId};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

/// Interval of the checks while the map does not change.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// A check reads all decisions, so it is followed by a pause of this many times its duration, and at least the shortest one.
const PAUSE_FACTOR: u32 = 50;
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
/// How far the leader's map may be behind that of the coordinator that has proposed a block.
const MAP_LAG: Duration = Duration::from_secs(3);

/// Returns the first 16 hex digits of a pod's uid.
fn beginning_of_uid(pod: &Pod) -> u128 {
    let digits = pod.uid.chars().filter_map(|digit| digit.to_digit(16)).take(16);
    digits.fold(0, |number, digit| number << 4 | u128::from(digit))
}

pub(super) fn new_id(pod: &Pod) -> DecisionId {
    DecisionId(beginning_of_uid(pod) << 64 | u128::from(rand::random::<u64>()))
}

pub(super) fn is_block_of_pod(decision: &Decision) -> bool {
    decision.kinds.contains(&Kind::Compromised)
}

pub(super) fn is_about(decision: &Decision, pod: &Pod) -> bool {
    is_block_of_pod(decision) && decision.id.0 >> 64 == beginning_of_uid(pod)
}

/// Returns why a decision has to end, if it does.
fn reason_to_lift(decision: &Decision, map: &ClusterMap, now: Timestamp) -> Option<&'static str> {
    let source = decision.target.source()?;
    if !is_block_of_pod(decision) {
        // It was made before the map knew the pod.
        let is_automatic = matches!(decision.origin, Origin::Detector | Origin::Decoy);
        return (is_automatic && map.has_pod_within(source)).then_some("the address belongs to a pod");
    }
    let is_new = now.since(decision.created_at) < MAP_LAG;
    match map.pod_at(source.address(), now) {
        Some(pod) if pod.is_terminating || !is_about(decision, pod) => Some("its pod has ended"),
        Some(pod) if map.is_enforced(&pod.name.namespace) => None,
        Some(_) => (!is_new).then_some("the namespace of its pod no longer allows blocks"),
        None => (!is_new).then_some("its pod has ended"),
    }
}

fn lifts(ledger: &Ledger, map: &ClusterMap, now: Timestamp) -> Vec<Command> {
    let mut by_reason: BTreeMap<&str, Vec<DecisionId>> = BTreeMap::new();
    let ended = ledger.decisions().filter_map(|it| Some((reason_to_lift(it, map, now)?, it.id)));
    for (reason, id) in ended.take(MAX_UNBLOCK) {
        by_reason.entry(reason).or_default().push(id);
    }
    by_reason
        .into_iter()
        .map(|(reason, ids)| Command::UnblockDecisions { ids, reason: reason.to_owned() })
        .collect()
}

/// Runs in every coordinator, and acts in the leader once its map is complete.
pub(super) async fn lift_ended(consensus: Consensus, mut cluster_map: watch::Receiver<ClusterMap>) {
    while cluster_map.wait_for(ClusterMap::is_complete).await.is_ok() {
        let (began, map) = (Instant::now(), cluster_map.borrow_and_update().clone());
        let is_leader = consensus.cluster().borrow().leader == Some(consensus.node_id());
        let commands = if is_leader { lifts(&consensus.ledger(), &map, now()) } else { Vec::new() };
        let pause = SHORTEST_PAUSE.max(began.elapsed() * PAUSE_FACTOR);
        for command in commands {
            let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
            if let Err(error) = consensus.propose(id, actor, TraceParent::default(), command).await {
                tracing::info!(%error, "the blocks of ended pods are removed later");
            }
        }
        sleep(pause).await;
        if matches!(timeout(CHECK_EVERY, cluster_map.changed()).await, Ok(Err(_))) {
            return;
        }
    }
}
