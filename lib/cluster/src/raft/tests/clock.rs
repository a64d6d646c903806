//! Tests clusters in which a clock jumps or is wrong.

use super::cluster::{Cluster, until, wait_for};
use crate::{
    raft::{Consensus, Timing},
    store::StoreKind,
};
use netguard_core::decision::{DecisionId, Verb};
use netguard_ledger::Command;
use std::time::{Duration, Instant};

const HOUR: i64 = 3_600 * 1_000_000;
const YEAR: i64 = 365 * 24 * HOUR;
/// In seconds, as the durations of decisions.
const DAY: u64 = 24 * 3_600;

/// A decision that was made through one node and may be read on another one.
struct Made {
    id: DecisionId,
    log_index: u64,
    began: Instant,
}

async fn block(cluster: &Cluster, node: &Consensus, n: u8, ttl_seconds: u64) -> Made {
    let id = DecisionId(rand::random());
    let prefix = format!("203.0.113.{n}").parse().unwrap();
    let (verb, reason) = (Verb::Block, "test".to_owned());
    let command = Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, canary: false };
    let began = Instant::now();
    let applied = cluster.propose(node, command).await;
    applied.outcome.unwrap();
    Made { id, log_index: applied.log_index, began }
}

/// Waits for a decision's end and checks that it did not end too early, by the real time. A clock that jumped back
/// would prolong it by an hour.
async fn check_duration(node: &Consensus, made: Made, ttl_seconds: u64) {
    let Made { id, log_index, began } = made;
    wait_for(&mut node.applied(), |here| here.log_index >= log_index).await;
    until("the decision ends", async || node.ledger().decision(id).is_none().then_some(())).await;
    let (lasted, ttl) = (began.elapsed(), Duration::from_secs(ttl_seconds));
    assert!(lasted >= ttl.saturating_sub(Duration::from_secs(1)), "{lasted:?} instead of {ttl:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decisions_end_in_time_even_if_the_only_clock_jumps() {
    let jumps = async |jump| {
        let cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
        let node = cluster.node(1);
        let (short, long) = (block(&cluster, node, 1, 3).await, block(&cluster, node, 2, 16).await);
        let before = node.now();
        cluster.clocks[&1].advance(jump);
        check_duration(node, short, 3).await;
        // The clock keeps its new time, and the ledger's clock follows it. Decisions made before last as long as
        // intended.
        let follows = async || {
            let now = node.ledger().now();
            (now.since(before).max(before.since(now)).as_secs() > 3_000).then_some(())
        };
        until("the ledger follows", follows).await;
        let late = block(&cluster, node, 3, 5).await;
        check_duration(node, long, 16).await;
        check_duration(node, late, 5).await;
    };
    tokio::join!(jumps(HOUR), jumps(YEAR), jumps(-HOUR), jumps(-YEAR));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_clock_jumps_is_reported_and_replaced() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    until("all clocks are known", async || {
        (cluster.leader().clock_differences().ahead.len() == 3).then_some(())
    })
    .await;
    let began = (cluster.leader().now(), Instant::now());
    for (n, jump) in (1..).zip([HOUR, YEAR, -HOUR, -YEAR]) {
        let leader = cluster.leader_id().await;
        let long = block(&cluster, cluster.node(leader), n, 5).await;
        cluster.clocks[&leader].advance(jump);
        let short = block(&cluster, cluster.leader(), 100 + n, 2).await;
        check_duration(cluster.leader(), short, 2).await;
        wait_for(&mut cluster.node(leader).cluster(), |view| view.leader.is_some_and(|now| now != leader))
            .await;
        for node in cluster.nodes.values() {
            until("the wrong clock is reported", async || {
                node.consensus.clock_differences().is_off(leader).then_some(())
            })
            .await;
        }
        check_duration(cluster.leader(), long, 5).await;
        cluster.clocks[&leader].advance(-jump);
        let all_right = async || {
            let clocks = cluster.leader().clock_differences();
            (clocks.ahead.len() == 3 && !(1..=3).any(|node| clocks.is_off(node))).then_some(())
        };
        until("all clocks are right again", all_right).await;
    }
    let (passed, by_the_cluster) = (began.1.elapsed(), cluster.leader().now().since(began.0));
    assert!(by_the_cluster.abs_diff(passed) < Duration::from_secs(60), "{by_the_cluster:?} in {passed:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_ahead_of_time_is_corrected_and_downtime_counts() {
    let temporary = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::at(temporary.path(), StoreKind::Redb, Timing::default()).await;
    // The wall clock advances while the node is down, so a decision that ended in that time is gone after the start.
    let ended = block(&cluster, cluster.node(1), 1, 600).await;
    let stays = block(&cluster, cluster.node(1), 2, 7_200).await;
    cluster.kill(1).await;
    cluster.clocks[&1].advance(HOUR);
    cluster.start(1).await;
    let node = cluster.node(1);
    until("the first decision has ended", async || node.ledger().decision(ended.id).is_none().then_some(()))
        .await;
    let left =
        |node: &Consensus| node.ledger().decision(stays.id).unwrap().expires_at.since(node.ledger().now());
    assert!((3_000..=3_600).contains(&left(node).as_secs()), "{:?}", left(node));
    // The clock was an hour ahead and is now corrected.
    cluster.clocks[&1].advance(-HOUR);
    let ahead = node.now();
    until("the ledger's clock is set", async || (node.ledger().now() < ahead).then_some(())).await;
    assert!((3_000..=3_600).contains(&left(node).as_secs()), "{:?}", left(node));
}

/// The only coordinator's clock was an hour ahead, and was corrected while the coordinator was down.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decisions_end_in_time_after_a_start_with_a_ledger_ahead_of_time() {
    let mut cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    let right = cluster.node(1).now();
    cluster.kill(1).await;
    cluster.clocks[&1].advance(HOUR);
    cluster.start(1).await;
    let long = block(&cluster, cluster.node(1), 1, DAY).await;
    let short = block(&cluster, cluster.node(1), 2, 5).await;
    cluster.kill(1).await;
    cluster.clocks[&1].advance(-HOUR);
    cluster.start(1).await;

    let node = cluster.node(1);
    let later = block(&cluster, node, 3, 5).await;
    let ahead = node.ledger().now();
    assert!(ahead.since(right).as_secs() >= 3_600, "the ledger is not ahead of time");
    check_duration(node, short, 5).await;
    check_duration(node, later, 5).await;
    until("the ledger's clock is set", async || (node.ledger().now() < ahead).then_some(())).await;
    let ledger = node.ledger();
    let left = ledger.decision(long.id).unwrap().expires_at.since(ledger.now());
    assert!((DAY - 1_000..=DAY).contains(&left.as_secs()), "{left:?}");
}
