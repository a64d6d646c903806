//! Tests when leaders are replaced, and when a node counts as isolated.

use super::cluster::{Cluster, PATIENCE, block, in_any_attempt, propose, until, wait_for};
use crate::{
    raft::{ProposeError, Timing, test_network::LinkFaults},
    store::StoreKind,
};
use netguard_core::{decision::DecisionId, trace::TraceParent};
use netguard_ledger::{Actor, RequestId};
use std::time::Duration;
use tokio::{task::JoinSet, time::timeout};

/// Makes all links slow, and each node's disk stall whenever it syncs. Both in milliseconds.
fn slow_down(cluster: &Cluster, delay: u64, stalls: [u64; 3]) {
    let slow = LinkFaults { delay: Duration::from_millis(delay), ..LinkFaults::default() };
    for (from, to) in [(1, 2), (2, 1), (1, 3), (3, 1), (2, 3), (3, 2)] {
        cluster.network.set_faults(from, to, slow);
    }
    for (id, stall) in (1..).zip(stalls) {
        *cluster.node(id).inner.syncs.stall.lock().unwrap() = Duration::from_millis(stall);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_disks_and_high_latency_do_not_depose_the_leader() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    in_any_attempt("the leader stays", async |attempt| {
        let leader = cluster.leader_id().await;
        let changes = || [1, 2, 3].map(|id| cluster.node(id).leader_changes().get());
        let (before, mut n) = (changes(), attempt * 12);
        // First all disks are slow, then the network, then the network and the leader's disk.
        for (delay, stalls) in
            [(0, [500; 3]), (150, [0; 3]), (150, [1, 2, 3].map(|id| if id == leader { 500 } else { 0 }))]
        {
            slow_down(&cluster, delay, stalls);
            for _ in 0..4 {
                cluster.block(cluster.node(u64::from(n % 3) + 1), n).await;
                n += 1;
            }
        }
        slow_down(&cluster, 0, [0; 3]);
        changes() == before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_commands_at_once_do_not_depose_the_leader_of_slow_disks() {
    const COMMANDS: u16 = 100;
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    in_any_attempt("the leader stays", async |attempt| {
        cluster.leader_id().await;
        let changes = || [1, 2, 3].map(|id| cluster.node(id).leader_changes().get());
        slow_down(&cluster, 0, [20; 3]);
        // The leader measures its disk first.
        for number in 0..10 {
            cluster.block(cluster.node(1), number).await;
        }
        let before = changes();
        // Together, the syncs take longer than the others wait for a message of the leader.
        let mut proposals = JoinSet::new();
        for number in 0..COMMANDS {
            let node = cluster.node(u64::from(number % 3) + 1).clone();
            let command = block(DecisionId(rand::random()), attempt * COMMANDS + number);
            proposals.spawn(async move {
                let (id, actor) = (RequestId(rand::random()), Actor::Leader(1));
                while let Err(error) =
                    node.propose(id, actor.clone(), TraceParent::default(), command.clone()).await
                {
                    assert!(matches!(error, ProposeError::Unavailable { .. }), "{error}");
                }
            });
        }
        timeout(PATIENCE, proposals.join_all()).await.expect("a command was never acknowledged");
        slow_down(&cluster, 0, [0; 3]);
        changes() == before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_node_reports_it_and_causes_no_election_when_it_returns() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    in_any_attempt("no election takes place", async |attempt| {
        let leader = cluster.leader_id().await;
        let away = leader % 3 + 1;
        let term = || cluster.node(leader).cluster().borrow().term;
        let before = term();
        cluster.network.isolate(away);
        wait_for(&mut cluster.node(away).isolated(), |is_isolated| *is_isolated).await;
        wait_for(&mut cluster.node(away).cluster(), |view| view.leader.is_none()).await;
        cluster.block(cluster.node(leader), attempt).await;
        cluster.network.clear_faults();
        wait_for(&mut cluster.node(away).isolated(), |is_isolated| !is_isolated).await;
        cluster.assert_equal_ledgers().await;
        term() == before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_leader_reports_it_and_is_replaced() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    let leader = cluster.leader_id().await;
    cluster.network.isolate(leader);
    let others = [leader % 3 + 1, (leader + 1) % 3 + 1];
    let next = until("another node is the leader", async || {
        cluster.node(others[0]).cluster().borrow().leader.filter(|next| others.contains(next))
    })
    .await;
    wait_for(&mut cluster.node(leader).isolated(), |is_isolated| *is_isolated).await;
    cluster.block(cluster.node(next), 2).await;
    cluster.network.clear_faults();
    wait_for(&mut cluster.node(leader).isolated(), |is_isolated| !is_isolated).await;
    cluster.assert_equal_ledgers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_only_member_never_counts_as_isolated() {
    let cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    let stall = |millis| *cluster.node(1).inner.syncs.stall.lock().unwrap() = Duration::from_millis(millis);
    // Members of larger clusters would count as isolated after this time. The proposal may have timed out by then.
    stall(4_000);
    let proposed = propose(cluster.node(1), RequestId(1), block(DecisionId(1), 1));
    let _ = timeout(Duration::from_secs(5), proposed).await;
    stall(0);
    propose(cluster.node(1), RequestId(1), block(DecisionId(1), 1)).await;
    assert!(!cluster.node(1).isolated().has_changed().unwrap());
}
