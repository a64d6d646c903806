//! Tests clusters in which not all coordinators reach each other.

use super::cluster::{Cluster, PATIENCE, block, in_any_attempt, until, wait_for};
use crate::{
    raft::{ProposeError, test_network::LinkFaults},
    store::StoreKind,
};
use netguard_core::{decision::DecisionId, trace::TraceParent};
use netguard_ledger::{Actor, RequestId};
use std::time::Duration;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until, timeout},
};

/// Shortest time for which a fault lasts: longer than an election takes.
const FAULT_DURATION: Duration = Duration::from_secs(2);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_cut_off_from_the_others_steps_down_and_acknowledges_nothing() {
    let cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let old = cluster.leader_id().await;
    let other = if old == 1 { 2 } else { 1 };
    cluster.network.isolate(old);
    let isolated = cluster.node(old).clone();
    let proposed = tokio::spawn(async move {
        let (id, actor, command) = (RequestId(1), Actor::Leader(old), block(DecisionId(1), 1));
        isolated.propose(id, actor, TraceParent::default(), command).await
    });
    wait_for(&mut cluster.node(old).cluster(), |view| view.leader.is_none()).await;
    wait_for(&mut cluster.node(other).cluster(), |view| view.leader.is_some_and(|new| new != old)).await;
    cluster.block(cluster.node(other), 2).await;
    let answer = timeout(PATIENCE, proposed).await.expect("the proposal was not answered").unwrap();
    assert!(matches!(answer, Err(ProposeError::Unavailable { .. })), "{answer:?}");

    cluster.network.clear_faults();
    wait_for(&mut cluster.node(old).cluster(), |view| view.leader.is_some() && view.live.len() == 3).await;
    cluster.assert_equal_ledgers().await;
    let ledger = cluster.node(old).ledger();
    assert_eq!(
        ledger.decisions().map(|decision| decision.target.to_string()).collect::<Vec<_>>(),
        ["198.51.0.2"]
    );
}

/// The follower that receives nothing could not win an election, since the third node still hears from the leader.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_cut_in_one_direction_does_not_depose_leaders_for_ever() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    in_any_attempt("no election takes place", async |attempt| {
        let leader = cluster.leader_id().await;
        let deaf = if leader == 1 { 2 } else { 1 };
        let third = 6 - leader - deaf;
        let term = || cluster.node(third).cluster().borrow().term;
        let before = term();
        cluster.network.block(leader, deaf);
        until("the follower is isolated, or there was an election", async || {
            (*cluster.node(deaf).isolated().borrow() || term() != before).then_some(())
        })
        .await;
        for n in 0..10 {
            cluster.block(cluster.node(third), attempt * 10 + n).await;
        }
        cluster.network.clear_faults();
        cluster.leader_id().await;
        cluster.assert_equal_ledgers().await;
        term() == before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_commands_survive_partitions_losses_delays_and_crashes() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let mut acknowledged = Vec::new();
    for round in 0..12_u16 {
        let (one, other) = (rand::random_range(1..=3), rand::random_range(1..=2));
        let other = (one + other - 1) % 3 + 1;
        let fault = match round % 4 {
            0 => {
                cluster.network.isolate(one);
                format!("{one} is cut off")
            }
            1 => {
                cluster.network.block(one, other);
                format!("{other} receives nothing from {one}")
            }
            2 => {
                let bad = LinkFaults { delay: Duration::from_millis(60), lost_percent: 20, cut: false };
                for (from, to) in [(1, 2), (2, 1), (1, 3), (3, 1), (2, 3), (3, 2)] {
                    cluster.network.set_faults(from, to, bad);
                }
                "all links are slow and lossy".to_owned()
            }
            _ => {
                cluster.kill(one).await;
                format!("{one} is killed")
            }
        };
        eprintln!("round {round}: {fault}");
        let fault_ends = Instant::now() + FAULT_DURATION;
        let mut writes = JoinSet::new();
        for (node, n) in cluster.nodes.values().zip(0..) {
            let (id, consensus) = (DecisionId(rand::random()), node.consensus.clone());
            let command = block(id, round * 16 + n);
            writes.spawn(async move {
                let (request, actor) = (RequestId(id.0), Actor::Leader(1));
                let proposed = consensus.propose(request, actor, TraceParent::default(), command);
                proposed.await.ok()?.outcome.is_ok().then_some(id)
            });
        }
        // Nodes retry what they cannot commit, so most writes are acknowledged at the latest after the fault.
        sleep_until(fault_ends).await;
        cluster.network.clear_faults();
        acknowledged.extend(writes.join_all().await.into_iter().flatten());
        if !cluster.nodes.contains_key(&one) {
            cluster.start(one).await;
        }
    }
    cluster.leader_id().await;
    cluster.assert_equal_ledgers().await;
    assert!(!acknowledged.is_empty());
    let ledger = cluster.leader().ledger();
    for id in acknowledged {
        assert!(ledger.decision(id).is_some(), "{id:?} was acknowledged and is missing");
    }
}
